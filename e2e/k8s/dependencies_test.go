package k8s

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
)

// The name in the servers' certificates.
const securePDAddress = "basic-pd.default.svc:2379"

// startProtected creates a cluster with TLS and encryption, whose pods also need a config map and a service account.
func startProtected(t *testing.T, members int) (*kubernetes, *load) {
	k := startKubernetes(t, 20*time.Minute)
	k.installOperator()
	k.sh(`kubectl create secret generic key --from-literal=key="$(openssl rand -hex 32)"
kubectl create secret generic pull; kubectl create configmap extra --from-literal=a=b; kubectl create serviceaccount db`)
	k.createCluster(fmt.Sprintf(`tls: {}, encryption: {secretName: key}, imagePullSecrets: [{name: pull}],
  pd: {replicas: %d, podTemplate: {spec: {serviceAccountName: db,
    containers: [{name: pd, env: [{name: A, valueFrom: {configMapKeyRef: {name: extra, key: a}}}]}]}}}`, members))
	// A service that is made anew has another address, which DNS hides for half a minute.
	return k, startLoad(t, securePDAddress, time.Minute, rawkv.WithSecurity(k.securityFromSecret("basic-client")))
}

// createCluster creates the cluster basic with these fields, and waits until it is ready.
func (k *kubernetes) createCluster(fields string) {
	k.Helper()
	k.sh("kubectl apply -f - <<'END'\n" + manifest("basic", fields) + "END")
	k.sh("kubectl wait tikvcluster/basic --for=condition=Ready --timeout=5m")
}

// TestNamedObjects deletes and edits each object that a cluster names.  It says so, keeps its pods and serves.
func TestNamedObjects(t *testing.T) {
	k, load := startProtected(t, 1)
	k.usePlugin()
	otherKey := `patch secret/key -p {"stringData":{"key":"` + strings.Repeat("0", 64) + `"}}`
	k.refused("delete secret/key", "", "needs this secret")
	k.refused(otherKey, "", "encrypted with this key")
	k.sh("kubectl annotate secret/key tikv.org/allow-deletion=true")
	before := k.mustPods()
	for _, accident := range []struct{ command, cause string }{
		{"delete secret/pull", "Secret pull does not exist"},
		{"delete serviceaccount/db", "ServiceAccount db does not exist"},
		{"delete configmap/extra", "ConfigMap extra does not exist"},
		{`patch configmap/extra -p {"data":{"a":null}}`, `has no entry "a"`},
		{"delete secret/key", "Secret key does not exist"},
		{otherKey, "put the old key back"},
	} {
		words := strings.Fields(accident.command)
		saved := k.sh("kubectl get -o yaml " + words[1] + " | grep -vE '^  (uid|resourceVersion):'")
		k.sh("kubectl '" + strings.Join(words, "' '") + "'")
		k.complains("Degraded", accident.cause)
		if words[1] != "secret/pull" {
			k.expectNoEviction("basic-pd")
			k.expectNoEviction("basic-tikv")
		}
		if accident.command == otherKey {
			k.sh("kubectl tikv restart basic-pd-0; " + edit(`{"evictTimeout": "9m"}`))
			k.awaitObserved()
		}
		load.progress(t)
		require.Equal(t, before, k.mustPods())
		k.sh("kubectl apply -f - <<'END'\n" + saved + "END")
		// It may stay Degraded for the machine's own disk.
		k.sh("while kubectl get tikvcluster/basic -o jsonpath='{..reason}' | grep -E 'DependencyMissing|MasterKeyChanged'; do sleep 1; done")
	}
	k.stores(3)
	require.NotEqual(t, before["basic-pd-0"], k.mustPods()["basic-pd-0"], "the restart follows once the key is back")
	load.progress(t)
	load.stop(t)
}

func (k *kubernetes) expectNoEviction(group string) {
	k.Helper()
	k.awaitField("pdb/"+group, ".status.disruptionsAllowed", "0")
	require.Contains(k, k.sh(fmt.Sprintf(`! kubectl create --raw /api/v1/namespaces/default/pods/%[1]s-0/eviction -f - <<END
{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%[1]s-0"}}
END`, group)), "disruption budget")
}

// An edit that does harm: a JSON patch of one field, which is also given as kubectl's JSONPath.
type harm struct{ patch, field string }

var lostLabels = harm{`"op": "remove", "path": "/metadata/labels"`, `.metadata.labels.tikv\.org/cluster`}

