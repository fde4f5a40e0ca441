package k8s

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMishaps has what could take a cluster's data or service away behind its conditions.
func TestMishaps(t *testing.T) {
	k := startKubernetes(t, 15*time.Minute, singleNode)
	k.installOperator()
	const small = "deletionPolicy: Delete, maxReplicas: 1, pd: {replicas: 1}, tikv: [{name: %s, replicas: 1}]"
	k.besideClustersWithoutPD(func() { k.createCluster(fmt.Sprintf(small, "tikv")) })
	k.withClient(pdAddress, putMarker)

	t.Log("a rename cannot move the data off its claims")
	k.sh(edit(`{"tikv": [{"name": "fast", "replicas": 1, "podTemplate": {"spec": {"volumes": [{"name": "nvme", "emptyDir": {}}],
	  "containers": [{"name": "tikv", "volumeMounts": [{"name": "nvme", "mountPath": "/var/lib/tikv"}]}]}}}]}`))
	k.complains("Blocked", "/var/lib/tikv")
	require.Equal(t, []string{"basic-tikv-0"}, k.storeNames())
	k.sh(edit(`{"tikv": [{"name": "tikv", "replicas": 1}]}`))
	k.awaitObserved()

	t.Log("a pod comes back to a paused cluster")
	k.sh(edit(`{"paused": true}`))
	k.awaitObserved()
	evicted := k.mustPods()["basic-pd-0"]
	k.sh(`kubectl create --raw /api/v1/namespaces/default/pods/basic-pd-0/eviction -f - <<<'{"apiVersion": "policy/v1",
	  "kind": "Eviction", "metadata": {"name": "basic-pd-0"}}'`)
	k.until("a new pod", func() error {
		if now := k.mustPods()["basic-pd-0"]; now == "" || now == evicted {
			return fmt.Errorf("it has the UID %q", now)
		}
		return nil
	})
	k.sh("kubectl wait pod/basic-pd-0 --for=condition=Ready --timeout=2m")
	k.sh(edit(`{"paused": false}`))

	t.Log("a cluster that leaves its kept claims unused is not ready")
	k.sh("kubectl delete tikvcluster/basic --timeout=3m; kubectl wait services,tikvgroups -l tikv.org/cluster=basic --for=delete --timeout=2m")
	k.sh("kubectl apply -f - <<END\n" + manifest("basic", fmt.Sprintf(small, "other")) + "END")
	k.complains("Blocked", "data-basic-tikv-0")
	k.sh("kubectl wait tikvcluster/basic --for=condition=Ready=False")
	k.sh(edit(`{"tikv": [{"name": "tikv", "replicas": 1}]}`))
	k.awaitObserved()
	k.stores(1)
	k.withClient(pdAddress, getMarker)
}

func manifest(name, fields string) string {
	return fmt.Sprintf("---\n{apiVersion: tikv.org/v1alpha2, kind: TikvCluster, metadata: {name: %s}, spec: {version: %s, %s}}\n",
		name, version, fields)
}

// besideClustersWithoutPD logs how long the cluster that create makes has waited for its pods.
func (k *kubernetes) besideClustersWithoutPD(create func()) {
	const count = 50
	var all strings.Builder
	for i := range count {
		all.WriteString(manifest(fmt.Sprint("sick-", i), "pd: {replicas: 1, podTemplate: {spec: {nodeSelector: {pool: lost}}}}"))
	}
	k.sh("kubectl create namespace sick; kubectl -n sick apply -f - <<END\n" + all.String() + "END")
	k.until("their pods", func() error {
		var pods struct{ Items []item }
		err := k.Get("/api/v1/namespaces/sick/pods", &pods)
		if err == nil && len(pods.Items) < count {
			err = fmt.Errorf("%d pods", len(pods.Items))
		}
		return err
	})
	create()
	k.Log(k.sh(`kubectl get tikvcluster/basic pod/basic-pd-0 pod/basic-tikv-0 -o custom-columns=` +
		`'NAME:.metadata.name,CREATED:.metadata.creationTimestamp,READY:.status.conditions[?(@.type=="Ready")].lastTransitionTime'`))
	k.sh("kubectl delete namespace sick --wait=false")
}
