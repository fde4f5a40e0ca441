package k8s

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"time"
)

// footprint is what the operator's replicas have needed since they started.
type footprint struct {
	mostKiB int         // Memory, of the replica that has most.
	ticks   map[int]int // Hundredths of a second of CPU time, by process id.
	writes  int         // Requests of all replicas to the API server that change something; renewed leases among them.
}

var apiCalls = regexp.MustCompile(`(?m)^rest_client_requests_total\{.*method="(PUT|POST|PATCH|DELETE)".*\} (\d+)`)

// restOperator lets the operator rest for so long, and says what that takes.
func (k *kubernetes) restOperator(d time.Duration) {
	k.Helper()
	before := k.operatorFootprint()
	time.Sleep(d) // Nothing is waited for: a rate takes time.
	after := k.operatorFootprint()
	var millicores []float64
	for pid, ticks := range after.ticks {
		millicores = append(millicores, float64(ticks-before.ticks[pid])*10/d.Seconds())
	}
	k.Logf("the operator at rest: at most %.1f MiB, %.1f millicores by replica, %.1f writes a minute",
		float64(after.mostKiB)/1024, millicores, float64(after.writes-before.writes)/d.Minutes())
}

func (k *kubernetes) operatorFootprint() (all footprint) {
	k.Helper()
	const look = `for p in $(pgrep -x tikv-operator); do
	  echo $(awk '/^VmRSS/ {print $2}' /proc/$p/status) $(awk '{print $14 + $15}' /proc/$p/stat) $p; done`
	all.ticks = map[int]int{}
	for _, node := range k.Nodes {
		out, err := node.Command(k.ctx, "bash", "-c", look).Output()
		if err != nil {
			k.Fatal(err)
		}
		for _, one := range regexp.MustCompile(`(\d+) (\d+) (\d+)`).FindAllSubmatch(out, -1) {
			memory, _ := strconv.Atoi(string(one[1]))
			ticks, _ := strconv.Atoi(string(one[2]))
			all.mostKiB = max(all.mostKiB, memory)
			pid, _ := strconv.Atoi(string(one[3]))
			all.ticks[pid] = ticks
		}
	}
	for _, address := range k.operatorAddresses() {
		reply, err := http.Get(fmt.Sprintf("http://%s:8080/metrics", address))
		if err != nil {
			k.Fatal(err)
		}
		text, err := io.ReadAll(reply.Body)
		reply.Body.Close()
		if err != nil {
			k.Fatal(err)
		}
		for _, calls := range apiCalls.FindAllSubmatch(text, -1) {
			n, _ := strconv.Atoi(string(calls[2]))
			all.writes += n
		}
	}
	return all
}

// operatorAddresses are those of its pods.
func (k *kubernetes) operatorAddresses() (addresses []string) {
	k.Helper()
	var pods struct {
		Items []struct{ Status struct{ PodIP string } }
	}
	if err := k.Get("/api/v1/namespaces/tikv-operator/pods", &pods); err != nil {
		k.Fatal(err)
	}
	for _, pod := range pods.Items {
		addresses = append(addresses, pod.Status.PodIP)
	}
	return addresses
}
