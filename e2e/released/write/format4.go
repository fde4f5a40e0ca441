package main

import (
	"context"
	"errors"

	"e2e/process/cluster"
	"e2e/released"

	"github.com/tikv/client-go/v2/util/codec"
)

// killThirdStoreInMerge leaves that store with a frozen source and a prepared target, and the others
// with the finished merge.  The second store's vote is held back until then.  API V1 only.
func (w *writer) killThirdStoreInMerge(ctx context.Context) error {
	const border = released.RawPrefix + "12"
	source := string(codec.EncodeBytes(nil, []byte(released.RawPrefix+"11")))
	target := string(codec.EncodeBytes(nil, []byte(border)))
	if err := errors.Join(w.split(border)(ctx), w.putRawRows(ctx, "default", released.RawPrefix+"11/", "merged"),
		w.c.WaitReplicated(ctx, w.c.Stores), w.c.LeadAll(ctx, w.c.Stores[0])); err != nil {
		return err
	}
	w.c.Stores[1].Pause()
	if err := w.c.OrderMerge(source, target); err != nil {
		return err
	}
	// A vote follows the prepare within a Raft tick.
	polls := 0
	err := cluster.Poll(ctx, "the third store's vote", func() error {
		prepared, err := w.c.Metric(w.c.Stores[2], cluster.MergesPrepared)
		if polls += int(prepared); polls < 5 {
			return errors.Join(err, errors.New("not yet"))
		}
		return nil
	})
	w.c.Stores[2].Kill()
	w.c.Stores[1].Resume()
	return errors.Join(err, w.c.Merge(ctx, source, target))
}
