package k8s

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"e2e/k8s/testbed"
)

// TestSlips makes mistakes in the spec of a cluster with one PD, where any restart is an outage. It runs on
// nodes without zone labels, two of which are half full, so the scheduler would rather use the third alone.
func TestSlips(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute, func(o *testbed.Options) { o.NoZones = true })
	install, create, _ := strings.Cut(readme(t, "Run it on Kubernetes")[0], "\n\n")
	k.sh(install)
	for _, node := range k.Nodes[1:] {
		k.sh(fmt.Sprintf(`kubectl run ballast-%[1]s --image=localhost/pd-server:`+version+` --restart=Never --override-type=strategic `+
			`--overrides='{"spec": {"nodeName": "%[1]s", "containers": [{"name": "ballast-%[1]s", "resources": {"requests": {"cpu": "900m"}}}]}}' `+
			`-- --data-dir=/var/lib/tikv/pd`, node.Name))
	}

	t.Log("a service that has the name already")
	k.sh("kubectl create service clusterip basic-pd --tcp=2379:2379")
	apply, wait, _ := strings.Cut(create, "kubectl wait")
	k.sh(apply)
	k.complains("Blocked", "does not belong to this cluster")
	k.expectField("service/basic-pd", ".spec.selector.app", "basic-pd")
	k.sh("kubectl delete service basic-pd; kubectl wait" + wait)
	k.awaitApart("tikv")
	k.sh("kubectl delete pods -l run --grace-period=1")

	elsewhere := k.sh(`kubectl get nodes -o jsonpath='{.items[0].metadata.name}' ` +
		`-l "kubernetes.io/hostname!=$(kubectl get pod basic-pd-0 -o jsonpath='{.spec.nodeName}')"`)
	before := k.mustPods()
	load := startLoad(t, pdAddress, 15*time.Second)
	for _, slip := range []struct{ spec, cause string }{
		{`{"version": "v` + nextPatch + `"}`, "v" + nextPatch},
		{`{"pd": {"config": "force-new-cluster = true"}}`, "recover-pd"},
		{`{"pd": {"config": "lease = \"long\""}}`, "lease"},
		{`{"tikv": [{"name": "tikv", "config": "storage.block-cache.capacty = \"1GiB\""}]}`, "capacty"},
		{`{"pd": {"resources": {"requests": {"memory": "2Gi"}, "limits": {"memory": "1Gi"}}}}`, "less than or equal to memory limit"},
		{`{"pd": {"resources": {"requests": {"memory": "4000Gi"}}}}`, "Insufficient memory"},
		{`{"pd": {"podTemplate": {"nodeSelector": {"disk": "nvme"}}}}`, "under spec"},
		{`{"pd": {"podTemplate": {"spec": {"nodeSelecter": {"disk": "nvme"}}}}}`, "nodeSelecter"},
		{`{"pd": {"podTemplate": {"spec": {"nodeSelector": {"disk": "nvme"}}}}}`, "node affinity/selector"},
		{`{"pd": {"podTemplate": {"spec": {"initContainers": [{"name": "i", "image": "localhost/none-such:1"}]}}}}`, "none-such"},
		{`{"pd": {"podTemplate": {"spec": {"nodeSelector": {"kubernetes.io/hostname": "` + elsewhere + `"}}}}}`, "Unschedulable"},
		{`{"ipFamilyPolicy": "RequireDualStack"}`, "dual-stack"},
		{`{"clusterDomain": "cluster.locale"}`, "cluster.locale"},
	} {
		k.sh(edit(slip.spec))
		k.complains("Blocked", slip.cause)
		k.takeBack()
	}
	if now := k.mustPods(); !maps.Equal(before, now) {
		t.Errorf("pods were %v and are %v", before, now)
	}

	t.Log("a pod that is lost while a change is refused")
	k.sh(edit(`{"version": "v` + nextPatch + `"}`))
	k.complains("Blocked", "v"+nextPatch)
	k.sh("kubectl delete pod basic-tikv-0; kubectl wait pod/basic-tikv-0 --for=create --timeout=1m")
	k.sh("kubectl wait pod/basic-tikv-0 --for=condition=Ready --timeout=2m")
	k.takeBack()

	t.Log("a change that only a store with data refuses")
	k.sh(edit(`{"tikv": [{"name": "tikv", "config": "[storage]\napi-version = 2\nenable-ttl = true"}]}`))
	k.complains("Blocked", "failed with the change: container tikv exited")
	k.sh("kubectl wait tikvcluster/basic --for=jsonpath='{.status.stores.shown}'=3/3 --timeout=3m")
	k.takeBack()

	t.Log("a valid change with an init container, under a LimitRange that refuses the default requests")
	k.sh(`kubectl apply -f - <<END
{apiVersion: v1, kind: LimitRange, metadata: {name: strict}, spec: {limits: [{type: Container,
  min: {cpu: 150m}, defaultRequest: {cpu: 150m}, default: {cpu: 1}}]}}
END`)
	k.sh(edit(`{"tikv": [{"name": "tikv", "podTemplate": {"spec": {"initContainers": [{"name": "i",
	  "image": "localhost/tikv-server:` + version + `", "args": ["--version"]}]}}}]}`))
	k.awaitObserved()
	k.stores(3)
	k.expectField("pod/basic-tikv-1", ".spec.initContainers[0].name", "i")

	t.Log("a plain drain")
	k.drainAnotherNode("basic-pd-0")
	load.progress(t)
	load.stop(t)
}

