package backup

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/process/minio"
)

// muteStores keeps the stores from telling PD of their writes, unless they restart or become slow.
func (s *site) muteStores() {
	for _, p := range s.Stores {
		must(s.t, p.EditConfig(`heartbeat-tick-interval = "1s"`, `heartbeat-tick-interval = "1h"`))
	}
	s.crash()
}

// copyVolumes returns a function that puts the copies back, and restarts the cluster.
func (s *site) copyVolumes(servers ...*cluster.Process) (rollBack func()) {
	for _, p := range servers {
		p.Pause()
		defer p.Resume()
	}
	for _, p := range servers {
		must(s.t, exec.Command("cp", "-a", "--sparse=always", p.DataDir(), p.DataDir()+".copy").Run())
	}
	return func() {
		s.Kill()
		for _, p := range servers {
			must(s.t, os.RemoveAll(p.DataDir()))
			must(s.t, os.Rename(p.DataDir()+".copy", p.DataDir()))
		}
		s.crash()
	}
}

func (s *site) pairs(flags ...string) string {
	s.t.Helper()
	return strings.Join(strings.Fields(s.ctl(append([]string{"txn", "scan"}, flags...)...)), " ")
}

func (s *site) timeNow() string {
	ts, err := s.txn().KV.GetTimestamp(s.ctx)
	must(s.t, err)
	return fmt.Sprint(ts)
}

func TestIncrementAfterVolumeRollback(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"all": "PD has no record", "stores": "add up to",
		"restarted stores": "recovery", "stores and a range": "incremental"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			source, target := single(t, allow(dir)), single(t, allow(dir))
			source.muteStores()
			source.ctl("txn", "put", "a", "1", "b", "1")
			source.backUp(dir, "--new-chain")
			volumes := source.Stores
			if name == "all" {
				volumes = append(volumes, source.PDs...)
			}
			rollBack := source.copyVolumes(volumes...)
			if name == "restarted stores" {
				source.crash()
			}
			source.ctl("txn", "put", "b", "spoiled")
			require.Equal(t, "incremental", source.backUp(dir, "--incremental").Type)
			rollBack()
			source.ctl("txn", "put", "c", "2")
			if name == "stores and a range" {
				must(t, source.fill(source.txn(), 2).DeleteRange(source.ctx, 0, 2))
			}
			require.Regexp(t, want+"|there was a recovery", source.ctl("backup", "create", dir, "--incremental"))
			target.ctl("restore", dir)
			contains(t, target.pairs(), "a 1 b 1 c 2")
		})
	}
}

func TestRollbackUndoesSplitsAndMerges(t *testing.T) {
	t.Parallel()
	s := single(t, "")
	s.ctl("txn", "put", "a", "1", "z", "1")
	must(t, s.Split(s.ctx, boundary([]byte("m"))))
	rollBack := s.copyVolumes(s.Stores...)
	must(t, s.Merge(s.ctx, boundary([]byte("a")), boundary([]byte("z"))))
	must(t, s.Split(s.ctx, boundary([]byte("t"))))
	s.crash()
	rollBack()
	contains(t, s.pairs(), "a 1 z 1")
	s.crash()
	contains(t, s.pairs(), "a 1 z 1")
}

func TestRangeDeletionLeavesNoHole(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	source := single(t, allow(dir))
	table := source.fill(source.txn(), 300)
	full := source.backUp(dir, "--new-chain")
	source.ctl("txn", "put", "a", "good")
	before, held := source.timeNow(), source.pairs("--limit=1000")
	source.ctl("txn", "put", "a", "spoiled")
	must(t, table.DeleteRange(source.ctx, 100, 200))
	must(t, table.Put(source.ctx, dataset.Span(150, 152)))
	after := source.timeNow()
	made := source.backUp(dir, "--incremental", "--keep-last=1")
	require.Equal(t, "incremental", made.Type)
	require.Less(t, made.Size, full.Size/4)
	require.EqualValues(t, 203, made.Keys)
	require.NotContains(t, source.ctl("backup", "create", dir, "--new-chain"), "warning")

	target := single(t, allow(dir))
	contains(t, target.ctl("restore", dir, "--time", before), "may lack writes")
	require.True(t, held == target.pairs("--limit=1000"))
	target = single(t, allow(dir))
	require.NotContains(t, target.ctl("restore", dir, "--time", after), "warning")
	target.holds(table, target.txn())
	target.refuses("safe point", "txn", "scan", "--at", fmt.Sprint(full.Timestamp-1))
	target.refuses("another restore", "restore", dir, "--time", before, "--once")
	contains(t, target.ctl("restore", dir, "--time", after, "--once"), "Nothing was restored")

	// The manual's line for pruning still works, though there are now two clusters.
	target.backUp(dir)
	contains(t, target.ctl("backup", "prune", dir, "--keep-last=1"), "Backups kept: 2")
}

func TestDamageIsRemembered(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := single(t, allow(dir))
	s.ctl("txn", "put", "k", "v")
	folder := filepath.Join(dir, s.backUp(dir, "--name=old").Cluster)
	must(t, os.Remove(folder+"/old/manifest.json"))
	s.backUp(dir, "--name=good")
	s.refuses("exists already", "backup", "create", dir, "--name=good")
	s.backUp(dir, "--name=good", "--once")
	s.ctl("backup", "verify", dir)
	s.ctl("backup", "delete", dir, "--name=old")

	s.backUp(dir, "--name=bad")
	s.backUp(dir, "--incremental")
	files, _ := filepath.Glob(folder + "/bad/txn/*/*.sst")
	data, err := os.ReadFile(files[0])
	must(t, err)
	must(t, os.WriteFile(files[0], make([]byte, len(data)), 0o644))
	s.refuses("was altered", "backup", "verify", dir)
	contains(t, s.ctl("backup", "create", dir, "--incremental", "--keep-last=1"), "backup bad is damaged")
	s.ctl("backup", "verify", dir, "--name=good")
	s.refuses("--with-increments", "backup", "delete", dir, "--name=bad")
	s.ctl("backup", "delete", dir, "--name=bad", "--with-increments")
	require.Len(t, s.list(dir), 2)
}

