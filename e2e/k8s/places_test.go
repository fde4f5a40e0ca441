package k8s

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"

	"e2e/k8s/testbed"
)

// Both tests install a cluster of one PD and one store by its chart, on two nodes.

const cloudValues = `
registry: "` + testbed.Registry + `"
imagePullSecrets: [{name: registry}]
arbitraryUID: true
ipFamilyPolicy: RequireDualStack
externalAccess: {domain: kv.example}
tls: {clients: [app]}
maxReplicas: 1
pd: {replicas: 1}
tikv: [{name: tikv, replicas: 1}]`

// TestManagedCloud has a private registry, user ids that the platform assigns, both IP families, and a
// client outside Kubernetes with a certificate from the operator.
func TestManagedCloud(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute, func(o *testbed.Options) {
		o.Nodes, o.IPFamily, o.ExternalDomain = 2, testbed.DualStack, "kv.example"
		o.PrivateRegistry, o.AssignUIDs = true, true
	})
	k.createPullSecrets()
	k.installCharts(",arbitraryUID=true,imagePullSecrets[0].name=registry,image.registry="+testbed.Registry, cloudValues)
	for _, pod := range []string{"pod/basic-pd-0", "pod/basic-tikv-0"} {
		k.expectField(pod, ".spec.securityContext.runAsUser", fmt.Sprint(testbed.AssignedUID))
	}
	k.usePluginAsOnACloud()

	const pd = "basic-pd.kv.example:2379"
	k.expectField("tikvcluster/basic", ".status.externalAddress", pd)
	if addresses, err := net.LookupHost("basic-pd.default.svc.cluster.local"); err == nil {
		t.Fatalf("the client is not outside the cluster's DNS: it finds %v", addresses)
	}
	for _, network := range []string{"tcp4", "tcp6"} {
		k.expectListening(network, pd, "basic-pd-0.kv.example:2379", "basic-tikv-0.kv.example:20160")
	}
	certificate := rawkv.WithSecurity(k.securityFromSecret("basic-client-app"))
	k.withClient(pd, putMarker, certificate)
	load := startLoad(t, pd, 30*time.Second, certificate)
	load.progress(t)

	// Once the first store is gone, only a name and a certificate from after the scale-out can serve.
	k.sh(edit(`{"tikv": [{"name": "tikv", "replicas": 1}, {"name": "more", "replicas": 1}]}`))
	k.stores(2)
	k.sh(edit(`{"tikv": [{"name": "tikv", "replicas": 0}, {"name": "more", "replicas": 1}]}`))
	k.stores(1)
	k.sh("kubectl wait service/basic-tikv-0-external --for=delete --timeout=2m")
	load.progress(t)
	load.stop(t)
	k.withClient(pd, getMarker, certificate)
}

const ownMachinesValues = `
clusterDomain: corp.internal
maxReplicas: 1
pd: {replicas: 1}
tikv: [{name: tikv, replicas: 1, storage: {size: 10Gi, className: ` + testbed.ExpandableClass + `}}]`

// TestOwnMachines has only IPv6, another cluster domain and no zones, and looks after the volumes.
func TestOwnMachines(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute, func(o *testbed.Options) {
		o.Nodes, o.IPFamily, o.Domain, o.NoZones = 2, testbed.IPv6, "corp.internal", true
	})
	k.usePlugin()
	k.installCharts("", ownMachinesValues)
	const pd = "basic-pd.default.svc.corp.internal:2379"
	advertised := k.sh("kubectl exec basic-pd-0 -- tikv-ctl cluster")
	for _, address := range []string{"basic-pd-0.default.svc.corp.internal:2379", "basic-tikv-0.default.svc.corp.internal:20160"} {
		if !strings.Contains(advertised, address) {
			t.Errorf("nothing advertises %s:\n%s", address, advertised)
		}
		k.expectListening("tcp6", address)
	}
	k.withClient(pd, putMarker)

	pods := k.mustPods()
	load := startLoad(t, pd, 30*time.Second)
	k.checkChartResources()
	k.checkClaimGuard()
	k.resizeVolumes()
	load.progress(t)
	load.stop(t)
	if now := k.mustPods(); !maps.Equal(pods, now) {
		t.Errorf("pods were restarted: %v, now %v", pods, now)
	}

	k.sh("kubectl tikv stop basic")
	k.sh("kubectl wait pods -l tikv.org/cluster=basic --for=delete --timeout=3m")
	k.sh("kubectl tikv start basic")
	k.sh("kubectl wait pod/basic-tikv-0 --for=create --timeout=3m")
	k.sh("kubectl wait pod/basic-tikv-0 --for=condition=Ready --timeout=3m")
	k.stores(1)
	k.withClient(pd, getMarker)
}

// installCharts installs the operator with more settings and the cluster "basic" with this spec, and tests both.
func (k *kubernetes) installCharts(operatorSettings, spec string) {
	k.Helper()
	k.sh("helm install tikv-operator charts/tikv-operator --namespace=tikv-operator --create-namespace --wait " +
		"--set 'replicas=1" + operatorSettings + "'")
	k.sh("helm install basic charts/tikv-cluster --values=- <<END\ncluster:" + strings.ReplaceAll(spec, "\n", "\n  ") + "\nEND")
	k.stores(1)
	for release, logged := range map[string]string{"tikv-operator --namespace=tikv-operator": "permissions", "basic": "ok"} {
		if _, logs, _ := strings.Cut(k.sh("helm test --logs "+release), "POD LOGS"); !strings.Contains(logs, logged) {
			k.Errorf("the logs of helm test %s lack %q: %s", release, logged, logs)
		}
	}
}

