package tenants

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"e2e/process/cluster"

	rmpb "github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/stretchr/testify/require"
)

// backupFolder returns a URL, and the options of clusters that may use it.
func backupFolder(t *testing.T, storeConfig string) (string, cluster.Options) {
	url := t.TempDir()
	return url, cluster.Options{StoreConfig: storeConfig + fmt.Sprintf("backup.allowed-locations = [%q]\n", url)}
}

func (u ctlUser) backsUp(arguments string) {
	u.t.Helper()
	u.does("backup create --rate-limit 0 " + arguments)
}

// commits writes the key k, and returns the commit's timestamp.
func (u ctlUser) commits(keyspace, value string) string {
	u.does("txn put k " + value + " --keyspace " + keyspace)
	return regexp.MustCompile(`\d{17,}`).FindString(u.prints("mvcc k --keyspace "+keyspace, ""))
}

func (u ctlUser) reusesName(keyspace string) {
	u.does("keyspace delete --grace 0s --yes " + keyspace)
	u.awaits("keyspace show "+keyspace, "does not exist")
	u.does("keyspace create " + keyspace)
}

func (u ctlUser) resourceManager() rmpb.ResourceManagerClient {
	return rmpb.NewResourceManagerClient(dial(u.t, u.who, u.c.PDs[0].Addrs[0]))
}

func (u ctlUser) hasGroup(keyspace uint32, name string) {
	u.t.Helper()
	reply, err := u.resourceManager().GetResourceGroup(guard(u.t),
		&rmpb.GetResourceGroupRequest{ResourceGroupName: name, KeyspaceId: groupOwner(keyspace)})
	require.NoError(u.t, err)
	require.Equal(u.t, name, reply.GetGroup().GetName())
}

func groupOwner(keyspace uint32) *rmpb.KeyspaceIDValue { return &rmpb.KeyspaceIDValue{Value: keyspace} }

func TestRecoveryOfGrantsFromBackups(t *testing.T) {
	t.Parallel()
	url, options := backupFolder(t, "")
	source := ctlOn(t, startEnforcing(t, options))
	source.does("access grant shop --prefix shop/ --rate 900", "access grant bob --role admin", "access grant blog --prefix blog/",
		"access grant cache --raw-prefix cache/", "txn put shop/a apple blog/a post", "raw put cache/a 1")
	source.backsUp(url + " --only txn")
	source.backsUp(url + " --only raw")

	plain := ctlOn(t, start(t, options))
	plain.isRefused("restore "+url, "this one cannot.*--without-access-control")
	plain.isRefused("restore --only txn --prefix shop/ "+url, "this one does not")
	plain.exits(1, "txn get shop/a", "does not exist")
	plain.does("restore --without-access-control "+url, "txn get shop/a")

	alice := ctlOnSecured(t, options).as("alice")
	alice.isRefused("restore "+url, "access grant alice --role admin")
	alice.does("access grant alice --role admin", "access grant bob --role monitor", "access grant news --prefix blog")
	alice.prints("restore "+url, `(?s)grant of bob stays.*grant of blog was not restored`)
	alice.prints("access status", `(?s)Mode: enforce.*bob +monitor.*of 900`)
	alice.as("shop").does("txn get shop/a")
	alice.as("cache").does("raw get cache/a")
	alice.as("stranger").isRefused("txn get shop/a", "permission denied")

	alice.backsUp(url + "/second --only txn")
	second := ctlOnSecured(t, options).as("alice")
	second.does("restore " + url + "/second")
	second.as("shop").does("txn get shop/a")
	second.as("shop").isRefused("txn get blog/a", "permission denied")

	source.does("access revoke shop")
	source.prints("restore --settings-only "+url, "only with --regrant: shop")
	source.as("shop").isRefused("txn get shop/a", "permission denied")
	source.does("access mode log")
	source.prints("restore --settings-only "+url, "stays log")
	source.does("restore --settings-only --regrant " + url)
	source.prints("access status", `(?s)Mode: enforce.*shop`)
}

