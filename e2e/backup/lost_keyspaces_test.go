package backup

import (
	"fmt"
	"os"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

// withKeyspaces starts a cluster of API V2 that may use the location.
func withKeyspaces(t *testing.T, url string, names ...string) *site {
	s := start(t, kvrpcpb.APIVersion_V2, cluster.Options{StoreConfig: allow(url) + quickFeed})
	for _, name := range names {
		s.ctl("keyspace", "create", name)
	}
	return s
}

// A service restarts `backup follow`, which then records the settings of the empty PD.
func TestSettingsComeFromBeforeTheRebuildOfPD(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	s := withKeyspaces(t, url, "shop")
	s.ctl("txn", "put", "--keyspace=shop", "k", "v")
	writer := s.followInto(url)
	s.ctl("keyspace", "create", "blog")
	before := s.awaitLog(writer)
	writer.kill()
	pd := s.PDs[0]
	pd.Kill()
	must(t, os.RemoveAll(pd.DataDir()))
	pd.AddFlags("--await-recovery")
	must(t, pd.Start())
	s.ctl("rebuild-pd", "--yes", "--stores", s.Stores[0].Addrs[1])
	must(t, s.WaitReady(s.ctx))
	s.followInto(url).kill()

	restored := withKeyspaces(t, url)
	contains(t, restored.ctl("restore", url), "keyspaces that it does not list")
	restored.ctl("restore", url, "--settings-only", "--time", fmt.Sprint(before))
	contains(t, restored.ctl("txn", "get", "--keyspace=shop", "k"), "v")

	contains(t, s.ctl("restore", url, "--settings-only"), "before PD was rebuilt")
	contains(t, s.ctl("txn", "get", "--keyspace=shop", "k"), "v")
	contains(t, s.ctl("keyspace", "list"), "blog")
}

func TestARestoreRefusesClashingKeyspacesBeforeItClosesTheCluster(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := withKeyspaces(t, url, "shop")
	source.ctl("txn", "put", "--keyspace=shop", "k", "v")
	source.backUp(url)

	clashing := withKeyspaces(t, url, "blog", "shop")
	clashing.refuses("needs keyspace shop with id 1", "restore", url)
	clashing.ctl("txn", "put", "--keyspace=blog", "k", "v")

	fitting := withKeyspaces(t, url, "shop", "blog")
	require.NotContains(t, fitting.ctl("restore", url), "warning")
	contains(t, fitting.ctl("txn", "get", "--keyspace=shop", "k"), "v")
}
