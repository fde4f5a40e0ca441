package k8s

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/k8s/testbed"
)

func TestHelm3(t *testing.T) { helmLifeCycle(t, 3) }
func TestHelm4(t *testing.T) { helmLifeCycle(t, 4) }

const (
	operatorRelease = " tikv-operator --namespace=tikv-operator "
	upgradeOperator = "helm upgrade" + operatorRelease + "charts/tikv-operator --reuse-values --wait "
	upgradeCluster  = "helm upgrade basic charts/tikv-cluster --reuse-values "
	olderCRDRefused = "an older CRD would erase fields"

	// Values that the last release accepts.  No backup runs.
	smallClusterValues = ` --values=- <<END
cluster:
  maxReplicas: 1
  pd: {replicas: 1}
  tikv: [{name: tikv, replicas: 1, storage: {size: 20Gi}}]
  gc: {lifetime: 24h}
  encryption: {secretName: key}
  backup: {url: "s3://backups/basic", endpoint: "http://127.0.0.1:9000", secretName: bucket}
END`
	createSecrets = `kubectl create secret generic key --from-literal=key="$(openssl rand -hex 32)"
kubectl create secret generic bucket --from-literal=AWS_ACCESS_KEY_ID=a --from-literal=AWS_SECRET_ACCESS_KEY=b`
)

// helmLifeCycle takes both charts from the last release to their removal.
func helmLifeCycle(t *testing.T, major int) {
	k, old, released := startWithRelease(t, singleNode)
	k.useHelm(major)
	k.sh("helm install" + operatorRelease + old + "/charts/tikv-operator --create-namespace --set replicas=1 --wait")
	k.sh(createSecrets + "; helm install basic " + old + "/charts/tikv-cluster" + smallClusterValues)
	k.stores(1)
	k.withClient(pdAddress, putMarker)

	if released == legacyVersion {
		k.leavesClusterAlone("freeing the released chart from a refused uninstall", func() {
			k.sh("! helm uninstall basic")
			k.sh("helm rollback basic 1")
		})
	}
	k.leavesClusterAlone("a failed upgrade of the operator, then a good one", func() {
		k.failsWith("has been rolled back", upgradeOperator+"--atomic --timeout=30s --set image.tag="+nextPatch)
		require.NotContains(k, k.sh("kubectl get validatingadmissionpolicies -o yaml"), "not-undoing-the-upgrade")
		k.sh(upgradeOperator + "; helm test" + operatorRelease)
	})
	// The CRDs of 0.1.0 lack backup.only, and those of 0.2.0 a tenant's readOnly.
	k.sh(upgradeCluster + "--set cluster.backup.only=raw,cluster.version=" + released)
	k.leavesClusterAlone("rolling the operator back and forward", func() { k.rollOperatorBack(old) })
	if released == legacyVersion {
		return
	}

	k.sh(upgradeCluster + "--set cluster.version=,cluster.pd.config='hold-cluster-format = true'")
	k.awaitVersion(version)
	k.sh("helm rollback basic 1")
	k.awaitVersion(released)
	k.sh("helm rollback basic")
	k.awaitVersion(version)
	k.sh("helm test basic")

	k.leavesClusterAlone("an image that does not exist", func() { k.upgradeToMissingImage(major) })
	k.leavesClusterAlone("--set on a group", func() {
		k.sh(upgradeCluster + "--set 'cluster.tikv[0].replicas=1'")
		k.sh(upgradeCluster + "--set 'cluster.tikv[0].name=tikv,cluster.tikv[0].replicas=1'")
	})
	k.leavesClusterAlone("uninstalling and installing again", k.reinstallCharts)

	k.sh(commandsOf(t, "charts/README.md", "Removal")[0])
	require.Empty(t, k.sh("kubectl get crds,validatingadmissionpolicies,networkpolicies -o name"))
}

func singleNode(o *testbed.Options) { o.Nodes = 1 }

func (k *kubernetes) useHelm(major int) {
	k.Helper()
	if major == 4 {
		path, err := exec.LookPath("helm4")
		require.NoError(k, err, "set K8S_TOOLS=helm4")
		k.check(k.Override("helm", path))
	}
	require.Contains(k, k.sh("helm version --short"), fmt.Sprintf("v%d.", major))
}

func (k *kubernetes) failsWith(why, command string) {
	k.Helper()
	require.Contains(k, k.sh("! "+command), why)
}

func (k *kubernetes) awaitVersion(want string) {
	k.Helper()
	k.awaitObserved()
	k.sh("kubectl wait tikvcluster/basic --timeout=4m --for=jsonpath='{.status.version}'=" + want)
	k.stores(1)
	k.expectServers(want)
}

