package tenants

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"e2e/process/cluster"
	"e2e/released"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var newSample = flag.String("write-sample", "", "first write the data of a cluster that enforces access control to this archive")

func writeSample(t *testing.T) {
	c := startEnforcing(t, cluster.Options{StoreConfig: apiV2 + `raft-engine.target-file-size = "1MiB"`})
	admin := ctlOn(t, c)
	for _, name := range []string{"shop", "paused", "revoked"} {
		admin.does("keyspace create "+name, "access grant "+name+" --etcd-prefix shared/ --keyspace "+name)
		admin.as(name).does("txn put k apple --keyspace " + name)
	}
	admin.does("keyspace disable paused", "access revoke revoked", "access grant reader --read-only --keyspace shop")
	_, err := etcdAs(t, admin.as("shop").who, c.PDs[0]).Grant(guard(t), 3600)
	require.NoError(t, err)
	c.Kill()
	require.NoError(t, released.Pack(*newSample, c.Opts.Dir, []string{c.PDs[0].Name + "/data", c.Stores[0].Name + "/data"}))
}

// TestSamples covers the records that only a cluster with TLS writes; ../released has all others.
func TestSamples(t *testing.T) {
	t.Parallel()
	if *newSample != "" {
		writeSample(t)
	}
	archives, err := filepath.Glob("testdata/format-*.tar.gz")
	require.NoError(t, err)
	require.NotEmpty(t, archives)
	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			admin := openSample(t, archive)
			shop, paused := admin.as("shop"), admin.as("paused")
			shop.prints("txn get k --keyspace shop", "apple")
			shop.isRefused("txn get k --keyspace revoked", "permission denied")
			admin.as("revoked").isRefused("txn get k --keyspace revoked", "permission denied")
			paused.isRefused("txn get k --keyspace paused", "(?i)disabled")
			require.Len(t, shop.leases(), 1)
			require.Empty(t, paused.leases())
			if !strings.Contains(archive, "format-8") {
				admin.as("reader").prints("txn get k --keyspace shop", "apple")
				admin.as("reader").isRefused("txn put k pear --keyspace shop", "read-only")
			}
		})
	}
}

func openSample(t *testing.T, archive string) ctlUser {
	dir := t.TempDir()
	require.NoError(t, released.Unpack(archive, dir))
	admin := ctlOnSecured(t, cluster.Options{Dir: dir, StoreConfig: apiV2})
	require.NoError(t, cluster.Poll(guard(t), "PD to replace its stored URL", func() error {
		return released.CheckAnswer(admin.c, "/pd/api/v1/leader", fmt.Appendf(nil, `{"client_urls":["https://%s"]}`, admin.c.PDAddrs()))
	}))
	return admin
}

func (u ctlUser) leases() []clientv3.LeaseStatus {
	reply, err := etcdAs(u.t, u.who, u.c.PDs[0]).Leases(guard(u.t))
	require.NoError(u.t, err)
	return reply.Leases
}
