package dataset

import (
	"context"
	"slices"
	"strings"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/rawkv"
)

// Raw is a Client on the raw API.
type Raw struct {
	KV *rawkv.Client
	// TTLSeconds is the lifetime of what Put writes; 0 for no expiry.
	TTLSeconds uint64
	// ScanPage is the number of pairs that one scan request asks for.
	ScanPage int
}

// NewRaw connects to the PD members at the comma-separated addresses.
func NewRaw(pdAddrs string, api kvrpcpb.APIVersion) (*Raw, error) {
	kv, err := rawkv.NewClientWithOpts(context.Background(), strings.Split(pdAddrs, ","), rawkv.WithAPIVersion(api))
	if err != nil {
		return nil, err
	}
	return &Raw{KV: kv.SetAtomicForCAS(true), ScanPage: scanPage}, nil
}

func (r *Raw) Put(ctx context.Context, keys, values [][]byte) error {
	if r.TTLSeconds == 0 {
		return r.KV.BatchPut(ctx, keys, values)
	}
	return r.KV.BatchPutWithTTL(ctx, keys, values, slices.Repeat([]uint64{r.TTLSeconds}, len(keys)))
}

func (r *Raw) Delete(ctx context.Context, keys [][]byte) error { return r.KV.BatchDelete(ctx, keys) }

func (r *Raw) DeleteRange(ctx context.Context, from, to []byte) error {
	return r.KV.DeleteRange(ctx, from, to)
}

func (r *Raw) Get(ctx context.Context, key []byte) ([]byte, error) { return r.KV.Get(ctx, key) }

func (r *Raw) BatchGet(ctx context.Context, keys [][]byte) ([][]byte, error) {
	return r.KV.BatchGet(ctx, keys)
}

func (r *Raw) Scan(ctx context.Context, from, to []byte, reverse bool, visit func(key, value []byte) error) error {
	for {
		var keys, values [][]byte
		var err error
		if reverse {
			keys, values, err = r.KV.ReverseScan(ctx, to, from, r.ScanPage)
		} else {
			keys, values, err = r.KV.Scan(ctx, from, to, r.ScanPage)
		}
		if err != nil {
			return err
		}
		for i, key := range keys {
			if err := visit(key, values[i]); err != nil {
				return err
			}
		}
		if len(keys) < r.ScanPage {
			return nil
		}
		if last := keys[len(keys)-1]; reverse {
			to = last
		} else {
			from = append(slices.Clone(last), 0)
		}
	}
}

func (r *Raw) Swap(ctx context.Context, key, expected, value []byte) ([]byte, bool, error) {
	return r.KV.CompareAndSwap(ctx, key, expected, value)
}

func (r *Raw) Close() error { return r.KV.Close() }
