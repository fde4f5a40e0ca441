package process

import (
	"fmt"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// TestPDCompactedKeys creates and deletes many keys under one prefix, as the sessions of a lock do.  Once their
// history is compacted, PD must get rid of their tombstones by itself, or each read of the prefix steps over them.
func TestPDCompactedKeys(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1})
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{c.PDAddrs()}, Logger: zap.NewNop()})
	require.NoError(t, err)
	defer etcd.Close()
	ctx := testContext(t)
	size := func() int64 {
		status, err := etcd.Status(ctx, c.PDAddrs())
		require.NoError(t, err)
		return status.DbSize
	}
	for batch := range 300 {
		var puts []clientv3.Op
		for n := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("lock/%d/%d", batch, n), ""))
		}
		_, err := etcd.Txn(ctx).Then(puts...).Commit()
		require.NoError(t, err)
	}
	_, err = etcd.Delete(ctx, "lock/", clientv3.WithPrefix())
	require.NoError(t, err)
	holder, err := etcd.Put(ctx, "lock/holder", "")
	require.NoError(t, err)
	full := size()

	_, err = etcd.Compact(ctx, holder.Header.Revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	await(t, "the tombstones to go", func() bool {
		left, err := etcd.Get(ctx, "lock/", clientv3.WithPrefix())
		require.NoError(t, err)
		require.EqualValues(t, 1, left.Count)
		return size() < full/10
	})
}
