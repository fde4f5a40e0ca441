package cluster

import (
	"errors"
	"fmt"
	"strings"
)

// BytesReceived is the series that counts what a store has received on its gRPC port since its start.
const BytesReceived = `tikv_grpc_server_traffic_total{type="bytes_in"}`

// LockScans is the series that counts a store's ScanLock requests since its start.
const LockScans = `tikv_storage_command_total{type="scan_lock"}`

// SnapshotsApplied is the series that counts the snapshots that a store has applied since its start.
const SnapshotsApplied = `tikv_raftstore_snapshot_total{type="apply",status="success"}`

// ErrNoMetric means that a series is absent, as some counters are until they first count.
var ErrNoMetric = errors.New("no metric")

// Metric reads one series of a store's /metrics, spelled as on that page.
func (c *Cluster) Metric(p *Process, series string) (value float64, err error) {
	page, err := c.Fetch(p.Addrs[1], "/metrics")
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
