package tenants

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

// ctlUser runs tikv-ctl under one certificate.  Command lines are split at spaces.
type ctlUser struct {
	t   *testing.T
	c   *cluster.Cluster
	who cluster.Identity
}

// ctlOn uses the members' certificate, if the cluster has TLS.
func ctlOn(t *testing.T, c *cluster.Cluster) ctlUser {
	if c.Opts.TLS == nil {
		return ctlUser{t: t, c: c}
	}
	return ctlUser{t, c, c.Member()}
}

// ctlOnSecured starts a cluster that could enforce access control, but does not yet.
func ctlOnSecured(t *testing.T, o cluster.Options) ctlUser {
	o, err := o.WithMembers(t.TempDir())
	require.NoError(t, err)
	return ctlOn(t, start(t, o))
}

func (u ctlUser) as(name string) ctlUser {
	who, err := u.c.NewIdentity(name)
	require.NoError(u.t, err)
	return ctlUser{u.t, u.c, who}
}

func (u ctlUser) command(line string) (string, []string) {
	args := []string{"--pd", u.c.PDAddrs()}
	if u.who.CA != "" {
		args = append(args, "--cacert", u.who.CA, "--cert", u.who.Cert, "--key", u.who.Key)
	}
	return filepath.Join(u.c.Opts.Bin, "tikv-ctl"), append(args, strings.Fields(line)...)
}

