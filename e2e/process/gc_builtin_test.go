package process

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
)

const quickGC = "[gc]\nmin-lifetime = '1s'\nrun-interval = '500ms'\nclient-wait-time = '100ms'\n"

// gcCluster is a cluster whose PD accepts short lifetimes, with one client.
type gcCluster struct {
	*require.Assertions
	t      *testing.T
	c      *cluster.Cluster
	client *txnkv.Client
	flags  []string // For tikv-ctl.
}

// gcScope is one entry of tikv-ctl gc -o json.
type gcScope struct {
	Keyspace     string
	RunBy        string `json:"run_by"`
	TxnSafePoint uint64 `json:"txn_safe_point"`
	GCSafePoint  uint64 `json:"gc_safe_point"`
	LastRun      string `json:"last_run"`
	BlockedBy    string `json:"blocked_by"`
}

func startGCWithoutClient(t *testing.T, o cluster.Options) *gcCluster {
	o.PDConfig += quickGC
	c := startWith(t, o)
	return &gcCluster{Assertions: require.New(t), t: t, c: c, flags: []string{"--pd", c.PDAddrs()}}
}

func startGC(t *testing.T, o cluster.Options) *gcCluster { return startGCWithoutClient(t, o).connect() }

// connect returns the same cluster with a new client.
func (g gcCluster) connect(options ...txnkv.ClientOpt) *gcCluster {
	client, err := txnkv.NewClient(strings.Split(g.c.PDAddrs(), ","), options...)
	g.NoError(err)
	g.t.Cleanup(func() { _ = client.Close() })
	g.client = client
	return &g
}

func (g *gcCluster) gc(args ...string) string {
	out, err := ctl(g.t, append(append(g.flags, "gc"), args...)...)
	g.NoError(err, out)
	return out
}

func (g *gcCluster) refused(args ...string) string {
	out, err := ctl(g.t, append(append(g.flags, "gc"), args...)...)
	g.Error(err, out)
	return out
}

// scope is empty while PD does not answer.
func (g *gcCluster) scope(keyspace string) gcScope {
	var status struct{ Scopes []gcScope }
	if out, err := ctl(g.t, append(g.flags, "gc", "-o", "json")...); err == nil {
		g.NoError(json.Unmarshal([]byte(out), &status))
	}
	for _, scope := range status.Scopes {
		if scope.Keyspace == keyspace {
			return scope
		}
	}
	return gcScope{}
}

func (g *gcCluster) now() uint64 {
	ts, err := g.client.GetTimestamp(g.t.Context())
	g.NoError(err)
	return ts
}

// put returns a timestamp that sees the value.
func (g *gcCluster) put(value string, keys ...string) uint64 {
	txn, err := g.client.Begin()
	g.NoError(err)
	for _, key := range keys {
		g.NoError(txn.Set([]byte(key), []byte(value)))
	}
	g.NoError(txn.Commit(g.t.Context()))
	return g.now()
}

// send gives a request to the leader of the key's region, past client-go's own check of the safe point.
func (g *gcCluster) send(key string, command tikvrpc.CmdType, request any) (response any) {
	await(g.t, "an answer to "+command.String(), func() bool {
		backoff := tikv.NewBackofferWithVars(g.t.Context(), 5000, nil)
		place, err := g.client.GetRegionCache().LocateKey(backoff, []byte(key))
		if err != nil {
			return false
		}
		reply, err := g.client.SendReq(backoff, tikvrpc.NewRequest(command, request), place.Region, cluster.HangGuard)
		if err != nil {
			return false
		}
		regionError, err := reply.GetRegionError()
		response = reply.Resp
		return err == nil && regionError == nil
	})
	return response
}

func (g *gcCluster) get(key string, ts uint64) *kvrpcpb.GetResponse {
	return g.send(key, tikvrpc.CmdGet, &kvrpcpb.GetRequest{Key: []byte(key), Version: ts}).(*kvrpcpb.GetResponse)
}

