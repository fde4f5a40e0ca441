package process

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"e2e/process/cluster"
)

// zonedCluster has its stores in zones that are named by a letter.
type zonedCluster struct {
	*cluster.Cluster
	t     *testing.T
	ctx   context.Context
	zones map[uint64]string // By store.
}

// awaitZones waits until the region of key is placed as want says: the zones of its leader, its
// other voters and its learners, such as "a/bc/d".
func (z *zonedCluster) awaitZones(key, want string) {
	z.t.Helper()
	succeed(z.t, cluster.Poll(z.ctx, key+" in "+want, func() error {
		region, err := z.RegionAt(key)
		if err != nil {
			return err
		}
		in := func(role string) string {
			var zones []string
			for _, peer := range region.Peers {
				if peer.RoleName == role && peer.StoreID != region.Leader.StoreID {
					zones = append(zones, z.zones[peer.StoreID])
				}
			}
			slices.Sort(zones)
			return strings.Join(zones, "")
		}
		if got := z.zones[region.Leader.StoreID] + "/" + in("Voter") + "/" + in("Learner"); got != want {
			return fmt.Errorf("it is in %s", got)
		}
		return nil
	}))
}

func (z *zonedCluster) awaitStatus(want string) {
	z.t.Helper()
	succeed(z.t, cluster.Poll(z.ctx, want, func() error {
		var status any
		err := z.Admin("GET", "/pd/api/v1/config/placement-status", "", &status)
		if err == nil && !strings.Contains(fmt.Sprint(status), want) {
			return fmt.Errorf("the status is %v", status)
		}
		return err
	}))
}

// place gives the keys from start on one replica for each "role:zone".
func (z *zonedCluster) place(group, start string, replicas ...string) {
	z.t.Helper()
	var rules []string
	for _, replica := range replicas {
		role, zone, _ := strings.Cut(replica, ":")
		rules = append(rules, fmt.Sprintf(`{"id": %q, "start_key": "%x", "role": %q, "count": 1,
			"label_constraints": [{"key": "zone", "op": "in", "values": [%q]}]}`, replica, start, role, zone))
	}
	pdAnswer[string](z.t, z.Cluster, "POST", "v1/config/placement-rule/"+group,
		fmt.Sprintf(`{"group_index": 1, "group_override": true, "rules": [%s]}`, strings.Join(rules, ",")))
}

// TestPlacementRules places two key ranges, loses the leaders' zone, and restarts PD.
func TestPlacementRules(t *testing.T) {
	// Heartbeats are rare, so that PD cannot rely on the periodic ones.
	z := startZones(t, "abcd", cluster.Options{PDConfig: `pd-server.key-type = "raw"`,
		StoreConfig: `raftstore.pd-heartbeat-tick-interval = "10m"`})
	c, ctx := z.Cluster, z.ctx
	last, err := c.StoreID(c.Stores[3])
	succeed(t, err)
	z.awaitStatus("satisfied:true")

	z.place("all", "", "leader:a", "voter:b", "follower:c", "learner:d")
	z.awaitZones("x", "a/bc/d")
	z.place("tail", "m", "leader:d", "voter:b", "voter:c", "learner:a")
	z.awaitZones("x", "d/bc/a")
	z.awaitZones("e", "a/bc/d")
	z.awaitStatus("satisfied:true")
	pdRefuses(t, c, "DELETE", fmt.Sprint("v1/store/", last), "", "placement rule all/learner:d")

	succeed(t, c.WaitAsleep(ctx, 2))
	c.Stores[0].Kill()
	z.awaitZones("e", "b/ac/d")
	z.awaitStatus("which should not lead")
	succeed(t, c.WaitAsleep(ctx, 2))
	succeed(t, c.Stores[0].Start())
	z.awaitZones("e", "a/bc/d")

	restartOnlyPD(t, c)
	z.awaitStatus("satisfied:true")
	z.awaitZones("x", "d/bc/a")
	z.place("tail", "m", "leader:d", "voter:b", "voter:c", "voter:d")
	z.awaitStatus("regions_missing_voters:1")
	z.place("tail", "m", "leader:d", "voter:d")
	z.awaitStatus("other rules for the same keys")
	await(t, "a region with a missing replica", func() bool {
		return pdAnswer[struct{ Count int }](t, c, "GET", "v1/regions/check/miss-peer", "").Count == 1
	})
	pdAnswer[string](t, c, "DELETE", "v1/config/placement-rule/tail", "")
	z.awaitZones("x", "a/bc/d")
	z.awaitStatus("satisfied:true")
}