func TestRecoveryNeitherLowersTheModeNorUndoesARevocation(t *testing.T) {
	t.Parallel()
	url, options := backupFolder(t, "")
	admin := ctlOnSecured(t, options)
	admin.does("access grant shop --prefix shop/", "txn put shop/a apple")
	admin.backsUp(url)
	admin.does("access mode enforce", "access revoke shop", "access purge --prefix shop/ --yes")
	admin.prints("restore "+url, "only with --regrant: shop")
	admin.does("txn get shop/a")
	admin.as("shop").isRefused("txn get shop/a", "permission denied")
}

func TestRecoveryOfKeyspacesInEveryState(t *testing.T) {
	t.Parallel()
	url, options := backupFolder(t, apiV2)
	source := ctlOn(t, startEnforcing(t, options))
	for _, name := range []string{"paused", "leaving", "reused"} {
		source.does("keyspace create "+name, "access grant "+name+" --keyspace "+name, "raw put k old --keyspace "+name)
		source.commits(name, "old")
	}
	_, err := source.resourceManager().AddResourceGroup(guard(t), &rmpb.PutResourceGroupRequest{Group: &rmpb.ResourceGroup{
		Name: "reports", Mode: rmpb.GroupMode_RUMode, KeyspaceId: groupOwner(1),
		RUSettings: &rmpb.GroupRequestUnitSettings{RU: &rmpb.TokenBucket{Settings: &rmpb.TokenLimitSettings{FillRate: 500}}}}})
	require.NoError(t, err)
	source.backsUp(url + " --new-chain --name first")
	before := source.commits("paused", "old")
	source.does("keyspace disable paused", "keyspace delete leaving --yes")
	source.reusesName("reused")
	source.commits("reused", "new")
	source.backsUp(url + " --incremental")

	latest := ctlOnSecured(t, options)
	latest.prints("restore "+url, "awaited deletion.*: leaving")
	latest.prints("keyspace list", `paused +DISABLED.*\n.*leaving +DISABLED.* -\n`)
	latest.hasGroup(1, "reports")
	latest.prints("txn get k --keyspace reused", "new")
	latest.as("reused").isRefused("txn get k --keyspace reused", "permission denied")
	latest.does("keyspace enable leaving")
	latest.as("leaving").does("txn get k --keyspace leaving", "raw get k --keyspace leaving")
	latest.awaits("keyspace list -o json", "purged_ids")

	earlier := ctlOnSecured(t, options)
	earlier.prints("restore "+url+" --time "+before, "--regrant: reused")
	earlier.as("paused").does("txn get k --keyspace paused")
	earlier.as("reused").isRefused("txn get k --keyspace reused", "permission denied")
	earlier.does("restore --settings-only --regrant " + url)
	earlier.as("reused").prints("txn get k --keyspace reused", "old")

	source.prints("restore --settings-only --regrant --name first "+url, "reused has been purged")
	source.as("reused").isRefused("txn get k --keyspace reused", "permission denied")
	source.does("restore --keyspace paused --to-keyspace copy "+url, "restore --name first --keyspace reused --to-keyspace rescued "+url)
	source.hasGroup(5, "reports")
	source.prints("raw get k --keyspace rescued", "old")
}