func (g *gcCluster) awaitVersions(key, values string) {
	await(g.t, "versions "+values+" of "+key, func() bool { return versions(g.t, g.client, []byte(key)) == values })
}

// refusesReads checks that no kind of read at ts gets an answer.
func (g *gcCluster) refusesReads(key string, ts uint64) {
	const want, checksum = "BelowGcSafePoint", 105
	g.Contains(g.get(key, ts).GetError().GetAbort(), want)
	batch := g.send(key, tikvrpc.CmdBatchGet, &kvrpcpb.BatchGetRequest{Keys: [][]byte{[]byte(key)}, Version: ts})
	g.Contains(batch.(*kvrpcpb.BatchGetResponse).GetError().GetAbort(), want)
	scan := g.send(key, tikvrpc.CmdScan, &kvrpcpb.ScanRequest{StartKey: []byte(key), Limit: 1, Version: ts})
	g.Contains(scan.(*kvrpcpb.ScanResponse).GetError().GetAbort(), want)
	sum := g.send(key, tikvrpc.CmdCop, &coprocessor.Request{Tp: checksum, StartTs: ts,
		Ranges: []*coprocessor.KeyRange{{Start: []byte(key), End: []byte(key + "z")}}})
	g.Contains(sum.(*coprocessor.Response).OtherError, want)
}

func TestGarbageCollectorHonorsBarriers(t *testing.T) {
	t.Parallel()
	g := startGC(t, cluster.Options{PDs: 3, Stores: 3})
	g.Equal("nobody", g.scope("").RunBy)
	g.Contains(g.refused("lifetime", "10ms"), "at least gc.min-lifetime")
	g.ErrorContains(g.c.Admin("POST", "/pd/api/v1/gc/lifetime", "{}", nil), "is missing")
	g.Contains(g.refused("run"), "no GC lifetime is set")
	g.Contains(g.refused("run", "--to", "0s"), "more recent than gc.min-lifetime")
	g.Contains(g.refused("run", "--to", "2200-01-01T00:00:00Z"), "in the future")
	g.Contains(g.refused("run", "--to", "yesterday"), "is not a timestamp")
	first, second, third := g.put("1", "k"), g.put("2", "k"), g.put("3", "k")
	fourth := g.put("4", "k")
	g.gc("barrier", "set", "export/1", "--at", fmt.Sprint(second), "--ttl", "1h")
	//lint:ignore SA1019 Backup tools still use it.
	_, err := g.client.GetPDClient().UpdateServiceGCSafePoint(t.Context(), "backup", 3600, third)
	g.NoError(err)
	g.gc("lifetime", "1s")

	await(t, "the barrier to hold", func() bool { return g.scope("").GCSafePoint == second })
	g.Contains(g.refused("run", "--to", "0s", "--force"), "held back by BarrierID: export/1")
	g.Contains(g.refused("barrier", "set", "late", "--at", fmt.Sprint(first)), "behind the txn safe point")
	g.Contains(g.gc(), "export/1")
	g.awaitVersions("k", "432")
	g.Equal("2", string(g.get("k", second).Value))
	g.refusesReads("k", first)

	g.NoError(g.c.Admin("POST", "/pd/api/v1/leader/resign", "", nil))
	await(t, "a new PD leader", func() bool { return g.scope("").RunBy == "pd" })
	g.gc("barrier", "delete", "export/1")
	await(t, "the service to hold", func() bool { return g.scope("").GCSafePoint == third })
	g.gc("barrier", "delete", "backup")
	g.Contains(g.refused("barrier", "delete", "backup"), "there is no barrier")
	await(t, "the lifetime to decide", func() bool { return g.scope("").GCSafePoint > fourth })
	g.awaitVersions("k", "4")
	_, err = g.client.GetSnapshot(third).Get(t.Context(), []byte("k"))
	g.ErrorContains(err, "GC")

	// A store polls PD for the first time ten seconds after its start.
	for _, store := range g.c.Stores {
		store.Kill()
		g.NoError(store.Start())
	}
	g.refusesReads("k", third)
	g.Equal("4", string(g.get("k", g.now()).Value))
}