func (u ctlUser) run(line string) (string, int) {
	program, args := u.command(line)
	cmd := exec.CommandContext(guard(u.t), program, args...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

func (u ctlUser) exits(code int, line, pattern string) string {
	u.t.Helper()
	out, got := u.run(line)
	u.t.Logf("%s$ %s\n%s", u.who.Name, line, out)
	require.Equal(u.t, code, got, out)
	require.Regexp(u.t, pattern, out)
	return out
}

func (u ctlUser) does(lines ...string) {
	u.t.Helper()
	for _, line := range lines {
		u.exits(0, line, "")
	}
}

func (u ctlUser) prints(line, pattern string) string {
	u.t.Helper()
	return u.exits(0, line, pattern)
}

// isRefused allows a day for retries, so that only a final error ends the command.
func (u ctlUser) isRefused(line, pattern string) {
	u.t.Helper()
	require.NotRegexp(u.t, "undetermined|outcome unknown|raft-entry|no PD", u.exits(1, "--timeout 86400 "+line, pattern))
}

func (u ctlUser) awaits(line, text string) {
	u.t.Helper()
	cluster.Await(u.t, line+" to print "+text, func() bool {
		out, _ := u.run(line)
		return strings.Contains(out, text)
	})
}

// ctlJob is a command that runs in the background.
type ctlJob struct {
	*cluster.Process
	t *testing.T
}

func (u ctlUser) starts(line, firstText string) ctlJob {
	u.t.Helper()
	program, args := u.command(line)
	job := ctlJob{cluster.Command("tikv-ctl", u.t.TempDir(), program, args...), u.t}
	require.NoError(u.t, job.Start())
	u.t.Cleanup(func() {
		job.Kill()
		u.t.Logf("%s$ %s\n%s", u.who.Name, line, job.Tail())
	})
	job.awaits(firstText)
	return job
}

func (j ctlJob) awaits(text string) {
	j.t.Helper()
	cluster.Await(j.t, text, func() bool { return !j.Running() || strings.Contains(j.Read("stdout.log"), text) })
	require.Contains(j.t, j.Read("stdout.log"), text)
}

func (j ctlJob) failsWith(text string) {
	j.t.Helper()
	require.True(j.t, j.Wait(cluster.HangGuard))
	require.Error(j.t, j.Exit())
	j.awaits(text)
}

func TestCtlAsATenantWithPrefixes(t *testing.T) {
	t.Parallel()
	admin := ctlOnSecured(t, cluster.Options{})
	admin.prints("access status", "(?s)Mode: off.*There are no grants")
	admin.prints("access grant shop --prefix shop/ --prefix [a,%FD] --raw-prefix z/ --quota 1GiB", "while the mode is off")
	admin.as("alice").isRefused("access mode enforce", "409")
	admin.prints("access mode enforce -o json", `"stores_unreachable": \[\]`)
	admin.does("access limit shop --rate 5000", "txn put other 1")

	shop := admin.as("shop")
	watch := shop.starts("watch --prefix shop/ --snapshot", "progress")
	shop.does("txn put shop/a apple", "txn put --hex 5B612CFD5D 00", "mvcc shop/a", "locks shop/ shop0", "raw put z/a 1",
		"raw cas z/a 2 --expect 1", "bench --prefix z/b --clients 1 --seconds 0.1", "access show shop")
	shop.prints("txn scan shop/ shop0 --reverse", "apple")
	watch.awaits("apple")
	for _, line := range []string{"txn get other", "txn put shop/a pear other 2", "txn scan", "mvcc other", "locks",
		"raw get other", "raw put other 1", "raw scan", "raw cas other 1 --absent", "bench --seconds 86400",
		"bench --txn --pessimistic --seconds 86400", "watch --prefix other", "watch --prefix other --snapshot",
		"watch --raw --prefix other", "watch --prefix shop/ --hold h", "access status", "access mode off", "keyspace list",
		"cluster", "trace", "check", "compact", "gc", "store ok-to-stop 1 --wait 86400", "backup create " + t.TempDir()} {
		shop.isRefused(line, `permission denied for "shop"`)
	}
	shop.prints("txn get shop/a", "apple")
	admin.awaits("access status", "rights ")
	admin.prints("access status", `shop +tenant +ready .* of 1GiB .* of 5000 .*txn:shop/`)

	admin.isRefused("access purge --prefix sh --yes", `granted to "shop"`)
	admin.does("access revoke shop")
	shop.isRefused("txn get shop/a", "permission denied")
	watch.failsWith("permission denied")
	admin.does("txn get shop/a", "access purge --prefix shop/ --raw-prefix z/ --etcd-prefix /shop/ --yes", "txn get other")
	admin.exits(1, "txn get shop/a", "does not exist")
	admin.exits(1, "raw get z/a", "does not exist")
}

func TestCtlAsATenantWithAKeyspace(t *testing.T) {
	t.Parallel()
	admin := ctlOn(t, startEnforcing(t, cluster.Options{StoreConfig: apiV2}))
	admin.does("keyspace create shop", "keyspace create common --shared-gc", "access grant shop --keyspace shop --keyspace common",
		"raw put k default --api-version v2", "compact --keyspace shop")
	admin.prints("region key k --keyspace shop", `"r\\x00\\x00\\x01" +"r`)
	shop := admin.as("shop")
	rawWatch := shop.starts("watch --raw --keyspace shop", "live")
	watch := shop.starts("watch --keyspace shop --hold h", "progress")
	admin.prints("gc", "watch-h +shop")
	shop.isRefused("watch --keyspace common --hold h", "only in a keyspace with its own")
	shop.does("raw put k apple --keyspace shop", "txn put k pear --keyspace shop", "bench --keyspace common --clients 1 --seconds 0.1")
	shop.prints("raw scan --keyspace shop", "^k\tapple\n$")
	shop.isRefused("raw get k --keyspace DEFAULT", "permission denied")
	rawWatch.awaits(`"key":"k","value":"apple"`)
	watch.awaits("pear")

	otherWatch := shop.starts("watch --keyspace common", "progress")
	load := shop.starts("bench get --keyspace shop --clients 1 --seconds 86400", "operations/s")
	admin.does("keyspace disable shop")
	load.failsWith("is not enabled")
	rawWatch.failsWith("is not enabled")
	watch.failsWith("enabled") // Or PD refuses to renew its hold first.
	shop.does("txn put k plum --keyspace common")
	otherWatch.awaits("plum")
	shop.isRefused("raw get k --keyspace shop", "DISABLED")
	admin.does("keyspace enable shop", "keyspace delete shop --grace 7d --yes")
	admin.prints("keyspace list", `shop +ARCHIVED +own +\S+Z +\S+Z`)
	admin.isRefused("keyspace enable shop", "undelete")
	admin.does("keyspace undelete shop")
	shop.does("raw get k --keyspace shop", "watch --keyspace shop --release-hold h")
	require.NotContains(t, admin.prints("gc", ""), "watch-h")

	admin.isRefused("access purge --prefix x --yes", "API V2")
	admin.does("txn put mine 1", "access purge --prefix mi --yes")
	admin.exits(1, "txn get mine", "does not exist")
}

func TestCtlOverAQuota(t *testing.T) {
	t.Parallel()
	admin := ctlOn(t, startEnforcing(t, cluster.Options{StoreConfig: apiV2 + `raftstore.pd-heartbeat-tick-interval = "1s"
raftstore.split-region-check-tick-interval = "1s"`}))
	admin.does("keyspace create shop", "access grant shop --keyspace shop --quota 1KiB --rate 4000")
	shop := admin.as("shop")
	shop.isRefused("bench --keyspace shop --clients 1 --value-size 65536 --seconds 86400", "storage quota exceeded")
	shop.isRefused("txn put k "+strings.Repeat("v", 20_000)+" --keyspace shop", "storage quota exceeded")
	admin.prints("access show shop", "over quota")
	admin.does("access limit shop --quota 0")
	shop.does("txn put k v --keyspace shop")
}

func TestCtlNamesStoresThatCannotConfirm(t *testing.T) {
	t.Parallel()
	admin := ctlOnSecured(t, cluster.Options{})
	admin.does("access grant alice --role admin")
	admin.c.Stores[0].Kill()
	out, _ := admin.run("access revoke alice --wait 1")
	require.Regexp(t, `(is saved.*have not confirmed it|unreachable.*): \d+`, out)
	admin.prints("access grant bob --role monitor", `warning: these stores are unreachable.*: \d+`)
}

func TestCtlRefusesBadInput(t *testing.T) {
	t.Parallel()
	user := ctlOn(t, start(t, cluster.Options{}))
	for line, pattern := range map[string]string{
		"access mode enforce":                        "member-cn",
		"access grant a":                             "prefixes or keyspaces",
		"access grant a --role admin --rate 5":       "only the role tenant",
		"access grant a --prefix 100%":               "%25",
		"access grant a --prefix a --rate -1":        "--rate",
		"access grant a --prefix a --quota x":        "--quota",
		"access limit a":                             "--rate",
		"access limit a --rate 5":                    "404",
		"access revoke a":                            "404",
		"access purge --yes":                         "--prefix",
		"access purge --etcd-prefix / --yes":         "belong to the cluster",
		"keyspace show ../x":                         "not a keyspace name",
		"keyspace disable a":                         "does not exist",
		"keyspace delete a --grace 5 --yes":          "--grace",
		"keyspace delete DEFAULT --yes":              "cannot be deleted",
		"raw get k --keyspace a --api-version v1ttl": "API version 2",
	} {
		user.isRefused(line, pattern)
	}
	for _, line := range []string{"access mode on", "access purge --prefix a", "keyspace delete a", "keyspace delete a --yes=false"} {
		user.exits(2, line, "")
	}
	user.does("access grant a/b?c% --role monitor", "access revoke a/b?c%")
}
