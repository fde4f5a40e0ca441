package cluster

import (
	"context"
	"fmt"
)

// The series that count a store's replicas by whether they hibernate.
const (
	RegionsAsleep = `tikv_raftstore_hibernated_peer_state{state="hibernated"}`
	RegionsAwake  = `tikv_raftstore_hibernated_peer_state{state="awaken"}`
)

// WaitAsleep waits until at least n replicas hibernate on every store that runs.
func (c *Cluster) WaitAsleep(ctx context.Context, n int) error {
	return Poll(ctx, fmt.Sprint(n, " regions to hibernate"), func() error {
		for _, p := range c.Stores {
			if !p.Running() || p.paused.Load() {
				continue
			}
			asleep, err := c.Metric(p, RegionsAsleep)
			if err != nil {
				return err
			}
			if int(asleep) < n {
				return fmt.Errorf("%.0f do on %s", asleep, p.Name)
			}
		}
		return nil
	})
}
