package released

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"
)

// TestFirstReleasePDLeader lets a PD member of format version 1 lead a cluster that has the records
// of version 2.  It must behave as CHANGELOG.md says of the first 0.1.0, and leave the records intact.
func TestFirstReleasePDLeader(t *testing.T) {
	m := startMixedPD(t, firstRelease(t))
	m.lead(m.newer)
	keyspace := m.createRecords()
	m.mergeRegions()
	read := m.writeInKeyspace()
	held := m.holdUnifiedSafePoint()
	m.restartStore() // It fetches the safe points before it serves a transaction.
	m.Empty(read(), "the keyspace's own safe point allows the read")

	m.lead(m.older)
	for path, want := range m.records {
		m.Error(CheckAnswer(m.c, path, want), "the old leader serves %s", path)
	}
	_, err := m.client.KV.GetPDClient().GetGCStatesClient(keyspace).GetGCState(m.ctx)
	m.ErrorContains(err, "keyspace does not exist")
	m.NoError(m.c.Admin("DELETE", "/pd/api/v1/gc/safepoint/hold", "", nil))
	unblocked := time.Now()
	m.Empty(read(), "a running store remembers the keyspace's safe point")
	m.restartStore()
	m.Empty(read(), "so does a restarted one, which has saved it")
	time.Sleep(time.Until(unblocked.Add(2 * time.Second))) // Four run intervals in which nothing may happen.
	m.Equal(held, m.unifiedSafePoint(), "the old leader runs no GC")

	m.lead(m.newer)
	m.checkRecords("1s")
	m.awaitUnifiedSafePoint(held + 1)

	m.lead(m.older)
	m.post("config", `{"max-snapshot-count":17}`)
	m.lead(m.newer)
	m.checkRecords("0s")
}

// mixedPD is a cluster with one old PD member and today's other servers.
type mixedPD struct {
	*require.Assertions
	t            *testing.T
	ctx          context.Context
	c            *cluster.Cluster
	older, newer *cluster.Process
	client       *dataset.Txn
	records      map[string]json.RawMessage // What today's leader must answer, by path.
}

func startMixedPD(t *testing.T, older string) *mixedPD {
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	t.Cleanup(cancel)
	c, err := cluster.Start(ctx, cluster.Options{Bin: absolute(t, *bin), Dir: scratch(t), PDs: 3, Stores: 1, NoKeyspaceSplit: true,
		StoreConfig: StoreConfig(kvrpcpb.APIVersion_V2),
		// Without the hold, the format could rise before the old member has announced itself.
		PDConfig: holdSetting + "replication.max-replicas = 1",
		Prepare: func(p *cluster.Process) {
			if p.Name == "pd-3" {
				p.UseBinaries(older)
			}
		}})
	t.Cleanup(c.Kill)
	require.NoError(t, err)
	client, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V2)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return &mixedPD{Assertions: require.New(t), t: t, ctx: ctx, c: c, older: c.PDs[2], newer: c.PDs[0], client: client}
}

func (m *mixedPD) poll(what string, f func() error) { m.NoError(cluster.Poll(m.ctx, what, f)) }

func (m *mixedPD) post(path, body string) {
	m.NoError(m.c.Admin("POST", "/pd/api/v1/"+path, body, nil))
}

// lead returns when the member has loaded the cluster and the client has found it.
func (m *mixedPD) lead(p *cluster.Process) {
	m.NoError(leadPD(m.ctx, m.c, p))
	m.poll(p.Name+" to serve", func() error {
		_, err := m.client.KV.GetPDClient().GetAllStores(m.ctx)
		return errors.Join(err, m.c.Admin("GET", "/pd/api/v1/stores", "", nil))
	})
}

func (m *mixedPD) restartStore() {
	m.c.Stores[0].Kill()
	m.NoError(m.c.StartStopped(m.ctx))
}

