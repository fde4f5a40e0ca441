package k8s

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"e2e/k8s/testbed"
)

var (
	releasedBin    = flag.String("released-bin", "", "folder with a release's programs, tikv-operator among them")
	releasedCommit = flag.String("released-commit", "", "the commit of -released-bin, if that is an earlier release than the last")
)

// legacyVersion is too old for its servers to be upgraded to this tree's in one step.
const legacyVersion = "0.1.0"

// TestFromRelease upgrades a release's operator, which must restart nothing and go on serving that release's
// manifest, and then its servers.
func TestFromRelease(t *testing.T) {
	k, old, released := startWithRelease(t)
	manifest := strings.Replace(threeMembers, version, released, 1)
	const namespace = " --namespace=tikv-operator --create-namespace --wait"
	k.sh("helm install tikv-operator " + old + "/charts/tikv-operator" + namespace)
	k.sh(manifest)
	k.withClient(pdAddress, putMarker)
	before := k.mustPods()
	watched := k.watchSafety()
	load := startLoad(t, pdAddress, 15*time.Second)

	// With the old release's values, which lack the new keys.
	k.sh("helm upgrade tikv-operator charts/tikv-operator --reuse-values" + namespace)
	require.Contains(t, k.sh("kubectl exec --namespace=tikv-operator deployment/tikv-operator -- tikv-operator --version"), version)
	k.sh(manifest)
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

	t.Log("a new store of the old version")
	k.sh("kubectl scale tikvgroup/basic-tikv --replicas=4")
	k.stores(4)
	k.expectField("tikvcluster/basic", ".status.version", released)
	k.expectServers(released)

	if released != legacyVersion {
		k.sh(edit(`{"version": "` + version + `"}`))
		k.sh("kubectl wait tikvcluster/basic --for=jsonpath='{.status.version}'=" + version + " --timeout=10m")
		k.stores(4)
		k.expectServers(version)
	}
	load.stop(t)
	watched()
	k.withClient(pdAddress, getMarker)
}

// startWithRelease starts a Kubernetes that also has a release's images.  It returns that release's sources and version.
func startWithRelease(t *testing.T, changes ...func(*testbed.Options)) (k *kubernetes, sources, released string) {
	t.Helper()
	if *releasedBin == "" {
		t.Skip("needs -released-bin")
	}
	bin, err := filepath.Abs(*releasedBin)
	require.NoError(t, err)
	k = startKubernetes(t, 20*time.Minute, changes...)
	sources = k.checkOutRelease()
	// The release's script takes only libraries that dpkg knows.  A newer compiler's libstdc++ may come first, or have
	// taken over Debian's link, which dpkg knows only under /usr.
	k.sh("LD_LIBRARY_PATH=/usr/lib/$(uname -m)-linux-gnu " + sources + "/deploy/images --bin " + bin + " --out " + sources + " pd-server tikv-server tikv-operator")
	released = strings.TrimSpace(k.sh("sed -n 's/^appVersion: //p' " + sources + "/charts/tikv-operator/Chart.yaml"))
	require.NotEqual(t, version, released, "the release's images would replace this tree's")
	archives, err := filepath.Glob(filepath.Join(sources, "*.tar"))
	k.check(err)
	k.check(k.Load(k.ctx, archives...))
	return k, sources, released
}

// checkOutRelease is checkOut for -released-commit, or else for the last release.
func (k *kubernetes) checkOutRelease() string {
	k.Helper()
	if *releasedCommit != "" {
		return k.checkOut(*releasedCommit)
	}
	text, err := os.ReadFile("../released/releases.json")
	k.check(err)
	var releases []struct{ Commit string }
	k.check(json.Unmarshal(text, &releases))
	return k.checkOut(releases[len(releases)-1].Commit)
}

// checkOut returns a temporary folder with the files of a commit.
func (k *kubernetes) checkOut(commit string) string {
	k.Helper()
	dir := k.TempDir()
	k.sh("git -c safe.directory=\"$PWD\" archive " + commit + " | tar -x -C " + dir)
	return dir
}

// expectServers asks the program in each pod for its version.
func (k *kubernetes) expectServers(want string) {
	k.Helper()
	for pod := range k.mustPods() {
		program := "tikv-server"
		if strings.HasPrefix(pod, "basic-pd-") {
			program = "pd-server"
		}
		require.Contains(k, k.sh("kubectl exec "+pod+" -- "+program+" --version"), want)
	}
}
