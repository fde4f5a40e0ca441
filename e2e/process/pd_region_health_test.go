package process

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"e2e/process/cluster"
)

// TestPDRegionHealth puts two of three replicas on one host, then adds a store on a free host.
func TestPDRegionHealth(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 2, StoreConfig: `server.labels = {host = "a"}`,
		PDConfig: `replication.location-labels = ["zone", "host"]`})
	addStoreOn := func(host string) {
		c.Opts.StoreConfig = fmt.Sprintf("server.labels = {host = %q}", host)
		_, err := c.AddStore(len(c.Stores) + 1)
		succeed(t, err)
		succeed(t, c.WaitReady(testContext(t)))
	}
	awaitHealth := func(want string) {
		await(t, want, func() bool {
			return fmt.Sprint(pdAnswer[any](t, c, "GET", "v2/regions/health", "")) == want
		})
	}
	addStoreOn("b")
	awaitHealth("map[colocated:[map[label:host regions:1 value:a]] fewest_voters:3 incomplete:false regions:1 without_quorum:0]")
	reply, err := http.Get("http://" + c.PDs[0].Direct() + "/metrics")
	succeed(t, err)
	defer reply.Body.Close()
	page, err := io.ReadAll(reply.Body)
	succeed(t, err)
	wants(t, string(page), "\npd_regions_without_quorum 0\n", "\npd_regions_colocated{label=\"host\"} 1\n",
		"\npd_regions_colocated{label=\"zone\"} 0\n")
	addStoreOn("c")
	awaitHealth("map[colocated:[] fewest_voters:3 incomplete:false regions:1 without_quorum:0]")
}
