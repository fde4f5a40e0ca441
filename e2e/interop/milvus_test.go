package interop

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

type object = map[string]any

// milvus is a standalone Milvus with its metadata in the stores, its sessions in PD's etcd API, and its vectors and
// message queue on the local disk.
type milvus struct {
	*cluster.Process
	t               *testing.T
	api, management string // HTTP addresses.
	alias           string // Names its lock file, which would otherwise allow one Milvus per machine.
}

func newMilvus(t *testing.T, c *cluster.Cluster, who cluster.Identity) *milvus {
	dir := filepath.Join(c.Opts.Dir, "milvus")
	// The package's own launcher has no TLS settings for TiKV, so it only unpacks the server.
	install(t, "milvus").run(t, "-c", "import milvus, sys; milvus._initialize_data_files(sys.argv[1])", dir)
	settings, management := milvusSettings(t, dir, c.PDAddrs(), who), freePort(t)
	text, err := json.Marshal(settings)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "milvus.yaml"), text, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "glog.conf"), []byte("--logtostderr=true\n"), 0o644))
	server := cluster.Command("milvus", dir, "env", "-i", "-C", dir, "MILVUSCONF="+dir, "TMPDIR="+dir,
		"LD_LIBRARY_PATH=bin", "DEPLOY_MODE=STANDALONE", "METRICS_PORT="+management, "AWS_EC2_METADATA_DISABLED=true",
		"bin/milvus", "run", "standalone", "-alias", management)
	m := &milvus{server, t, "127.0.0.1:" + settings["proxy.port"], "127.0.0.1:" + management, management}
	t.Cleanup(m.kill)
	return m
}

// kill also removes the files that Milvus keeps in fixed folders, and these folders if that empties them.
func (m *milvus) kill() {
	m.Kill()
	for _, dir := range []string{"/run/milvus", "/tmp/milvus"} {
		os.Remove(fmt.Sprintf("%s/standalone-%s.pid", dir, m.alias))
		os.Remove(fmt.Sprintf("%s/server_id_%d", dir, m.Pid()))
		os.Remove(dir)
	}
}

func milvusSettings(t *testing.T, dir, pd string, who cluster.Identity) map[string]string {
	settings := map[string]string{
		"metastore.type":         "tikv",
		"common.storageType":     "local",
		"localStorage.path":      dir + "/data/",
		"mq.type":                "rocksmq",
		"rocksmq.path":           dir + "/queue",
		"common.session.ttl":     "20",
		"proxy.internalPort":     freePort(t),
		"autoIndex.params.build": `{"index_type": "FLAT", "metric_type": "L2"}`,
	}
	for _, store := range []string{"etcd", "tikv"} {
		for key, value := range map[string]string{"endpoints": pd, "rootPath": who.Name,
			"ssl.enabled": "true", "ssl.tlsCACert": who.CA, "ssl.tlsCert": who.Cert, "ssl.tlsKey": who.Key} {
			settings[store+"."+key] = value
		}
	}
	for _, part := range []string{"proxy", "rootCoord", "queryCoord", "queryNode", "dataCoord", "dataNode", "indexNode"} {
		settings[part+".ip"], settings[part+".port"] = "127.0.0.1", freePort(t)
	}
	return settings
}

func freePort(t *testing.T) string {
	address, err := cluster.FreeAddr()
	require.NoError(t, err)
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	return port
}

// call uses the REST API, which has a GET for a nil request.
func (m *milvus) call(path string, request object, data any) error {
	method := "POST"
	if request == nil {
		method = "GET"
	}
	body, err := json.Marshal(request)
	require.NoError(m.t, err)
	message, err := http.NewRequestWithContext(limited(m.t), method, "http://"+m.api+"/v1/vector/"+path, bytes.NewReader(body))
	require.NoError(m.t, err)
	response, err := http.DefaultClient.Do(message)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	reply := struct {
		Code    int
		Message string
		Data    any
	}{Data: data}
	if err = json.NewDecoder(response.Body).Decode(&reply); err == nil && reply.Code != http.StatusOK {
		err = fmt.Errorf("%s: code %d: %s", path, reply.Code, reply.Message)
	}
	return err
}