// storedSpec first writes to the cluster, which is when the API server erases fields that the CRD lacks.
func (k *kubernetes) storedSpec() string {
	k.Helper()
	return k.sh("kubectl annotate --overwrite tikvcluster/basic written=$RANDOM -o jsonpath='{.spec}'")
}

// leavesClusterAlone expects the same spec, pods and data after the action, and every release to be deployed.
func (k *kubernetes) leavesClusterAlone(what string, action func()) {
	k.Helper()
	k.Log(what)
	k.awaitObserved()
	k.stores(1)
	spec, pods := k.storedSpec(), k.mustPods()
	action()
	require.JSONEq(k, spec, k.storedSpec())
	k.awaitReconciled()
	k.sh("kubectl wait pods -l app.kubernetes.io/component=preflight --for=delete --timeout=1m")
	require.Equal(k, pods, k.mustPods())
	k.withClient(pdAddress, getMarker)
	require.Empty(k, k.sh("helm list --all-namespaces --short --failed --pending --uninstalling"))
}

// awaitReconciled waits until the operator that runs now has written the status, and has nothing left to do.
func (k *kubernetes) awaitReconciled() {
	k.Helper()
	k.until("a single operator", func() error {
		var pods struct{ Items []item }
		err := k.Get("/api/v1/pods?labelSelector=app.kubernetes.io/component%3Doperator", &pods)
		if err == nil && len(pods.Items) != 1 {
			err = fmt.Errorf("%d pods", len(pods.Items))
		}
		return err
	})
	k.sh(`kubectl patch tikvcluster/basic --subresource=status --type=merge -p '{"status": {"observedGeneration": 0}}'`)
	k.awaitObserved()
	k.stores(1)
}

// rollOperatorBack tries `helm rollback` to revision 1, whose sources are in old, and both of the manual's ways on.
func (k *kubernetes) rollOperatorBack(old string) {
	k.Setenv("REVISION", "1")
	k.Setenv("OLD_CHART", old+"/charts/tikv-operator")
	commands := commandsOf(k.T, "docs/operate/upgrading.md", "Rolling back with Helm")
	back, forward := commands[0], commands[1]
	spec := k.storedSpec()

	k.failsWith(olderCRDRefused, "helm rollback"+operatorRelease+"1")
	require.JSONEq(k, spec, k.storedSpec())
	k.sh("out=$(helm rollback" + operatorRelease + "2>&1) || grep 'no .* with the name .* found' <<<$out")
	k.keepsCRDsGuarded(forward)

	k.failsWith(olderCRDRefused, "helm rollback"+operatorRelease+"1")
	k.sh(back)
	require.NotContains(k, k.operatorImage(), version)
	if !strings.Contains(spec, `"paused":true`) {
		k.awaitReconciled()
	}
	require.JSONEq(k, spec, k.storedSpec())
	k.sh(forward)
	require.Contains(k, k.operatorImage(), version)

	k.keepsCRDsGuarded(upgradeOperator + "--set logLevel=debug; helm rollback" + operatorRelease + "--wait")
	require.JSONEq(k, spec, k.storedSpec())
}

func (k *kubernetes) operatorImage() string {
	return k.sh("kubectl get deployment" + operatorRelease + "-o jsonpath='{.spec.template.spec.containers[0].image}'")
}

// upgradeToMissingImage shows the difference between the two Helms that charts/README.md describes.
func (k *kubernetes) upgradeToMissingImage(major int) {
	upgrade := upgradeCluster + "--atomic --timeout=30s --set cluster.version=" + nextPatch
	if major == 4 {
		k.failsWith("has been rolled back", upgrade)
		return
	}
	k.sh(upgrade)
	k.complains("Blocked", nextPatch)
	k.sh("helm rollback basic")
}

func (k *kubernetes) reinstallCharts() {
	const policies = "kubectl get networkpolicies -o name"
	k.refused("delete -f "+charts+"tikv-operator/files/crds", "", "this would delete every TikvCluster")
	k.sh(upgradeCluster + "--set networkPolicy.enabled=true")
	k.sh("helm uninstall basic --wait; helm uninstall" + operatorRelease + "--wait")
	require.NotEmpty(k, k.sh(policies))
	k.sh("helm install" + operatorRelease + "charts/tikv-operator --set replicas=1 --wait")

	_, advice, found := strings.Cut(k.sh("! helm install basic charts/tikv-cluster"), "This prints them:\n")
	require.True(k, found)
	printValues, _, _ := strings.Cut(advice, "\n")
	k.sh(printValues + " | helm install basic charts/tikv-cluster --values=-; helm test basic")
	k.sh(upgradeCluster + "--set networkPolicy.enabled=false")
	require.Empty(k, k.sh(policies))
}
