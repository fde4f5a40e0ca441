package cluster

import (
	"errors"
	"fmt"
	"strings"
)

// SnapshotsApplied is the series that counts the snapshots that a store has applied since its start.
const SnapshotsApplied = `tikv_raftstore_snapshot_total{type="apply",status="success"}`

// ErrNoMetric means that a series is absent, as some counters are until they first count.
var ErrNoMetric = errors.New("no metric")

// Metric reads one series of a store's /metrics, spelled as on that page.
func (c *Cluster) Metric(p *Process, series string) (value float64, err error) {
	page, err := c.fetch(p.Addrs[1], "/metrics")
	if err != nil {
		return 0, err
	}
	_, rest, found := strings.Cut(page, "\n"+series+" ")
	if !found {
		return 0, fmt.Errorf("%s has %w %s", p.Name, ErrNoMetric, series)
	}
	_, err = fmt.Sscan(rest, &value)
	return value, err
}
