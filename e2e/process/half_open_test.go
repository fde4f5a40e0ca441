package process

import (
	"context"
	"fmt"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/network"
)

// TestDeadConnectionsToPD: stores whose connections to PD carry nothing any more, and do not say so,
// connect again long before keepalive gives those up.  Until then PD knows no new leader.
func TestDeadConnectionsToPD(t *testing.T) {
	wire := network.New(1)
	defer wire.Close()
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3, Network: wire})
	defer c.Kill()
	stores, err := c.StoreStates()
	if err != nil {
		t.Fatal(err)
	}
	region, err := c.RegionAt("k")
	if err != nil {
		t.Fatal(err)
	}
	for _, store := range c.Stores {
		wire.Silence(store.Name, c.PDs[0].Name)
	}
	for _, store := range c.Stores {
		if stores[store.Addrs[0]].ID == region.Leader.StoreID {
			store.Kill()
		}
	}
	begin := time.Now()
	// Keepalive never acts within ten seconds.  Without -measure, either may end the wait: the unit test
	// TheHealthCheckReplacesASilentConnection tells them apart in simulated time.
	ctx, cancel := context.WithTimeout(context.Background(), latencyGoal(9*time.Second))
	defer cancel()
	err = cluster.Poll(ctx, "PD to hear of another leader", func() error {
		now, err := c.RegionAt("k")
		if err == nil && now.Leader.StoreID == region.Leader.StoreID {
			err = fmt.Errorf("store %d leads", now.Leader.StoreID)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("PD heard of it after %s", time.Since(begin).Round(time.Millisecond))
}
