package k8s

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
)

// TestOwner does what the owner of a cluster does now and then, by Helm, kubectl and kubectl tikv.  An
// application goes on working, and nothing that it asks may fail.
func TestOwner(t *testing.T) {
	k := startKubernetes(t, 30*time.Minute)
	k.usePlugin()
	k.installOperator()
	k.sh(threeMembers)
	watched := k.watchSafety()
	load := startLoad(t, pdAddress, 30*time.Second)
	for _, duty := range []struct {
		name string
		do   func(*kubernetes)
	}{
		{"members of PD: 3, 5, 3", (*kubernetes).scalePD},
		{"configuration that needs no restart", (*kubernetes).changeConfig},
		{"an upgrade", (*kubernetes).upgrade},
		{"a node is emptied", (*kubernetes).drain},
		{"a pause", (*kubernetes).pause},
		{"kubectl tikv", (*kubernetes).useCommands},
		{"a store's disk is deleted", (*kubernetes).loseDisk},
		{"the operator's chart: upgrade, rollback, test", (*kubernetes).upgradeChart},
		{"no operator, and things go missing", (*kubernetes).drift},
	} {
		t.Log(duty.name)
		duty.do(k)
		load.progress(t)
	}
	load.stop(t)
	watched()

	k.sh(edit(`{"deletionPolicy": "Delete"}`))
	k.sh("kubectl delete tikvcluster/basic --timeout=2m")

	t.Log("a cluster by its chart")
	k.useChart("kv", "")
	k.refused("delete namespace kv", "", "TikvCluster second has data")
	k.sh("helm upgrade second charts/tikv-cluster --namespace=kv --reuse-values --set cluster.deletionPolicy=Delete")
	k.sh("helm uninstall second --namespace=kv --wait; kubectl delete namespace kv --timeout=2m")
}

// useChart has Helm make another cluster, and try it.
func (k *kubernetes) useChart(namespace, values string) {
	k.Helper()
	in := " --namespace=" + namespace
	k.sh("helm install second charts/tikv-cluster --create-namespace --set cluster.pd.replicas=1" + values + in)
	k.sh("kubectl wait tikvcluster/second --for=condition=Ready --timeout=5m" + in)
	k.sh("helm test second" + in)
}

// edit is the command that lays this over the cluster's spec.
func edit(spec string) string {
	return fmt.Sprintf("kubectl patch tikvcluster/basic --type=merge -p '{\"spec\": %s}'", spec)
}

// usePlugin puts the kubectl-tikv of the operator's image into the path.
func (k *kubernetes) usePlugin() {
	folder := filepath.Join(filepath.Dir(*images), "tikv-operator/rootfs/usr/bin")
	k.Setenv("PATH", folder+":"+os.Getenv("PATH"))
}

// members waits until PD has so many, and the operator has nothing to do.
func (k *kubernetes) members(n int) {
	k.Helper()
	k.until(fmt.Sprintf("%d members of PD", n), func() error {
		var all struct{ Items []item }
		err := k.Get(tikvPath+"pdmembers", &all)
		if err == nil && len(all.Items) != n {
			err = fmt.Errorf("%d members", len(all.Items))
		}
		return err
	})
	k.stores(3)
}

func (k *kubernetes) scalePD() {
	for _, n := range []int{5, 3} {
		k.sh(edit(fmt.Sprintf(`{"pd": {"replicas": %d}}`, n)))
		k.members(n)
	}
}

func (k *kubernetes) changeConfig() {
	before := k.mustPods()
	k.sh(edit(`{"tikv": [{"name": "tikv", "config": "[log]\nlevel = \"warn\""}]}`))
	k.until("stores that keep the new level", func() error {
		var config struct{ Log struct{ Level string } }
		err := cluster.Call("GET", "basic-tikv-0.default.svc.cluster.local:20180", "/config", "", &config)
		if err == nil && config.Log.Level != "warn" {
			err = fmt.Errorf("the level is %s", config.Log.Level)
		}
		return err
	})
	k.stores(3)
	if now := k.mustPods(); !maps.Equal(before, now) {
		k.Errorf("pods were %v and are %v", before, now)
	}
}

// mustPods leaves out the short-lived pods that check a change.
func (k *kubernetes) mustPods() map[string]string {
	k.Helper()
	pods, err := k.pods()
	if err != nil {
		k.Fatal(err)
	}
	maps.DeleteFunc(pods, func(name, _ string) bool { return strings.Contains(name, "-preflight-") })
	return pods
}

