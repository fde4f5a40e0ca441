package process

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/debugpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/util/codec"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// The first spaceDeleted rows are deleted, and the rest stay.
const (
	spaceRows       = 12_000
	spaceDeleted    = 11_000
	spaceValueBytes = 1000
	spaceTTL        = 15 * time.Second
)

// spaceConfig makes the data fill a dozen table files, and shortens the periodic checks.
func spaceConfig(compactCheckInterval string) string {
	return fmt.Sprintf(`[rocksdb.defaultcf]
write-buffer-size = "2MiB"
target-file-size-base = "1MiB"
[raftstore]
region-compact-check-interval = %q
split-region-check-tick-interval = "500ms"
pd-heartbeat-tick-interval = "500ms"
`, compactCheckInterval)
}

// spaceCase is one way to get rid of rows.
type spaceCase struct {
	name          string
	transactional bool
	expiring      bool // The rows to be removed are written with a TTL.
	blobs         bool // The values are in blob files.
	remove        func(*spaceStore) error
}

var spaceCases = []spaceCase{
	{name: "raw range delete", remove: (*spaceStore).deleteRange},
	{name: "raw mass delete", remove: (*spaceStore).deleteKeys},
	{name: "expiry", expiring: true, remove: (*spaceStore).awaitExpiry},
	{name: "transactional range delete", transactional: true, remove: (*spaceStore).deleteRange},
	{name: "unsafe destroy range", transactional: true, remove: (*spaceStore).destroyRange},
	{name: "transactional mass delete", transactional: true, remove: (*spaceStore).deleteAndCollect},
}

// TestSpaceComesBack deletes most rows and then only watches: the table files must shrink, scans
// must stop stepping over what was deleted, and PD's figures must follow.
func TestSpaceComesBack(t *testing.T) {
	var cases sync.WaitGroup // They mostly wait, so they all run at once whatever -parallel says.
	for _, c := range spaceCases {
		cases.Go(func() {
			t.Run(c.name, func(t *testing.T) {
				s := newSpaceStore(t, c, 1, "1s")
				s.NoError(c.remove(s))
				s.awaitCleanup()
			})
		})
		cases.Go(func() {
			t.Run(c.name+" and restart", func(t *testing.T) {
				s := newSpaceStore(t, c, 1, "1h") // No compaction before the restart.
				s.NoError(c.remove(s))
				s.restartWith("1s")
				s.awaitCleanup()
			})
		})
	}
	cases.Wait()
}

func TestSpaceOfBlobFilesComesBack(t *testing.T) {
	t.Parallel()
	var cases sync.WaitGroup
	for _, c := range spaceCases {
		c.blobs = true
		cases.Go(func() {
			t.Run(c.name, func(t *testing.T) {
				s := newSpaceStore(t, c, 1, "1s")
				s.NotEmpty(s.c.Stores[0].BlobFiles())
				s.NoError(c.remove(s))
				s.awaitCleanup()
			})
		})
	}
	cases.Wait()
}

// TestSpaceCompactCommand runs tikv-ctl compact for a range, a store and the cluster.
func TestSpaceCompactCommand(t *testing.T) {
	s := newSpaceStore(t, spaceCase{}, 3, "1h")
	s.NoError(s.deleteKeys())
	first, second, third := s.c.Stores[0], s.c.Stores[1], s.c.Stores[2]
	ids := map[*cluster.Process]string{}
	for _, p := range s.c.Stores {
		id, err := s.c.StoreID(p)
		s.NoError(err)
		ids[p] = fmt.Sprint(id)
		s.NoError(s.c.LeadAll(s.ctx, p)) // It has applied the deletes once it serves a read.
		s.NoError(s.table.CheckGets(s.ctx, []int{0}))
	}
	compact := func(args ...string) string {
		out, code := asked(t, append([]string{"--pd", s.c.PDAddrs(), "compact"}, args...)...)
		s.Zero(code, "compact %v: %s", args, out)
		t.Logf("compact %v:\n%s", args, out)
		return out
	}
	shrunk := func(p *cluster.Process) bool { return p.TableBytes() < spaceLeft }

	compact("--store", ids[first], "--from", "other/", "--to", "other0")
	s.False(shrunk(first), "a range without data was compacted")
	compact("--store", ids[first], "--from", string(s.table.Key(0)), "--to", string(s.table.Key(spaceDeleted)))
	s.await("the range", func() error { return tablesBelow(first, spaceLeft) })
	s.False(shrunk(second) || shrunk(third), "only one store was asked")

	compact("--store", ids[second])
	s.await("the store", func() error { return tablesBelow(second, spaceLeft) })
	s.False(shrunk(third), "only two stores were asked")

	progress := compact()
	s.await("the cluster", func() error { return tablesBelow(third, spaceLeft) })
	for _, id := range ids {
		s.Contains(progress, "store "+id)
	}
	s.NoError(s.table.CheckScans(s.ctx, false))

	out, code := asked(t, "--pd", s.c.PDAddrs(), "compact", "--store", "4711")
	s.True(code != 0 && strings.Contains(out, "4711"), "an unknown store gave code %d: %s", code, out)
	out, code = asked(t, "--pd", s.c.PDAddrs(), "compact", "--from", "b", "--to", "a")
	s.NotZero(code, "a reversed range: %s", out)
}

