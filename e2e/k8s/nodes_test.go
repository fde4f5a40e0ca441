package k8s

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/k8s/testbed"
)

// startNodePool runs the cluster on nodes 2 to 4, with local volumes.  Node 1 is the system pool: it has DNS, the
// operator and the test's way to services.
func startNodePool(t *testing.T) *kubernetes {
	k := startKubernetes(t, 25*time.Minute, func(o *testbed.Options) { o.Nodes = 1 })
	k.installOperator()
	k.sh("kubectl taint node node-1 pool=system:NoSchedule")
	for range 3 {
		k.addNode()
	}
	k.sh(threeMembers)
	return k
}

func (k *kubernetes) addNode() {
	k.Helper()
	name := fmt.Sprint("node-", len(k.Nodes)+1)
	node, err := k.AddNode(len(k.Nodes) + 1)
	k.check(err)
	for _, archive := range k.Opts.Images {
		k.check(node.Load(k.ctx, archive))
	}
	k.sh(fmt.Sprintf("kubectl wait node/%[1]s --for=create --timeout=2m; kubectl wait node/%[1]s --for=condition=Ready --timeout=2m", name))
}

// deleteNode ends the machine, and returns once the cluster is whole without it.
func (k *kubernetes) deleteNode(node *testbed.Node) {
	k.Helper()
	k.check(node.PowerOff())
	k.sh("kubectl delete node " + node.Name)
	k.until("no claim on "+node.Name, func() error {
		var claims struct {
			Items []struct {
				Metadata struct{ Annotations map[string]string }
			}
		}
		err := k.Get("/api/v1/namespaces/default/persistentvolumeclaims", &claims)
		for _, claim := range claims.Items {
			if claim.Metadata.Annotations["volume.kubernetes.io/selected-node"] == node.Name {
				return fmt.Errorf("there is one")
			}
		}
		return err
	})
	k.members(3)
}

// TestDrainedNodes replaces every node as a cloud's upgrade does.  No request fails.
func TestDrainedNodes(t *testing.T) {
	k := startNodePool(t)
	k.checkArgoHealth()
	k.sh(`kubectl patch tikvcluster/basic --type=merge -p '{"spec": {"failover": {"moveOnDrain": true}}}'`)
	for _, budget := range []string{"pdb/basic-pd", "pdb/basic-tikv"} {
		k.awaitField(budget, ".status.disruptionsAllowed", "0")
	}
	table := k.fillTable(pdAddress)
	load := startLoad(t, pdAddress, 10*time.Second)
	for _, node := range slices.Clone(k.Nodes[1:]) {
		k.addNode()
		k.sh("kubectl drain --timeout=5m " + node.Name)
		if stores := k.sh("kubectl exec service/basic-pd -c pd -- tikv-ctl store list"); strings.Count(stores, " Up ") != 3 {
			t.Errorf("the drain ended before the data had moved:\n%s", stores)
		}
		k.deleteNode(node)
		load.progress(t)
	}
	load.stop(t)
	k.check(table.CheckScans(k.ctx, false))
}

// TestDeletedNodes loses every node without warning, each once the cluster is ready again.
func TestDeletedNodes(t *testing.T) {
	k := startNodePool(t)
	table := k.fillTable(pdAddress)
	load := startLoad(t, pdAddress, time.Minute)
	for _, node := range slices.Clone(k.Nodes[1:]) {
		k.addNode()
		k.deleteNode(node)
		load.progress(t)
	}
	load.stop(t)
	k.check(table.CheckScans(k.ctx, false))
}

// TestLateNode loses the only node of a zone that the rules need.  Its store's replacement waits for the next one.
func TestLateNode(t *testing.T) {
	k := startNodePool(t)
	k.sh(edit(`{"placement": {"zones": ["zone-2", "zone-3", "zone-4"]}}`))
	k.awaitPlacementMet("True", "")
	k.withClient(pdAddress, putMarker)
	k.check(k.Nodes[3].PowerOff())
	k.sh("kubectl delete node node-4; kubectl wait pod/basic-tikv-3 --for=create --timeout=5m")
	k.sh("kubectl wait pod/basic-tikv-3 --for=condition=PodScheduled=False --timeout=1m")
	k.sh("kubectl get pod/basic-tikv-3 -o jsonpath='{.spec.affinity.nodeAffinity}' | grep zone-4")
	k.addNode()
	k.sh("kubectl label --overwrite node node-5 topology.kubernetes.io/zone=zone-4")
	k.awaitField("pod/basic-tikv-3", ".spec.nodeName", "node-5")
	k.members(3)
	k.awaitLayout("any", "Voter zone-2, Voter zone-3, Voter zone-4", "")
	k.withClient(pdAddress, getMarker)
}
