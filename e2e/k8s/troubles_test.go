package k8s

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"e2e/k8s/testbed"
)

// TestTroubles takes away what a cluster needs.  A condition and an event must name the cause, the
// operator must live on, and all must be well again without help once the cause is mended.
func TestTroubles(t *testing.T) {
	k := startKubernetes(t, 20*time.Minute)
	k.sh(readme(t, "Run it on Kubernetes")[0])
	watched := k.watchSafety()
	patch := func(spec string) string {
		return fmt.Sprintf("kubectl patch tikvcluster/basic --type=merge -p '{\"spec\": %s}'", spec)
	}
	scale := func(n int) string { return fmt.Sprintf("kubectl scale tikvgroup/basic-tikv --replicas=%d", n) }
	for _, trouble := range []struct {
		name, make, condition, cause, mend string
		stores                             int
	}{
		{"a version that is too far away", patch(`{"version": "9.9.9"}`), "Blocked", "upgrade to the versions in between first",
			patch(`{"version": "` + version + `"}`), 3},
		{"no such image", patch(`{"version": "` + nextMinor + `"}`), "Blocked", nextMinor, patch(`{"version": "` + version + `"}`), 3},
		{"configuration that does not parse", patch(`{"pd": {"config": "lease = ["}}`), "Blocked", "parsing array",
			patch(`{"pd": {"config": ""}}`), 3},
		{"a pod that wants the host's network", patch(`{"pd": {"podTemplate": {"spec": {"hostNetwork": true}}}}`), "Blocked",
			"--allow-privileged-pods", patch(`{"pd": {"podTemplate": null}}`), 3},
		{"a quota", "kubectl create quota few --hard=pods=4; " + scale(4), "Blocked", "exceeded quota", "kubectl delete quota few", 4},
		{"no such storage class", patch(`{"tikv": [{"name": "tikv"}, {"name": "fast", "replicas": 1, "storage": {"className": "fast"}}]}`),
			"Degraded", "storage class fast", "kubectl get storageclass standard -o yaml | sed 's/name: standard/name: fast/' | kubectl create -f -", 5},
	} {
		t.Log(trouble.name)
		k.sh(trouble.make)
		k.complains(trouble.condition, trouble.cause)
		k.sh(trouble.mend)
		k.stores(trouble.stores)
	}

	watched() // From here on it is the test that stops things.

	t.Log("a PD that stands still")
	k.signalPD("STOP")
	k.complains("Degraded", "basic-pd.default.svc:2379") // First no answer, and then no pod that is ready.
	k.signalPD("CONT")
	k.stores(5)

	t.Log("a PD that answers garbage")
	mend := k.impersonatePD("<html>wrong door</html>")
	k.complains("Degraded", "wrong door")
	mend()
	k.stores(5)

	t.Log("no rights, and so nobody to tell")
	const bindings = "clusterrolebindings -l app.kubernetes.io/name=tikv-operator"
	k.sh("kubectl get -o yaml " + bindings + " >$HOME/rights; kubectl delete " + bindings + "; " + scale(3))
	k.sh("until kubectl logs -n tikv-operator -l app.kubernetes.io/name=tikv-operator | grep -i forbidden >/dev/null; do sleep 0.5; done")
	k.sh("kubectl create -f $HOME/rights")
	k.stores(4)

	if pods := k.restartedOperators(); len(pods) > 0 {
		t.Errorf("the operator was restarted: %v", pods)
	}

	t.Log("no API server")
	if err := k.RestartControl(k.ctx, 8*time.Second); err != nil {
		t.Fatal(err)
	}
	k.sh(patch(`{"tikv": [{"name": "tikv"}]}`))
	k.stores(3)

	// A leader that could not renew its lease in time exits on purpose.
	for _, pod := range k.restartedOperators() {
		if log := k.sh("kubectl logs -n tikv-operator --previous " + pod); !strings.Contains(log, "lease lost") || !strings.Contains(log, "[stopped]") {
			t.Errorf("%s crashed:\n%s", pod, log)
		}
	}
}

func (k *kubernetes) restartedOperators() (pods []string) {
	k.Helper()
	return strings.Fields(k.sh("kubectl get pods -n tikv-operator --no-headers " +
		"-o 'custom-columns=:.metadata.name,:.status.containerStatuses[0].restartCount' | awk '$2 != 0 {print $1}'"))
}

// signalPD sends a signal to all members of PD.
func (k *kubernetes) signalPD(signal string) {
	k.Helper()
	for _, node := range k.Nodes {
		_ = node.Command(k.ctx, "pkill", "-"+signal, "-x", "pd-server").Run() // Some have none.
	}
}

// impersonatePD has all that the operator asks PD answered with this text, until the function that it
// returns is called.
func (k *kubernetes) impersonatePD(text string) func() {
	k.Helper()
	impostor, err := net.Listen("tcp", testbed.ControlIP+":0")
	if err != nil {
		k.Fatal(err)
	}
	go http.Serve(impostor, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }))
	operators := strings.Join(k.operatorAddresses(), ",")
	rules := func(do string) {
		// What is connected already has to connect again.
		commands := fmt.Sprintf(`iptables --wait -t nat %[1]s PREROUTING -s %[2]s -p tcp --dport 2379 -j DNAT --to-destination %[3]s
			iptables --wait %[1]s FORWARD -s %[2]s -p tcp --dport 2379 -j REJECT --reject-with tcp-reset`, do, operators, impostor.Addr())
		for _, node := range k.Nodes {
			if out, err := node.Command(k.ctx, "bash", "-ec", commands).CombinedOutput(); err != nil {
				k.Fatalf("%v: %s", err, out)
			}
		}
	}
	rules("--insert")
	return func() { rules("--delete"); impostor.Close() }
}

// complains waits until a condition of the cluster and an event name the cause.
func (k *kubernetes) complains(condition, cause string) {
	k.Helper()
	k.until("a complaint about "+cause, func() error {
		var basic item
		if err := k.Get(tikvPath+"tikvclusters/basic", &basic); err != nil {
			return err
		}
		status, message := basic.condition(condition)
		if status != "True" || !strings.Contains(message, cause) {
			return fmt.Errorf("%s: %s, %s", condition, status, message)
		}
		var events struct{ Items []struct{ Message string } }
		if err := k.Get("/api/v1/namespaces/default/events?fieldSelector=involvedObject.name%3Dbasic", &events); err != nil {
			return err
		}
		for _, event := range events.Items {
			if strings.Contains(event.Message, cause) {
				return nil
			}
		}
		return fmt.Errorf("no event says: %s", message)
	})
}