// spaceLeft is the most that may be on disk afterwards: the remaining rows, and a tenth of the rest.
const spaceLeft = (spaceRows - spaceDeleted*9/10) * (spaceValueBytes + 100)

// spaceStore is a cluster whose rows are in table files.  The rows to be deleted have a region of
// their own, but share files with the others.
type spaceStore struct {
	*require.Assertions
	t     *testing.T
	ctx   context.Context
	c     *cluster.Cluster
	table *dataset.Table
	txn   *dataset.Txn // nil for raw rows.
}

func newSpaceStore(t *testing.T, kind spaceCase, stores int, compactCheckInterval string) *spaceStore {
	config := spaceConfig(compactCheckInterval)
	if kind.blobs {
		config += "[rocksdb.defaultcf.titan]\nmin-blob-size = '512B'\n"
	}
	if kind.expiring {
		config += "[storage]\nenable-ttl = true\n"
	}
	c := startWith(t, cluster.Options{PDs: 1, Stores: stores, StoreConfig: config, PDConfig: "schedule.leader-schedule-limit = 0"})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	s := &spaceStore{Assertions: require.New(t), t: t, ctx: ctx, c: c}
	s.table = dataset.NewTable("rows", nil, spaceRows, dataset.Fixed(spaceValueBytes))
	s.connect(kind.transactional)

	s.NoError(s.table.Put(ctx, dataset.Span(spaceDeleted, spaceRows)))
	expiry := time.Now().Add(spaceTTL - time.Second)
	if kind.expiring {
		s.table.Client.(*dataset.Raw).TTLSeconds = uint64(spaceTTL.Seconds())
	}
	s.NoError(s.table.Put(ctx, dataset.Span(0, spaceDeleted)))
	s.flush()
	// A store measures a small region again only after 2 MiB of writes, and what it then finds in
	// memtables is a rough estimate.  Half is still far above what awaitCleanup accepts.
	full := s.regionIs(func(r cluster.Region) bool { return r.SizeMiB >= 5 && r.Keys >= spaceDeleted/2 })
	s.await("the rows on disk and at PD", func() error {
		if kind.expiring && time.Now().After(expiry) {
			t.Log("the machine is so slow that rows expired during the setup")
			return nil
		}
		if tablesBelow(c.Stores[0], spaceRows*spaceValueBytes) == nil {
			return errors.New("the table files are too small")
		}
		return full()
	})
	return s
}

// connect also splits the region after the rows to be deleted.
func (s *spaceStore) connect(transactional bool) {
	border := s.table.Key(spaceDeleted)
	var err error
	if transactional {
		border = codec.EncodeBytes(nil, border)
		s.txn, err = dataset.NewTxn(s.c.PDAddrs(), kvrpcpb.APIVersion_V1)
		s.table.Client = s.txn
	} else {
		s.table.Client, err = dataset.NewRaw(s.c.PDAddrs(), kvrpcpb.APIVersion_V1)
	}
	s.NoError(err)
	s.t.Cleanup(func() { s.table.Client.Close() })
	s.NoError(s.c.Split(s.ctx, string(border)))
}

