package k8s

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const tenantsPage = "operate/tenants-kubernetes.md"

// TestTenants follows the manual's page, on a cluster that can have both prefixes and keyspaces.
func TestTenants(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute)
	k.usePlugin()
	k.installOperator()
	k.createCluster(`tls: {clients: [app]}, pd: {replicas: 1},
  tikv: [{name: tikv, config: "storage.api-version = 2\nstorage.enable-ttl = true"}]`)
	pods := k.mustPods()
	k.ctlAs("basic-client").must("access grant by-hand --prefix team/hand/")
	k.follow(tenantsPage, "Turn on access control")
	t.Log(k.follow(tenantsPage, "Add a tenant"))
	require.Equal(t, pods, k.mustPods())

	k.refusesTenants()
	k.otherClientsKeepWorking()
	k.deletePrefixTenant()
	k.deleteKeyspaceTenant()
	k.ctlAs("basic-client").must("access show by-hand")

	k.addTenant("last", "prefix: team/last/, deletionPolicy: Delete")
	k.turnOffTLSAfterEnforcing()
	k.sh(edit(`{"deletionPolicy": "Delete"}`) + "; kubectl delete tikvcluster/basic tikvtenant/last --timeout=4m")
}

func tikvTenant(name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: tikv.org/v1alpha2, kind: TikvTenant, metadata: {name: %s}, spec: {cluster: basic, %s}}", name, spec)
}

func (k *kubernetes) applyTenant(name, spec, reason string) {
	k.Helper()
	k.sh("kubectl apply -f - <<'END'\n" + tikvTenant(name, spec) + "\nEND")
	k.awaitField("tikvtenant/"+name, ".status.conditions[0].reason", reason)
}

func (k *kubernetes) addTenant(name, spec string) certifiedCtl {
	k.Helper()
	k.applyTenant(name, spec, "Granted")
	return k.ctlAs("basic-tenant-" + name)
}

// certifiedCtl is tikv-ctl with a copy of one secret.
type certifiedCtl struct {
	k     *kubernetes
	flags []string
}

func (k *kubernetes) ctlAs(secret string) certifiedCtl {
	k.Helper()
	files := k.securityFromSecret(secret)
	return certifiedCtl{k, []string{"--pd=" + securePDAddress, "--timeout=60",
		"--cacert=" + files.ClusterSSLCA, "--cert=" + files.ClusterSSLCert, "--key=" + files.ClusterSSLKey}}
}

func (c certifiedCtl) run(command string) (string, error) {
	program := filepath.Join(filepath.Dir(*images), "tikv-ctl/rootfs/usr/bin/tikv-ctl")
	out, err := exec.CommandContext(c.k.ctx, program, append(c.flags, strings.Fields(command)...)...).CombinedOutput()
	return string(out), err
}

func (c certifiedCtl) must(command string) string {
	c.k.Helper()
	out, err := c.run(command)
	require.NoError(c.k, err, "%s: %s", command, out)
	return out
}

func (c certifiedCtl) denied(command string) {
	c.k.Helper()
	out, err := c.run(command)
	require.Error(c.k, err, "%s: %s", command, out)
	require.Contains(c.k, out, "permission denied", command)
}

func (k *kubernetes) refusesTenants() {
	for _, one := range []struct{ name, spec, why string }{
		{"new", "rate: 1", "needs a prefix"},
		{"new", "prefix: ''", "should match"},
		{"new", "prefix: '100%'", "should match"},
		{"new", "prefix: t, keyspace: k", "either a keyspace or"},
		{"new", "prefix: t, rate: 0", "greater than or equal to 1"},
		{"new", "prefix: t, storageQuota: 500m", "should match"},
		{"new", "keyspace: DEFAULT, deletionPolicy: Delete", "cannot be deleted"},
		{"a.b", "prefix: t", "no dots"},
		{strings.Repeat("n", 41), "prefix: t", "longer than 40"},
		{"shop", "prefix: team/other/", "cannot be changed"},
		{"shop", "prefix: team/shop/, etcdPrefix: /shop/", "cannot be changed"},
	} {
		k.refused("apply -f -", tikvTenant(one.name, one.spec), one.why)
	}
	k.refused("apply -f -", tikvCluster("name: new", "access: {mode: Enforce}"), "needs tls")
}

