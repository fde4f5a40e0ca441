package tenants

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"
	"google.golang.org/grpc"
)

// steadyRegions is for tests that keep sending to a region that they looked up once.
func steadyRegions(stores int) cluster.Options {
	return cluster.Options{Stores: stores, StoreConfig: cluster.NoLoadSplit + cluster.SteadyLeaders,
		PDConfig: "schedule.leader-schedule-limit = 0\nschedule.hot-region-schedule-limit = 0\nschedule.merge-schedule-limit = 0\n"}
}

var globalSecurity sync.Mutex

func txnAs(t *testing.T, c *cluster.Cluster, who cluster.Identity) *txnkv.Client {
	globalSecurity.Lock()
	defer globalSecurity.Unlock()
	defer config.UpdateGlobal(func(c *config.Config) { c.Security = config.NewSecurity(who.CA, who.Cert, who.Key, nil) })()
	client, err := txnkv.NewClient([]string{c.PDs[0].Addrs[0]})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func rawAs(t *testing.T, c *cluster.Cluster, who cluster.Identity) *rawkv.Client {
	client, err := rawkv.NewClientWithOpts(t.Context(), []string{c.PDs[0].Addrs[0]},
		rawkv.WithSecurity(config.NewSecurity(who.CA, who.Cert, who.Key, nil)))
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// commitValue puts one value at all keys, or deletes them if it is empty.
func commitValue(t *testing.T, client *txnkv.Client, value string, keys ...string) error {
	txn, err := client.Begin()
	require.NoError(t, err)
	txn.SetEnable1PC(true)
	for _, key := range keys {
		if value == "" {
			require.NoError(t, txn.Delete([]byte(key)))
		} else {
			require.NoError(t, txn.Set([]byte(key), []byte(value)))
		}
	}
	return txn.Commit(guard(t))
}

func timestampOf(t *testing.T, client *txnkv.Client) uint64 {
	ts, err := client.GetTimestamp(guard(t))
	require.NoError(t, err)
	return ts
}

// aim is where a request goes, and the keys that it names.
type aim struct {
	region   *kvrpcpb.Context
	leader   string
	key, end []byte
	ts       uint64
}

func aimAt(t *testing.T, c *cluster.Cluster, key string, raw bool) aim {
	pd, stored := rawAs(t, c, c.Member()).GetPDClient(), []byte(key)
	if !raw {
		stored = codec.EncodeBytes(nil, stored)
	}
	region, err := pd.GetRegion(guard(t), stored)
	require.NoError(t, err)
	store, err := pd.GetStore(guard(t), region.Leader.StoreId)
	require.NoError(t, err)
	now, err := cluster.Timestamp(guard(t), pd)
	require.NoError(t, err)
	return aim{&kvrpcpb.Context{RegionId: region.Meta.Id, RegionEpoch: region.Meta.RegionEpoch, Peer: region.Leader},
		store.Address, []byte(key), []byte(key + "~"), now}
}

// request fills the fields of any request by their names.
func (a aim) request(kind reflect.Type) reflect.Value {
	value, request := []byte("written"), reflect.New(kind.Elem())
	for name, choices := range map[string][]any{
		"Context": {a.region}, "RegionId": {a.region.RegionId}, "RegionEpoch": {a.region.RegionEpoch},
		"Key": {a.key}, "Keys": {[][]byte{a.key}}, "StartKey": {a.key}, "EndKey": {a.end}, "SplitKeys": {[][]byte{a.key}},
		"PrimaryLock": {a.key}, "PrimaryKey": {a.key}, "Value": {value}, "Limit": {uint32(9)}, "EachLimit": {uint32(9)},
		"Pairs": {[]*kvrpcpb.KvPair{{Key: a.key, Value: value}}}, "Mutations": {[]*kvrpcpb.Mutation{{Key: a.key, Value: value}}},
		"Ranges":  {[]*kvrpcpb.KeyRange{{StartKey: a.key, EndKey: a.end}}, []*coprocessor.KeyRange{{Start: a.key, End: a.end}}},
		"Version": {a.ts}, "StartVersion": {a.ts}, "StartTs": {a.ts}, "LockTs": {a.ts}, "ForUpdateTs": {a.ts}, "MaxVersion": {a.ts},
		"PessimisticActions": {[]kvrpcpb.PrewriteRequest_PessimisticAction{kvrpcpb.PrewriteRequest_DO_CONSTRAINT_CHECK}},
		"CommitVersion":      {a.ts + 1}, "RollbackIfNotExist": {true}, "Tp": {int64(105)},
	} {
		for _, choice := range choices {
			if field := request.Elem().FieldByName(name); field.IsValid() && field.Type() == reflect.TypeOf(choice) {
				field.Set(reflect.ValueOf(choice))
			}
		}
	}
	return request
}

// call sends a request to any method of a generated client, and returns the first reply or the error as text.
func (a aim) call(ctx context.Context, method reflect.Value) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	args := []reflect.Value{reflect.ValueOf(ctx)}
	if method.Type().NumIn() == 3 {
		args = append(args, a.request(method.Type().In(1)))
	}
	out := method.Call(args)
	if stream := out[0]; stream.Kind() == reflect.Interface && out[1].IsNil() {
		if send := stream.MethodByName("Send"); send.IsValid() {
			send.Call([]reflect.Value{a.request(send.Type().In(0))})
		}
		receive := stream.MethodByName("Recv")
		if !receive.IsValid() {
			receive = stream.MethodByName("CloseAndRecv")
		}
		out = receive.Call(nil)
	}
	return fmt.Sprint(out[0].Interface(), out[1].Interface())
}

// callBatched sends every kind of command that BatchCommands has, and returns the replies by name.
func (a aim) callBatched(ctx context.Context, t *testing.T, conn *grpc.ClientConn) map[string]string {
	stream, err := tikvpb.NewTikvClient(conn).BatchCommands(ctx)
	require.NoError(t, err)
	replies := map[string]string{}
	for _, wrapper := range (*tikvpb.BatchCommandsRequest_Request)(nil).XXX_OneofWrappers() {
		command, request := reflect.New(reflect.TypeOf(wrapper).Elem()), &tikvpb.BatchCommandsRequest_Request{}
		field := command.Elem().Type().Field(0)
		command.Elem().Field(0).Set(a.request(field.Type))
		reflect.ValueOf(request).Elem().FieldByName("Cmd").Set(command)
		require.NoError(t, stream.Send(&tikvpb.BatchCommandsRequest{Requests: []*tikvpb.BatchCommandsRequest_Request{request}, RequestIds: []uint64{1}}))
		reply, err := stream.Recv()
		require.NoError(t, err, field.Name)
		replies[field.Name] = reply.String()
	}
	return replies
}
