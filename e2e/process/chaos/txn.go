package main

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"time"

	"e2e/process/cluster"
	"e2e/process/history"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
)

const (
	maxWrites    = 4
	lockAttempts = 5
	abandonOneIn = 500 // Commits whose client gives up midway and leaves its locks to the others.
)

// mode is what a transaction asks for; the client falls back to two phases where it must.
type mode struct {
	name                         string
	pessimistic, async, onePhase bool
	fair, pipelined              bool // Only in list-append.
	asyncio                      bool // Only in Python.
}

// protocol is the mode's commit protocol, as client-go names it.
func (m mode) protocol() string {
	switch {
	case m.onePhase:
		return "1pc"
	case m.async:
		return "async_commit"
	}
	return "2pc"
}

var (
	snapshot = mode{name: "snapshot"}
	modes    = []mode{
		snapshot,
		{name: "2PC"},
		{name: "async commit", async: true},
		{name: "1PC", onePhase: true},
		{name: "pessimistic", pessimistic: true},
		{name: "pessimistic async commit", pessimistic: true, async: true},
		{name: "pessimistic 1PC", pessimistic: true, async: true, onePhase: true},
	}
)

// txn is a transaction that is under way.
type txn struct {
	*history.Txn
	load   *txnLoad
	mode   mode
	random *rand.Rand
	group  int // Where it writes if it is to commit in one phase, which takes one region.
	kv     *txnkv.KVTxn
}

func (t *txn) run() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	if t.kv, err = beginTxn(ctx, t.load.client, t.mode); err != nil {
		return err
	}
	defer t.kv.Rollback() // Does nothing after Commit.
	t.StartTS = t.kv.StartTS()
	reads, writes := t.plan()
	if err := t.read(ctx, reads); err != nil {
		return err
	}
	for _, key := range writes {
		if err := t.write(ctx, key); err != nil {
			return err
		}
	}
	return t.commit(ctx)
}

// plan draws keys; those to write come in any order, so that locks deadlock.
func (t *txn) plan() (reads, writes []string) {
	keys := t.load.keys
	if t.mode == snapshot {
		return keys, nil
	}
	other := keys[t.random.Intn(len(keys))]
	if t.mode.onePhase {
		keys = keys[t.group*registersPerGroup:][:registersPerGroup]
	}
	for _, i := range t.random.Perm(len(keys))[:1+t.random.Intn(min(maxWrites, len(keys)))] {
		writes = append(writes, keys[i])
	}
	return append([]string{other}, writes...), writes
}

func (t *txn) read(ctx context.Context, keys []string) error {
	switch n := t.random.Intn(4); n {
	case 0:
		return t.get(ctx, keys)
	case 1:
		return t.batchGet(ctx, keys)
	default:
		all := t.load.keys
		return t.scan(all[slices.Index(all, slices.Min(keys)):slices.Index(all, slices.Max(keys))+1], n == 2)
	}
}

func (t *txn) get(ctx context.Context, keys []string) error {
	for _, key := range keys {
		found, err := t.kv.Get(ctx, []byte(key))
		if err != nil && !tikverr.IsErrNotFound(err) {
			return err
		}
		t.saw("get", key, found.Value, t.StartTS)
	}
	return nil
}

func (t *txn) batchGet(ctx context.Context, keys []string) error {
	var wire [][]byte
	for _, key := range keys {
		wire = append(wire, []byte(key))
	}
	found, err := t.kv.BatchGet(ctx, wire)
	if err != nil {
		return err
	}
	for _, key := range keys {
		t.saw("batch get", key, found[key].Value, t.StartTS)
	}
	return nil
}

// scan reads keys that are neighbours.
func (t *txn) scan(keys []string, down bool) error {
	how, open, from, to := "scan", t.kv.Iter, keys[0], keys[len(keys)-1]+"\x00"
	if down {
		how, open, from, to, keys = "scan down", t.kv.IterReverse, to, from, slices.Clone(keys)
		slices.Reverse(keys)
	}
	t.kv.GetSnapshot().SetScanBatchSize(2 + t.random.Intn(8))
	found, left := map[string][]byte{}, keys
	it, err := open([]byte(from), []byte(to))
	for ; err == nil && it.Valid(); err = it.Next() {
		key := string(it.Key())
		if at := slices.Index(left, key); at >= 0 {
			found[key], left = it.Value(), left[at+1:]
		} else if !strings.HasSuffix(key, probeName) {
			t.load.record.violate("%s from %q to %q at %d: %q is out of place", how, from, to, t.StartTS, key)
		}
	}
	if err != nil {
		return err
	}
	for _, key := range keys {
		t.saw(how, key, found[key], t.StartTS)
	}
	return nil
}

