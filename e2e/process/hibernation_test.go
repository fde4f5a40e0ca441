package process

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/strict"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const idleRegions = 24

// startAsleep returns when all regions hibernate.
func startAsleep(t *testing.T, pdConfig string) *keyedRegions {
	t.Helper()
	r := startKeyedRegions(t, idleRegions, cluster.Options{PDConfig: pdConfig})
	r.awaitAllAsleep()
	return r
}

func (r *keyedRegions) awaitAllAsleep() {
	r.t.Helper()
	succeed(r.t, r.WaitAsleep(r.ctx, len(r.values)))
}

// TestHibernationEndsOnRequest: idle regions fall silent, and a request wakes only its own region.
func TestHibernationEndsOnRequest(t *testing.T) {
	t.Parallel()
	r := startAsleep(t, leadersStay)
	// Awake, each region has 20 messages a second: five heartbeats to two followers, and the answers.
	await(t, "a second with a fifth of the Raft messages", func() bool {
		const received = "tikv_server_raft_message_recv_total"
		begin, before := time.Now(), r.sum(received)
		time.Sleep(time.Second)
		messages, elapsed := r.sum(received)-before, time.Since(begin) // Reading metrics is slow on a busy machine.
		t.Logf("%d messages in %s; %d replicas are awake", messages, elapsed, r.sum(cluster.RegionsAwake))
		return float64(messages)/elapsed.Seconds() < 4*idleRegions
	})
	for _, request := range []func(region int){r.write, r.check} {
		await(t, "one region to be awake", func() bool {
			request(5)
			awake := r.sum(cluster.RegionsAwake)
			return awake > 0 && awake <= len(r.Stores)
		})
		r.awaitAllAsleep()
	}

	// PD's operators reach sleeping regions too.
	succeed(t, r.TransferLeader(r.ctx, regionKey(0), r.Stores[1]))
	succeed(t, r.Split(r.ctx, regionKey(7)+"/half"))
	succeed(t, r.WaitAsleep(r.ctx, idleRegions+1))
	r.checkAll()
}

// TestHibernationWithKilledStore kills a store while all regions sleep. They get leaders whether or not
// anybody asks for them, and sleep both without the store and once it has caught up.
func TestHibernationWithKilledStore(t *testing.T) {
	t.Parallel()
	r := startAsleep(t, leadersStay)
	victim := r.Stores[0]
	victim.Kill()
	for region := range idleRegions / 2 {
		r.write(region)
	}
	r.awaitLeadersLeave(victim)
	r.writeAll()
	r.awaitAllAsleep()
	r.writeAll()
	r.awaitAllAsleep()

	succeed(t, r.StartStopped(r.ctx))
	succeed(t, r.WaitReplicated(r.ctx, r.Stores))
	r.awaitAllAsleep()
	r.checkCopyOf(victim)
}

// TestHibernationWithFrozenStore freezes a store, which closes no connection. When it thaws, its sleeping
// leaders must not answer from what they knew.
func TestHibernationWithFrozenStore(t *testing.T) {
	t.Parallel()
	r := startAsleep(t, leadersStay)
	victim, knowsOldLeaders := r.Stores[0], r.client
	victim.Pause()
	r.awaitLeadersLeave(victim)
	r.client = rawClient(t, r.Cluster)
	r.writeAll()
	r.awaitAllAsleep()

	victim.Resume()
	r.client = knowsOldLeaders
	r.checkAll()
	r.checkCopyOf(victim)
}

// TestHibernationTurnedOff watches idle regions for longer than they would need to fall asleep.
func TestHibernationTurnedOff(t *testing.T) {
	t.Parallel()
	r := startKeyedRegions(t, 4, cluster.Options{StoreConfig: "raftstore.hibernate-regions = false"})
	await(t, "all replicas to count as awake", func() bool { return r.sum(cluster.RegionsAwake) == 4*len(r.Stores) })
	for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		require.Zero(t, r.sum(cluster.RegionsAsleep))
	}
}

// TestStopWithSleepingRegions restarts each store in turn. A third of the regions sleep throughout, and
// the others between two writes. Leaders are handed over, and no write fails.
func TestStopWithSleepingRegions(t *testing.T) {
	const written = idleRegions * 2 / 3
	r := startKeyedRegions(t, idleRegions, cluster.Options{StoreConfig: cluster.SteadyLeaders})
	r.awaitAllAsleep()
	var stop atomic.Bool
	var passes atomic.Int64
	var load sync.WaitGroup
	load.Go(func() {
		for ; !stop.Load(); passes.Add(1) {
			for region := range written {
				ctx, cancel := context.WithTimeout(r.ctx, latencyGoal(strict.Deadline))
				assert.NoError(t, r.tryWrite(ctx, region), "a write to %s", regionKey(region))
				cancel()
				time.Sleep(50 * time.Millisecond)
			}
		}
	})
	stopLoad := func() { stop.Store(true); load.Wait() }
	defer stopLoad()
	for _, store := range r.Stores {
		succeed(t, r.WaitAsleep(r.ctx, idleRegions-written+1))
		stopWithoutElection(t, r.Cluster, store, func() {
			goal := passes.Load() + 2
			await(t, "a write to each region", func() bool { return passes.Load() >= goal })
		})
		succeed(t, r.StartStopped(r.ctx))
		succeed(t, r.WaitReplicated(r.ctx, r.Stores))
	}
	stopLoad()
	r.checkAll()
}
