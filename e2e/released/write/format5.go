package main

import (
	"context"
	"errors"

	"e2e/process/dataset"
	"e2e/released"
)

// setPlacementRule stores a rule that the three replicas already meet.
func (w *writer) setPlacementRule(context.Context) error {
	if w.format < 5 {
		return nil
	}
	const bundle = `{"group_id":"sample","group_index":3,"group_override":true,"rules":[{"id":"racked","role":"voter","count":3,
		"label_constraints":[{"key":"rack","op":"in","values":["a"]}],"location_labels":["zone"],"isolation_level":"zone"}]}`
	w.expect(api+"config/placement-rule/sample", bundle)
	return w.post("config/placement-rule/sample", bundle)
}

// prepareFlashback finishes one flashback, and leaves the last region frozen for another.
func (w *writer) prepareFlashback(ctx context.Context) error {
	if w.format < 5 || w.txn == nil {
		return nil
	}
	keys := [][]byte{[]byte(released.FlashbackKey)}
	if err := w.txn.Put(ctx, keys, keys); err != nil {
		return err
	}
	if _, err := w.txn.Get(ctx, keys[0]); err != nil { // Resolves its lock.
		return err
	}
	version, err := w.txn.KV.GetTimestamp(ctx)
	f := &dataset.Flashback{From: keys[0], To: released.End(released.FlashbackKey), Version: version}
	w.Flashback = f
	return errors.Join(err, w.txn.Delete(ctx, keys), w.txn.PrepareFlashback(ctx, f), w.txn.FinishFlashback(ctx, f),
		w.txn.Delete(ctx, keys), w.txn.PrepareFlashback(ctx, f))
}
