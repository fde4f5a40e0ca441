package released

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/util/codec"
)

var (
	oldBin    = flag.String("old-bin", "", "folder of the programs of the last release in releases.json")
	oldCommit = flag.String("old-commit", "", "the commit of -old-bin, if that is an earlier release than the last")
	firstBin  = flag.String("first-bin", "", "folder of the programs of the first release in releases.json")
	nativeBin = flag.String("native-bin", "", "folder of today's programs for this machine, if -bin has emulated ones")
)

func oldRelease(t *testing.T) string {
	if *oldBin == "" {
		t.Skip("NOT TESTED: needs -old-bin=FOLDER with the programs of the last release")
	}
	return absolute(t, *oldBin)
}

func firstRelease(t *testing.T) string {
	if *firstBin == "" {
		t.Skip("NOT TESTED: needs -first-bin=FOLDER with the programs of the first release")
	}
	return absolute(t, *firstBin)
}

// Short Raft logs make a store that was down for a few rounds catch up by snapshot.
const upgradeStoreConfig = `raftstore.raft-log-gc-tick-interval = "200ms"
raftstore.raft-log-gc-threshold = 10
raftstore.raft-log-gc-count-limit = 20
raftstore.pd-heartbeat-tick-interval = "1s"
`

func TestRollingUpgrade(t *testing.T) {
	rollingUpgrade(startUpgrade(t, oldRelease(t), oldFormat(t)))
}

// Regions hibernate and merge only once all stores are new.
func TestFirstReleaseRollingUpgrade(t *testing.T) {
	rollingUpgrade(startUpgrade(t, firstRelease(t), 1))
}

// Servers of two architectures form one cluster, and open each other's folders.
func TestOtherArchitecture(t *testing.T) {
	if *nativeBin == "" {
		t.Skip("NOT TESTED: needs -native-bin=FOLDER, and emulated programs in -bin")
	}
	rollingUpgrade(startUpgrade(t, absolute(t, *nativeBin), currentFormat(t)))
}

// rollingUpgrade replaces the servers one at a time under load, PD first.  In between, old and new
// servers take turns at leading, split regions and send each other snapshots.  One PD member and one
// store also go back to the old version.  No request may fail.
func rollingUpgrade(u *upgrade) {
	c, older, newer := u.c, u.c.Opts.Bin, absolute(u.t, *bin)
	for _, servers := range [][]*cluster.Process{c.PDs, c.Stores} {
		u.replace(servers[0], newer)
		u.replace(servers[0], older)
		for _, p := range servers {
			u.replace(p, newer)
		}
	}
	u.must(awaitFormat(u.ctx, c, currentFormat(u.t)))
	u.must(c.WaitAsleep(u.ctx, 1))
	u.must(c.Merge(u.ctx, u.border(1, 0), u.border(1, upgradeRows/11)))
	u.t.Logf("%d snapshots applied by restarted stores", u.snapshots)
	require.Positive(u.t, u.snapshots)
	u.finish()
}

// finish ends the load and checks every store's copy of the data.
func (u *upgrade) finish() {
	t, ctx, c := u.t, u.ctx, u.c
	u.progress(5)
	u.stopLoad()
	require.NoError(t, context.Cause(u.ctx))
	for _, p := range c.Stores {
		require.NoError(t, c.LeadAll(ctx, p))
		for _, table := range u.tables {
			require.NoError(t, table.CheckGets(ctx, dataset.Span(0, table.Len())))
			require.NoError(t, table.CheckScans(ctx, false))
		}
	}
	for _, table := range u.tables {
		t.Logf("%s: %d rows written", table.Name, table.Written.Load())
		require.Zero(t, table.Retries.Load(), "failed %s writes", table.Name)
	}
	require.NoError(t, c.Stop())
}

// upgrade is a cluster under a raw and a transactional load.
type upgrade struct {
	t         *testing.T
	ctx       context.Context // Ends with the load's first error.
	c         *cluster.Cluster
	tables    []*dataset.Table
	rounds    [2]atomic.Int64 // Of the load on each table.
	upgraded  map[*cluster.Process]bool
	oldFormat int
	splits    int
	snapshots int
	stopLoad  func()
}

const upgradeRows = 500

