// Package statuspage tests PD's status page in Chromium.
package statuspage

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

var (
	bin         = flag.String("bin", "../../build/release/bin", "folder of pd-server and tikv-server")
	screenshots = flag.String("screenshots", "", "folder to save screenshots in")
	patience    = flag.Duration("patience", 2*time.Minute, "how long to wait for each event")
)

// Only the operators that a test adds.
const quietPD = `replication.location-labels = ["zone", "host"]
[schedule]
leader-schedule-limit = 0
region-schedule-limit = 0
replica-schedule-limit = 0
merge-schedule-limit = 0
hot-region-schedule-limit = 0`

func start(t *testing.T, options cluster.Options) *cluster.Cluster {
	options.Bin, options.Dir = *bin, t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), *patience)
	defer cancel()
	c, err := cluster.Start(ctx, options)
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	return c
}

func admin(t *testing.T, c *cluster.Cluster, method, path, body string) {
	t.Helper()
	await(t, path, func() error { return c.Admin(method, "/pd/api/v1/"+path, body, nil) })
}

func TestLargeCluster(t *testing.T) {
	c := start(t, cluster.Options{PDs: 1, PDConfig: quietPD})
	page := "http://" + c.PDAddrs() + "/dashboard"
	b := startBrowser(t)
	b.open(page)
	b.awaitText("#stores", "No store has joined yet")
	b.awaitText("#work", "Nothing is being moved")
	b.awaitText("#tenants", "There are no tenants")
	b.screenshot("empty")

	stores := startFakeStores(t, c.PDAddrs())
	b.awaitText("#summary", "Healthy", "6 of 6", "in 3 zones", "100,000")
	b.awaitText(".zone:nth-child(2)", "north", "Store 3", "Store 4", "Up", "50,000 replicas", "3.9 TiB of 8.0 TiB")
	b.awaitText("#map", "100,000 regions in 128 columns", "66,667 leaders")
	b.awaitText("#gc", "all versions are kept")
	assert.Less(t, b.eval(`document.querySelectorAll("*").length`), 3000.0)
	b.screenshot("healthy")
	checkRoutes(t, page)

	b.click("#column-0")
	b.awaitText("#map", "781 regions in 128 columns", "user/000781")
	b.click("#column-0")
	b.awaitText("#map", "6 regions in 6 columns")
	b.click("#column-0")
	b.awaitText("#detail", "Region 1000000 · led by store 1 · 80 MiB · reads 8.0 MiB/s", markup+`\x00\xFF`)
	b.open(page + "/#start=nonsense")
	b.awaitText("#map .error", "must be keys in hex")
	b.click("#reset")
	b.awaitText("#map", "100,000 regions")

	hostile := store(5)
	hostile.Address = markup + strings.Repeat("w", 200)
	stores.put(hostile)
	admin(t, c, "DELETE", "store/6", "")
	admin(t, c, "POST", "operators", `{"name": "transfer-peer", "region_id": 1000000, "from_store_id": 3, "to_store_id": 4}`)
	await(t, "a safe point", func() error {
		_, err := stores.pd.UpdateGCSafePoint(t.Context(), &pdpb.UpdateGCSafePointRequest{Header: stores.header,
			SafePoint: uint64(time.Date(2024, 5, 15, 12, 0, 0, 0, time.UTC).UnixMilli()) << 18})
		return err
	})
	admin(t, c, "POST", "config/rule", fmt.Sprintf(`{"group_id": "app", "id": %q, "role": "learner", "count": 3,
		"label_constraints": [{"key": "zone", "op": "in", "values": ["east"]}]}`, markup))
	b.awaitText("#placement", "Rule app/"+markup+" cannot be met", "Misplaced", "Showing 20 of", "Reason")
	b.awaitText("#stores", markup, "Decommissioning")
	b.awaitText("#work", "Store 6", "50,000 replicas to move", "0%", "Region 1000000", "step 1 of")
	b.awaitText("#gc", "2024-05-15", "days ago")
	assert.Nil(t, b.eval(`document.querySelector("main img")`))
	b.emulate(1280, "dark")
	b.screenshot("busy")
	b.emulate(420, "light")
	b.screenshot("narrow")
	assert.Equal(t, true, b.eval(`document.documentElement.scrollWidth <= innerWidth`))

	c.Kill()
	b.awaitText("#alert", "PD is not reachable", "out of date")
	b.awaitText("#stores", "Store 1")
	require.NoError(t, c.PDs[0].Start())
	b.awaitText("#alert:empty + main", "Store 1")
}

