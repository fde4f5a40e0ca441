package k8s

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"e2e/k8s/testbed"
	"e2e/process/cluster"
)

// TestMachines does to a node what happens to machines, while an application goes on working: it may
// have to wait, but nothing fails.  A machine that does not come back is made up for.
func TestMachines(t *testing.T) {
	k := startKubernetes(t, 25*time.Minute)
	k.installOperator()
	k.sh(threeMembers)
	node := k.nodeWithoutDNS()
	load := startLoad(t, pdAddress, 30*time.Second)
	load.progress(t)
	for _, fault := range []struct {
		name       string
		begin, end func() error
	}{
		{"no power", node.PowerOff, node.PowerOn},
		{"no network", node.Unplug, node.Plug},
		{"frozen", node.Freeze, node.Thaw},
	} {
		t.Logf("%s: %s", node.Name, fault.name)
		k.leadOn(node)
		if err := fault.begin(); err != nil {
			t.Fatal(err)
		}
		load.progress(t)
		k.ready(2)
		load.progress(t)
		if err := fault.end(); err != nil {
			t.Fatal(err)
		}
		k.ready(3)
		k.stores(3)
	}
	load.stop(t)

	t.Logf("%s: gone for good", node.Name)
	before := k.storeNames()
	k.sh(`kubectl patch tikvcluster/basic --type=merge -p '{"spec": {"failover": {"after": "5s"},
	  "pd": {"config": "[schedule]\nmax-store-down-time = \"1m\""}}}'`)
	k.stores(3)
	load = startLoad(t, pdAddress, 30*time.Second)
	k.leadOn(node)
	member, err := k.podOn(node, "pd")
	k.check(err)
	if err := node.PowerOff(); err != nil {
		t.Fatal(err)
	}
	k.sh(`kubectl wait --for=create --timeout=5m pod/basic-tikv-3
	  kubectl wait --for=jsonpath='{.status.conditions[?(@.type=="PodScheduled")].reason}'=Unschedulable --timeout=1m pod/basic-tikv-3`)
	t.Log("the replacements wait for a third node, until they may share one")
	k.sh(`kubectl patch tikvcluster/basic --type=merge -p '{"spec": {"failover": {"repairColocation": false}}}'`)
	k.until("another store in place of the one that was there", func() error {
		now := k.storeNames()
		if len(now) != 3 || slices.Equal(now, before) {
			return fmt.Errorf("%v", now)
		}
		return nil
	})
	load.progress(t)
	k.sh("kubectl wait --for=delete --timeout=5m pdmember/" + member)
	k.stores(3)
	load.progress(t)

	t.Logf("%s: back after all", node.Name)
	k.sh("kubectl wait tikvcluster/basic --for=condition=ReplicasColocated --timeout=1m")
	k.sh(`kubectl patch tikvcluster/basic --type=merge -p '{"spec": {"failover": {"repairColocation": true}}}'`)
	k.check(node.PowerOn())
	k.awaitApart("tikv")
	k.stores(3)
	load.progress(t)
	load.stop(t)
}

// nodeWithoutDNS is one that can go without taking all names along, or the test's way to services.
func (k *kubernetes) nodeWithoutDNS() *testbed.Node {
	k.Helper()
	var pods struct {
		Items []struct{ Spec struct{ NodeName string } }
	}
	if err := k.Get("/api/v1/namespaces/kube-system/pods?labelSelector=k8s-app%3Dkube-dns", &pods); err != nil {
		k.Fatal(err)
	}
	for _, node := range k.Nodes[1:] {
		if len(pods.Items) > 0 && node.Name != pods.Items[0].Spec.NodeName {
			return node
		}
	}
	k.Fatal("no name service, or no node beside its own")
	return nil
}

// leadOn has the store on that node lead all regions, so that its loss is felt.
func (k *kubernetes) leadOn(node *testbed.Node) {
	k.Helper()
	k.until("all leaders on "+node.Name, func() error {
		name, err := k.podOn(node, "tikv")
		if err != nil {
			return err
		}
		store := struct{ Status struct{ ID string } }{}
		if err := k.Get(tikvPath+"tikvstores/"+name, &store); err != nil {
			return err
		}
		var all struct {
			Regions []struct {
				ID     uint64
				Leader struct {
					Store uint64 `json:"store_id"`
				}
			}
		}
		if err := cluster.Call("GET", pdAddress, "/pd/api/v1/regions", "", &all); err != nil {
			return err
		}
		for _, region := range all.Regions {
			if fmt.Sprint(region.Leader.Store) == store.Status.ID {
				continue
			}
			order := fmt.Sprintf(`{"name": "transfer-leader", "region_id": %d, "to_store_id": %s}`, region.ID, store.Status.ID)
			if err := cluster.Call("POST", pdAddress, "/pd/api/v1/operators", order, nil); err != nil {
				return err
			}
			return fmt.Errorf("region %d is led by %d, not %s", region.ID, region.Leader.Store, store.Status.ID)
		}
		return nil
	})
}

// podOn is the name of the pod that the cluster has there of PD or of TiKV.
func (k *kubernetes) podOn(node *testbed.Node, component string) (string, error) {
	var pods struct {
		Items []struct {
			Metadata struct{ Name string }
			Spec     struct{ NodeName string }
		}
	}
	if err := k.Get(podsPath+",app.kubernetes.io/component%3D"+component, &pods); err != nil {
		return "", err
	}
	for _, pod := range pods.Items {
		if pod.Spec.NodeName == node.Name {
			return pod.Metadata.Name, nil
		}
	}
	return "", fmt.Errorf("%s has no pod of %s", node.Name, component)
}

func (k *kubernetes) storeNames() []string {
	k.Helper()
	var all struct{ Items []item }
	if err := k.Get(tikvPath+"tikvstores", &all); err != nil {
		k.Fatal(err)
	}
	var names []string
	for _, one := range all.Items {
		names = append(names, one.Metadata.Name)
	}
	slices.Sort(names)
	return names
}

// ready waits until so many nodes are.
func (k *kubernetes) ready(n int) {
	k.Helper()
	k.until(fmt.Sprintf("%d nodes ready", n), func() error {
		now, err := k.ReadyNodes()
		if err == nil && now != n {
			err = fmt.Errorf("%d", now)
		}
		return err
	})
}
