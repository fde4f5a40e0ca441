package dataset

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// Flashback returns [From, To) to its state at Version, by the calls that TiDB makes.
type Flashback struct {
	From, To         []byte
	Version, StartTS uint64
}

// PrepareFlashback freezes the regions of the range, and sets f.StartTS.
func (t *Txn) PrepareFlashback(ctx context.Context, f *Flashback) (err error) {
	if f.StartTS, err = t.KV.GetTimestamp(ctx); err != nil {
		return err
	}
	from, to := t.wireRange(f)
	return t.sendToRegions(ctx, f, tikvrpc.CmdPrepareFlashbackToVersion,
		&kvrpcpb.PrepareFlashbackToVersionRequest{StartKey: from, EndKey: to, Version: f.Version, StartTs: f.StartTS})
}

// FinishFlashback commits the old values, and thaws the regions.
func (t *Txn) FinishFlashback(ctx context.Context, f *Flashback) error {
	commitTS, err := t.KV.GetTimestamp(ctx)
	if err != nil {
		return err
	}
	from, to := t.wireRange(f)
	return t.sendToRegions(ctx, f, tikvrpc.CmdFlashbackToVersion,
		&kvrpcpb.FlashbackToVersionRequest{StartKey: from, EndKey: to, Version: f.Version, StartTs: f.StartTS, CommitTs: commitTS})
}

// wireRange adds the keyspace's prefix, which client-go leaves out of these two requests.
func (t *Txn) wireRange(f *Flashback) (from, to []byte) {
	return t.KV.GetPDClient().(*tikv.CodecPDClient).GetCodec().EncodeRange(f.From, f.To)
}

func (t *Txn) sendToRegions(ctx context.Context, f *Flashback, command tikvrpc.CmdType, request any) error {
	backoff := tikv.NewBackofferWithVars(ctx, 60_000, nil)
	for key := f.From; len(key) > 0 && bytes.Compare(key, f.To) < 0; {
		place, err := t.KV.GetRegionCache().LocateKey(backoff, key)
		if err != nil {
			return err
		}
		reply, err := t.KV.SendReq(backoff, tikvrpc.NewRequest(command, request), place.Region, time.Minute)
		if err != nil {
			return err
		}
		if regionError, _ := reply.GetRegionError(); regionError != nil {
			if err := backoff.Backoff(tikv.BoRegionMiss(), errors.New(regionError.String())); err != nil {
				return err
			}
			continue
		}
		if refusal := reply.Resp.(interface{ GetError() string }).GetError(); refusal != "" {
			return errors.New(refusal)
		}
		key = place.EndKey
	}
	return nil
}
