package k8s

import (
	"flag"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var releasedBin = flag.String("released-bin", "", "folder with the first release's programs, tikv-operator among them")

// TestFromRelease upgrades the first release's operator, which must restart nothing, and then its servers.
func TestFromRelease(t *testing.T) {
	if *releasedBin == "" {
		t.Skip("needs -released-bin")
	}
	k := startKubernetes(t, 20*time.Minute)
	old := t.TempDir()
	k.sh("git archive d3736cc charts | tar -x -C " + old)
	k.sh("deploy/images --version 0.0.9 --bin " + *releasedBin + " --out " + old + " pd-server tikv-server tikv-operator")
	archives, err := filepath.Glob(filepath.Join(old, "*.tar"))
	k.check(err)
	k.check(k.Load(k.ctx, archives...))
	const namespace = " --namespace=tikv-operator --create-namespace --wait"
	k.sh("helm install tikv-operator " + old + "/charts/tikv-operator --set image.tag=0.0.9" + namespace)
	k.sh(strings.Replace(threeMembers, "0.1.0", "0.0.9", 1))
	k.withClient(pdAddress, putMarker)
	before := k.mustPods()
	watched := k.watchSafety()
	load := startLoad(t, pdAddress, 15*time.Second)

	// With the old release's values, which lack the new keys.
	k.sh("helm upgrade tikv-operator charts/tikv-operator --reuse-values --set image.tag=0.1.0" + namespace)
	k.sh("kubectl wait tikvcluster/basic --for=condition=ReplicasColocated=false --timeout=2m")
	k.sh("kubectl wait pvc --all --timeout=1m --for=jsonpath='{.metadata.annotations.kustomize\\.toolkit\\.fluxcd\\.io/prune}'=disabled")
	k.restOperator(time.Minute)
	k.stores(3)
	if now := k.mustPods(); !maps.Equal(before, now) {
		t.Errorf("pods were %v and are %v", before, now)
	}

	t.Log("an old server in a new pod")
	k.sh("kubectl delete pod basic-tikv-0; kubectl wait pod/basic-tikv-0 --for=create --timeout=1m")
	k.sh("kubectl wait pod/basic-tikv-0 --for=condition=Ready --timeout=2m")
	k.sh(edit(`{"version": "0.1.0"}`))
	k.sh("kubectl wait tikvcluster/basic --for=jsonpath='{.status.version}'=0.1.0 --timeout=10m")
	k.stores(3)
	load.stop(t)
	watched()
	k.withClient(pdAddress, getMarker)
}
