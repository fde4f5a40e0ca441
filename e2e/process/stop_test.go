package process

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/strict"

	"github.com/stretchr/testify/require"
)

// TestStopFailsNoRequest stops the store with the most leaders by SIGTERM and starts it again, ten
// times, under load: it hands its leaders over, and no request fails.
func TestStopFailsNoRequest(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3, StoreConfig: cluster.SteadyLeaders})
	split, done := context.WithTimeout(context.Background(), time.Minute)
	for _, key := range []string{"stop/2", "stop/4", "stop/6"} {
		if err := c.Split(split, key); err != nil {
			t.Fatal(err)
		}
	}
	done()
	var prefixes []string
	for worker := range 8 {
		prefixes = append(prefixes, fmt.Sprintf("stop/%d/", worker))
	}
	load, err := strict.Start(c.PDAddrs(), prefixes, time.Millisecond, latencyGoal(strict.Deadline))
	if err != nil {
		t.Fatal(err)
	}
	defer load.Stop()
	client := rawClient(t, c)
	serve := func() {
		for _, prefix := range prefixes { // Every region has a leader again.
			succeed(t, client.Put(testContext(t), []byte(prefix), []byte("v")))
		}
		waitServed(t, load, 200)
	}
	for round := range 10 {
		waitServed(t, load, 200)
		store := busiest(t, c)
		t.Logf("%s round %d: stop %s", time.Now().Format("05.000"), round, store.Name)
		stopWithoutElection(t, c, store, serve)
		// Clients try to reach it ever more rarely, and may not have when it could lead again.
		time.Sleep(time.Duration(round) * 100 * time.Millisecond)
		if err := store.Start(); err != nil {
			t.Fatal(err)
		}
		ready, stop := context.WithTimeout(context.Background(), time.Minute)
		if err := c.WaitReady(ready); err != nil {
			t.Fatal(err)
		}
		stop()
	}
	failures, served := load.Stop()
	t.Logf("%d requests", served)
	for _, failure := range failures {
		t.Error(failure)
	}

	// The counter does show an election.
	victim := c.Stores[0]
	succeed(t, c.Admin("POST", "/pd/api/v1/config", `{"leader-schedule-limit": 0}`, nil))
	succeed(t, c.LeadAll(testContext(t), victim))
	before := preVotes(t, c, victim)
	victim.Kill()
	await(t, "pre-votes after a kill", func() bool { return preVotes(t, c, victim) > before })
}

func waitServed(t *testing.T, load *strict.Load, n int) {
	t.Helper()
	target := load.Served() + n
	await(t, "more requests are served", func() bool { return load.Served() >= target })
}

// stopWithoutElection stops a store, runs serve, and checks that no other store has asked for
// pre-votes, which a leader transfer does not need.  The stores must have cluster.SteadyLeaders.
func stopWithoutElection(t *testing.T, c *cluster.Cluster, store *cluster.Process, serve func()) {
	t.Helper()
	before := preVotes(t, c, store)
	succeed(t, store.Stop(cluster.HangGuard))
	serve()
	require.Equal(t, before, preVotes(t, c, store), "pre-votes after stopping %s", store.Name)
}

// busiest is the store with the most leaders, as PD knows it.
func busiest(t *testing.T, c *cluster.Cluster) *cluster.Process {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		states, err := c.StoreStates()
		if err != nil {
			continue
		}
		for _, p := range c.Stores {
			if p.Running() && states[p.Addrs[0]].Leaders > 0 {
				return p
			}
		}
	}
	t.Fatal("no store leads")
	return nil
}

// preVotes counts the pre-vote requests that all stores but one have sent.
func preVotes(t *testing.T, c *cluster.Cluster, except *cluster.Process) (sum float64) {
	t.Helper()
	for _, store := range c.Stores {
		if store == except {
			continue
		}
		n, err := c.Metric(store, `tikv_raftstore_raft_sent_message_total{type="prevote",status="accept"}`)
		if !errors.Is(err, cluster.ErrNoMetric) {
			succeed(t, err)
		}
		sum += n
	}
	return sum
}
