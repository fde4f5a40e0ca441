package backup

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/oracle"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

const (
	tablesIngested = `tikv_raftstore_admin_cmd_total{type="ingest_sst",status="success"}`
	bytesBackedUp  = "tikv_backup_written_bytes_total"
	bytesRestored  = "tikv_backup_restored_bytes_total"
	smallBackups   = "backup.sst-max-size = \"512KiB\"\n"
)

func TestRestoreRawData(t *testing.T) {
	t.Parallel()
	for api := range apiConfig {
		t.Run(api.String(), func(t *testing.T) {
			url := t.TempDir()
			options := cluster.Options{StoreConfig: allow(url) + smallBackups}
			source, target := start(t, api, options), start(t, api, options)
			client := source.raw()
			if api != kvrpcpb.APIVersion_V1 {
				client.TTLSeconds = 10_000
			}
			table := source.fill(client, *rows/4)
			must(t, table.Delete(source.ctx, dataset.Span(10, 50)))
			if api != kvrpcpb.APIVersion_V2 {
				must(t, target.Split(target.ctx, string(table.Key(77)))) // In the middle of a file.
			}
			if made := source.backUp(url); made.Keys != int64(table.Len()-40) {
				t.Fatalf("the backup has %d keys", made.Keys)
			}
			target.ctl("restore", url)
			target.crash()
			restored := target.raw()
			target.holds(table, restored)
			if api != kvrpcpb.APIVersion_V1 {
				ttl, err := restored.KV.GetKeyTTL(target.ctx, table.Key(0))
				if err != nil || ttl == nil || *ttl == 0 || *ttl > 10_000 {
					t.Fatalf("TTL %v, %v", ttl, err)
				}
				single(t, allow(url)).refuses("API version", "restore", url)
			}
		})
	}
}

func TestRestoreKeyspaces(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	options := cluster.Options{StoreConfig: allow(url)}
	source, target := start(t, kvrpcpb.APIVersion_V2, options), start(t, kvrpcpb.APIVersion_V2, options)
	txnTable, rawTable := source.fill(source.txn(), 300), source.fill(source.raw(), 200)
	source.backUp(url, "--incremental")
	must(t, source.Admin("POST", "/pd/api/v2/keyspaces/id", `{"id": 7, "name": "shop"}`, nil))
	must(t, source.Admin("POST", "/pd/api/v2/keyspaces", `{"name": "closed"}`, nil))
	must(t, source.Admin("PUT", "/pd/api/v2/keyspaces/closed/state", `{"state": "DISABLED"}`, nil))
	source.ctl("txn", "put", "--keyspace", "shop", "order", "paid")
	must(t, rawTable.Delete(source.ctx, dataset.Span(0, 20)))
	before := source.backUp(url, "--incremental")
	must(t, source.Admin("PUT", "/pd/api/v2/keyspaces/shop/state", `{"state": "DISABLED"}`, nil))
	source.backUp(url, "--incremental")

	target.ctl("restore", url, "--time", fmt.Sprint(before.Timestamp+1))
	target.holds(txnTable, target.txn())
	target.holds(rawTable, target.raw())
	contains(t, target.ctl("txn", "get", "--keyspace", "shop", "order"), "paid")
	var closed struct{ State string }
	must(t, target.Admin("GET", "/pd/api/v2/keyspaces/id/8", "", &closed))
	contains(t, closed.State, "DISABLED")
}

// Tables travel in the Raft log, so a replica that was down needs no download of its own.
func TestRestoreReachesEveryReplica(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url)+smallBackups)
	future := oracle.GoTimeToTS(time.Now().Add(2 * time.Hour))
	must(t, source.Admin("POST", "/pd/api/v1/admin/reset-ts", fmt.Sprintf(`{"tso": "%d"}`, future), nil))
	table := source.fill(source.txn(), *rows)
	source.backUp(url)

	target := start(t, source.api, cluster.Options{Stores: 3, StoreConfig: allow(url), PDConfig: "schedule.leader-schedule-limit = 0"})
	must(t, target.LeadAll(target.ctx, target.Stores[0]))
	restore := target.command("restore", url, "--rate-limit", fmt.Sprint(table.LiveBytes()/3))
	must(t, restore.Start())
	target.await("the first table", func() bool { return target.metric(0, tablesIngested) > 0 })
	target.Stores[0].Kill()
	must(t, restore.Wait())
	target.crash()
	for _, store := range target.Stores {
		must(t, target.LeadAll(target.ctx, store))
		target.holds(table, target.txn()) // Which needs a timestamp from the future.
	}
	target.refuses("the cluster has data", "restore", url)
	target.ctl("restore", url, "--once")
	source.refuses("the cluster has data", "restore", url)
}

// Otherwise the Raft log keeps a second copy of each region, and rewrites it when it fills up.
func TestTablesLeaveTheRaftLog(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)), single(t, allow(url))
	table := source.fill(source.raw(), 500)
	source.backUp(url)
	target.ctl("restore", url)
	target.await("log GC", func() bool { return target.metric(0, strings.Replace(tablesIngested, "ingest_sst", "compact", 1)) > 0 })
	target.crash()
	target.holds(table, target.raw())
}

