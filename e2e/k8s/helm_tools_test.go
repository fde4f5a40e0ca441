package k8s

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHelm3InOtherTools(t *testing.T) { helmInOtherTools(t, 3, "kubectl apply") }
func TestHelm4InOtherTools(t *testing.T) {
	helmInOtherTools(t, 4, "kubectl apply --server-side --force-conflicts")
}

// helmInOtherTools installs the charts in several ways, each on a Kubernetes without the CRDs.
func helmInOtherTools(t *testing.T, major int, apply string) {
	k := startKubernetes(t, 15*time.Minute, singleNode)
	k.useHelm(major)
	k.sh("kubectl create namespace tikv-operator; " + createSecrets)
	for _, install := range []func(){k.installOverKeptCRDs, k.installFromFirstRelease, k.installAsDependencies, func() { k.applyRendered(apply) }} {
		install()
		k.sh("kubectl delete validatingadmissionpolicybindings --all; until kubectl delete crds,pvc --all; do sleep 1; done")
	}
}

// installOverKeptCRDs expects an install to upgrade the CRDs that an uninstalled release has left.
func (k *kubernetes) installOverKeptCRDs() {
	for _, sources := range []string{k.checkOutRelease(), "."} {
		k.sh("helm install" + operatorRelease + sources + "/charts/tikv-operator --set replicas=0; helm uninstall" + operatorRelease)
	}
	require.Contains(k, k.sh("kubectl get crd/tikvtenants.tikv.org -o jsonpath='{.spec}'"), "readOnly")
}

// installFromFirstRelease rolls back to a chart that lacks whole CRDs, and the fields encryption, backup and gc.
func (k *kubernetes) installFromFirstRelease() {
	first := k.checkOut("d3736cc")
	k.sh("helm install" + operatorRelease + first + "/charts/tikv-operator --set replicas=0")
	notes := k.sh(upgradeOperator)
	k.sh(regexp.MustCompile(`(?s)kubectl apply.*\nEND\n`).FindString(notes))
	k.sh(edit(`{"paused": true, "encryption": {"secretName": "key"}, "backup": {"url": "/backups"}}`))
	k.awaitRefusal(olderCRDRefused, "kubectl apply -f "+first+"/charts/tikv-operator/files/crds")
	k.rollOperatorBack(first)
	k.sh("kubectl delete tikvcluster/basic; helm uninstall" + operatorRelease + "--wait")
}

// awaitRefusal repeats a dry run until the API server has loaded the policy that refuses it.
func (k *kubernetes) awaitRefusal(why, command string) {
	k.Helper()
	k.sh("until [[ $(" + command + " --dry-run=server 2>&1) = *'" + why + "'* ]]; do sleep 0.2; done")
}

func (k *kubernetes) installAsDependencies() {
	k.Setenv("PARENT", k.TempDir())
	k.sh(`cat >$PARENT/Chart.yaml <<END
apiVersion: v2
name: shop
version: 1.0.0
dependencies:
  - {name: tikv-operator, version: "*", repository: "file://$PWD/charts/tikv-operator", alias: kvOperator, condition: kvOperator.enabled}
  - {name: tikv-cluster, version: "*", repository: "file://$PWD/charts/tikv-cluster", condition: tikv-cluster.enabled}
END
cat >$PARENT/values.yaml <<END
global: {password: hidden}
kvOperator: {enabled: true, replicas: 1}
tikv-cluster:
  enabled: true
  fullnameOverride: basic
  cluster: {maxReplicas: 1, pd: {replicas: 1}, tikv: [{replicas: 1}], deletionPolicy: Delete}
END
helm dependency build $PARENT`)
	k.sh("helm install shop $PARENT --set tikv-cluster.enabled=false --wait")
	k.sh("helm upgrade shop $PARENT --set tikv-cluster.enabled=true")
	k.stores(1)
	k.expectField("tikvcluster/basic", ".spec.tikv[0].storage.size", "100Gi")
	require.NotContains(k, k.sh("kubectl get tikvcluster/basic -o yaml"), "hidden")
	k.sh("helm test shop")
	k.sh("helm rollback shop 1; kubectl wait tikvcluster/basic --for=delete --timeout=2m; helm uninstall shop --wait")
}

// applyRendered does what a GitOps tool does: it renders without an API server, applies, compares, and reverts a commit.
func (k *kubernetes) applyRendered(apply string) {
	const render = "helm template --kube-version=1.30.0 --skip-tests"
	k.Setenv("OUT", k.TempDir())
	k.sh(render + operatorRelease + k.checkOutRelease() + "/charts/tikv-operator --set replicas=0 >$OUT/old.yaml")
	k.sh(render + operatorRelease + "charts/tikv-operator --set replicas=1 >$OUT/operator.yaml")
	k.sh(render + " basic charts/tikv-cluster --set cluster.backup.only=raw >$OUT/cluster.yaml" + smallClusterValues)
	k.sh(apply + " -f $OUT/old.yaml; " + apply + " -f $OUT/operator.yaml; kubectl wait crds --all --for=condition=Established")
	k.sh("until " + apply + " -f $OUT/cluster.yaml; do sleep 1; done")
	k.stores(1)
	k.withClient(pdAddress, putMarker)
	k.leavesClusterAlone("reverting, pruning and syncing again", func() {
		k.failsWith(olderCRDRefused, apply+" -f $OUT/old.yaml")
		k.sh(apply + " -f $OUT/operator.yaml")
		k.failsWith("the cluster has data", "kubectl delete -f $OUT/cluster.yaml")
		k.failsWith("this would delete every TikvCluster", "kubectl delete -f $OUT/operator.yaml")
		k.sh(apply + " -f $OUT/operator.yaml")
	})
	k.sh(strings.Replace(apply, "apply", "diff", 1) + " -f $OUT/operator.yaml -f $OUT/cluster.yaml")
	k.sh(edit(`{"deletionPolicy": "Delete"}`) + "; kubectl delete -f $OUT/cluster.yaml")
	k.sh("kubectl annotate crd/tikvclusters.tikv.org tikv.org/allow-deletion=true; kubectl delete crd/tikvclusters.tikv.org")
}