func TestChangeOfBackupKey(t *testing.T) {
	t.Parallel()
	dir, keys := t.TempDir(), t.TempDir()
	must(t, cluster.NewKeyFile(keys+"/old"))
	must(t, cluster.NewKeyFile(keys+"/new"))
	s := single(t, allow(dir))
	s.ctl("txn", "put", "k", "v")
	first := s.backUp(dir, "--new-chain", "--encryption-key-file", keys+"/old")
	s.refuses("it is empty", "backup", "create", dir, "--encryption-key-file", "")
	s.refuses("--allow-plain", "backup", "create", dir, "--incremental")
	s.backUp(dir, "--new-chain", "--encryption-key-file", keys+"/new", "--previous-encryption-key-file", keys+"/old")
	s.ctl("backup", "verify", dir, "--encryption-key-file", keys+"/new")
	last := s.backUp(dir, "--incremental", "--allow-plain", "--previous-encryption-key-file", keys+"/new")
	contains(t, s.ctl("backup", "list", dir), fmt.Sprintf("from %s to %s", first.Time, last.Time))
}

func TestMixedClusterComesBackWhole(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	source, target := single(t, allow(dir)), single(t, allow(dir))
	table := source.fill(source.txn(), 50)
	source.backUp(dir, "--new-chain")
	source.ctl("raw", "put", "orders", "raw")
	if made := source.backUp(dir, "--incremental"); made.Keys != 51 {
		t.Fatalf("the increment gives %d keys", made.Keys)
	}
	source.backUp(dir, "--only=txn", "--name=half")
	source.backUp(dir, "--only=raw")
	target.ctl("restore", dir)
	target.holds(table, target.txn())
	contains(t, target.ctl("raw", "get", "orders"), "raw")
	contains(t, single(t, allow(dir)).ctl("restore", dir, "--name=half"), "--only txn")
}

// faultyBucket is an S3 server behind a proxy that may answer in its place.
type faultyBucket struct {
	requests atomic.Int64
	fault    atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
}

func (b *faultyBucket) inject(fault func(http.ResponseWriter, *http.Request) bool) {
	b.fault.Store(&fault)
}

func (b *faultyBucket) serve(t *testing.T, endpoint string) string {
	target, err := url.Parse(endpoint)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	return mockServer(t, func(w http.ResponseWriter, r *http.Request) {
		// How many checkpoints there are, each with its check of the claim, depends on time.
		if r.Method == "PUT" && strings.HasSuffix(r.URL.Path, "/checkpoint") {
			b.requests.Add(-3)
		}
		b.requests.Add(1)
		if fault := b.fault.Load(); fault == nil || !(*fault)(w, r) {
			proxy.ServeHTTP(w, r)
		}
	})
}

func TestChainInBucket(t *testing.T) {
	t.Parallel()
	var bucket faultyBucket
	direct, endpoint, _ := strings.Cut(startS3(t).URL("prod"), "endpoint=")
	location := direct + "endpoint=" + bucket.serve(t, endpoint)
	s := single(t, allow(location))
	s.env = minio.Credentials()
	increment := func() int64 {
		s.ctl("txn", "put", "k", "v")
		before := bucket.requests.Load()
		require.Equal(t, "incremental", s.backUp(location, "--incremental", "--keep-for=30d").Type)
		return bucket.requests.Load() - before
	}
	s.ctl("txn", "put", "k", "v")
	s.backUp(location, "--name=last-year")
	s.backUp(location, "--new-chain")
	var costs []int64
	for range 12 {
		costs = append(costs, increment())
	}
	require.LessOrEqual(t, costs[11], costs[2], "requests: %v", costs)

	bucket.inject(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case strings.Contains(r.URL.Path, "/last-year/"):
			s3Error(w, http.StatusForbidden, "InvalidObjectState")
		case strings.Contains(r.URL.Query().Get("prefix"), "/txn/"):
			emptyBucket(w, r) // A stale listing.
		default:
			return false
		}
		return true
	})
	increment()
	s.ctl("backup", "verify", location)
	contains(t, s.ctl("backup", "list", location), "InvalidObjectState")

	var dropped atomic.Bool
	bucket.inject(func(_ http.ResponseWriter, r *http.Request) bool {
		return r.Method == "PUT" && strings.HasSuffix(r.URL.Path, ".sst") && !dropped.Swap(true)
	})
	contains(t, s.ctl("backup", "create", location, "--new-chain"), "writing some files again")
	s.ctl("backup", "verify", location)

	bucket.inject(func(w http.ResponseWriter, r *http.Request) bool {
		refuse := r.Method == "PUT" && strings.HasSuffix(r.URL.Path, "backupmeta")
		if refuse {
			s3Error(w, http.StatusForbidden, "AccessDenied")
		}
		return refuse
	})
	s.refuses("AccessDenied", "backup", "create", location, "--incremental")
	require.NotRegexp(t, "backup-[0-9A-F]{8}", s.ctl("gc"), "only the chain may hold GC")
}
