package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"e2e/process/cluster"
	"e2e/released"

	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const api = "/pd/api/v1/"

// post changes something through PD's HTTP API.
func (w *writer) post(path, format string, args ...any) error {
	return w.c.Admin("POST", api+path, fmt.Sprintf(format, args...), nil)
}

// expect records a part of the JSON that a path must return.
func (w *writer) expect(path, format string, args ...any) {
	if w.PD.Answers == nil {
		w.PD.Answers = map[string]json.RawMessage{}
	}
	w.PD.Answers[path] = fmt.Appendf(nil, format, args...)
}

// configurePD changes what is stored in each of PD's kinds of records.  It also keeps PD from moving
// leaders and replicas.
func (w *writer) configurePD(context.Context) error {
	const schedule = `{"leader-schedule-limit":0,"region-schedule-limit":0,"hot-region-schedule-limit":0,"max-snapshot-count":17}`
	w.expect(api+"config/schedule", schedule)
	w.expect(api+"config/replicate", `{"location-labels":"zone,rack","max-replicas":3}`)
	w.expect(api+"members", `{"members":[{"name":"pd-1","leader_priority":7}]}`)
	w.expect(api+"scheduler-config/balance-leader-scheduler/list", `{"batch":9}`)
	err := errors.Join(w.post("config", schedule), w.post("config", `{"location-labels":"zone,rack"}`),
		w.post("members/name/pd-1", `{"leader-priority":7}`),
		w.post("scheduler-config/balance-leader-scheduler/config", `{"batch":9}`))
	for n, p := range w.c.Stores {
		id, unknown := w.c.StoreID(p)
		store := fmt.Sprint("store/", id)
		err = errors.Join(err, unknown, w.post(store+"/label", `{"zone":"zone-%d","rack":"a"}`, n),
			w.post(store+"/weight", `{"leader":%d,"region":3}`, n+2), w.post(store+"/limit", `{"rate":42}`))
		w.expect(api+store, `{"store":{"labels":[{"key":"zone","value":"zone-%d"},{"key":"rack","value":"a"}]},
			"status":{"leader_weight":%d,"region_weight":3}}`, n, n+2)
		w.expect(api+"stores/limit", `{"%d":{"add-peer":42,"remove-peer":42}}`, id)
	}
	return err
}

// writeEtcd leaves keys with a history, a compaction and a lease.
func (w *writer) writeEtcd(ctx context.Context) error {
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{w.c.PDAddrs()}, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer etcd.Close()
	lease, err := etcd.Grant(ctx, century)
	if err != nil {
		return err
	}
	w.PD.Lease, w.PD.LeaseTTL, w.PD.Etcd = int64(lease.ID), lease.TTL, map[int64][]*mvccpb.KeyValue{}
	for round := range 4 {
		name := func(key string) string { return fmt.Sprint(released.EtcdPrefix, key, round) }
		reply, err := etcd.Txn(ctx).Then(
			clientv3.OpPut(released.EtcdPrefix+"changed", name("value")),
			clientv3.OpPut(name("long"), *text("long", name(""), 20_000)),
			clientv3.OpPut(name("leased"), "leased", clientv3.WithLease(lease.ID)),
			clientv3.OpDelete(fmt.Sprint(released.EtcdPrefix, "long", round-2)),
			clientv3.OpGet(released.EtcdPrefix, clientv3.WithPrefix())).Commit()
		if err != nil {
			return err
		}
		pairs := reply.Responses[4].GetResponseRange().Kvs
		w.PD.Etcd[0] = pairs
		if round == 1 {
			w.PD.CompactedRevision = reply.Header.Revision
		}
		if round >= 1 {
			w.PD.Etcd[reply.Header.Revision] = pairs
		}
	}
	_, err = etcd.Compact(ctx, w.PD.CompactedRevision)
	return err
}

// recordPD runs when the stores are down, so the regions no longer change.
func (w *writer) recordPD(ctx context.Context) error {
	return errors.Join(w.addScheduler(), w.addRemovedStore(ctx), w.hideAddresses(ctx), w.setSafePoints(ctx),
		w.recordRegions(), w.recordKeyspace(), w.recordCounters(ctx))
}

func (w *writer) addScheduler() error {
	id, err := w.c.StoreID(w.c.Stores[2])
	w.PD.Running[api+"schedulers"] = []byte(`["evict-leader-scheduler","balance-leader-scheduler"]`)
	w.expect(api+"scheduler-config/evict-leader-scheduler/list", `{"store-id-ranges":{"%d":[]}}`, id)
	return errors.Join(err, w.post("schedulers", `{"name":"evict-leader-scheduler","store_id":%d}`, id))
}