// The restore of a range is an import like any other.
func TestRestoreWarnsOfALaterImport(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, before, after := single(t, allow(url)), single(t, allow(url)), single(t, allow(url))
	source.ctl("txn", "put", "a/1", "v")
	first := source.backUp(url, "--incremental")
	source.ctl("restore", url, "--prefix", "a/", "--to-prefix", "b/")
	source.backUp(url, "--incremental")
	for restore, warns := range map[*exec.Cmd]bool{
		before.command("restore", url, "--time", fmt.Sprint(first.Timestamp+1)): true,
		after.command("restore", url):                                           false,
	} {
		out, err := restore.CombinedOutput()
		if err != nil || strings.Contains(string(out), `an import at key "b/`) != warns {
			t.Errorf("%v: %v: %s", restore, err, out)
		}
	}
}

func TestDamagedBackup(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)+smallBackups), single(t, allow(url))
	table := source.fill(source.txn(), 600)
	source.backUp(url, "--incremental", "--name", "base")
	must(t, table.Put(source.ctx, dataset.Span(0, 300)))
	made := source.backUp(url, "--incremental", "--name", "last")
	source.ctl("backup", "verify", url)

	truncate := func(data []byte) []byte { return data[:len(data)/2] }
	remove := func([]byte) []byte { return nil }
	alter := func(data []byte) []byte {
		data[len(data)/2] ^= 1
		return data
	}
	for _, c := range []struct {
		file   string
		damage func([]byte) []byte
		want   string
	}{
		{"base/txn/*/*_default.sst", remove, "_default.sst is missing"},
		{"last/txn/*/*_write.sst", truncate, "bytes instead of"},
		{"base/txn/backupmeta", remove, "backupmeta is missing"},
		{"last/txn/backupmeta", alter, "backupmeta is truncated or altered"},
		{"last/manifest.json", alter, "backup last cannot be used"},
		{"last/manifest.json", truncate, "truncated"},
		{"last/manifest.json", remove, "manifest is missing"},
		{"base/manifest.json", remove, "manifest is missing"},
		{"last/txn/*/*_default.sst", alter, "was altered"},
	} {
		if target.metric(0, bytesRestored) != 0 {
			t.Fatal("a restore has begun although the damage could be seen beforehand")
		}
		paths, _ := filepath.Glob(filepath.Join(url, made.Cluster, c.file))
		intact, err := os.ReadFile(paths[0])
		must(t, err)
		must(t, os.Remove(paths[0]))
		if damaged := c.damage(slices.Clone(intact)); damaged != nil {
			must(t, os.WriteFile(paths[0], damaged, 0o644))
		}
		target.refuses(c.want, "backup", "verify", url)
		target.refuses(c.want, "restore", url)
		must(t, os.WriteFile(paths[0], intact, 0o644))
	}
	contains(t, target.ctl("cluster"), "has not finished")
	target.refuses("from the unfinished restore", "restore", url, "--name", "base")

	target.refuses("restore", "txn", "put", "intruder", "1")
	target.ctl("backup", "verify", url)
	contains(t, target.list(url)[1].State, "complete")
	target.ctl("restore", url)
	target.holds(table, target.txn())
}

func TestFullDisks(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	options := cluster.Options{StoreConfig: allow(url), Faults: true}
	source, target := start(t, kvrpcpb.APIVersion_V1, options), start(t, kvrpcpb.APIVersion_V1, options)
	fault := func(s *site, command string) {
		_, err := s.Stores[0].Fault("%s", command)
		must(t, err)
	}
	table := source.fill(source.txn(), 600)
	fault(source, "fail write *.sst.*.tmp ENOSPC after=3 times=1")
	source.refuses("No space left", "backup", "create", url)
	target.refuses("no complete backup", "restore", url)
	source.backUp(url)

	fault(target, "space 1000000")
	target.await("the full disk", func() bool {
		return strings.Contains(target.Stores[0].Read("tikv.log"), "disk usage state changed")
	})
	contains(t, target.refuses("disk is almost full", "restore", url), "The cluster is incomplete")
	fault(target, "space -1")
	target.await("the restore", func() bool { return target.command("restore", url).Run() == nil })
	target.holds(table, target.txn())
}