func (t *txn) saw(how, key string, value []byte, ts uint64) {
	number, err := decode(value)
	if err != nil {
		t.load.record.violate("%s of %q at %d: %v", how, key, ts, err)
		return
	}
	t.Reads = append(t.Reads, history.Read{How: how, Key: key, Value: number, TS: ts})
}

func (t *txn) write(ctx context.Context, key string) (err error) {
	w := history.Write{Key: key, Value: history.Absent, ReadTS: t.StartTS}
	if t.mode.pessimistic {
		if w.ReadTS, err = t.lock(ctx, key); err != nil {
			return err
		}
	}
	if t.random.Intn(8) == 0 {
		err = t.kv.Delete([]byte(key))
	} else {
		w.Value = int(t.load.next.Add(1))
		err = t.kv.Set([]byte(key), encode(w.Value))
	}
	t.Writes = append(t.Writes, w)
	return err
}

// lock locks and reads a key.  Who waited for another's commit is told of a conflict, and asks again.
func (t *txn) lock(ctx context.Context, key string) (forUpdateTS uint64, err error) {
	for range lockAttempts {
		if forUpdateTS, err = t.load.client.GetTimestamp(ctx); err != nil {
			break
		}
		request := kv.NewLockCtx(forUpdateTS, (operationTimeout / 2).Milliseconds(), time.Now())
		request.InitReturnValues(1)
		if err = t.kv.LockKeys(ctx, request, []byte(key)); err == nil {
			found := request.Values[key]
			if !found.Exists {
				found.Value = nil
			}
			t.saw("lock", key, found.Value, forUpdateTS)
		}
		if !tikverr.IsErrWriteConflict(err) {
			break
		}
	}
	return forUpdateTS, err
}

func (t *txn) commit(ctx context.Context) error {
	if t.random.Intn(abandonOneIn) == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(t.random.Intn(10_000))*time.Microsecond)
		defer cancel()
	}
	err := t.kv.Commit(ctx)
	switch {
	case err == nil:
		t.Outcome = history.Committed
		for i := range t.Writes {
			t.Writes[i].CommitTS = t.kv.CommitTS()
		}
	// A client that runs out of time between two attempts reports a plain error, whatever the first did.
	case tikverr.IsErrorUndetermined(err), ctx.Err() != nil && !tikverr.IsErrWriteConflict(err):
		t.Outcome = history.Undetermined
	}
	return err
}

// settle finds out for each key by itself what became of an undetermined transaction.
func (t *txn) settle() error {
	ctx, cancel := context.WithTimeout(context.Background(), t.load.patience)
	defer cancel()
	for i, w := range t.Writes {
		if err := cluster.Poll(ctx, "the fate of "+w.Key, func() (err error) {
			t.Writes[i].CommitTS, err = t.fate(ctx, []byte(w.Key))
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// fate is the commit timestamp of a key, or 0.  That is final: where CheckSecondaryLocks finds nothing it
// leaves a rollback, which stops a prewrite that is still on its way.
func (t *txn) fate(ctx context.Context, key []byte) (uint64, error) {
	client, backoff := t.load.client, tikv.NewBackoffer(ctx, int(attemptTimeout.Milliseconds()))
	at, err := client.GetRegionCache().LocateKey(backoff, key)
	if err != nil {
		return 0, err
	}
	reply, err := client.SendReq(backoff, tikvrpc.NewRequest(tikvrpc.CmdCheckSecondaryLocks,
		&kvrpcpb.CheckSecondaryLocksRequest{Keys: [][]byte{key}, StartVersion: t.StartTS}), at.Region, operationTimeout)
	if err != nil {
		return 0, err
	}
	status := reply.Resp.(*kvrpcpb.CheckSecondaryLocksResponse)
	for _, lock := range status.Locks { // Nobody else may come by.
		if _, err := client.GetLockResolver().ResolveLocks(backoff, 0, []*txnkv.Lock{txnkv.NewLock(lock)}); err != nil {
			return 0, err
		}
	}
	if status.RegionError != nil || status.Error != nil || len(status.Locks) > 0 {
		return 0, fmt.Errorf("the store says %v", status)
	}
	return status.CommitTs, nil
}
