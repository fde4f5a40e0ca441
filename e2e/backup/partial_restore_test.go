package backup

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

// stallRestore suspends a restore once it has loaded a few tables. The backup must have many.
func (s *site) stallRestore(args ...string) *exec.Cmd {
	before := s.metric(0, bytesRestored)
	run := s.command(append([]string{"restore", "--rate-limit=128KiB"}, args...)...)
	run.Stderr = new(strings.Builder)
	must(s.t, run.Start())
	s.t.Cleanup(func() {
		run.Process.Kill()
		run.Wait()
	})
	s.await("the first tables", func() bool { return s.metric(0, bytesRestored) > before+400_000 })
	must(s.t, run.Process.Signal(syscall.SIGSTOP))
	return run
}

const tinyBackups = "backup.sst-max-size = \"64KiB\"\n"

func TestStalledRestoreChangesNothing(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)+tinyBackups), single(t, allow(url))
	table := source.fill(source.raw(), 1000)
	source.backUp(url)
	stalled := target.stallRestore(url)
	joined, err := target.AddStore(2) // It gets the fence in a snapshot.
	must(t, err)
	must(t, target.WaitReplicated(target.ctx, target.Stores))
	must(t, target.LeadAll(target.ctx, joined))
	target.refuses("restore", "raw", "get", "any")
	target.refuses("has not finished", "backup", "create", url)
	target.ctl("restore", url)
	table.Client = target.raw()
	must(t, table.Put(target.ctx, dataset.Span(0, table.Len())))
	must(t, stalled.Process.Signal(syscall.SIGCONT))
	require.Error(t, stalled.Wait())
	contains(t, stalled.Stderr.(*strings.Builder).String(), "another run has taken over")
	target.holds(table, table.Client)
}

func TestRestorePrefixIntoLiveCluster(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := single(t, allow(url)+tinyBackups)
	client := s.txn()
	table := s.fill(client, 1000)
	s.backUp(url, "--new-chain")
	must(t, table.Put(s.ctx, dataset.Span(0, 20)))
	must(t, table.Put(s.ctx, dataset.Span(10, 30)))
	must(t, table.Delete(s.ctx, dataset.Span(25, 40)))
	part := []string{url, "--prefix=rows/", "--time", s.timeNow()}
	restore := append([]string{"restore"}, part...)
	s.ctl("txn", "put", string(table.Key(0)), "spoiled")
	spoiled := s.timeNow()
	s.backUp(url, "--incremental")
	s.refuses("not empty", restore...)
	var keys [][]byte
	for row := range table.Len() {
		keys = append(keys, table.Key(row))
	}
	must(t, client.Delete(s.ctx, keys))

	s.stallRestore(part...)
	s.crash()
	s.refuses("restore", "txn", "get", string(table.Key(0)))
	s.refuses("restore", "txn", "put", "rows/new", "1")
	s.ctl("txn", "put", "rows", "before", "rows0", "after")
	s.backUp(url, "--incremental", "--name=meanwhile")
	s.refuses("is unfinished", "restore", url, "--prefix=other")
	s.refuses("--drop-history", "restore", "--abort")
	contains(t, s.ctl(restore...), "Restored 985 keys")
	s.holds(table, s.txn())
	contains(t, s.ctl("txn", "get", string(table.Key(0)), "--at", spoiled), "spoiled")

	s.stallRestore(append(part, "--to-prefix=a longer one/")...)
	s.ctl("restore", "--abort")
	contains(t, s.ctl(append(restore, "--to-prefix=a longer one/")...), "Restored 985 keys")
	require.Equal(t, s.ctl("txn", "get", "rows/000000015"), s.ctl("txn", "get", "a longer one/000000015"))

	require.Equal(t, "incremental", s.backUp(url, "--incremental").Type)
	target := single(t, allow(url))
	target.ctl("restore", url)
	target.holds(table, target.txn())
	contains(t, target.ctl("restore", url, "--name=meanwhile", "--prefix=rows/", "--to-prefix=x"), "may lack writes")
}

func TestRestoreKeyspaceAndSettings(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	options := cluster.Options{StoreConfig: allow(url)}
	source, target := start(t, kvrpcpb.APIVersion_V2, options), start(t, kvrpcpb.APIVersion_V2, options)
	post := func(path, body string) { must(t, source.Admin("POST", "/pd/api/"+path, body, nil)) }
	post("v2/keyspaces/id", `{"id": 255, "name": "shop", "config": {"gc_management_type": "keyspace_level"}}`)
	post("v1/config/rule", `{"group_id": "app", "id": "five", "role": "voter", "count": 5}`)
	post("v1/config/region-label/rule", `{"id": "keep", "rule_type": "key-range",
		"labels": [{"key": "merge_option", "value": "deny"}], "data": [{"start_key": "", "end_key": ""}]}`)
	source.ctl("gc", "lifetime", "720h", "--keyspace=shop")
	source.ctl("txn", "put", "--keyspace=shop", "order", longValue)
	source.ctl("--api-version=v2", "raw", "put", "a/1", "raw")
	source.backUp(url)

	source.refuses("has no keyspace", "restore", url, "--keyspace=none")
	source.refuses("not empty", "restore", url, "--keyspace=shop")
	source.ctl("restore", url, "--keyspace=shop", "--to-keyspace=copy")
	contains(t, source.ctl("txn", "get", "--keyspace=copy", "order"), longValue)
	require.Regexp(t, `copy +pd +720h`, source.ctl("gc"))
	source.ctl("restore", url, "--hex", "--prefix=612F", "--to-prefix=62")
	contains(t, source.ctl("--api-version=v2", "raw", "get", "b1"), "raw")

	target.refuses("does not hold", "restore", url, "--settings-only")
	target.ctl("restore", url)
	require.Regexp(t, `shop +pd +720h`, target.ctl("gc"))
	must(t, target.Admin("GET", "/pd/api/v1/config/rule/app/five", "", nil))
	const labelRule = "/pd/api/v1/config/region-label/rule/keep"
	must(t, target.Admin("DELETE", labelRule, "", nil))
	must(t, source.Admin("PUT", "/pd/api/v2/keyspaces/shop/state", `{"state": "DISABLED"}`, nil))
	source.backUp(url, "--name=later")
	target.ctl("restore", url, "--settings-only")
	require.NotContains(t, target.ctl("gc"), "copy")
	contains(t, target.ctl("restore", url, "--settings-only", "--name=later"), "shop is DISABLED in the backup, but stays ENABLED")
	target.ctl("txn", "get", "--keyspace=shop", "order")
	must(t, target.Admin("GET", labelRule, "", nil))

	// A deletion would hide the restored key.
	used := start(t, kvrpcpb.APIVersion_V2, options)
	used.ctl("--api-version=v2", "txn", "delete", "k")
	used.refuses("the cluster has data", "restore", url)
}

// With enough -rows, regions split and scatter behind the fence.
func TestUndoRangeDeletionTwice(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url)})
	client := s.txn()
	table := s.fill(client, *rows)
	good := s.backUp(url, "--new-chain")
	for range 2 {
		must(t, dataset.NewTable(table.Name, client, table.Len(), dataset.Mixed).DeleteRange(s.ctx, 0, table.Len()))
		s.ctl("restore", url, "--prefix=rows/", "--name", good.Name)
		good = s.backUp(url, "--incremental")
		require.Equal(t, "incremental", good.Type)
	}
	s.holds(table, client)
}