// TestGarbageCollectorRefusesTheFuture passes nanoseconds for a timestamp, which is decades ahead.
// Such a safe point would stop all transactions for good.
func TestGarbageCollectorRefusesTheFuture(t *testing.T) {
	t.Parallel()
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1})
	future := uint64(time.Now().UnixNano())
	_, err := g.client.GC(t.Context(), future)
	g.ErrorContains(err, "is in the future")
	//lint:ignore SA1019 Older collectors still use it.
	_, err = g.client.GetPDClient().UpdateGCSafePoint(t.Context(), future)
	g.ErrorContains(err, "is in the future")
	g.Zero(g.scope("").TxnSafePoint)
	g.Equal("v", string(g.get("k", g.put("v", "k")).Value))
}

func TestGarbageCollectorReturnsSpace(t *testing.T) {
	t.Parallel()
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: spaceConfig("1s") + "[gc]\nmax-write-bytes-per-sec = '1MiB'\n"})
	store := g.c.Stores[0]
	for range 10 {
		txn, err := g.client.Begin()
		g.NoError(err)
		for row := range 1000 {
			value := make([]byte, 1000)
			_, _ = rand.Read(value) // It never fails.
			g.NoError(txn.Set(fmt.Append(nil, "row", row), value))
		}
		g.NoError(txn.Commit(t.Context()))
	}
	await(t, "the versions to reach files", func() bool { return store.TableBytes() > 9_000_000 })
	store.Kill() // It counts versions at its first poll, and then once a minute.
	g.NoError(store.Start())
	await(t, "the count of waiting versions", func() bool {
		count, _ := g.c.Metric(store, `tikv_gcworker_waiting_versions{keyspace="unified"}`)
		return count > 4000
	})
	g.gc("run", "--to", "0s", "--force")
	await(t, "the deletions", func() bool {
		bytes, _ := g.c.Metric(store, "tikv_gcworker_written_bytes_total")
		return bytes >= 9000*2*20 // Each version has two entries.
	})
	await(t, "the space to come back", func() bool { return store.TableBytes() < 2_500_000 })
}

func TestGarbageCollectorIsAskedForWhenHistoryPilesUp(t *testing.T) {
	t.Parallel()
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: spaceConfig("1s")})
	warns := func(text string) bool {
		out, err := ctl(t, append(g.flags, "cluster")...)
		g.NoError(err, out)
		return strings.Contains(out, text)
	}
	g.False(warns("Warning"))
	for range 150 {
		txn, err := g.client.Begin()
		g.NoError(err)
		txn.SetEnable1PC(true)
		for row := range 2000 {
			g.NoError(txn.Delete(fmt.Append(nil, row)))
		}
		g.NoError(txn.Commit(t.Context()))
	}
	out, err := ctl(t, append(g.flags, "compact")...)
	g.NoError(err, out)
	g.c.Stores[0].Kill() // It counts versions at its first poll, and then once a minute.
	g.NoError(g.c.Stores[0].Start())
	await(t, "the warning about GC", func() bool { return warns("GC has never run") })

	g.False(warns("deleted keys"))
	regions, err := g.c.Regions()
	g.NoError(err)
	await(t, "the warning about scans", func() bool {
		txn, err := g.client.Begin()
		for i := 0; i < 20 && err == nil; i++ {
			_, err = txn.Iter(nil, nil)
		}
		g.NoError(err)
		return warns(fmt.Sprintf("scans of region %d step over", regions[0].ID))
	})
}