// checkChartResources: a new release gets a memory limit and keeps it, and a running cluster never gets one.
func (k *kubernetes) checkChartResources() {
	const limit = ".spec.tikv[0].resources.limits.memory"
	k.sh("helm upgrade basic charts/tikv-cluster --reuse-values")
	k.expectField("tikvcluster/basic", limit, "2Gi")

	// A cluster that was rendered without an API server is like one from an older chart.
	const release = " older charts/tikv-cluster --set cluster.paused=true,cluster.deletionPolicy=Delete"
	k.sh("helm template --no-hooks --kube-version=1.34.0" + release + " | kubectl create -f -")
	k.expectField("tikvcluster/older", limit, "")
	k.sh("helm upgrade --install --take-ownership" + release)
	k.expectField("tikvcluster/older", limit, "")
	k.sh("helm uninstall older --wait")
}

// checkClaimGuard asks in dry runs who may delete a claim that holds data.
func (k *kubernetes) checkClaimGuard() {
	const claim, why = "pvc/data-basic-pd-0", "tikv.org/allow-deletion=true"
	k.refused("delete "+claim, "", why)
	out, err := k.Cluster.Run(k.ctx, "", "kubectl", "delete", "--raw=/api/v1/namespaces/default/persistentvolumeclaims?dryRun=All")
	if err == nil || !strings.Contains(out, why) {
		k.Errorf("all claims can be deleted at once: %.2000s", out)
	}
	k.sh("kubectl delete --dry-run=server --as=system:serviceaccount:tikv-operator:tikv-operator " + claim)
	k.sh("kubectl annotate " + claim + " tikv.org/allow-deletion=false")
	k.refused("delete "+claim, "", why)
	k.sh("kubectl annotate --overwrite " + claim + " " + why)
	k.sh("kubectl delete --dry-run=server " + claim)
	k.sh("kubectl annotate " + claim + " tikv.org/allow-deletion-")
}

// resizeVolumes grows the store's volume, then asks the same of PD's, whose class refuses, and takes that back.
func (k *kubernetes) resizeVolumes() {
	k.sh(`kubectl patch tikvcluster/basic --type=json -p '[{"op": "replace", "path": "/spec/tikv/0/storage/size", "value": "20Gi"}]'`)
	k.sh("kubectl wait pvc/data-basic-tikv-0 --for=jsonpath='{.status.capacity.storage}'=20Gi --timeout=2m")
	k.stores(1)

	k.sh(edit(`{"pd": {"storage": {"size": "1000Gi"}}}`))
	k.complains("Blocked", "data-basic-pd-0")
	k.sh(edit(`{"pd": {"storage": {"size": "10Gi"}}}`))
	k.sh("kubectl wait tikvcluster/basic --for=condition=Blocked=false --timeout=2m")
	k.stores(1)
	k.expectField("pvc/data-basic-pd-0", ".spec.resources.requests.storage", "10Gi")
}

func (k *kubernetes) expectField(object, path, want string) {
	k.Helper()
	if got := k.sh(fmt.Sprintf("kubectl get %s -o jsonpath='{%s}'", object, path)); got != want {
		k.Errorf("%s of %s is %q, not %q", path, object, got, want)
	}
}

// expectListening waits until each address accepts connections on "tcp4" or "tcp6".
func (k *kubernetes) expectListening(network string, addresses ...string) {
	k.Helper()
	for _, address := range addresses {
		k.until(network+" to "+address, func() error {
			conn, err := net.DialTimeout(network, address, 5*time.Second)
			if err != nil {
				return err
			}
			return conn.Close()
		})
	}
}

// securityFromSecret writes the certificates in a secret to files for client-go.
func (k *kubernetes) securityFromSecret(name string) config.Security {
	k.Helper()
	var secret struct{ Data map[string]string }
	k.check(k.Get("/api/v1/namespaces/default/secrets/"+name, &secret))
	dir := k.TempDir()
	file := func(key string) string {
		pem, err := base64.StdEncoding.DecodeString(secret.Data[key])
		k.check(err)
		k.check(os.WriteFile(filepath.Join(dir, key), pem, 0o600))
		return filepath.Join(dir, key)
	}
	return config.NewSecurity(file("ca.crt"), file("tls.crt"), file("tls.key"), nil)
}

// withClient runs use with a new client, which has cached no address.
func (k *kubernetes) withClient(pd string, use func(context.Context, *rawkv.Client) error, options ...rawkv.ClientOpt) {
	k.Helper()
	ctx, cancel := context.WithTimeout(k.ctx, 2*time.Minute)
	defer cancel()
	client, err := rawkv.NewClientWithOpts(ctx, []string{pd}, options...)
	k.check(err)
	defer client.Close()
	k.check(use(ctx, client))
}

const markerKey, markerValue = "marker", "written first"

func putMarker(ctx context.Context, client *rawkv.Client) error {
	return client.Put(ctx, []byte(markerKey), []byte(markerValue))
}

func getMarker(ctx context.Context, client *rawkv.Client) error {
	value, err := client.Get(ctx, []byte(markerKey))
	if err == nil && string(value) != markerValue {
		err = fmt.Errorf("%s is %q, not %q", markerKey, value, markerValue)
	}
	return err
}
