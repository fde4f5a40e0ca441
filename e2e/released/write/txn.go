package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"e2e/process/cluster"
	"e2e/released"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// commit writes through the client; a nil value deletes.  The protocols take turns.
func (w *writer) commit(ctx context.Context, changes map[string]*string) error {
	txn, err := w.txn.KV.Begin()
	if err != nil {
		return err
	}
	turn := len(w.Txn.Versions) % 3
	txn.SetEnableAsyncCommit(turn == 1)
	txn.SetEnable1PC(turn == 2)
	for key, value := range changes {
		if value == nil {
			err = errors.Join(err, txn.Delete([]byte(key)))
		} else {
			err = errors.Join(err, txn.Set([]byte(key), []byte(*value)))
		}
	}
	if err = errors.Join(err, txn.Commit(ctx)); err != nil {
		return err
	}
	for key, value := range changes {
		w.Txn.Versions = append(w.Txn.Versions, released.Version{Key: key, Value: value, CommitTS: txn.CommitTS()})
	}
	return nil
}

func (w *writer) putTxnRows(ctx context.Context, prefix, write string) error {
	changes := map[string]*string{}
	for row, length := range lengths {
		key := fmt.Sprint(prefix, row)
		changes[key] = text(key, write, length)
	}
	return w.commit(ctx, changes)
}

func (w *writer) collectGarbage(ctx context.Context) (err error) {
	if w.txn == nil {
		return nil
	}
	if w.Txn.SafePoint, err = w.txn.KV.GetTimestamp(ctx); err == nil {
		_, err = w.txn.KV.GC(ctx, w.Txn.SafePoint)
	}
	return err
}

func (w *writer) writeTxnLayer(ctx context.Context, layer string) error {
	older := func(n int) string { return fmt.Sprintf("%s%02d/", released.TxnPrefix, layerGroups[layer]+n) }
	return errors.Join(
		w.putTxnRows(ctx, older(0), layer+"-first"),
		w.putTxnRows(ctx, older(0), layer+"-second"),
		w.commit(ctx, map[string]*string{older(0) + "0": nil, older(1) + "3": nil}),
		w.deleteTxnRange(ctx, older(2)+"1", older(2)+"3"),
		w.abandonTransactions(ctx, layer),
		w.abandonFormat2Transactions(ctx, layer),
		w.awaitCommits(ctx))
}

// deleteTxnRange removes all versions.
func (w *writer) deleteTxnRange(ctx context.Context, from, to string) error {
	for i, version := range w.Txn.Versions {
		if version.Key >= from && version.Key < to {
			w.Txn.Versions[i].Value = nil
		}
	}
	return w.txn.DeleteRange(ctx, []byte(from), []byte(to))
}

// awaitCommits waits for the secondary keys that the client commits in the background.
func (w *writer) awaitCommits(ctx context.Context) error {
	return cluster.Poll(ctx, "background commits", func() error {
		locks, err := released.ScanLocks(ctx, w.txn.KV)
		// A store adds a pipelined transaction's age to its TTL.
		alive := func(lock released.Lock) bool {
			return lock.TTL != abandonedTTL && !strings.Contains(lock.Key, "-flushed")
		}
		if at := slices.IndexFunc(locks, alive); at >= 0 {
			return fmt.Errorf("%+v", locks[at])
		}
		return err
	})
}

func (w *writer) recordLocks(ctx context.Context) (err error) {
	if w.txn != nil {
		w.Txn.Locks, err = released.ScanLocks(ctx, w.txn.KV)
	}
	return err
}

// abandonTransactions stops one transaction at each stage of each protocol.
func (w *writer) abandonTransactions(ctx context.Context, layer string) (err error) {
	for name, steps := range map[string]func(*manual){
		"prewritten":        func(t *manual) { t.prewrite(t.mutations) },
		"primary-committed": func(t *manual) { t.prewrite(t.mutations); t.commit(t.mutations[:1]) },
		"committed":         func(t *manual) { t.prewrite(t.mutations); t.commit(t.mutations) },
		"rolled-back":       func(t *manual) { t.prewrite(t.mutations[:3]); t.rollBack() },

		"pessimistic-locked":     func(t *manual) { t.lock() },
		"pessimistic-prewritten": func(t *manual) { t.lock(); t.prewrite(t.mutations) },
		"pessimistic-committed":  func(t *manual) { t.lock(); t.prewrite(t.mutations); t.commit(t.mutations[:1]) },

		"async-incomplete": func(t *manual) { t.async = true; t.prewrite(t.mutations[:3]) },
		"async-complete":   func(t *manual) { t.async = true; t.prewrite(t.mutations); t.recordVersions(t.minCommitTS) },
	} {
		t := w.begin(ctx, layer+"-"+name)
		steps(t)
		if t.err != nil {
			err = errors.Join(err, fmt.Errorf("transaction %s: %w", name, t.err))
		}
	}
	return err
}

// abandonedTTL, in milliseconds, has passed by the time that anybody opens the sample.
const abandonedTTL = 1

