package testbed

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"e2e/process/cluster"
)

// RestartControl takes the API server away for so long.
func (c *Cluster) RestartControl(ctx context.Context, away time.Duration) error {
	c.apiserver.Kill()
	time.Sleep(away)
	if err := c.apiserver.Start(); err != nil {
		return err
	}
	return cluster.Poll(ctx, "the API server", func() error { return c.call("GET", "/readyz", nil, nil) })
}

// PowerOff and PowerOn are with Node; these are the other things that happen to machines.

// Unplug pulls the node's network cable; Plug puts it back.
func (n *Node) Unplug() error { return ip("link set " + n.cable() + " down") }

// Plug is the end of an Unplug.
func (n *Node) Plug() error { return ip("link set " + n.cable() + " up") }

// Freeze stops everything on the node where it is; Thaw lets it go on.
func (n *Node) Freeze() error { return n.freezer("FROZEN", "1") }

// Thaw is the end of a Freeze.
func (n *Node) Thaw() error { return n.freezer("THAWED", "0") }

func (n *Node) freezer(state, stateV2 string) error {
	if hasCgroupV2() {
		return os.WriteFile(filepath.Join(cgroups, n.Cgroup, "cgroup.freeze"), []byte(stateV2), 0o644)
	}
	return os.WriteFile(filepath.Join(cgroups, "freezer", n.Cgroup, "freezer.state"), []byte(state), 0o644)
}