func TestGarbageCollectorPerKeyspace(t *testing.T) {
	t.Parallel()
	g := startGCWithoutClient(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: "[storage]\napi-version = 2\nenable-ttl = true\n"})
	in, first := map[string]*gcCluster{}, map[string]uint64{}
	for _, name := range []string{"own", "sql", "shared"} {
		kind := map[bool]string{true: "unified", false: "keyspace_level"}[name == "shared"]
		g.NoError(g.c.Admin("POST", "/pd/api/v2/keyspaces", fmt.Sprintf(`{"name": %q, "config": {"gc_management_type": %q}}`, name, kind), nil))
		in[name] = g.connect(txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace(name))
		first[name] = in[name].put("1", "k")
		in[name].put("2", "k")
		in[name].abandon("locked").prewrite(kvrpcpb.PrewriteRequest{}, "locked")
	}
	g.putEtcd("/keyspaces/tidb/2/tidb/ddl/global_schema_version")
	g.Contains(g.refused("lifetime", "1h", "--keyspace", "shared"), "shares the cluster's safe points")
	g.gc("lifetime", "1h", "--keyspace", "own")
	g.gc("lifetime", "1s")
	in["shared"].awaitVersions("k", "2")
	g.NotNil(in["shared"].get("k", first["shared"]).Error)
	await(t, "the unified lock to go", func() bool { return len(in["shared"].lockedKeys("k")) == 0 })
	for _, name := range []string{"own", "sql"} {
		g.Equal("1", string(in[name].get("k", first[name]).Value))
		g.Len(in[name].lockedKeys("k"), 1)
	}

	g.gc("lifetime", "default", "--keyspace", "own")
	in["own"].awaitVersions("k", "2")
	g.NotNil(in["own"].get("k", first["own"]).Error)
	g.Empty(in["own"].lockedKeys("k"))
	g.Equal("tidb", g.scope("sql").RunBy)
	in["sql"].awaitVersions("k", "21")
}

func (g *gcCluster) putEtcd(key string) {
	g.NoError(g.c.Admin("POST", "/v3/kv/put", fmt.Sprintf(`{"key": %q}`, base64.StdEncoding.EncodeToString([]byte(key))), nil))
}

// TestGarbageCollectorLeavesTiDBAndRawDataAlone also shows that PD reaches the stores over TLS, and
// that it gets past region boundaries that are no transactional keys.
func TestGarbageCollectorLeavesTiDBAndRawDataAlone(t *testing.T) {
	t.Parallel()
	certificates, err := cluster.NewTLS(t.TempDir(), "tikv-member")
	require.NoError(t, err)
	for name, config := range map[string]string{"V1": "", "V1TTL": "[storage]\nenable-ttl = true\n"} {
		t.Run(name, func(t *testing.T) {
			g := startGCWithoutClient(t, cluster.Options{PDs: 1, Stores: 1, TLS: certificates, StoreConfig: config})
			g.flags = append(g.flags, "--cacert", certificates.CA, "--cert", certificates.Cert, "--key", certificates.Key)
			raw := tlsCaller{certificates.CA, certificates.Cert, certificates.Key}.rawClient(t, g.c)
			g.NoError(raw.Put(t.Context(), []byte("raw"), []byte("kept")))
			g.NoError(g.c.Split(t.Context(), "r"))
			g.gc("run", "--to", "1h")
			before := g.scope("")

			g.putEtcd("/tidb/ddl/global_schema_version")
			g.gc("lifetime", "1s")
			g.Contains(g.refused("run"), "TiDB collects the garbage")
			for range 2 {
				last := g.scope("").LastRun
				await(t, "PD to look again", func() bool { return g.scope("").LastRun != last })
			}
			after := g.scope("")
			g.Equal("tidb", after.RunBy)
			g.Equal(before.TxnSafePoint, after.TxnSafePoint)
			value, err := raw.Get(t.Context(), []byte("raw"))
			g.NoError(err)
			g.Equal("kept", string(value))
		})
	}
}
