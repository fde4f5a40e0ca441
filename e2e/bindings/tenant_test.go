// Package bindings tests the C library and the Python package.
package bindings

import (
	"flag"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

var (
	bin    = flag.String("bin", "", "folder of the servers and tikv-ctl")
	python = flag.String("python", "../../build/bindings/bin/python", "a Python that has the package")
)

func TestPythonAsATenant(t *testing.T) {
	options, err := cluster.Options{Bin: *bin, Dir: t.TempDir(), PDs: 1, Stores: 1, StoreConfig: `
		storage.enable-ttl = true
		storage.api-version = 2
		raftstore.region-split-check-diff = "1MiB"
		raftstore.split-region-check-tick-interval = "200ms"`}.WithMembers(t.TempDir())
	require.NoError(t, err)
	c, err := cluster.Start(t.Context(), options)
	defer c.Kill()
	require.NoError(t, err)
	ctl := func(command string) {
		admin := c.Member()
		out, err := exec.Command(filepath.Join(*bin, "tikv-ctl"), append(strings.Fields(command),
			"--pd", c.PDAddrs(), "--cacert", admin.CA, "--cert", admin.Cert, "--key", admin.Key)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	outcome := func(who cluster.Identity, keyspace string) string {
		cmd := exec.Command(*python, "as_tenant.py", c.PDAddrs(), who.CA, who.Cert, who.Key, keyspace)
		cmd.Stderr = t.Output()
		out, err := cmd.Output()
		require.NoError(t, err)
		return string(out)
	}
	both := func(name string) string { return strings.Repeat(name+"\n", 2) }

	ctl("keyspace create shop")
	ctl("access grant shop --keyspace shop")
	ctl("access mode enforce")
	shop, err := c.NewIdentity("shop")
	require.NoError(t, err)
	require.Equal(t, both("ok"), outcome(shop, "shop"))
	require.Equal(t, both("PermissionDeniedError"), outcome(shop, "DEFAULT"))
	require.Equal(t, both("UnavailableError"), outcome(cluster.Identity{CA: shop.CA}, "shop"))
	out, err := exec.Command(*python, "with_tls.py", c.PDAddrs(), shop.CA, shop.Cert, shop.Key, "shop", t.TempDir()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	ctl("access limit shop --quota 1MiB")
	for outcome(shop, "shop") != both("QuotaExceededError") {
		t.Log("PD has not measured the tenant's data yet")
	}
	ctl("keyspace disable shop")
	require.Equal(t, both("KeyspaceDisabledError"), outcome(shop, "shop"))
}
