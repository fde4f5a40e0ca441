package process

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

func TestTLSProbeAddress(t *testing.T) {
	tls, err := cluster.NewTLS(t.TempDir(), "tikv")
	succeed(t, err)
	tls.AllowedCN = "tikv"
	c := startWith(t, cluster.Options{PDs: 2, Stores: 1, TLS: tls, StoreConfig: "raftstore.pd-store-heartbeat-tick-interval = '1s'\n"})
	withProbes := func(p *cluster.Process) string {
		address, err := cluster.FreeAddr()
		succeed(t, err)
		p.Kill()
		p.AddFlags("--probe-addr=" + address)
		succeed(t, p.Start())
		return "http://" + address
	}
	answers := func(code int, urls ...string) {
		for _, url := range urls {
			await(t, url+" to answer "+http.StatusText(code), func() bool {
				reply, err := http.Get(url)
				return err == nil && reply.Body.Close() == nil && reply.StatusCode == code
			})
		}
	}
	pd, store := withProbes(c.PDs[0]), withProbes(c.Stores[0])
	answers(200, pd+"/pd/api/v2/readyz", pd+"/pd/api/v2/livez", store+"/ready", store+"/status")
	answers(404, pd+"/pd/api/v1/stores", pd+"/metrics", store+"/config", store+"/metrics", store+"/ready/../config")

	c.PDs[1].Kill()
	answers(503, pd+"/pd/api/v2/readyz")
	answers(500, store+"/ready")
	answers(200, pd+"/pd/api/v2/livez", store+"/status")
	succeed(t, c.Stores[0].Stop(cluster.HangGuard))
	succeed(t, c.PDs[0].Stop(cluster.HangGuard))
	require.Contains(t, exitsWith(t, 1, nil, "pd-server", append(pdArgs(t, t.TempDir()), "--probe-addr=127.0.0.1:port")...), "--probe-addr")
}
