package main

import (
	"context"
	"errors"
	"fmt"

	"e2e/released"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// configureGC leaves the records that format version 2 added to PD: the GC lifetime, and a keyspace with
// its own safe points.
func (w *writer) configureGC(ctx context.Context) error {
	if w.format < 2 || w.API != kvrpcpb.APIVersion_V2 {
		return nil
	}
	id, status, err := released.CreateGCKeyspace(ctx, w.c, w.raw.KV.GetPDClient(), "audit")
	w.expect(released.GCStatusPath, "%s", status)
	w.expect("/pd/api/v2/keyspaces/audit", `{"id":%d,"config":{"gc_management_type":"keyspace_level"}}`, id)
	w.expect(api+"config", `{"gc":{"lifetime":%q}}`, released.CenturyLifetime)
	return errors.Join(err, w.post("gc/lifetime", `{"lifetime":%q}`, released.CenturyLifetime))
}

// abandonFormat2Transactions leaves the records that format version 2 added: flushed and shared locks.
// It skips API V2, because client-go does not add the keyspace prefix to the keys of a flush.
func (w *writer) abandonFormat2Transactions(ctx context.Context, layer string) error {
	if w.format < 2 || w.API == kvrpcpb.APIVersion_V2 {
		return nil
	}
	flushed, committed := w.begin(ctx, layer+"-flushed"), w.begin(ctx, layer+"-flushed-committed")
	flushed.flushTwice()
	committed.flushTwice()
	committed.commit(committed.mutations[:1])
	for _, m := range committed.mutations[1:] {
		w.Txn.Flushed = append(w.Txn.Flushed,
			released.Lock{Key: string(m.Key), Primary: string(committed.mutations[0].Key), StartTS: committed.startTS})
	}
	return errors.Join(flushed.err, committed.err, w.abandonSharedLocks(ctx, layer))
}

// abandonSharedLocks leaves two keys with a holder at each stage.  The second lock is shrink-only.
func (w *writer) abandonSharedLocks(ctx context.Context, layer string) error {
	keys := []string{fmt.Sprintf("%s0-%s-shared", released.TxnPrefix, layer), fmt.Sprintf("%s2-%s-shared", released.TxnPrefix, layer)}
	err := w.commit(ctx, map[string]*string{keys[0]: text(keys[0], "before", 30), keys[1]: text(keys[1], "before", 300)})
	locked, prewritten, committed := w.begin(ctx, layer+"-share-locked"), w.begin(ctx, layer+"-share-prewritten"),
		w.begin(ctx, layer+"-share-committed")
	for _, t := range []*manual{locked, prewritten, committed} {
		t.lock()
		for _, key := range keys {
			t.share([]byte(key))
			if t != locked {
				t.prewrite([]*kvrpcpb.Mutation{{Op: kvrpcpb.Op_SharedLock, Key: []byte(key)}})
			}
		}
	}
	prewritten.prewrite(prewritten.mutations)
	committed.prewrite(committed.mutations)
	committed.commit(committed.mutations[:1])

	key, writerTS := []byte(keys[1]), locked.timestamp()
	reply, sendErr := released.Send(ctx, w.txn.KV, key, tikvrpc.CmdPessimisticLock, &kvrpcpb.PessimisticLockRequest{
		Mutations:   []*kvrpcpb.Mutation{{Op: kvrpcpb.Op_PessimisticLock, Key: key}},
		PrimaryLock: key, StartVersion: writerTS, ForUpdateTs: writerTS, WaitTimeout: 1})
	if sendErr == nil && len(reply.(*kvrpcpb.PessimisticLockResponse).Errors) == 0 {
		sendErr = errors.New("a writer got a key that others share")
	}
	return errors.Join(err, sendErr, locked.err, prewritten.err, committed.err)
}

// flushTwice writes a long value to every key, and then the planned mutations over those.
func (t *manual) flushTwice() {
	for _, planned := range t.mutations {
		flushes := []*kvrpcpb.Mutation{{Key: planned.Key, Value: []byte(*text(string(planned.Key), "overwritten", 400))}, planned}
		if planned.Op == kvrpcpb.Op_Lock { // It would not undo the first value.
			flushes[0] = planned
		}
		for i, m := range flushes {
			t.send(m.Key, tikvrpc.CmdFlush, &kvrpcpb.FlushRequest{Mutations: []*kvrpcpb.Mutation{m},
				PrimaryKey: t.mutations[0].Key, StartTs: t.startTS, Generation: uint64(i + 1), LockTtl: abandonedTTL})
		}
	}
}

func (t *manual) share(key []byte) {
	t.send(key, tikvrpc.CmdPessimisticLock, &kvrpcpb.PessimisticLockRequest{
		Mutations:   []*kvrpcpb.Mutation{{Op: kvrpcpb.Op_SharedPessimisticLock, Key: key}},
		PrimaryLock: t.mutations[0].Key, StartVersion: t.startTS, ForUpdateTs: t.startTS, LockTtl: abandonedTTL})
}
