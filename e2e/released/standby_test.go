package released

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

// TestRollingUpgradeKeepsAStandby upgrades a primary, its standby and their two services one at a time.  The
// standby must follow throughout, and then take over.  A watch position of the old release must stay valid.
func TestRollingUpgradeKeepsAStandby(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	defer cancel()
	p := startOldPair(ctx, t)
	p.replicate("old")
	position := p.watch(p.older, p.primary, `"type":"progress"`)["position"].(string)

	for _, c := range []*cluster.Cluster{p.standby, p.primary} {
		for _, server := range append(c.PDs, c.Stores...) {
			require.NoError(t, server.Stop(time.Minute))
			server.UseBinaries(p.newer)
			require.NoError(t, c.StartStopped(ctx))
			p.replicate(server.Dir())
		}
		require.NoError(t, awaitFormat(ctx, c, currentFormat(t)))
		p.replicate("raised " + c.PDAddrs())
	}
	for _, service := range p.services {
		service.Kill()
		service.UseBinaries(p.newer)
		p.replicate(service.Name)
	}

	out, err := p.ctl(p.newer, p.standby, "standby", "switchover", p.url)
	require.NoError(t, err, out)
	out, err = p.ctl(p.newer, p.standby, "txn", "put", "new", "primary")
	require.NoError(t, err, out)
	// Until its log has reached it, the old primary serves nothing, so the watch moves with the clients.
	first := p.watch(p.newer, p.standby, `"type":"transaction"`, "--from", position)
	require.Contains(t, fmt.Sprint(first["rows"]), p.standby.PDs[0].Dir())
}

// oldPair is a primary and a standby that the last release has set up.
type oldPair struct {
	t                 *testing.T
	ctx               context.Context
	older, newer, url string
	primary, standby  *cluster.Cluster
	services          []*cluster.Process
}

func startOldPair(ctx context.Context, t *testing.T) *oldPair {
	p := &oldPair{t: t, ctx: ctx, older: oldRelease(t), newer: absolute(t, *bin), url: t.TempDir()}
	start := func(command string) *cluster.Cluster {
		c, err := cluster.Start(ctx, cluster.Options{Bin: p.older, Dir: scratch(t), PDs: 1, Stores: 1,
			StoreConfig: fmt.Sprintf("backup.allowed-locations = [%q]\n", p.url)})
		require.NoError(t, err)
		t.Cleanup(c.Kill)
		service := cluster.Command(command, t.TempDir(), filepath.Join(p.older, "tikv-ctl"), command, "follow", p.url, "--pd", c.PDAddrs())
		t.Cleanup(service.Kill)
		p.services = append(p.services, service)
		return c
	}
	p.primary, p.standby = start("backup"), start("standby")
	return p
}

func (p *oldPair) ctl(programs string, c *cluster.Cluster, args ...string) (string, error) {
	out, err := exec.CommandContext(p.ctx, filepath.Join(programs, "tikv-ctl"), append(args, "--pd", c.PDAddrs())...).CombinedOutput()
	return string(out), err
}

// replicate commits a value and waits for the standby to have it.  Services restart on failure, as the manual asks.
func (p *oldPair) replicate(value string) {
	out, err := p.ctl(p.older, p.primary, "txn", "put", "last", value, "--timeout=60")
	require.NoError(p.t, err, out)
	require.NoError(p.t, cluster.Poll(p.ctx, "the standby to have "+value, func() error {
		var said string
		for _, service := range p.services {
			if said += service.Tail(); !service.Running() {
				require.NoError(p.t, service.Start())
			}
		}
		if out, _ := p.ctl(p.older, p.standby, "txn", "get", "last"); out != value+"\n" {
			return errors.New(out + said)
		}
		return nil
	}))
}

// watch returns the first event that contains `kind`.
func (p *oldPair) watch(programs string, c *cluster.Cluster, kind string, args ...string) (event map[string]any) {
	watch := cluster.Command("watch", p.t.TempDir(), filepath.Join(programs, "tikv-ctl"), append([]string{"watch", "--pd", c.PDAddrs()}, args...)...)
	require.NoError(p.t, watch.Start())
	defer watch.Kill()
	require.NoError(p.t, cluster.Poll(p.ctx, "an event", func() error {
		require.True(p.t, watch.Running(), watch.Tail())
		for line := range strings.Lines(watch.Read("stdout.log")) {
			if strings.Contains(line, kind) {
				return json.Unmarshal([]byte(line), &event)
			}
		}
		return errors.New(watch.Tail())
	}))
	return event
}