func (w *writer) clusterID() uint64 { return w.raw.KV.ClusterID() }

// putStore registers a store at an address where nothing can listen.
func (w *writer) putStore(ctx context.Context, store *metapb.Store, n int) error {
	store.Address, store.StatusAddress, store.PeerAddress, store.DeployPath = fmt.Sprintf("127.0.0.%d:0", n), "", "", ""
	conn, err := released.Dial(w.c.PDAddrs())
	if err != nil {
		return err
	}
	defer conn.Close()
	reply, err := pdpb.NewPDClient(conn).PutStore(ctx, &pdpb.PutStoreRequest{
		Header: &pdpb.RequestHeader{ClusterId: w.clusterID()}, Store: store})
	if refusal := reply.GetHeader().GetError(); refusal != nil {
		return errors.New(refusal.String())
	}
	return err
}

// hideAddresses keeps a cluster that is opened later from dialing the writer's ports, which may be
// in use by then.  Stores register their new addresses when they start.
func (w *writer) hideAddresses(ctx context.Context) error {
	stores, err := w.raw.KV.GetPDClient().GetAllStores(ctx)
	for n, store := range stores {
		if store.State == metapb.StoreState_Up {
			err = errors.Join(err, w.putStore(ctx, store, n+1))
		}
	}
	return err
}

func (w *writer) addRemovedStore(ctx context.Context) error {
	stores, err := w.raw.KV.GetPDClient().GetAllStores(ctx)
	if err != nil {
		return err
	}
	id, err := released.AllocID(ctx, w.c.PDAddrs(), w.clusterID())
	path := fmt.Sprint(api, "store/", id)
	if err := errors.Join(err, w.putStore(ctx, &metapb.Store{Id: id, Version: stores[0].Version}, 99),
		w.c.Admin("DELETE", path, "", nil)); err != nil {
		return err
	}
	w.expect(path, `{"store":{"state_name":"Tombstone"}}`)
	return cluster.Poll(ctx, "the removed store's tombstone", func() error {
		return released.CheckAnswer(w.c, path, w.PD.Answers[path])
	})
}

func (w *writer) timestamp(ctx context.Context) (uint64, error) {
	return cluster.Timestamp(ctx, w.raw.KV.GetPDClient())
}

func (w *writer) setSafePoints(ctx context.Context) error {
	now, err := w.timestamp(ctx)
	if err != nil {
		return err
	}
	var safePoint uint64
	if w.Txn != nil {
		safePoint = w.Txn.SafePoint
	}
	w.expect(api+"gc/safepoint", `{"gc_safe_point":%d,"service_gc_safe_points":[{"service_id":"backup","safe_point":%d}]}`, safePoint, now)
	w.PD.ExternalTimestamp = now
	pd := w.raw.KV.GetPDClient()
	//lint:ignore SA1019 Backup tools still use service safe points.
	_, err = pd.UpdateServiceGCSafePoint(ctx, "backup", math.MaxInt64, now)
	return errors.Join(err, pd.SetExternalTimestamp(ctx, now))
}

// recordRegions notes what a later split leaves unchanged: the right half keeps the id.
func (w *writer) recordRegions() error {
	var reply struct {
		Regions []struct {
			ID     uint64 `json:"id"`
			EndKey string `json:"end_key"`
		} `json:"regions"`
	}
	if err := w.c.Admin("GET", api+"regions", "", &reply); err != nil {
		return err
	}
	var err error
	w.PD.Running[api+"regions"], err = json.Marshal(reply)
	return err
}

func (w *writer) recordKeyspace() error {
	const path = "/pd/api/v2/keyspaces/DEFAULT"
	var keyspace struct {
		CreatedAt int64 `json:"created_at"`
	}
	err := w.c.Admin("GET", path, "", &keyspace)
	w.expect(path, `{"id":0,"name":"DEFAULT","state":"ENABLED","created_at":%d}`, keyspace.CreatedAt)
	w.expect(api+"cluster", `{"id":%d}`, w.clusterID())
	return err
}

// recordCounters also verifies all expectations against the binaries that write the sample.
func (w *writer) recordCounters(ctx context.Context) (err error) {
	if w.PD.LastTimestamp, err = w.timestamp(ctx); err != nil {
		return err
	}
	w.PD.LastID, err = released.AllocID(ctx, w.c.PDAddrs(), w.clusterID())
	for path, want := range w.PD.Answers {
		err = errors.Join(err, released.CheckAnswer(w.c, path, want))
	}
	return err
}
