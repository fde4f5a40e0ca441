package k8s

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/tikv/client-go/v2/rawkv"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

var (
	dataMB = flag.Int("data-mb", 750, "data in each store in TestBacklog; two cores cannot compact much more beside Kubernetes")
	rateMB = flag.Float64("rate-mb", 10, "its writes per second")
)

// The stores share one disk, which their compactions would saturate.
const limitedStores = `"name": "tikv", "replicas": 3, "storage": {"size": "50Gi"},
	"config": "rocksdb.rate-bytes-per-sec = 67108864",
	"resources": {"requests": {"cpu": "250m", "memory": "1Gi"}, "limits": {"memory": "1Gi"}}`

// TestBacklog has the operator restart each store under heavy writes.  A scheduling gate keeps each new pod away for a
// minute.  It checks latency, and so needs an idle machine.
func TestBacklog(t *testing.T) {
	k := startKubernetes(t, 30*time.Minute)
	k.installOperator()
	k.sh(`kubectl apply -f - <<END
{"apiVersion": "tikv.org/v1alpha2", "kind": "TikvCluster",
 "metadata": {"name": "basic", "annotations": {"tikv.org/skip-preflight": "true"}},
 "spec": {"version": "` + version + `", "pd": {"replicas": 1}, "tikv": [{` + limitedStores + `}]}}
END`)
	k.stores(3)
	client, err := rawkv.NewClientWithOpts(k.ctx, []string{pdAddress})
	k.check(err)
	defer client.Close()
	rows, err := dataset.FillPaced(k.ctx, client, *dataMB)
	k.check(err)
	k.stores(3)
	k.watchSafety()
	rows.TakeSlowest()
	stop := rows.Start(*rateMB)
	defer stop()
	k.sh(edit(`{"tikv": [{` + limitedStores + `, "podTemplate": {"spec": {"schedulingGates": [{"name": "away"}]}}}]}`))
	for range 3 {
		k.returnWithBacklog(k.gatedPod(), rows)
	}
	k.stores(3)
	stop()
	assert.Less(t, rows.TakeSlowest(), 3*time.Second)
	k.check(rows.CheckAll())
	for _, name := range k.storeNames() {
		k.expectField("pod/"+name, ".status.containerStatuses[0].restartCount", "0")
	}
}

// gatedPod waits until the operator has replaced the next store's pod.
func (k *kubernetes) gatedPod() (name string) {
	k.until("a store that is away", func() error {
		var pods struct{ Items []item }
		k.check(k.Get(podsPath, &pods))
		for _, pod := range pods.Items {
			if _, why := pod.condition("PodScheduled"); strings.Contains(why, "scheduling gates") {
				name = pod.Metadata.Name
				return nil
			}
		}
		return fmt.Errorf("no pod waits at its gate")
	})
	return name
}

func (k *kubernetes) returnWithBacklog(name string, rows *dataset.Paced) {
	atStop := rows.Written()
	time.Sleep(time.Minute)
	atStart := rows.Written()
	k.sh("kubectl patch pod " + name + ` --type=merge -p '{"spec": {"schedulingGates": null}}'`)
	k.sh("kubectl wait pod " + name + " --for=condition=Ready --timeout=10m")
	missed := float64(atStart - atStop)
	ratio, slowest := (k.bytesReceived(name)-float64(rows.Written()-atStart))/missed, rows.TakeSlowest()
	k.Logf("%s missed %.0f MB and was sent %.2f times that; slowest request %.2f s", name, missed/1e6, ratio, slowest.Seconds())
	assert.Greater(k, missed/60e6, *rateMB*0.98, "the load's megabytes per second")
	assert.InDelta(k, 1, ratio, 0.5)
	assert.Less(k, slowest, 3*time.Second)
}

func (k *kubernetes) bytesReceived(store string) (bytes float64) {
	var pod struct{ Status struct{ PodIP string } }
	k.check(k.Get("/api/v1/namespaces/default/pods/"+store, &pod))
	reply, err := http.Get("http://" + pod.Status.PodIP + ":20180/metrics")
	k.check(err)
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	k.check(err)
	_, value, _ := strings.Cut(string(text), cluster.BytesReceived)
	_, err = fmt.Sscan(value, &bytes)
	k.check(err)
	return bytes
}