func checkRoutes(t *testing.T, page string) {
	for route, status := range map[string]string{
		"POST /": "405", "DELETE /api/overview": "405", "GET /missing.js": "404", "GET /api/keys?start=62&end=61": "400",
	} {
		method, path, _ := strings.Cut(route, " ")
		assert.ErrorContains(t, cluster.Call(method, strings.TrimPrefix(page, "http://"), path, "", nil), ": "+status)
	}
	response, err := http.Get(page)
	require.NoError(t, err)
	response.Body.Close()
	assert.Contains(t, response.Header.Get("Content-Security-Policy"), "default-src 'none'")

	getMap := func() int64 {
		response, err := http.Get(page + "/api/keys")
		if !assert.NoError(t, err) {
			return 0
		}
		defer response.Body.Close()
		assert.Contains(t, []int{200, 429, 503}, response.StatusCode)
		size, _ := io.Copy(io.Discard, response.Body)
		assert.Less(t, size, int64(64<<10))
		return size
	}
	begin := time.Now()
	t.Logf("the map has %d bytes and took %s", getMap(), time.Since(begin))
	var viewers sync.WaitGroup
	for range 50 {
		viewers.Go(func() { getMap() })
	}
	viewers.Wait()
}

// The browser reaches a follower through a proxy that adds a path prefix and has the client certificate.
func TestFollowerBehindTLS(t *testing.T) {
	authority, err := cluster.NewTLS(t.TempDir(), "tikv")
	require.NoError(t, err)
	c := start(t, cluster.Options{PDs: 3, Stores: 1, TLS: authority,
		PDConfig: "replication.max-replicas = 1", StoreConfig: `server.labels = {zone = "LABEL"}`})
	var leader struct{ Name string }
	await(t, "the leader", func() error { return c.Admin("GET", "/pd/api/v1/leader", "", &leader) })
	follower := c.PDs[0]
	if follower.Name == leader.Name {
		follower = c.PDs[1]
	}
	stranger := http.Client{Transport: cluster.TransportWith(authority.CA, "", "")}
	_, err = stranger.Get("https://" + follower.Direct() + "/dashboard/")
	require.Error(t, err, "the page needs a client certificate")

	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: follower.Direct()})
	proxy.Transport = authority.Transport()
	// PD refuses markup in labels, but the page must not rely on that.
	proxy.ModifyResponse = func(response *http.Response) error {
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		response.Body = io.NopCloser(strings.NewReader(strings.ReplaceAll(string(body), "LABEL", markup)))
		response.Header.Del("Content-Length")
		return err
	}
	routes := http.NewServeMux()
	routes.Handle("/prefix/", http.StripPrefix("/prefix", proxy))
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)

	b := startBrowser(t)
	b.open(server.URL + "/prefix/dashboard")
	b.awaitText("#stores", markup, c.Stores[0].Addrs[0], "Up")
	b.awaitText("#map", "1 region in 1 column", "1 leader")
	b.awaitText("#gc", "Cluster")
	b.awaitText("#placement", "Every region meets its rules")
	admin(t, c, "PUT", "access/grants/"+url.PathEscape(markup), `{"prefixes": ["a/"], "rate": 2500, "quota_bytes": 1073741824}`)
	for i := range 20 {
		admin(t, c, "PUT", fmt.Sprint("access/grants/team-", i), `{"prefixes": ["b/"]}`)
	}
	b.awaitText("#tenants", "Access control is off", markup, "of 1.0 GiB", "0 of 2,500", "ready", "Showing 20 of 21 tenants")
	assert.Nil(t, b.eval(`document.querySelector("main img")`))
	b.screenshot("small")

	routes.HandleFunc("/prefix/pd/api/v1/config/placement-status", http.NotFound)
	routes.HandleFunc("/prefix/pd/api/v1/gc/status", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, markup, http.StatusBadGateway)
	})
	b.awaitText("#placement", "does not report on placement rules")
	b.awaitText("#gc .error", fmt.Sprint("status 502: ", markup))
}
