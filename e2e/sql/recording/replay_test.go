package recording

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"

	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/sql/random"
	"e2e/sql/relay"
)

var binDir = flag.String("bin", "../../../build/release/bin", "folder of pd-server and tikv-server")

func TestCoverage(t *testing.T) {
	recorded, err := Read(File)
	require.NoError(t, err)
	families, err := random.Load("../families")
	require.NoError(t, err)
	missing, err := recorded.Missing(families)
	require.NoError(t, err)
	assert.Empty(t, missing, "not covered; ../README.md tells how to record again")
}

func TestNoReplyDependsOnTheYear(t *testing.T) {
	recorded, err := Read(File)
	require.NoError(t, err)
	for _, c := range recorded.Cases {
		request, err := c.Decode()
		require.NoError(t, err)
		assert.False(t, DependsOnYear(request), c.SQL)
	}
}

// A store that was given the recorded data, and restarted, gives the recorded answers.
func TestReplay(t *testing.T) {
	recorded, err := Read(File)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	bin, err := filepath.Abs(*binDir)
	require.NoError(t, err)
	c, err := cluster.Start(ctx, cluster.Options{Bin: bin, Dir: t.TempDir(), PDs: 1, Stores: 1})
	defer c.Kill()
	require.NoError(t, err)

	dataset.SilenceClientLogs()
	client, err := txnkv.NewClient([]string{c.PDAddrs()})
	require.NoError(t, err)
	defer client.Close()
	for pairs := range slices.Chunk(recorded.Data, 1000) {
		txn, err := client.Begin()
		require.NoError(t, err)
		for _, p := range pairs {
			require.NoError(t, txn.Set(p.Key, p.Value))
		}
		require.NoError(t, txn.Commit(ctx))
	}
	require.NoError(t, c.Stores[0].Stop(time.Minute))
	require.NoError(t, c.StartStopped(ctx))
	stored, err := ReadData(ctx, client, []byte("t"), []byte("u"))
	require.NoError(t, err)
	require.True(t, assert.ObjectsAreEqual(recorded.Data, stored), "the store lost or changed data")

	now, err := client.GetTimestamp(ctx)
	require.NoError(t, err)
	for _, recordedCase := range recorded.Cases {
		request, err := recordedCase.Decode()
		require.NoError(t, err)
		request.StartTs = now
		response, err := send(ctx, client, request)
		if err != nil {
			t.Fatalf("%s: %v\n%s", recordedCase.SQL, err, c.Stores[0].Tail())
		}
		plan := relay.Plan(request)
		want, err := DecodeReply(plan, recordedCase.Reply)
		require.NoError(t, err, recordedCase.SQL)
		got, err := DecodeReply(plan, response.Data)
		if assert.Empty(t, response.OtherError, recordedCase.SQL) && assert.NoError(t, err, recordedCase.SQL) {
			assert.Equal(t, want, got, recordedCase.SQL)
		}
	}
	t.Logf("%d requests on %d keys", len(recorded.Cases), len(recorded.Data))
}

// send retries after region errors and locks, as the store may still be settling after its restart.
func send(ctx context.Context, client *txnkv.Client, request *coprocessor.Request) (*coprocessor.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var response *coprocessor.Response
	err := cluster.Poll(ctx, "a reply", func() error {
		backoffer := tikv.NewBackoffer(ctx, 10_000)
		location, err := client.GetRegionCache().LocateKey(backoffer, request.Ranges[0].Start)
		if err != nil {
			return err
		}
		reply, err := client.SendReq(backoffer, tikvrpc.NewRequest(tikvrpc.CmdCop, request), location.Region, time.Minute)
		if err != nil {
			return err
		}
		if response = reply.Resp.(*coprocessor.Response); response.RegionError != nil || response.Locked != nil {
			return fmt.Errorf("%v", response)
		}
		return nil
	})
	return response, err
}