// debug calls a store's debug service.
func (s *spaceStore) debug(p *cluster.Process, call func(debugpb.DebugClient) error) {
	conn, err := grpc.NewClient(p.Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	s.NoError(err)
	defer conn.Close()
	s.NoError(call(debugpb.NewDebugClient(conn)))
}

// flush moves all rows to the bottom level, where old data lives and nothing rewrites it.
func (s *spaceStore) flush() {
	for _, p := range s.c.Stores {
		s.NoError(s.c.LeadAll(s.ctx, p))
		s.NoError(s.table.CheckGets(s.ctx, []int{spaceRows - 1}))
		for _, family := range []string{"default", "write", "lock"} {
			s.debug(p, func(store debugpb.DebugClient) error {
				_, err := store.Compact(s.ctx, &debugpb.CompactRequest{Db: debugpb.DB_KV, Cf: family})
				return err
			})
		}
	}
}

func (s *spaceStore) deleteRange() error { return s.table.DeleteRange(s.ctx, 0, spaceDeleted) }
func (s *spaceStore) deleteKeys() error  { return s.table.Delete(s.ctx, dataset.Span(0, spaceDeleted)) }

func (s *spaceStore) destroyRange() error {
	s.table.Forget(dataset.Span(0, spaceDeleted))
	return s.txn.KV.UnsafeDestroyRange(s.ctx, s.table.Key(0), s.table.Key(spaceDeleted))
}

func (s *spaceStore) deleteAndCollect() error {
	s.NoError(s.deleteKeys())
	return s.txn.CollectGarbage(s.ctx)
}

func (s *spaceStore) awaitExpiry() error {
	s.table.Forget(dataset.Span(0, spaceDeleted))
	return cluster.Poll(s.ctx, "expiry", func() error { return s.table.CheckGets(s.ctx, []int{spaceDeleted - 1}) })
}

// restartWith kills the store, so that it cannot save anything that it planned to do.
func (s *spaceStore) restartWith(compactCheckInterval string) {
	store := s.c.Stores[0]
	store.Kill()
	s.NoError(store.EditConfig(`"1h"`, strconv.Quote(compactCheckInterval)))
	s.NoError(s.c.StartStopped(s.ctx))
}

func (s *spaceStore) await(what string, done func() error) {
	s.t.Helper()
	s.NoError(cluster.Poll(s.ctx, what, done))
}

func tablesBelow(p *cluster.Process, limit int64) error {
	if bytes := p.TableBytes(); bytes >= limit {
		return fmt.Errorf("%s has %d bytes of table files, want fewer than %d", p.Name, bytes, limit)
	}
	return nil
}

// regionIs tests what PD knows about the region of the deleted rows.
func (s *spaceStore) regionIs(ok func(cluster.Region) bool) func() error {
	return func() error {
		region, err := s.c.RegionAt("a")
		if err == nil && !ok(region) {
			err = fmt.Errorf("PD reports %d MiB and %d keys", region.SizeMiB, region.Keys)
		}
		return err
	}
}

// awaitCleanup sends the store no request until its files have shrunk.
func (s *spaceStore) awaitCleanup() {
	begin := time.Now()
	s.await("the space", func() error { return tablesBelow(s.c.Stores[0], spaceLeft) })
	s.await("PD's figures", s.regionIs(func(r cluster.Region) bool { return r.SizeMiB <= 2 && r.Keys <= spaceDeleted/10 }))
	s.await("cheap scans", func() error {
		for _, reverse := range []bool{false, true} {
			emptied, elsewhere := s.scanCost(0, spaceDeleted, reverse), s.scanCost(spaceDeleted, spaceDeleted+100, reverse)
			if emptied.skipped > elsewhere.skipped || emptied.blocks > elsewhere.blocks {
				return fmt.Errorf("a scan (reverse: %v) of the emptied range costs %+v, one of 100 rows %+v", reverse, emptied, elsewhere)
			}
		}
		return nil
	})
	s.t.Logf("after %s: %d bytes of table files", time.Since(begin).Round(time.Second), s.c.Stores[0].TableBytes())
	s.NoError(s.table.CheckScans(s.ctx, false))
	s.NoError(s.table.CheckGets(s.ctx, dataset.Span(spaceDeleted-50, spaceDeleted+50)))
}

// engineWork is what RocksDB's counters say about reads.
type engineWork struct {
	skipped int64 // Entries that iterators stepped over: tombstones and what they hide.
	blocks  int64 // Data blocks used; this also shows expired values and those under a range tombstone.
}

func (s *spaceStore) scanCost(from, to int, reverse bool) engineWork {
	before := s.engineWork()
	s.NoError(s.table.Client.Scan(s.ctx, s.table.Key(from), s.table.Key(to), reverse, func(_, _ []byte) error { return nil }))
	after := s.engineWork()
	return engineWork{after.skipped - before.skipped, after.blocks - before.blocks}
}

func (s *spaceStore) engineWork() engineWork {
	var stats string
	s.debug(s.c.Stores[0], func(store debugpb.DebugClient) error {
		reply, err := store.GetMetrics(s.ctx, &debugpb.GetMetricsRequest{})
		stats = reply.GetRocksdbKv()
		return err
	})
	counter := func(name string) (value int64) {
		_, rest, _ := strings.Cut(stats, "\nrocksdb."+name+": ")
		_, err := fmt.Sscan(rest, &value)
		s.NoError(err, "counter %s", name)
		return value
	}
	return engineWork{counter("number.iter.skip"), counter("block.cache.data.hit") + counter("block.cache.data.miss")}
}
