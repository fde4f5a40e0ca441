package k8s

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"e2e/k8s/testbed"
	"e2e/process/minio"
)

// TestProduction installs the example of docs/deploy/production.md as printed, on nodes that enforce network policies.
func TestProduction(t *testing.T) {
	k := startKubernetes(t, 15*time.Minute, func(o *testbed.Options) { o.NetworkPolicies = true })
	for name, value := range map[string]string{
		"REGISTRY": "localhost", "ZONES": "zone-1,zone-2,zone-3", "STORAGE_CLASS": "expandable",
		"BACKUP_URL": "s3://backups/prod", "S3_REGION": "us-east-1", "S3_ENDPOINT": minio.Start(t, testbed.ControlIP+":9000").Endpoint,
		"AWS_ACCESS_KEY_ID": minio.AccessKey, "AWS_SECRET_ACCESS_KEY": minio.SecretKey,
	} {
		k.Setenv(name, value)
	}
	k.imitatePrometheusStack()
	const page = "docs/deploy/production.md"
	k.sh(commandsOf(t, page, "Install the operator")[0] + "\n" + commandsOf(t, page, "Install the cluster")[0])
	k.sh("kubectl config set-context --current --namespace=kv")
	k.sh("kubectl wait tikvcluster/prod --for=condition=ReplicasColocated=false; kubectl get secret prod-client-shop")
	require.Len(t, strings.Fields(k.sh("find $(kubectl get pv -o jsonpath='{..local.path}') -name key.dict")), 6)
	require.Len(t, strings.Fields(k.sh("kubectl get podmonitors,prometheusrules -A -l release=stack -o name")), 4)
	require.Contains(t, k.sh("kubectl get configmaps -A -l grafana_dashboard=1 -o name"), "overview")

	k.sh("kubectl label namespace kv pod-security.kubernetes.io/enforce-")
	prometheus := k.startPeer("monitoring", "prometheus", "app.kubernetes.io/name=prometheus")
	k.checkNetworkPolicy(prometheus)
}

// imitatePrometheusStack defines its kinds, and a Prometheus with the selectors of a release named "stack".
func (k *kubernetes) imitatePrometheusStack() {
	for kind, plural := range map[string]string{"Prometheus": "prometheuses", "PodMonitor": "podmonitors", "PrometheusRule": "prometheusrules"} {
		k.sh(fmt.Sprintf(`kubectl apply -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[2]s.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: %[1]s, plural: %[2]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
END`, kind, plural))
	}
	k.sh(`kubectl create namespace monitoring; kubectl wait crds --all --for=condition=Established; kubectl apply -f - <<END
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
metadata: {name: stack, namespace: monitoring}
spec: {podMonitorSelector: {matchLabels: {release: stack}}, ruleSelector: {matchLabels: {release: stack}}}
END`)
}

func (k *kubernetes) checkNetworkPolicy(prometheus peer) {
	tidb := k.startPeer("kv", "tidb", "tikv.org/cluster=prod")
	pd, store := k.podIP("kv", "prod-pd-0"), k.podIP("kv", "prod-tikv-0")
	servers := map[int]string{2379: pd, 2380: pd, 20160: store, 20180: store, 4000: tidb.ip, 10080: tidb.ip}
	shop, reports := k.startPeer("kv", "shop", "app=shop"), k.startPeer("kv", "reports", "app=reports")
	all := []int{2379, 2380, 4000, 10080, 20160, 20180}

	k.awaitOpenPorts(tidb, servers, all...)
	k.awaitOpenPorts(shop, servers, 2379, 20160)
	k.awaitOpenPorts(prometheus, servers, 2379, 10080, 20180)
	k.awaitOpenPorts(reports, servers)
	const allLabels = "app=shop,tikv.org/cluster=prod,tikv.org/client-of=prod,app.kubernetes.io/component=operator,app.kubernetes.io/name=prometheus"
	k.awaitOpenPorts(k.startPeer("default", "other-namespace", allLabels), servers)
	k.scrapeAsPodMonitor(prometheus)

	k.sh(commandsOf(k.T, "docs/deploy/network-policy.md", "Without a Helm release")[0])
	k.awaitOpenPorts(reports, servers, 4000)
	k.awaitOpenPorts(shop, servers)
	k.sh("helm upgrade prod charts/tikv-cluster --reuse-values --set networkPolicy.enabled=false")
	k.awaitOpenPorts(reports, servers, all...)
}

