package released

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

const (
	formatPath  = "/pd/api/v1/cluster/format"
	holdSetting = "hold-cluster-format = true\n"
	tooOld      = "is too old for this cluster"
)

// TestHoldAndGoBack upgrades a whole cluster under load with the format held, takes it back, upgrades
// it again and releases the hold.  The old servers must then exit with the reason.
func TestHoldAndGoBack(t *testing.T) {
	older, newer := oldRelease(t), absolute(t, *bin)
	u := startUpgrade(t, older, oldFormat(t))
	c := u.c
	roll := func(bin string, groups ...[]*cluster.Process) {
		for _, p := range slices.Concat(groups...) {
			u.restart(p, bin, 5)
			if slices.Contains(c.PDs, p) {
				u.must(leadPD(u.ctx, c, p))
			}
		}
	}
	held := fmt.Sprintf("Cluster format: %d\n", oldFormat(t))
	refusalOfPD := tooOld
	if oldFormat(t) == legacyFormat {
		require.Contains(t, runCtl(t, c, "format", "hold"), "upgrade all PD members")
		refusalOfPD = "removed from the cluster"
	}
	roll(newer, c.PDs)
	require.Contains(t, runCtl(t, c, "format", "hold"), c.Stores[2].Addrs[0])
	roll(newer, c.Stores)
	require.Contains(t, runCtl(t, c, "format", "show"), held)

	roll(older, c.PDs, c.Stores) // The operator's order, which puts new stores under an old leader.
	u.must(c.Admin("POST", "/pd/api/v1/config", `{"max-snapshot-count":17}`, nil))
	roll(newer, c.PDs, c.Stores)
	require.Contains(t, runCtl(t, c, "format", "show"), held)

	absent := c.PDs[0] // It misses the raise, so only the other members can refuse it.
	u.must(absent.Stop(time.Minute))
	require.Contains(t, runCtl(t, c, "format", "release"), "released")
	u.must(awaitFormat(u.ctx, c, currentFormat(t)))
	requireRefused(t, absent, older, refusalOfPD)
	require.Contains(t, logsOf(t, c.PDs[1])+logsOf(t, c.PDs[2]), tooOld)
	absent.UseBinaries(newer)
	u.must(c.StartStopped(u.ctx))
	u.must(leadPD(u.ctx, c, absent))

	for _, p := range []*cluster.Process{c.PDs[2], c.Stores[0]} {
		u.must(p.Stop(time.Minute))
		requireRefused(t, p, older, tooOld)
		p.UseBinaries(newer)
		u.must(c.StartStopped(u.ctx))
	}
	u.finish()
}

// TestHoldBySetting upgrades the store first, so that only PD's own configuration can hold the format.
// The hold must also outlast the loss of PD.
func TestHoldBySetting(t *testing.T) {
	older, newer := oldRelease(t), absolute(t, *bin)
	const noSetting = "# no hold yet\n" // With one, the old cluster would start below its newest format.
	ctx, c := startSmall(t, older, noSetting)
	pd := c.PDs[0]
	require.NoError(t, pd.EditConfig(noSetting, holdSetting))
	for _, p := range []*cluster.Process{c.Stores[0], pd} {
		require.NoError(t, p.Stop(time.Minute))
		p.UseBinaries(newer)
		require.NoError(t, c.StartStopped(ctx))
	}
	require.NoError(t, awaitFormat(ctx, c, oldFormat(t)))
	require.Contains(t, runCtl(t, c, "format", "release"), "remove the key")

	require.NoError(t, pd.EditConfig(holdSetting, ""))
	rebuildPD(ctx, t, c)
	require.NoError(t, awaitFormat(ctx, c, oldFormat(t)))
	require.Contains(t, runCtl(t, c, "format", "release"), "released")
	require.NoError(t, awaitFormat(ctx, c, currentFormat(t)))
	require.NoError(t, pd.Stop(time.Minute))
	requireRefused(t, pd, older, tooOld)
}

// TestHoldFromTheStart takes a new cluster back to the last release.
func TestHoldFromTheStart(t *testing.T) {
	older := oldRelease(t)
	ctx, c := startSmall(t, absolute(t, *bin), holdSetting)
	require.NoError(t, awaitFormat(ctx, c, currentFormat(t)-1))
	require.Contains(t, runCtl(t, c, "txn", "put", "key", "kept"), "ok")
	require.Contains(t, runCtl(t, c, "access", "grant", "writer", "--prefix", "a/"), "Set the grant")
	for _, p := range []*cluster.Process{c.Stores[0], c.PDs[0]} {
		require.NoError(t, p.Stop(time.Minute))
		p.UseBinaries(older)
		require.NoError(t, c.StartStopped(ctx))
	}
	require.Contains(t, runCtl(t, c, "txn", "get", "key"), "kept")
	require.Contains(t, runCtl(t, c, "access", "limit", "writer", "--rate", "5"), "Set the grant")
}