func TestRecoveryOnAStandby(t *testing.T) {
	t.Parallel()
	url, options := backupFolder(t, apiV2)
	primary := ctlOnSecured(t, options)
	for _, name := range []string{"shop", "leaving", "reused"} {
		primary.does("keyspace create "+name, "access grant "+name+" --keyspace "+name, "raw put k old --keyspace "+name)
		primary.commits(name, "old")
	}
	primary.does("access grant intern --keyspace shop")
	primary.starts("backup follow --rate-limit 0 "+url, "following")
	primary.awaits("backup verify "+url, "the log up to")
	standby, plain := ctlOnSecured(t, options).as("alice"), ctlOn(t, start(t, options))
	standby.does("access grant alice --role admin")
	follower := standby.starts("standby follow "+url, "following")
	plainFollower := plain.starts("standby follow "+url, "following")

	primary.does("access mode enforce", "keyspace delete shop --yes")
	plainFollower.failsWith("--without-access-control")
	standby.awaits("keyspace show shop", "DISABLED")
	primary.does("keyspace undelete shop", "keyspace delete leaving --yes")
	primary.reusesName("reused")
	primary.commits("reused", "new")
	standby.awaits("txn get k --keyspace reused", "new")
	follower.Kill()
	primary.does("access limit shop --rate 700", "access revoke intern")
	standby.prints("standby promote "+url, "awaited deletion.*: leaving")

	restored := ctlOnSecured(t, options)
	restored.does("restore " + url)
	for _, admin := range []ctlUser{standby, restored} {
		admin.as("shop").does("txn put k more --keyspace shop")
		admin.as("intern").isRefused("txn get k --keyspace shop", "permission denied")
		admin.as("reused").isRefused("txn get k --keyspace reused", "permission denied")
		admin.prints("access show shop", "of 700")
		admin.exits(1, "raw get k --keyspace reused", "does not exist")
		admin.awaits("keyspace list -o json", "purged_ids")
		admin.does("keyspace enable leaving", "txn get k --keyspace leaving")
	}
}

func TestRecoveryByMigration(t *testing.T) {
	t.Parallel()
	_, options := backupFolder(t, apiV2)
	source, target := ctlOn(t, startEnforcing(t, options)), ctlOnSecured(t, options)
	source.does("keyspace create shop", "access grant shop --keyspace shop", "access grant bob --role admin", "txn put k v --keyspace shop")
	migrate := fmt.Sprintf("migrate --rate-limit 0 --to %s --from %s --from-cacert %s --from-cert %s --from-key %s",
		target.c.PDAddrs(), source.c.PDAddrs(), source.who.CA, source.who.Cert, source.who.Key)
	target.does(migrate)
	target.prints("access status", "Mode: enforce")
	source.does("access revoke bob")
	target.does(migrate + " --finish")
	target.as("shop").does("txn get k --keyspace shop")
	target.as("bob").isRefused("access status", "permission denied")
}

func TestRecoveryOfALostPD(t *testing.T) {
	t.Parallel()
	url, options := backupFolder(t, apiV2)
	admin := ctlOn(t, startEnforcing(t, options))
	admin.does("keyspace create shop", "access grant shop --keyspace shop", "access grant bob --role admin", "txn put k v --keyspace shop")
	admin.backsUp(url)
	admin.does("access revoke bob")
	pd, store := admin.c.PDs[0], admin.c.Stores[0]
	pd.Kill()
	store.Kill()
	require.NoError(t, os.RemoveAll(pd.DataDir()))
	require.NoError(t, store.Start())

	// The store is paused between its report and its registration, so PD has to do without its copy.
	rebuild := admin.starts("recover-pd --yes --stores "+store.Addrs[1], "waiting for an empty PD")
	store.Pause()
	pd.AddFlags("--await-recovery")
	require.NoError(t, pd.Start())
	admin.awaits("access status", "waits for a store's copy")
	admin.as("bob").exits(1, "access mode off", "cannot check access rights")
	store.Resume()
	rebuild.awaits("Rebuilt cluster")

	admin.prints("access status", `(?s)Mode: enforce.*shop`)
	require.NoError(t, admin.c.WaitReady(guard(t)))
	admin.prints("restore --settings-only "+url, "only with --regrant: bob")
	admin.as("shop").does("txn get k --keyspace shop")
	admin.as("bob").isRefused("txn get k --keyspace shop", "permission denied")
}