// mergeRegions leaves PD with the record of a merge.
func (m *mixedPD) mergeRegions() {
	left, right := string(codec.EncodeBytes(nil, []byte("c"))), string(codec.EncodeBytes(nil, []byte("d")))
	m.NoError(errors.Join(m.c.Split(m.ctx, left), m.c.Split(m.ctx, right), m.c.Merge(m.ctx, left, right)))
}

// createRecords returns the id of the keyspace "audit".
func (m *mixedPD) createRecords() uint32 {
	keyspace, status, err := CreateGCKeyspace(m.ctx, m.c, m.client.KV.GetPDClient(), "audit")
	m.NoError(err)
	const group = `{"id":"mixed","index":7,"override":true}`
	const rule = `{"id":"mixed","labels":[{"key":"k","value":"v"}],"rule_type":"key-range","data":[{"start_key":"61","end_key":"62"}]}`
	m.post("config/rule_group", group)
	m.post("config/region-label/rule", rule)
	m.records = map[string]json.RawMessage{
		GCStatusPath:                                status,
		"/pd/api/v2/keyspaces/audit":                []byte(`{"config":{"gc_management_type":"keyspace_level"}}`),
		"/pd/api/v1/config/rule_group/mixed":        []byte(group),
		"/pd/api/v1/config/region-label/rule/mixed": []byte(rule),
	}
	m.checkRecords("0s")
	return keyspace
}

func (m *mixedPD) checkRecords(unifiedLifetime string) {
	for path, want := range m.records {
		m.NoError(CheckAnswer(m.c, path, want))
	}
	m.NoError(CheckAnswer(m.c, GCStatusPath, fmt.Appendf(nil, `{"scopes":[{"keyspace":"","lifetime":%q}]}`, unifiedLifetime)))
}

// writeInKeyspace writes a key.  The result reads it as of now, and returns the store's refusal if any.
func (m *mixedPD) writeInKeyspace() (read func() string) {
	client, err := txnkv.NewClient(strings.Split(m.c.PDAddrs(), ","), txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace("audit"))
	m.NoError(err)
	m.t.Cleanup(func() { client.Close() })
	key := []byte("key")
	m.NoError((&dataset.Txn{KV: client}).Put(m.ctx, [][]byte{key}, [][]byte{key}))
	ts, err := client.GetTimestamp(m.ctx)
	m.NoError(err)
	return func() string {
		reply, err := Send(m.ctx, client, key, tikvrpc.CmdGet, &kvrpcpb.GetRequest{Key: key, Version: ts})
		m.NoError(err)
		return reply.(*kvrpcpb.GetResponse).GetError().GetAbort()
	}
}

// holdUnifiedSafePoint turns GC on and lets it advance to the barrier "hold", at the present time.
func (m *mixedPD) holdUnifiedSafePoint() uint64 {
	var barrier struct{ TS uint64 }
	m.NoError(m.c.Admin("POST", "/pd/api/v1/gc/barriers", `{"id":"hold"}`, &barrier))
	m.post("config", `{"gc.min-lifetime":"1s","gc.run-interval":"500ms","gc.client-wait-time":"100ms"}`)
	m.post("gc/lifetime", `{"lifetime":"1s"}`)
	m.awaitUnifiedSafePoint(barrier.TS)
	return barrier.TS
}

func (m *mixedPD) unifiedSafePoint() uint64 {
	var reply struct {
		SafePoint uint64 `json:"gc_safe_point"`
	}
	m.NoError(m.c.Admin("GET", "/pd/api/v1/gc/safepoint", "", &reply))
	return reply.SafePoint
}

func (m *mixedPD) awaitUnifiedSafePoint(atLeast uint64) {
	m.poll("the unified safe point to advance", func() error {
		if point := m.unifiedSafePoint(); point < atLeast {
			return fmt.Errorf("it is %d, below %d", point, atLeast)
		}
		return nil
	})
}