// scrapeAsPodMonitor fetches the metrics of every server with the ports, server name and secret of the PodMonitor.
func (k *kubernetes) scrapeAsPodMonitor(from peer) {
	var monitor struct {
		Spec struct {
			PodMetricsEndpoints []struct {
				Port, Scheme string
				TLSConfig    struct {
					ServerName string
					KeySecret  struct{ Name string }
				}
			}
		}
	}
	k.check(k.Get("/apis/monitoring.coreos.com/v1/namespaces/kv/podmonitors/prod", &monitor))
	dir, scraped := k.TempDir(), 0
	for _, endpoint := range monitor.Spec.PodMetricsEndpoints {
		k.sh(fmt.Sprintf(`for f in ca.crt tls.crt tls.key; do kubectl get secret %s -o go-template="{{index .data \"$f\" | base64decode}}" >%s/$f; done`,
			endpoint.TLSConfig.KeySecret.Name, dir))
		targets := k.sh(`kubectl get pods -l tikv.org/cluster=prod -o jsonpath='{range .items[*]}{.status.podIP}:` +
			`{.spec.containers[0].ports[?(@.name=="` + endpoint.Port + `")].containerPort}{"\n"}{end}' | grep -v ':$'`)
		for _, target := range strings.Fields(targets) {
			out, err := k.runAs(from, fmt.Sprintf("curl -fsS --noproxy '*' --cacert %[1]s/ca.crt --cert %[1]s/tls.crt --key %[1]s/tls.key --connect-to ::%s %s://%s/metrics",
				dir, target, endpoint.Scheme, endpoint.TLSConfig.ServerName))
			require.NoError(k, err, out)
			require.Contains(k, out, "# TYPE ")
			scraped++
		}
	}
	require.Equal(k, 6, scraped)
}

// peer is a pod on the first node, from whose address the test connects.
type peer struct{ name, ip string }

// startPeer runs a lone PD as a program that listens on TiDB's ports.
func (k *kubernetes) startPeer(namespace, name, labels string) peer {
	k.Helper()
	k.sh(fmt.Sprintf(`kubectl run -n %[1]s %[2]s --labels=%[3]s --image=localhost/pd-server:%[4]s --overrides='{"spec": {"nodeName": "node-1"}}' -- \
  --data-dir=/data/pd --client-urls=http://0.0.0.0:4000 --peer-urls=http://0.0.0.0:10080 \
  --advertise-client-urls=http://127.0.0.1:4000 --advertise-peer-urls=http://127.0.0.1:10080
kubectl wait -n %[1]s pod/%[2]s --for=condition=Ready --timeout=2m`, namespace, name, labels, version))
	return peer{name, k.podIP(namespace, name)}
}

func (k *kubernetes) podIP(namespace, name string) string {
	return k.sh("kubectl get pod -o jsonpath='{.status.podIP}' -n " + namespace + " " + name)
}

// runAs runs a command of this machine in the peer's network namespace.
func (k *kubernetes) runAs(from peer, command string) (string, error) {
	const script = `for ns in /run/netns/*; do
  [[ $(nsenter --net=$ns ip -o address) = *" $0/"* ]] && exec nsenter --net=$ns bash -c "$1"
done; echo "no pod has the address $0"; exit 1`
	out, err := k.Nodes[0].Command(k.ctx, "bash", "-c", script, from.ip, command).CombinedOutput()
	return string(out), err
}

// awaitOpenPorts waits until the peer reaches exactly these of the servers' ports, given in ascending order.
func (k *kubernetes) awaitOpenPorts(from peer, servers map[int]string, want ...int) {
	k.Helper()
	k.until(fmt.Sprintf("%s to reach only %v", from.name, want), func() error {
		var open []int
		for port, ip := range servers {
			out, err := k.runAs(from, fmt.Sprintf("timeout 3 bash -c '</dev/tcp/%s/%d' || echo closed", ip, port))
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			if !strings.Contains(out, "closed") {
				open = append(open, port)
			}
		}
		if slices.Sort(open); !slices.Equal(open, want) {
			return fmt.Errorf("it reaches %v", open)
		}
		return nil
	})
}