func (k *kubernetes) otherClientsKeepWorking() {
	k.ctlAs("basic-client-app").must("txn put team/hand/a neighbor")
	k.sh(edit(`{"access": {"roles": {"client-app": "Monitor"}}}`))
	k.awaitField("tikvcluster/basic", ".status.access.roles.client-app", "Monitor")
	k.ctlAs("basic-client-app").denied("access revoke by-hand")
	k.ctlAs("basic-monitor").denied("txn get team/hand/a")
	for _, secret := range []string{"basic-client", "basic-client-app", "basic-monitor"} {
		scraper := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: k.tlsFromSecret(secret), DisableKeepAlives: true}}
		for _, address := range []string{securePDAddress, "basic-tikv-0.default.svc:20180"} {
			reply, err := scraper.Get("https://" + address + "/metrics")
			k.check(err)
			body, _ := io.ReadAll(reply.Body)
			reply.Body.Close()
			require.Equal(k, http.StatusOK, reply.StatusCode, "%s at %s: %.200s", secret, address, body)
		}
	}
	require.Contains(k, k.sh("kubectl tikv status"), "basic-tikv-0")
}

func (k *kubernetes) deletePrefixTenant() {
	require.Equal(k, securePDAddress, k.sh("kubectl get secret basic-tenant-shop -o jsonpath='{.data.pd-endpoints}' | base64 -d"))
	first, admin := k.ctlAs("basic-tenant-shop"), k.ctlAs("basic-client")
	first.must("txn put team/shop/a stock")
	first.denied("txn get team/hand/a")
	first.denied("access mode off")

	k.Log("neither a refused tenant nor one that shares the prefix takes the data along")
	k.applyTenant("wide", "prefix: team/, deletionPolicy: Delete", "Refused")
	k.addTenant("twin", "prefix: team%2fshop/, deletionPolicy: Delete")
	k.stores(3)
	k.sh("kubectl delete tikvtenant wide twin --timeout=2m")

	k.follow(tenantsPage, "Delete a tenant")
	first.denied("txn get team/shop/a")
	k.sh("kubectl wait secret/basic-tenant-shop --for=delete --timeout=2m")
	second := k.addTenant("shop", "prefix: team/shop/, etcdPrefix: /shop/, deletionPolicy: Delete")
	require.Contains(k, second.must("txn get team/shop/a"), "stock")
	first.denied("txn get team/shop/a")

	k.follow(tenantsPage, "Delete a tenant")
	left := admin.must("txn scan team/ team0")
	require.Contains(k, left, "neighbor")
	require.NotContains(k, left, "stock")
}

func (k *kubernetes) deleteKeyspaceTenant() {
	const spec = "keyspace: books, deletionPolicy: Delete"
	books := k.addTenant("books", spec)
	books.must("txn put a novel --keyspace books")
	books.denied("txn get team/hand/a")
	k.sh("kubectl delete tikvtenant books --timeout=2m")

	k.applyTenant("books", spec, "KeyspaceNotEnabled")
	k.ctlAs("basic-client").must("keyspace undelete books")
	require.Contains(k, k.addTenant("books", spec).must("txn get a --keyspace books"), "novel")
}

func (k *kubernetes) turnOffTLSAfterEnforcing() {
	k.sh(edit(`{"stopped": true}`))
	k.awaitField("tikvcluster/basic", `.status.conditions[?(@.type=="Ready")].reason`, "Stopped")
	k.refused(`patch tikvcluster/basic --type=merge -p {"spec":{"tls":null,"access":null}}`, "", "would refuse everybody")
	k.sh(edit(`{"stopped": false}`))
	k.stores(3)

	k.follow(tenantsPage, "Turn off access control")
	k.awaitField("tikvtenant/last", ".status.conditions[0].reason", "NotEnforced")
	k.sh(strings.Replace(commandsOf(k.T, "docs/deploy/kubernetes-environments.md", "Turning TLS on or off")[0], "tls: {}", "tls: null", 1))
	require.Contains(k, k.sh("kubectl exec basic-pd-0 -- tikv-ctl --timeout=60 txn get team/hand/a"), "neighbor")
}