// upgrade goes to a version whose programs are the same.
func (k *kubernetes) upgrade() {
	for _, node := range k.Nodes {
		for _, program := range []string{"pd-server", "tikv-server"} {
			image := "localhost/" + program
			if out, err := node.Command(k.ctx, "ctr", "-n", "k8s.io", "images", "tag", image+":"+version, image+":"+nextPatch).CombinedOutput(); err != nil {
				k.Fatalf("%v: %s", err, out)
			}
		}
	}
	k.sh(edit(`{"version": "` + nextPatch + `"}`))
	k.until("all pods with the new version", func() error {
		var pods struct {
			Items []struct {
				Metadata struct{ Name string }
				Spec     struct{ Containers []struct{ Image string } }
			}
		}
		err := k.Get(podsPath, &pods)
		for _, pod := range pods.Items {
			if image := pod.Spec.Containers[0].Image; err == nil && !strings.HasSuffix(image, ":"+nextPatch) {
				err = fmt.Errorf("%s has %s", pod.Metadata.Name, image)
			}
		}
		return err
	})
	k.stores(3)
}

func (k *kubernetes) drain() {
	node := k.nodeWithoutDNS().Name
	k.sh("kubectl drain " + node + " --timeout=5m")
	k.sh("kubectl uncordon " + node)
	k.stores(3)
}

func (k *kubernetes) pause() {
	k.sh("kubectl tikv pause; kubectl scale tikvgroup/basic-tikv --replicas=4")
	k.until("an operator that says it is paused", func() error {
		var basic item
		err := k.Get(tikvPath+"tikvclusters/basic", &basic)
		if _, why := basic.condition("Progressing"); err == nil && !strings.Contains(why, "paused") {
			err = fmt.Errorf("progressing: %s", why)
		}
		return err
	})
	if pods := k.mustPods(); len(pods) != 6 {
		k.Errorf("pods although the cluster is paused: %v", pods)
	}
	k.sh("kubectl tikv resume")
	k.stores(4)
	k.sh("kubectl scale tikvgroup/basic-tikv --replicas=3")
	k.stores(3)
}

func (k *kubernetes) useCommands() {
	k.sh("kubectl tikv evict basic-tikv-0")
	k.until("a store without leaders", func() error {
		var store item
		err := k.Get(tikvPath+"tikvstores/basic-tikv-0", &store)
		if err == nil && store.Status.Leaders > 0 {
			err = fmt.Errorf("%d leaders", store.Status.Leaders)
		}
		return err
	})
	k.sh("kubectl tikv cancel basic-tikv-0")
	before := k.mustPods()
	k.sh("kubectl tikv restart basic-pd-0")
	k.until("it anew", func() error {
		if now, err := k.pods(); err != nil || now["basic-pd-0"] == "" || now["basic-pd-0"] == before["basic-pd-0"] {
			return fmt.Errorf("%v (%w)", now, err)
		}
		return nil
	})
	k.stores(3)
	for command, says := range map[string]string{"status": "basic-pd-0", "stores": "basic-tikv-0", "logs basic-pd-0": "[INFO]", "debug": `"schedulers"`} {
		if said := k.sh("kubectl tikv " + command); !strings.Contains(said, says) {
			k.Errorf("kubectl tikv %s does not say %s:\n%.2000s", command, says, said)
		}
	}
	k.sh("kubectl tikv decommission basic-tikv-0")
	k.replaced("basic-tikv-0")
}

// replaced waits until the cluster is at rest without this store.
func (k *kubernetes) replaced(store string) {
	k.Helper()
	k.until("another store in its place", func() error {
		if names := k.storeNames(); slices.Contains(names, store) {
			return fmt.Errorf("%v", names)
		}
		return nil
	})
	k.stores(3)
}

func (k *kubernetes) loseDisk() {
	k.sh(edit(`{"failover": {"after": "5s"}, "pd": {"config": "[schedule]\nmax-store-down-time = \"1m\""}}`))
	k.stores(3)
	store := k.storeNames()[0]
	k.sh(deleteClaims(store) + "; kubectl delete pod " + store)
	k.replaced(store)
}

func (k *kubernetes) upgradeChart() {
	const chart = "tikv-operator --namespace tikv-operator --wait "
	k.sh("helm upgrade --reuse-values --set replicas=1 " + strings.Replace(chart, " ", " charts/tikv-operator ", 1))
	k.sh("helm rollback " + chart)
	k.sh("helm test tikv-operator --namespace tikv-operator")
}

// drift takes the operator away, and things that it had made.
func (k *kubernetes) drift() {
	const scale = "kubectl scale deployment/tikv-operator --namespace tikv-operator --replicas="
	k.sh(scale + "0; kubectl wait pods --namespace tikv-operator --field-selector=status.phase=Running --for=delete --timeout=1m")
	k.sh("kubectl delete pdb,configmap -l tikv.org/cluster=basic")
	k.sh(scale + "2")
	k.until("what was deleted", func() error {
		var budgets struct{ Items []item }
		err := k.Get("/apis/policy/v1/namespaces/default/poddisruptionbudgets?labelSelector=tikv.org/cluster%3Dbasic", &budgets)
		if err == nil && len(budgets.Items) < 2 {
			err = fmt.Errorf("%d budgets", len(budgets.Items))
		}
		return err
	})
	k.stores(3)
}
