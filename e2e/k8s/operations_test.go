package k8s

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	rounds          = flag.Int("rounds", 2, "rolling restarts, and rounds of scaling, in TestOperations")
	requestDeadline = flag.Duration("deadline", 15*time.Second, "deadline of each request during the planned changes of TestOperations")
)

var threeMembers = `kubectl apply -f - <<END
apiVersion: tikv.org/v1alpha2
kind: TikvCluster
metadata:
  name: basic
spec:
  version: ` + version + `
  pd:
    replicas: 3
  tikv:
    - name: tikv
      replicas: 3
END
kubectl wait tikvcluster/basic --for=condition=Ready --timeout=5m`

// TestOperations does what the owner of a cluster does over the years.  No request may fail.
func TestOperations(t *testing.T) {
	k := startKubernetes(t, time.Duration(15+3**rounds)*time.Minute)
	k.installOperator()
	k.sh(threeMembers)
	k.restOperator(time.Minute)
	watched := k.watchSafety()
	load := startLoad(t, pdAddress, *requestDeadline)
	for round := range *rounds {
		t.Logf("restart %d", round+1)
		k.restart()
		k.stores(3)
	}
	for range *rounds {
		k.sh("kubectl scale tikvgroup/basic-tikv --replicas=4")
		k.stores(4)
		k.sh("kubectl scale tikvgroup/basic-tikv --replicas=3")
		k.stores(3)
	}
	for range 3 {
		k.movePDLeader()
		load.progress(t)
	}
	t.Log("the operator dies again and again")
	killed := k.killOperators()
	k.restart()
	killed()
	k.stores(3)
	load.stop(t)
	watched()

	leader := k.busiestStore()
	load = startLoad(t, pdAddress, 15*time.Second)
	load.progress(t)
	k.sh("kubectl delete pod " + leader)
	k.stores(3)
	load.stop(t)
}

// watchSafety looks all the time whether more than one store or member is down that has once been
// ready and is not about to leave.  A pod that has been ready counts until it is deleted: without PD,
// stores call themselves unready.  The function that it returns ends it, else the test's end does.
func (k *kubernetes) watchSafety() func() {
	stop, ended := make(chan struct{}), make(chan struct{})
	seen, served := map[string]bool{}, map[string]bool{} // By name; by identity of the pod.
	look := func() error {
		var pods, stores, members struct{ Items []item }
		for path, into := range map[string]any{podsPath: &pods, tikvPath + "tikvstores": &stores, tikvPath + "pdmembers": &members} {
			if err := k.Get(path, into); err != nil {
				return err
			}
		}
		up := map[string]bool{}
		for _, pod := range pods.Items {
			if status, _ := pod.condition("Ready"); status == "True" {
				seen[pod.Metadata.Name], served[pod.Metadata.UID] = true, true
			}
			up[pod.Metadata.Name] = served[pod.Metadata.UID] && pod.Metadata.DeletionTimestamp == ""
		}
		for _, group := range [][]item{stores.Items, members.Items} {
			var down []string
			for _, one := range group {
				if name := one.Metadata.Name; seen[name] && !up[name] && !one.Spec.Offline {
					down = append(down, name)
				}
			}
			if len(down) > 1 {
				k.Errorf("%s down at once: %s", time.Now().Format("15:04:05.000"), strings.Join(down, ", "))
			}
		}
		return nil
	}
	go func() {
		defer close(ended)
		for {
			// The API server asks for patience while it loads a changed CRD.
			if err := look(); err != nil && !strings.Contains(err.Error(), "(re)initializing") {
				k.Errorf("looking at the pods: %v", err)
			}
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Millisecond):
			}
		}
	}()
	end := sync.OnceFunc(func() { close(stop); <-ended })
	k.Cleanup(end)
	return end
}

// killOperators takes the operator's pods away, without a word, every few seconds.
func (k *kubernetes) killOperators() func() {
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for n := 1; ; n++ {
			select {
			case <-stop:
				k.Logf("the operator died %d times", n-1)
				return
			case <-time.After(time.Duration(20+n*7%20) * time.Second): // The next one waits up to 15 s for the lease.
			}
			if out, err := k.Cluster.Run(k.ctx, "", "kubectl", "delete", "pods", "--namespace=tikv-operator", "--all", "--force"); err != nil {
				k.Errorf("%v: %s", err, out)
			}
		}
	}()
	return func() { close(stop); <-ended }
}

func (k *kubernetes) movePDLeader() {
	k.Helper()
	k.until("another leader of PD", func() error {
		reply, err := http.Post("http://"+pdAddress+"/pd/api/v1/leader/resign", "", nil)
		if err != nil {
			return err
		}
		defer reply.Body.Close()
		said, err := io.ReadAll(reply.Body)
		if reply.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", reply.Status, said)
		}
		if err != nil {
			k.Log(err)
		}
		return err
	})
}

// busiestStore is the one with most leaders.
func (k *kubernetes) busiestStore() string {
	k.Helper()
	var best item
	k.until("a store that leads", func() error {
		var stores struct{ Items []item }
		if err := k.Get(tikvPath+"tikvstores", &stores); err != nil {
			return err
		}
		for _, one := range stores.Items {
			if one.Status.Leaders > best.Status.Leaders {
				best = one
			}
		}
		if best.Metadata.Name == "" {
			return fmt.Errorf("none does")
		}
		return nil
	})
	return best.Metadata.Name
}
