package k8s

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/k8s/testbed"
)

// TestVolumes restores, wipes and deletes volumes, and recovers PD from one member. The data stays.
func TestVolumes(t *testing.T) {
	k := startKubernetes(t, 25*time.Minute)
	k.usePlugin()
	k.sh(readme(t, "Run it on Kubernetes")[0])
	k.withClient(pdAddress, putMarker)
	stores := k.storeNames()

	t.Log("all claims made anew from copies")
	all := append([]string{"basic-pd-0"}, stores...)
	k.sh("kubectl tikv stop basic; kubectl wait pods -l tikv.org/cluster=basic --for=delete --timeout=3m")
	var copies []*testbed.VolumeCopy
	for _, name := range all {
		saved, err := k.CopyVolume(k.ctx, "default", "data-"+name)
		k.check(err)
		copies = append(copies, saved)
	}
	k.sh(deleteClaims(all...) + "; kubectl wait pvc --all --for=delete --timeout=1m")
	for _, saved := range copies {
		k.check(k.RestoreVolume(k.ctx, saved))
	}
	k.sh("kubectl tikv start basic")
	k.awaitObserved()
	k.stores(3)
	if now := k.storeNames(); !slices.Equal(now, stores) {
		t.Errorf("the stores were %v and are %v", stores, now)
	}
	k.withClient(pdAddress, getMarker)

	t.Log("the claims of the only PD and of a store are deleted, and a restart is asked for")
	load := startLoad(t, pdAddress, 30*time.Second)
	k.sh(deleteClaims("basic-pd-0", stores[0]))
	k.complains("Degraded", "is being deleted")
	k.sh("kubectl tikv restart basic-pd-0; kubectl tikv restart " + stores[0])
	k.sh("kubectl wait pvc/data-basic-pd-0 --for=delete --timeout=5m")
	k.replaced(stores[0])
	k.awaitApart("tikv")
	load.progress(t)
	load.stop(t)

	t.Log("a store's first container restarts on a blank disk")
	newest := k.storeNames()[2]
	k.wipe(newest)
	k.replaced(newest)

	t.Log("two of three PD members lose their volumes")
	k.sh(edit(`{"pd": {"replicas": 3}}`))
	k.members(3)
	k.sh(deleteClaims("basic-pd-1", "basic-pd-2") + "; kubectl delete pods basic-pd-1 basic-pd-2 --force")
	k.complains("Blocked", "recover-pd")
	k.sh("kubectl tikv recover-pd basic-pd-3 --yes")
	k.sh("kubectl wait pdmember/basic-pd-2 --for=delete --timeout=3m")
	k.members(3)
	if pods := k.sh("kubectl get pods -o jsonpath='{..args}'"); strings.Contains(pods, "force-new-cluster") {
		t.Errorf("a pod still forces a new cluster: %s", pods)
	}
	k.withClient(pdAddress, getMarker)
}

// deleteClaims is the command that gets past the guard of these instances' claims.
func deleteClaims(instances ...string) string {
	claims := "data-" + strings.Join(instances, " data-")
	return fmt.Sprintf("kubectl annotate pvc %[1]s tikv.org/allow-deletion=true; kubectl delete pvc %[1]s --wait=false", claims)
}

// wipe empties a store's volume and kills its process, as a reboot with a blank local disk does.
func (k *kubernetes) wipe(store string) {
	k.Helper()
	folder := k.sh("kubectl get pv -o jsonpath='{.spec.local.path}' $(kubectl get pvc data-" + store + " -o jsonpath='{.spec.volumeName}')")
	if !strings.HasPrefix(folder, k.Opts.Dir) {
		k.Fatalf("the volume of %s is at %q", store, folder)
	}
	k.check(os.Rename(filepath.Join(folder, "store"), filepath.Join(folder, "gone")))
	for _, node := range k.Nodes {
		_ = node.Command(k.ctx, "pkill", "-KILL", "-f", "advertise-addr="+store+"[.]").Run() // Only one has it.
	}
}