// takeBack returns to README.md's spec.
func (k *kubernetes) takeBack() {
	k.Helper()
	k.sh(`kubectl patch tikvcluster/basic --type=json -p '[{"op": "replace", "path": "/spec",
	  "value": {"version": "` + version + `", "gc": {"lifetime": "24h"}, "pd": {"replicas": 1}, "tikv": [{"name": "tikv",
	    "resources": {"requests": {"cpu": "100m", "memory": "512Mi"}, "limits": {"memory": "2Gi"}}}]}}]'`)
	k.awaitObserved()
	k.stores(3)
	k.sh("kubectl wait pods -l app.kubernetes.io/component=preflight --for=delete --timeout=1m")
}

// awaitObserved waits until the status is about the latest spec.
func (k *kubernetes) awaitObserved() {
	k.Helper()
	k.sh("kubectl wait tikvcluster/basic --timeout=1m --for=jsonpath='{.status.observedGeneration}'=" +
		"$(kubectl get tikvcluster/basic -o jsonpath='{.metadata.generation}')")
}

// drainAnotherNode empties a node that does not have this pod, without any of kubectl's options.
func (k *kubernetes) drainAnotherNode(pod string) {
	k.Helper()
	spared := k.sh("kubectl get pod " + pod + " -o jsonpath='{.spec.nodeName}'")
	dns := k.sh("kubectl get pods -n kube-system -l k8s-app=kube-dns -o jsonpath='{.items[0].spec.nodeName}'")
	for _, node := range k.Nodes {
		if node.Name != spared && node.Name != dns {
			k.sh(fmt.Sprintf("kubectl drain %[1]s --timeout=5m; kubectl uncordon %[1]s", node.Name))
			k.stores(3)
			return
		}
	}
}

// awaitApart waits until the component's three pods are on three nodes.
func (k *kubernetes) awaitApart(component string) {
	k.Helper()
	k.until("a node for each pod of "+component, func() error {
		var pods struct {
			Items []struct{ Spec struct{ NodeName string } }
		}
		err := k.Get(podsPath+",app.kubernetes.io/component%3D"+component, &pods)
		nodes := map[string]int{}
		for _, pod := range pods.Items {
			nodes[pod.Spec.NodeName]++
		}
		if err == nil && (len(pods.Items) != 3 || len(nodes) != 3 || nodes[""] > 0) {
			err = fmt.Errorf("pods by node: %v", nodes)
		}
		return err
	})
}
