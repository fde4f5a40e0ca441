package process

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
)

// TestGarbageGoes moves the safe point as docs/operate/deleting-data.md says, and sees the stores follow.
func TestGarbageGoes(t *testing.T) {
	client, err := txnkv.NewClient(strings.Split(start(t, 1, 3).PDAddrs(), ","))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	key := []byte("hello")
	var safePoint uint64
	for _, value := range []string{"1", "2", "3", "4"} {
		txn, err := client.Begin()
		if err == nil {
			err = errors.Join(txn.Set(key, []byte(value)), txn.Commit(t.Context()))
		}
		if err != nil {
			t.Fatal(err)
		}
		safePoint = txn.StartTS()
	}
	if _, err := client.GC(t.Context(), safePoint); err != nil {
		t.Fatal(err)
	}
	await(t, "only what the safe point sees, and what is newer", func() bool {
		return versions(t, client, key) == "43"
	})
}

// versions are all values that the leader keeps of a key, newest first; "" when it cannot be asked.
func versions(t *testing.T, client *txnkv.Client, key []byte) (values string) {
	backoff := tikv.NewBackofferWithVars(t.Context(), 5000, nil)
	place, err := client.GetRegionCache().LocateKey(backoff, key)
	if err != nil {
		return ""
	}
	request := tikvrpc.NewRequest(tikvrpc.CmdMvccGetByKey, &kvrpcpb.MvccGetByKeyRequest{Key: key})
	reply, err := client.SendReq(backoff, request, place.Region, 5*time.Second)
	if err != nil {
		return ""
	}
	for _, write := range reply.Resp.(*kvrpcpb.MvccGetByKeyResponse).GetInfo().GetWrites() {
		values += string(write.ShortValue)
	}
	return values
}
