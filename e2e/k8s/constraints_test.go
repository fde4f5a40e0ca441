package k8s

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
)

// TestConstraints asks for pods that a node selector, a cordon or a quota would keep from starting.
func TestConstraints(t *testing.T) {
	k := startKubernetes(t, 15*time.Minute)
	k.usePlugin()
	k.installOperator()
	const resources = `"resources": {"requests": {"memory": "128Mi"}, "limits": {"memory": "1Gi"}}`
	k.sh("kubectl create quota limits --hard=limits.memory=5Gi") // Room for one more pod.
	k.createCluster("pd: {replicas: 1, " + resources + "}, tikv: [{name: tikv, " + resources + "}]")
	k.withClient(pdAddress, putMarker)
	before := k.mustPods()
	k.Setenv("LAST", k.sh("kubectl get pod basic-tikv-2 -o jsonpath='{.spec.nodeName}'"))

	k.sh("kubectl label nodes -l kubernetes.io/hostname!=$LAST pool=db")
	k.sh(edit(`{"tikv": [{"name": "tikv", ` + resources + `, "podTemplate": {"spec": {"nodeSelector": {"pool": "db"}}}}]}`))
	k.complains("Blocked", "basic-tikv-2 could not start on its volume")
	require.Subset(t, k.mustPods(), before)
	k.sh("kubectl label node $LAST pool=db")
	k.stores(3)
	k.awaitField("pod/basic-tikv-2", ".spec.nodeSelector.pool", "db")

	before = k.mustPods()
	k.sh("kubectl cordon $LAST; kubectl tikv restart basic-tikv-2")
	k.complains("Blocked", "were unschedulable")
	require.Subset(t, k.mustPods(), before)
	k.sh("kubectl uncordon $LAST")
	k.stores(3)
	require.NotEqual(t, before["basic-tikv-2"], k.mustPods()["basic-tikv-2"])

	k.sh(edit(`{"paused": true}`))
	k.awaitObserved()
	k.sh(deleteClaims("basic-pd-0") + "; kubectl delete pod basic-pd-0; kubectl tikv resume")
	k.complains("Blocked", "rebuild-pd")
	k.sh("kubectl create quota pods --hard=pods=3; kubectl wait quota/pods --for=jsonpath='{.status.used.pods}'=3")
	k.sh(`kubectl annotate tikvcluster/basic tikv.org/recover="$(kubectl get tikvcluster/basic ` +
		`-o go-template='{"action": "rebuild-pd", "clusterUID": "{{.metadata.uid}}"}')"`)
	k.awaitField("tikvcluster/basic", ".status.recovery.phase", "Pending")
	k.complains("Blocked", "exceeded quota")
	k.sh("kubectl delete quota pods")
	k.stores(3)
	k.awaitField("tikvcluster/basic", ".status.recovery.phase", "Complete")
	k.withClient(pdAddress, getMarker)
}

// TestTurningOnTLS follows the manual, creates the cluster again on its volumes, and turns TLS off.
func TestTurningOnTLS(t *testing.T) {
	k := startKubernetes(t, 15*time.Minute)
	k.installOperator()
	k.sh(threeMembers)
	k.withClient(pdAddress, putMarker)
	k.refused(`patch tikvcluster/basic --type=merge -p {"spec":{"stopped":true,"tls":{}}}`, "", "while pods run")
	k.follow("deploy/kubernetes-environments.md", "Turning TLS on or off")
	certificate := rawkv.WithSecurity(k.securityFromSecret("basic-client"))
	k.withClient(securePDAddress, getMarker, certificate)
	k.awaitField("pod/basic-tikv-0", ".spec.containers[0].readinessProbe.httpGet.path", "/ready")

	t.Log("a member without a quorum still listens, but is not ready")
	k.sh(edit(`{"paused": true}`))
	k.awaitObserved()
	k.sh("kubectl cordon node-{1,2,3}") // The pods come back, but cannot start.
	k.sh("kubectl delete pods basic-pd-1 basic-pd-2; kubectl wait pod/basic-pd-0 --for=condition=Ready=false --timeout=2m")
	k.sh("kubectl uncordon node-{1,2,3}")
	k.sh(edit(`{"paused": false}`))
	k.awaitObserved()
	k.stores(3)

	k.sh(edit(`{"deletionPolicy": "Delete"}`) + "; kubectl delete tikvcluster/basic --timeout=4m; kubectl wait secret/basic-tls --for=delete --timeout=2m")
	k.createCluster("tls: {}")
	k.withClient(securePDAddress, getMarker, certificate)

	k.sh(strings.Replace(commandsOf(t, "docs/deploy/kubernetes-environments.md", "Turning TLS on or off")[0], "tls: {}", "tls: null", 1))
	k.withClient(pdAddress, getMarker)
}