// manual is a transaction that is driven request by request.  After an error its steps do nothing.
type manual struct {
	w   *writer
	ctx context.Context
	err error

	mutations          []*kvrpcpb.Mutation // The first is the primary.
	pessimistic, async bool
	startTS            uint64
	minCommitTS        uint64
}

// begin plans one mutation of each kind, over two regions, on keys that have a value already.
func (w *writer) begin(ctx context.Context, name string) *manual {
	t := &manual{w: w, ctx: ctx}
	before := map[string]*string{}
	for i, plan := range []struct {
		op     kvrpcpb.Op
		length int
	}{{kvrpcpb.Op_Put, 30}, {kvrpcpb.Op_Put, 1000}, {kvrpcpb.Op_Del, 0}, {kvrpcpb.Op_Lock, 0}, {kvrpcpb.Op_Put, 40}} {
		key := fmt.Sprintf("%s%d-%s/%d", released.TxnPrefix, 2*(i%2), name, i)
		before[key] = text(key, "before", 30)
		t.mutations = append(t.mutations, &kvrpcpb.Mutation{Op: plan.op, Key: []byte(key), Value: []byte(*text(key, "after", plan.length))})
	}
	t.err = errors.Join(w.commit(ctx, before), w.awaitCommits(ctx))
	t.startTS = t.timestamp()
	return t
}

func (t *manual) timestamp() uint64 {
	ts, err := t.w.txn.KV.GetTimestamp(t.ctx)
	t.err = errors.Join(t.err, err)
	return ts
}

func (t *manual) send(key []byte, command tikvrpc.CmdType, request any) (reply any) {
	if t.err != nil {
		return nil
	}
	reply, t.err = released.Send(t.ctx, t.w.txn.KV, key, command, request)
	if r, ok := reply.(interface{ GetError() *kvrpcpb.KeyError }); ok && r.GetError() != nil {
		t.err = errors.New(r.GetError().String())
	}
	if r, ok := reply.(interface{ GetErrors() []*kvrpcpb.KeyError }); ok && len(r.GetErrors()) > 0 {
		t.err = errors.New(r.GetErrors()[0].String())
	}
	return reply
}

func (t *manual) lock() {
	t.pessimistic = true
	for _, m := range t.mutations {
		t.send(m.Key, tikvrpc.CmdPessimisticLock, &kvrpcpb.PessimisticLockRequest{
			Mutations:   []*kvrpcpb.Mutation{{Op: kvrpcpb.Op_PessimisticLock, Key: m.Key}},
			PrimaryLock: t.mutations[0].Key, StartVersion: t.startTS, ForUpdateTs: t.startTS, LockTtl: abandonedTTL})
	}
}

func (t *manual) prewrite(mutations []*kvrpcpb.Mutation) {
	for i, m := range mutations {
		request := &kvrpcpb.PrewriteRequest{Mutations: []*kvrpcpb.Mutation{m}, PrimaryLock: t.mutations[0].Key,
			StartVersion: t.startTS, MinCommitTs: t.startTS + 1, LockTtl: abandonedTTL, TxnSize: uint64(len(t.mutations)),
			UseAsyncCommit: t.async}
		if t.pessimistic {
			request.ForUpdateTs = t.startTS
			request.PessimisticActions = []kvrpcpb.PrewriteRequest_PessimisticAction{kvrpcpb.PrewriteRequest_DO_PESSIMISTIC_CHECK}
		}
		if t.async && i == 0 {
			for _, secondary := range t.mutations[1:] {
				request.Secondaries = append(request.Secondaries, secondary.Key)
			}
		}
		reply, _ := t.send(m.Key, tikvrpc.CmdPrewrite, request).(*kvrpcpb.PrewriteResponse)
		if t.async && t.err == nil && reply.MinCommitTs == 0 {
			t.err = errors.New("the store fell back from async commit")
		}
		t.minCommitTS = max(t.minCommitTS, reply.GetMinCommitTs())
	}
}

func (t *manual) commit(mutations []*kvrpcpb.Mutation) {
	commitTS := t.timestamp()
	for _, m := range mutations {
		t.send(m.Key, tikvrpc.CmdCommit, &kvrpcpb.CommitRequest{Keys: [][]byte{m.Key}, StartVersion: t.startTS, CommitVersion: commitTS})
	}
	t.recordVersions(commitTS)
}

func (t *manual) recordVersions(commitTS uint64) {
	for _, m := range t.mutations {
		version := released.Version{Key: string(m.Key), CommitTS: commitTS}
		if m.Op == kvrpcpb.Op_Put {
			version.Value = new(string(m.Value))
		}
		if m.Op != kvrpcpb.Op_Lock {
			t.w.Txn.Versions = append(t.w.Txn.Versions, version)
		}
	}
}

// rollBack rolls back all keys, whether they were prewritten or not.
func (t *manual) rollBack() {
	for _, m := range t.mutations {
		t.send(m.Key, tikvrpc.CmdBatchRollback, &kvrpcpb.BatchRollbackRequest{Keys: [][]byte{m.Key}, StartVersion: t.startTS})
		t.w.Txn.Rollbacks = append(t.w.Txn.Rollbacks, released.Rollback{Key: string(m.Key), StartTS: t.startTS})
	}
}