func TestOldServersCannotJoin(t *testing.T) {
	older := oldRelease(t)
	_, c := startSmall(t, absolute(t, *bin), "")
	address := c.PDAddrs()
	c.Opts.Bin = older
	store, err := c.AddStore(2)
	require.NoError(t, err)
	requireExit(t, store, tooOld)
	member, err := c.NewPD("late", "--join=http://"+address)
	require.NoError(t, err)
	requireRefused(t, member, older, tooOld)
	var list struct{ Members []any }
	require.NoError(t, c.Admin("GET", "/pd/api/v1/members", "", &list))
	require.Len(t, list.Members, 1)
}

// TestClusterFormat follows a new cluster through the loss of PD, and then into a format of the future.
func TestClusterFormat(t *testing.T) {
	ctx, c := startSmall(t, absolute(t, *bin), "")
	current := fmt.Appendf(nil, `{"format":%d,"held":false}`, currentFormat(t))
	require.NoError(t, CheckAnswer(c, formatPath, current))
	rebuildPD(ctx, t, c)
	require.NoError(t, CheckAnswer(c, formatPath, current))

	var info struct{ ID uint64 }
	require.NoError(t, c.Admin("GET", "/pd/api/v1/cluster", "", &info))
	put := func(key, value string) error {
		body, err := json.Marshal(map[string][]byte{"key": fmt.Appendf(nil, "/pd/%d/%s", info.ID, key), "value": []byte(value)})
		require.NoError(t, err)
		return c.Admin("POST", "/v3/kv/put", string(body), nil)
	}
	const record = "raft/cluster_format"
	next := strconv.Itoa(currentFormat(t) + 1)

	// A stray write to the record can be repaired, even after a restart.
	require.NoError(t, put(record, next))
	c.PDs[0].Kill()
	require.NoError(t, c.PDs[0].Start())
	require.NoError(t, cluster.Poll(ctx, "the repair", func() error { return put(record, strconv.Itoa(currentFormat(t))) }))
	require.NoError(t, awaitFormat(ctx, c, currentFormat(t)))

	// This is what a member of the next release leaves behind.
	require.NoError(t, put("member/1/git_hash", "pd-format-"+next))
	_ = put(record, next) // The member exits before it answers.
	requireExit(t, c.PDs[0], tooOld)
	requireRefused(t, c.PDs[0], c.Opts.Bin, tooOld)
}

func startSmall(t *testing.T, bin, pdConfig string) (context.Context, *cluster.Cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	c, err := cluster.Start(ctx, cluster.Options{Bin: bin, Dir: scratch(t), PDs: 1, Stores: 1, PDConfig: pdConfig,
		StoreConfig: `raftstore.pd-store-heartbeat-tick-interval = "1s"`})
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	return ctx, c
}

// rebuildPD loses PD's data, and restarts the store so that it knows only what it has stored.
func rebuildPD(ctx context.Context, t *testing.T, c *cluster.Cluster) {
	require.NoError(t, c.Stop())
	pd, store := c.PDs[0], c.Stores[0]
	require.NoError(t, os.RemoveAll(pd.DataDir()))
	pd.AddFlags("--await-recovery")
	require.NoError(t, pd.Start())
	require.NoError(t, store.Start())
	out := runCtl(t, c, "recover-pd", "--yes", "--stores", store.Addrs[1])
	require.NoError(t, c.WaitReady(ctx), out)
}

// runCtl returns what tikv-ctl prints, whether it succeeds or not.
func runCtl(t *testing.T, c *cluster.Cluster, args ...string) string {
	out, err := exec.CommandContext(t.Context(), filepath.Join(absolute(t, *bin), "tikv-ctl"), append(args, "--pd", c.PDAddrs())...).CombinedOutput()
	t.Logf("tikv-ctl %v (error: %v):\n%s", args, err, out)
	return string(out)
}

func awaitFormat(ctx context.Context, c *cluster.Cluster, format int) error {
	return cluster.Poll(ctx, "the cluster format", func() error {
		return CheckAnswer(c, formatPath, fmt.Appendf(nil, `{"format":%d}`, format))
	})
}

func requireRefused(t *testing.T, p *cluster.Process, bin, reason string) {
	t.Helper()
	p.UseBinaries(bin)
	require.NoError(t, p.Start())
	requireExit(t, p, reason)
}

func requireExit(t *testing.T, p *cluster.Process, reason string) {
	t.Helper()
	require.True(t, p.Wait(cluster.HangGuard), "%s keeps running", p.Name)
	require.Error(t, p.Exit())
	lines := strings.Split(strings.TrimSpace(p.Read("stdout.log")), "\n")
	t.Log(lines[len(lines)-1])
	require.Contains(t, lines[len(lines)-1], reason)
}

func logsOf(t *testing.T, p *cluster.Process) (text string) {
	files, err := filepath.Glob(filepath.Join(p.Dir(), "*.log"))
	require.NoError(t, err)
	for _, file := range files {
		text += p.Read(filepath.Base(file))
	}
	return text
}