func startUpgrade(t *testing.T, older string, format int) *upgrade {
	ctx, cancel := context.WithTimeout(t.Context(), 9*time.Minute)
	t.Cleanup(cancel)
	c, err := cluster.Start(ctx, cluster.Options{Bin: older, Dir: scratch(t), PDs: 3, Stores: 3, NoKeyspaceSplit: format == 1,
		StoreConfig: StoreConfig(kvrpcpb.APIVersion_V2) + upgradeStoreConfig, PDConfig: "schedule.leader-schedule-limit = 0"})
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	require.NoError(t, c.Split(ctx, string(codec.EncodeBytes(nil, []byte("x\x00\x00\x02"))))) // The last region stays idle.
	raw, err := dataset.NewRaw(c.PDAddrs(), kvrpcpb.APIVersion_V2)
	require.NoError(t, err)
	t.Cleanup(func() { raw.Close() })
	// d3736cc tries scans of up to 256 pairs from the cache alone, where its RocksDB can skip rows.
	raw.ScanPage = 257
	txn, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V2)
	require.NoError(t, err)
	t.Cleanup(func() { txn.Close() })

	ctx, fail := context.WithCancelCause(ctx)
	t.Cleanup(func() { fail(nil) })
	sizes := func(random uint64) int { return int(random % 600) }
	u := &upgrade{t: t, ctx: ctx, c: c, oldFormat: format, upgraded: map[*cluster.Process]bool{}, tables: []*dataset.Table{
		dataset.NewTable("raw", raw, upgradeRows, sizes), dataset.NewTable("txn", txn, upgradeRows, sizes)}}
	var stop atomic.Bool
	var load sync.WaitGroup
	for i, table := range u.tables {
		load.Go(func() {
			for ; !stop.Load() && ctx.Err() == nil; u.rounds[i].Add(1) {
				if err := round(ctx, table); err != nil {
					fail(err)
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	u.stopLoad = func() { stop.Store(true); load.Wait() }
	t.Cleanup(u.stopLoad)
	return u
}

// round writes in several ways and checks the result.  It leaves out compare-and-swap, whose result
// is ambiguous when the client sends it again after a lost answer.
func round(ctx context.Context, table *dataset.Table) error {
	rows := rand.Perm(table.Len())
	err := errors.Join(table.Put(ctx, rows[:20]), table.Delete(ctx, rows[20:23]))
	if _, raw := table.Client.(*dataset.Raw); raw { // A transactional one could remove the locks of commits under way.
		err = errors.Join(err, table.DeleteRange(ctx, rows[23], min(rows[23]+3, table.Len())))
	}
	err = errors.Join(err, table.CheckGets(ctx, rows[15:30]), table.CheckBatchGets(ctx, rows[:40]))
	if rows[0]%10 == 0 {
		err = errors.Join(err, table.CheckScans(ctx, rows[1]%2 == 0))
	}
	return err
}

func (u *upgrade) must(err error) {
	u.t.Helper()
	require.NoError(u.t, context.Cause(u.ctx), "the load")
	require.NoError(u.t, err)
}

// progress waits for more rounds of both loads.
func (u *upgrade) progress(rounds int64) {
	u.t.Helper()
	for i := range u.rounds {
		goal := u.rounds[i].Load() + rounds
		u.must(cluster.Poll(u.ctx, "the load", func() error {
			if left := goal - u.rounds[i].Load(); left > 0 {
				return fmt.Errorf("%d rounds left", left)
			}
			return nil
		}))
	}
	u.checkAwake()
}

// oldStores are those that last ran the older binaries.
func (u *upgrade) oldStores() []*cluster.Process {
	return slices.DeleteFunc(slices.Clone(u.c.Stores), func(p *cluster.Process) bool { return u.upgraded[p] })
}

// checkAwake fails if a region hibernates while a store, running or not, has format 1.
func (u *upgrade) checkAwake() {
	u.t.Helper()
	for _, p := range u.c.Stores {
		if u.oldFormat == 1 && u.upgraded[p] && p.Running() && len(u.oldStores()) > 0 {
			asleep, err := u.c.Metric(p, cluster.RegionsAsleep)
			u.must(err)
			require.Zero(u.t, asleep, "regions that hibernate on %s beside an old store", p.Name)
		}
	}
}

// restart stops a server, lets the load go on for some rounds, and starts it with other binaries.
func (u *upgrade) restart(p *cluster.Process, bin string, rounds int64) {
	u.t.Logf("%s gets %s", p.Name, bin)
	u.must(p.Stop(time.Minute))
	u.progress(rounds)
	p.UseBinaries(bin)
	u.upgraded[p] = bin != u.c.Opts.Bin
	u.must(u.c.StartStopped(u.ctx))
	u.must(u.c.WaitReplicated(u.ctx, u.c.Stores))
}

// replace restarts a server with other binaries, then lets it and each of its peers lead.
func (u *upgrade) replace(p *cluster.Process, bin string) {
	if u.oldFormat == 1 && slices.Equal(u.oldStores(), []*cluster.Process{p}) {
		// Long enough for the others to look at the versions in PD, and for an idle region to fall asleep.
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
			u.progress(5)
		}
		require.ErrorContains(u.t, u.c.OrderMerge(u.border(1, 0), u.border(1, upgradeRows/11)), "format version")
	}
	u.restart(p, bin, 60)
	if slices.Contains(u.c.PDs, p) {
		for _, member := range u.c.PDs {
			u.must(leadPD(u.ctx, u.c, member))
			u.progress(5)
		}
		u.must(leadPD(u.ctx, u.c, p))
	} else {
		u.countSnapshots(p)
		for _, store := range u.c.Stores {
			u.must(u.c.LeadAll(u.ctx, store))
			u.progress(5)
		}
		u.must(u.c.LeadAll(u.ctx, p))
	}
	u.split()
	u.progress(5)
}

func (u *upgrade) countSnapshots(p *cluster.Process) {
	applied, err := u.c.Metric(p, cluster.SnapshotsApplied)
	u.must(err)
	u.snapshots += int(applied)
}

func leadPD(ctx context.Context, c *cluster.Cluster, p *cluster.Process) error {
	return cluster.Poll(ctx, p.Name+" to lead", func() error {
		err := CheckAnswer(c, "/pd/api/v1/leader", fmt.Appendf(nil, `{"name":%q}`, p.Name))
		if err != nil {
			err = errors.Join(err, c.Admin("POST", "/pd/api/v1/leader/transfer/"+p.Name, "", nil))
		}
		return err
	})
}

// split splits the two tables in turn.
func (u *upgrade) split() {
	u.splits++
	u.must(u.c.Split(u.ctx, u.border(u.splits%2, u.splits*upgradeRows/11)))
}

// border is a row's key as regions spell it.
func (u *upgrade) border(table, row int) string {
	keyspace := []string{"r\x00\x00\x00", "x\x00\x00\x00"}[table]
	return string(codec.EncodeBytes(nil, append([]byte(keyspace), u.tables[table].Key(row)...)))
}
