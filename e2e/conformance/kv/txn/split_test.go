package txn

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"testing"
	"time"

	"e2e/conformance/internal/kvtest"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
)

// A boundary between two versions of a key would hide them from readers, so the store cuts the
// timestamp off a split key.
func TestSplitAmongTheVersionsOfAKey(t *testing.T) {
	splits := map[string]func(s *kvtest.Suite, key, at []byte){
		"ByAClient": func(s *kvtest.Suite, key, at []byte) {
			kvtest.Call(s, key, func(c *kvtest.StoreClient, rc *kvrpcpb.Context, ctx context.Context) (*kvrpcpb.SplitRegionResponse, error) {
				return c.SplitRegion(ctx, &kvrpcpb.SplitRegionRequest{Context: rc, SplitKeys: [][]byte{at}, IsRawKv: true})
			})
		},
		"ByPD": func(s *kvtest.Suite, key, at []byte) {
			s.Operator(map[string]any{
				"name": "split-region", "region_id": s.Settled(key).Meta.Id, "policy": "usekey", "keys": []string{hex.EncodeToString(at)},
			})
		},
	}
	for name, split := range splits {
		t.Run(name, func(t *testing.T) {
			s := kvtest.NewTxn(t)
			key := s.Key("a")
			_, commit := s.Write(kvtest.Put(key, "1"))
			split(s, key, binary.BigEndian.AppendUint64(s.EncodeKey(key), ^commit))
			s.Eventually(func() bool { return bytes.Equal(s.Region(key).Meta.StartKey, s.EncodeKey(key)) },
				kvtest.Timeout, 50*time.Millisecond, "the region must begin at the key")
			s.MustGet(key, s.TS(), "1")
		})
	}
}
