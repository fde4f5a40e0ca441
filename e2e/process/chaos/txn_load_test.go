package main

import (
	"testing"

	"github.com/pingcap/kvproto/pkg/errorpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/tikvrpc"
)

func TestForbiddenErrorsAreFoundAnywhereInAnAnswer(t *testing.T) {
	for text, want := range map[string]bool{"DefaultNotFound": true, "Flush is not supported": true, "TxnLockNotFound": false} {
		e := &kvrpcpb.KeyError{Abort: text}
		for _, reply := range []any{
			&kvrpcpb.GetResponse{Error: e},
			&kvrpcpb.PrewriteResponse{Errors: []*kvrpcpb.KeyError{e}},
			&kvrpcpb.ScanResponse{Pairs: []*kvrpcpb.KvPair{{}, {Error: e}}},
			&kvrpcpb.CommitResponse{RegionError: &errorpb.Error{Message: text}},
		} {
			if got := forbidden.MatchString(errorsOf(&tikvrpc.Response{Resp: reply}, nil)); got != want {
				t.Errorf("%T %v: forbidden is %t", reply, reply, got)
			}
		}
	}
}
