// Package tenants tests rights, keyspaces, rates and quotas on real servers.
package tenants

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/log"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
)

var bin = flag.String("bin", "../../build/release/bin", "folder of the programs")

const apiV2 = "storage.api-version = 2\nstorage.enable-ttl = true\n"

func TestMain(m *testing.M) {
	flag.Parse()
	logger, props, _ := log.InitLogger(&log.Config{Level: "fatal"})
	log.ReplaceGlobals(logger, props)
	os.Exit(m.Run())
}

func guard(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.HangGuard)
	t.Cleanup(cancel)
	return ctx
}

// start runs a cluster until the end of the test, with one PD member and one store by default.
func start(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	var err error
	o.PDs, o.Stores = max(o.PDs, 1), max(o.Stores, 1)
	o.Bin, err = filepath.Abs(*bin)
	require.NoError(t, err)
	if o.Dir == "" {
		o.Dir, err = os.MkdirTemp("", "tenants-")
		require.NoError(t, err)
	}
	c, err := cluster.Start(guard(t), o)
	t.Cleanup(func() {
		c.Kill()
		if t.Failed() {
			t.Logf("data and logs are in %s", o.Dir)
		} else {
			os.RemoveAll(o.Dir)
		}
	})
	require.NoError(t, err)
	return c
}

// startEnforcing is start with mutual TLS, and with access control enforced.
func startEnforcing(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	o, err := o.WithMembers(t.TempDir())
	require.NoError(t, err)
	c := start(t, o)
	require.NoError(t, c.SetAccessMode(guard(t), "enforce"))
	return c
}

// startMixed is startEnforcing for grants of both kinds.  The first transaction would otherwise make PD move the
// boundaries of raw prefixes, at any moment.
func startMixed(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	c := startEnforcing(t, o)
	require.NoError(t, c.Admin("POST", "/pd/api/v1/cluster/key-kinds/txn", "", nil))
	return c
}

func grant(t *testing.T, c *cluster.Cluster, name, json string) cluster.Identity {
	t.Helper()
	who, err := c.Grant(guard(t), name, json)
	require.NoError(t, err)
	return who
}

func dial(t *testing.T, who cluster.Identity, address string) *grpc.ClientConn {
	t.Helper()
	conn, err := who.Dial(address)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}
