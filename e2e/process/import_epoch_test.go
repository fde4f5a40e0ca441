package process

import (
	"fmt"
	"testing"

	sst "github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestImportStopsALargeUploadAfterASplit(t *testing.T) {
	c := startImportCluster(t)
	upload := func() error {
		messages, ts := []*sst.WriteRequest{metaMessage(c.newMeta())}, c.now(t)
		for i := range 100 {
			messages = append(messages, batchMessage(ts, &sst.Pair{Key: fmt.Appendf(nil, "k%03d", i), Value: make([]byte, 64<<10)}))
		}
		_, err := c.write(t, 0, messages...)
		return err
	}
	require.NoError(t, upload())
	staged := c.stagedFiles()
	_, err := c.txn.SplitRegions(t.Context(), [][]byte{[]byte("m")}, false, nil)
	require.NoError(t, err)

	err = upload()
	require.ErrorContains(t, err, "RequestTooOld")
	require.Equal(t, codes.Unknown, status.Code(err), "a code on which TiDB retries")
	require.Equal(t, staged, c.stagedFiles())
}
