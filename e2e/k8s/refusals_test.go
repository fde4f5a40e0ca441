package k8s

import (
	"fmt"
	"strings"
)

// A new cluster, or a change of the one called "still".
func tikvCluster(metadata, spec string) string {
	return fmt.Sprintf("{apiVersion: tikv.org/v1alpha2, kind: TikvCluster, metadata: {%s}, spec: {version: %s, %s}}", metadata, version, spec)
}

var refusedClusters = []struct{ metadata, spec, why string }{
	{"name: new", "pd: {replicas: -1}", "should be greater than or equal to 1"},
	{"name: new", "pd: {replicas: 0}", "should be greater than or equal to 1"},
	{"name: new", "pd: {replicas: 2}", "choose an odd number"},
	{"name: new", "pd: {replicas: 1000001}", "should be less than or equal to 9"},
	{"name: new", "tikv: [{name: tikv, replicas: -1}]", "should be greater than or equal to 0"},
	{"name: new", "tikv: [{name: tikv, replicas: 1000000}]", "should be less than or equal to 1000"},
	{"name: new", "tikv: [{name: pd}]", "the name pd is reserved"},
	{"name: new", "tikv: [{name: a}, {name: a}]", "Duplicate value"},
	{"name: new", "tikv: [{name: tikv, storage: {size: -1Gi}}]", "should match"},
	{"name: new", "pd: {config: '" + strings.Repeat("#", 70000) + "'}", "Too long"},
	{"name: new", "maintenanceWindows: [{start: noon}]", "should match"},
	{"name: new", "deletionPolicy: Perhaps", "Unsupported value"},
	{"name: new", "replicas: 3", `unknown field "spec.replicas"`},
	{"name: new, labels: {mood: 🙂}", "", "metadata.labels"},
	{"name: " + strings.Repeat("n", 31), "", "the name is longer than 30 characters"},
	{"name: " + strings.Repeat("n", 300), "", "metadata.name"},
	{"name: kv.prod", "", "have no dots"},
	{"name: new", "pd: {resources: {limits: {memory: 4GB}}}", "should match"},
	{"name: new", "pd: {config: {lease: 3}}", "must be of type string"},
	{"name: new", "externalAccess: {domain: 'a,b'}", "should match"},
	{"name: new", "externalAccess: {domain: kv.example}", "open the database to anybody"},
	{"name: new", "tls: {secretName: keys, clients: [app]}", "only without secretName"},
	{"name: new", "placement: {}", "zones is required"},
	{"name: new", "placement: {zones: [a, a]}", "listed twice"},
	{"name: new", "placement: {zones: [a], leaderZone: b}", "must be one of zones"},
	{"name: new", "placement: {ranges: [{name: r, zones: [a]}]}", "needs a startKey or an endKey"},
	{"name: new", "placement: {ranges: [{name: r, zones: [a], startKey: user}]}", "should match"},
	{"name: new", "bootstrap: {}", "either restore or standby"},
	{"name: new", "bootstrap: {restore: {url: /a}, standby: {url: /a}}", "either restore or standby"},
	{"name: new", "bootstrap: {standby: {url: /a, detach: true}}", "only together with promote"},
	{"name: still", "bootstrap: {standby: {url: /a}}", "only a new cluster"},
	{"name: still", "tls: {secretName: keys}", "TLS cannot be enabled or disabled"},
}

// Of a cluster that has data.
var refusedCommands = []struct{ command, why string }{
	{"scale pdgroup/basic-pd --replicas=2", "choose an odd number"},
	{"scale pdgroup/basic-pd --replicas=0", "should be greater than or equal to 1"},
	{"patch tikvgroup/basic-tikv --type=merge --patch={\"spec\":{\"cluster\":\"still\"}}", "a group cannot move to another cluster"},
	{"delete tikvcluster/basic", "set spec.deletionPolicy"},
	{"delete tikvcluster/basic --cascade=foreground", "set spec.deletionPolicy"},
	{"delete tikvclusters --all", "set spec.deletionPolicy"},
	{"delete pvc -l tikv.org/cluster=basic", "tikv.org/allow-deletion"},
}

// refuses asks the API server for what it must not do.
func (k *kubernetes) refuses() {
	k.Helper()
	still := tikvCluster("name: still", "paused: true, pd: {resources: {requests: {cpu: 0.5}}}")
	k.sh("kubectl apply -f - <<END\n" + still + "\nEND")
	for _, one := range refusedClusters {
		k.refused("apply -f -", tikvCluster(one.metadata, one.spec), one.why)
	}
	for _, one := range refusedCommands {
		k.refused(one.command, "", one.why)
	}
	k.sh("kubectl delete tikvcluster/still --timeout=1m") // Nothing is lost with it.
}

// refused expects the API server to say why it does not do what a command of kubectl wants.
func (k *kubernetes) refused(command, input, why string) {
	k.Helper()
	out, err := k.Cluster.Run(k.ctx, input, strings.Fields("kubectl "+command+" --dry-run=server")...)
	if err == nil || !strings.Contains(out, why) {
		k.Errorf("%s %.200s: the answer should be %q:\n%.2000s", command, input, why, out)
	}
}