func (m *milvus) await(what string, f func() error) {
	m.t.Helper()
	require.NoError(m.t, cluster.Poll(limited(m.t), what, func() error {
		if !m.Running() {
			m.t.Fatalf("Milvus has ended: %s", m.Tail())
		}
		return f()
	}))
}

// start returns the names of the collections.
func (m *milvus) start() (collections []string) {
	require.NoError(m.t, m.Start())
	m.await("Milvus to serve", func() error { return m.call("collections", nil, &collections) })
	m.await("Milvus to be healthy", func() error { return cluster.Call("GET", m.management, "/healthz", "", nil) })
	return collections
}

// insert adds the points (n, 0) for first <= n < end.
func (m *milvus) insert(first, end int) {
	var rows []object
	for n := first; n < end; n++ {
		rows = append(rows, object{"vector": []int{n, 0}, "name": fmt.Sprint("point ", n)})
	}
	require.NoError(m.t, m.call("insert", object{"collectionName": "points", "data": rows}, nil))
}

// awaitPoint polls, because collections load in the background and searches may lag behind inserts.
func (m *milvus) awaitPoint(n int) {
	m.t.Helper()
	name := fmt.Sprint("point ", n)
	m.await(name, func() error {
		var hits []struct{ Name string }
		err := m.call("search", object{"collectionName": "points", "vector": []int{n, 1}, "limit": 1, "outputFields": []string{"name"}}, &hits)
		if err == nil && (len(hits) != 1 || hits[0].Name != name) {
			err = fmt.Errorf("the nearest is %v", hits)
		}
		return err
	})
}

func requireMilvusKeys(t *testing.T, c *cluster.Cluster) {
	useCertificate(t, c.Member())
	client, err := txnkv.NewClient([]string{c.PDAddrs()})
	require.NoError(t, err)
	defer client.Close()
	txn, err := client.Begin()
	require.NoError(t, err)
	pairs, err := txn.Iter([]byte("milvus/meta/root-coord/fields/"), []byte("milvus/meta/root-coord/fields0"))
	require.NoError(t, err)
	require.True(t, pairs.Valid(), "the stores hold the schema")

	conn, err := c.Member().Dial(c.PDAddrs())
	require.NoError(t, err)
	defer conn.Close()
	session, err := etcdserverpb.NewKVClient(conn).Range(limited(t), &etcdserverpb.RangeRequest{Key: []byte("milvus/meta/session/rootcoord")})
	require.NoError(t, err)
	require.Len(t, session.Kvs, 1, "PD holds the coordinator's session")
}

func TestMilvus(t *testing.T) {
	c := startEnforcing(t, 1, "")
	m := newMilvus(t, c, grant(t, c, "milvus", `{"prefixes": ["milvus/"], "etcd_prefixes": ["milvus/"]}`))
	require.Empty(t, m.start())
	for _, name := range []string{"points", "dropped"} {
		require.NoError(t, m.call("collections/create", object{"collectionName": name, "dimension": 2}, nil))
	}
	m.insert(0, 500)
	m.awaitPoint(123)
	require.NoError(t, m.call("collections/drop", object{"collectionName": "dropped"}, nil))
	requireMilvusKeys(t, c)

	// The new Milvus has to wait until PD lets the old one's leases expire.
	m.kill()
	c.Kill()
	require.NoError(t, c.StartStopped(limited(t)))
	require.Equal(t, []string{"points"}, m.start())
	m.awaitPoint(321)
	m.insert(500, 600)
	m.awaitPoint(555)

	m.kill()
	require.Empty(t, loggedRefusals(t, c))
}
