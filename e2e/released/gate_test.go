package released

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// TestFirstReleaseGate lets a store of format version 1 join, upgrade and go back, under the older PD.
// Today's store must accept flushes only while the other one can read them.
func TestFirstReleaseGate(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	older, newer := firstRelease(t), absolute(t, *bin)
	c, err := cluster.Start(ctx, cluster.Options{Bin: older, Dir: scratch(t), PDs: 1, Stores: 1, NoKeyspaceSplit: true,
		PDConfig: "replication.max-replicas = 1\nschedule.region-schedule-limit = 0",
		Prepare: func(p *cluster.Process) {
			if p.Name == "store-1" {
				p.UseBinaries(newer)
			}
		}})
	defer c.Kill()
	require.NoError(t, err)
	client, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V1)
	require.NoError(t, err)
	defer client.Close()

	awaitGate := func(open bool) {
		t.Helper()
		require.NoError(t, cluster.Poll(ctx, fmt.Sprint("the gate to be open: ", open), func() error {
			ts, err := client.KV.GetTimestamp(ctx)
			require.NoError(t, err)
			key := fmt.Append(nil, ts)
			reply, err := Send(ctx, client.KV, key, tikvrpc.CmdFlush, &kvrpcpb.FlushRequest{
				Mutations: []*kvrpcpb.Mutation{{Key: key, Value: key}}, PrimaryKey: key, StartTs: ts, Generation: 1})
			if err != nil {
				return err
			}
			refusals := reply.(*kvrpcpb.FlushResponse).Errors
			if open && len(refusals) == 0 || !open && strings.Contains(fmt.Sprint(refusals), "UpgradeIncomplete") {
				return nil
			}
			return fmt.Errorf("the flush got %v", refusals)
		}))
	}
	awaitGate(true)
	second, err := c.AddStore(2)
	require.NoError(t, err)
	awaitGate(false)
	for _, folder := range []string{newer, older} {
		second.Kill()
		second.UseBinaries(folder)
		require.NoError(t, second.Start())
		awaitGate(folder == newer)
	}
}