func TestResume(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)), single(t, allow(url))
	client := source.txn()
	table := source.fill(client, 2000)
	for row := 100; row < table.Len(); row += 100 {
		must(t, source.Split(source.ctx, boundary(table.Key(row))))
	}
	size := float64(table.LiveBytes())
	// Returns the bytes that were moved by the time that the command was killed.
	interrupt := func(s *site, series string, when func() bool, args ...string) float64 {
		cmd := s.command(args...)
		must(t, cmd.Start())
		s.await("a part of the work", when)
		must(t, cmd.Process.Kill())
		cmd.Wait()
		return s.metric(0, series)
	}

	checkpointed := func() bool {
		paths, _ := filepath.Glob(filepath.Join(url, "*/slow/txn/checkpoint"))
		return slices.ContainsFunc(paths, func(path string) bool {
			checkpoint, _ := os.ReadFile(path)
			return strings.Count(string(checkpoint), "_default.sst") >= 3
		})
	}
	before := interrupt(source, bytesBackedUp, checkpointed, "backup", "create", url, "--name", "slow", "--rate-limit", "200KiB")
	contains(t, source.list(url)[0].State, "unfinished")
	target.refuses("no complete backup", "restore", url)
	// The backup must hold off GC, and still see this row.
	must(t, client.Delete(source.ctx, [][]byte{table.Key(table.Len() - 1)}))
	source.command("gc", "run", "--to", "0s", "--force").Run()
	contains(t, source.ctl("gc"), "backup-")
	contains(t, source.ctl("backup", "create", url, "--name", "slow"), "resuming")
	if again := source.metric(0, bytesBackedUp) - before; again > 0.95*size {
		t.Errorf("the resumed backup wrote %.0f of %.0f bytes", again, size)
	}

	halfRestored := func() bool { return target.metric(0, bytesRestored) > size/2 }
	before = interrupt(target, bytesRestored, halfRestored, "restore", url, "--rate-limit", "1MiB")
	source.backUp(url) // A later backup does not change what is resumed.
	contains(t, target.ctl("restore", url), "resuming")
	if again := target.metric(0, bytesRestored) - before; again > size {
		t.Errorf("the resumed restore read %.0f of %.0f bytes", again, size)
	}
	target.holds(table, target.txn())
}

func TestChains(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url)+cluster.SmallFiles)
	client := source.txn()
	table := source.fill(client, 1000)
	increment := func(want string, flags ...string) summary {
		t.Helper()
		made := source.backUp(url, append(flags, "--incremental")...)
		contains(t, made.Type, want)
		return made
	}
	full := increment("full")
	must(t, table.Put(source.ctx, dataset.Span(0, 10)))
	source.command("gc", "run", "--to", "0s", "--force").Run()
	if made := increment("incremental"); made.Size > full.Size/20 {
		t.Errorf("an increment of a hundredth of the rows has %d of %d bytes", made.Size, full.Size)
	}

	must(t, table.DeleteRange(source.ctx, 100, 200))
	increment("incremental")

	last := increment("incremental", "--hold-gc", "1s")
	source.await("GC to pass the last increment", func() bool {
		source.command("gc", "run", "--to", "0s", "--force").Run()
		return source.safePoint() > last.Timestamp
	})
	increment("full")
	full = source.backUp(url)

	must(t, table.Put(source.ctx, dataset.Span(0, 10)))
	newest := source.backUp(url, "--new-chain")
	contains(t, source.ctl("backup", "list", url), fmt.Sprintf("from %s to %s", full.Time, newest.Time))

	// The newest full backup is not good any more, so the one before it must stay.
	files, _ := filepath.Glob(filepath.Join(url, newest.Cluster, newest.Name, "txn/*/*.sst"))
	must(t, os.Remove(files[0]))
	source.ctl("backup", "prune", url, "--keep-for", "1h")
	source.ctl("backup", "prune", url, "--keep-last", "1", "--dry-run")
	if left := source.list(url); len(left) != 8 {
		t.Fatalf("left: %v", left)
	}
	source.ctl("backup", "prune", url, "--keep-last", "1")
	left := source.list(url)
	if folders, _ := filepath.Glob(filepath.Join(url, full.Cluster, "[^.]*")); len(left) != 3 || len(folders) != 3 || left[0].Name != full.Name {
		t.Fatalf("left: %v in %v", left, folders)
	}
	target := single(t, allow(url))
	target.refuses("do not cover", "restore", url, "--time", last.Time)
	target.ctl("restore", url, "--name", left[1].Name)
	target.holds(table, target.txn())
	increment("full") // Nothing is built on the damaged one.
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	url := filepath.Join(t.TempDir(), "allowed")
	s := single(t, allow(url))
	s.ctl("txn", "put", "k", "v")
	for want, args := range map[string][]string{
		"backup.allowed-locations": {url + "-not"},
		`".."`:                     {url + "/../other"},
		"absolute path":            {"relative"},
		"only folders":             {"gcs://bucket/x"},
		"unknown option":           {"s3://bucket/x?endpont=x"},
		"such as 64MiB":            {url, "--rate-limit", "64"},
		"letters, digits":          {url, "--name", "../x"},
		"64 hex digits":            {url, "--encryption-key-file", os.DevNull},
	} {
		s.refuses(want, append([]string{"backup", "create"}, args...)...)
	}
	s.refuses("say what to keep", "backup", "prune", url)
	s.refuses("empty", "restore", url, "--time", "")

	require.Nil(t, s.storeCalls().rawPut("write", "mixed", "in"))
	s.refuses("raw keys in column family write", "backup", "create", url)
	s.backUp(url, "--only", "txn")
	s.refuses("with its zone", "restore", url, "--time", "yesterday")

	single(t, allow(url)).backUp(url)
	s.refuses("several clusters", "restore", url)
}
