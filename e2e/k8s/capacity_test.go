package k8s

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
)

// TestCapacity moves a cluster to stores with a volume for the Raft log, fills them, and lets the operator make room.
func TestCapacity(t *testing.T) {
	k := startKubernetes(t, 15*time.Minute)
	k.installOperator()
	k.createCluster("maxReplicas: 1, pd: {replicas: 1}, tikv: [{name: tikv, replicas: 1}]")
	k.withClient(pdAddress, putMarker)
	// The test bed's volumes are folders, so the stores are told their size.
	group := func(name, more string) string {
		return edit(fmt.Sprintf(`{"tikv": [{"name": %q, "replicas": 1, "raftLogStorage": {"size": "1Gi"},
  "config": "raftstore = {capacity = \"256MiB\", pd-store-heartbeat-tick-interval = \"1s\"}",
  "storage": {"size": "256Mi", "className": "expandable"}%s}]}`, name, more))
	}
	k.sh(group("tikv", ""))
	k.complains("Blocked", "rename the group")
	k.sh(group("b", "") + "; kubectl wait tikvgroup/basic-tikv --for=delete --timeout=5m")
	k.stores(1)
	require.NotEmpty(t, k.sh("ls $(kubectl get pv -o jsonpath='{.spec.local.path}' $(kubectl get pvc raft-basic-b-0 -o jsonpath='{.spec.volumeName}'))/log"))

	k.withClient(pdAddress, k.fillUntilWarned)
	k.complains("Degraded", "will soon refuse writes for lack of space on data-basic-b-0")
	k.withClient(pdAddress, putMarker)
	k.sh(group("b", `, "autoscaling": {"maxVolumeSize": "300Mi", "maxStores": 2}`))
	k.awaitField("pvc/data-basic-b-0", ".status.capacity.storage", "300Mi")
	k.stores(2)
	k.sh("kubectl get pvc raft-basic-b-1; kubectl delete pod basic-b-0; kubectl wait pod basic-b-0 --for=create; kubectl wait pod basic-b-0 --for=condition=Ready --timeout=2m")
	k.withClient(pdAddress, getMarker)
}

// fillUntilWarned writes until the only store has less than a tenth of its disk left above the reserve.
func (k *kubernetes) fillUntilWarned(_ context.Context, client *rawkv.Client) error {
	value := make([]byte, 1<<20)
	for {
		var capacity, available, reserve float64
		for line := range strings.Lines(k.sh("sleep 2; curl -sf --noproxy '*' http://$(kubectl get pod basic-b-0 -o jsonpath='{.status.podIP}'):20180/metrics")) {
			for kind, into := range map[string]*float64{"capacity": &capacity, "available": &available, "reserve": &reserve} {
				_, _ = fmt.Sscanf(line, `tikv_store_disk_bytes{disk="data",type="`+kind+`"} %g`, into) // Most lines are others.
			}
		}
		require.Positive(k, capacity)
		room := available - reserve - capacity/12
		if room <= 0 {
			return nil
		}
		for range int(room/3)>>20 + 1 {
			rand.Read(value)
			if err := client.Put(k.ctx, []byte(rand.Text()), value); err != nil {
				return err
			}
		}
	}
}