var harms = map[string][]harm{
	"ConfigMap":             {lostLabels}, // Its data is immutable.
	"PDMember":              {lostLabels},
	"TikvStore":             {lostLabels},
	"PersistentVolumeClaim": {lostLabels},
	"PDGroup":               {lostLabels, {`"op": "add", "path": "/spec/image", "value": "localhost/none"`, ".spec.image"}},
	"TiKVGroup":             {lostLabels, {`"op": "add", "path": "/spec/image", "value": "localhost/none"`, ".spec.image"}},
	"PodDisruptionBudget":   {lostLabels, {`"op": "add", "path": "/spec/minAvailable", "value": 0`, ".spec.minAvailable"}},
	"Service":               {lostLabels, {`"op": "add", "path": "/spec/ports/0/targetPort", "value": 9`, ".spec.ports[0].targetPort"}},
	"Secret":                {{`"op": "add", "path": "/data/ca.crt", "value": ""`, `.data.ca\.crt`}},
	"Pod": {lostLabels,
		{`"op": "remove", "path": "/metadata/labels/tikv.org~1instance"`, `.metadata.labels.tikv\.org/instance`},
		{`"op": "remove", "path": "/metadata/ownerReferences"`, ".metadata.ownerReferences[0].uid"}},
}

// TestOwnedObjects edits and deletes whatever has the cluster's label.  That is refused or heals, and no request fails.
func TestOwnedObjects(t *testing.T) {
	k, load := startProtected(t, 3)
	objects := strings.Fields(k.sh(`kubectl get "$(kubectl api-resources --namespaced --verbs=list -o name | grep -v ^endpoint | paste -sd,)" ` +
		`-l tikv.org/cluster=basic -o jsonpath='{range .items[*]}{.kind}/{.metadata.name} {end}'`))
	// The first instance of each group stands for the others.
	objects = slices.DeleteFunc(objects, func(o string) bool { return strings.HasSuffix(o, "-1") || strings.HasSuffix(o, "-2") })
	pods, kinds := k.mustPods(), map[string]bool{}
	for _, object := range objects {
		kind, _, _ := strings.Cut(object, "/")
		kinds[kind] = true
		for _, h := range harms[kind] {
			k.sh(fmt.Sprintf(`get() { kubectl get %[1]s -o jsonpath='{%[2]s}'; }
was=$(get); [ -n "$was" ]; kubectl patch %[1]s --type=json -p '[{%[3]s}]'
until [ "$(get)" = "$was" ]; do [ $SECONDS -lt 120 ]; sleep 1; done`, object, h.field, h.patch))
			k.stores(3)
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(harms)), slices.Collect(maps.Keys(kinds)))
	require.Equal(t, pods, k.mustPods())

	var instances []string
	for _, object := range objects {
		switch kind, name, _ := strings.Cut(object, "/"); {
		case kind == "PersistentVolumeClaim" || name == "basic-ca" || name == "basic-tls":
			k.refused("delete "+object, "", "tikv.org/allow-deletion")
		case kind == "PDMember" || kind == "TikvStore":
			instances = append(instances, object) // Last, since their successors have other names.
		default:
			k.sh(fmt.Sprintf("kubectl delete %[1]s; kubectl wait %[1]s --for=create --timeout=2m", object))
			k.sh("kubectl wait pods -l tikv.org/cluster=basic --for=condition=Ready --timeout=3m")
			k.stores(3)
		}
	}
	for _, instance := range instances {
		k.sh("kubectl delete --timeout=5m " + instance)
		k.stores(3)
	}
	load.progress(t)
	load.stop(t)
}

func (k *kubernetes) awaitField(object, path, want string) {
	k.Helper()
	k.sh(fmt.Sprintf("kubectl wait %s --for=jsonpath='{%s}'=%s --timeout=2m", object, path, want))
}

// TestOlderCRDs gets the first release's CRD past the guard, which erases fields of a running cluster.
func TestOlderCRDs(t *testing.T) {
	const fields = "pd: {replicas: 1}, encryption: {secretName: key}, gc: {lifetime: 1h}"
	k := startKubernetes(t, 10*time.Minute)
	k.installOperator()
	k.sh(`kubectl create secret generic key --from-literal=key="$(openssl rand -hex 32)"`)
	k.createCluster(fields)
	before := k.mustPods()
	const replace, crd = "kubectl replace -f ", "/charts/tikv-operator/files/crds/tikvclusters.yaml"
	k.sh("kubectl delete validatingadmissionpolicybinding tikv-crds; until " + replace + k.checkOut("d3736cc") + crd + "; do sleep 1; done")
	k.sh("while kubectl label --overwrite tikvcluster/basic written=$SECONDS -o jsonpath='{.spec.gc}' | grep .; do sleep 1; done")
	k.complains("Blocked", "CRDs are older")
	k.expectNoEviction("basic-pd")
	k.sh(replace + "." + crd)
	k.complains("Blocked", "has lost encryption, ")
	k.createCluster(fields)
	k.stores(3)
	require.Equal(t, before, k.mustPods())
}
