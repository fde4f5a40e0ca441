package interop

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"testing"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
)

// client-java's consumer ignores errors, so its regions must not change.  Nor can it start in the first region.
func TestChangeFeed(t *testing.T) {
	consumer := install(t, "java-cdc", "org.tikv.interop.Changes")
	c, ctx := start(t, 3, cluster.NoLoadSplit+cluster.SteadyLeaders), limited(t)
	client, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V1)
	require.NoError(t, err)
	defer client.Close()
	_, err = client.KV.SplitRegions(ctx, [][]byte{[]byte("j"), []byte("k5"), []byte("m")}, false, nil)
	require.NoError(t, err)
	require.NoError(t, c.WaitReplicated(ctx, c.Stores))
	now := func() uint64 {
		ts, err := client.KV.GetTimestamp(ctx)
		require.NoError(t, err)
		return ts
	}
	// write goes through all commit protocols, and returns the rows that are expected for it.
	write := func(value string) (rows []string) {
		for i := range 9 {
			key, value := fmt.Sprint("k", i), strings.Repeat(value, 1+20*i)
			require.NoError(t, client.Put(ctx, [][]byte{[]byte(key), []byte("z")}[:1+i/5], [][]byte{[]byte(value), []byte("outside")}))
			rows = append(rows, "row COMMITTED PUT "+key+"="+value)
		}
		require.NoError(t, client.Delete(ctx, [][]byte{[]byte("k0"), []byte("k8")}))
		return append(rows, "row COMMITTED DELETE k0=", "row COMMITTED DELETE k8=")
	}
	write("before")
	from := now()
	missed := write("missed")

	cmd := consumer.command(t, c.PDAddrs(), "k", "l", fmt.Sprint(from))
	cmd.Stderr = os.Stderr
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	lines := bufio.NewScanner(output)
	receivedUpTo := func(ts uint64) (rows []string) {
		for resolved := uint64(0); resolved < ts; {
			require.True(t, lines.Scan(), "the consumer has ended after %q", rows)
			if _, err := fmt.Sscanf(lines.Text(), "resolved %d", &resolved); err != nil {
				rows = append(rows, lines.Text())
			}
		}
		return rows
	}
	require.ElementsMatch(t, missed, receivedUpTo(now()))
	live := write("live")
	require.ElementsMatch(t, live, receivedUpTo(now()))
}
