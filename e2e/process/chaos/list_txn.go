package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"strconv"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

const (
	maxListSteps = 6
	// A stored list is its elements, 8 bytes each.  Past 31 of them it no longer fits into the commit record.
	elementBytes = 8
)

// The outcomes, as the history file spells them.
const (
	outcomeCommitted = "committed"
	outcomeFailed    = "failed"
	outcomeUnknown   = "unknown"
)

var listModes = []mode{
	snapshot,
	{name: "optimistic 2PC"},
	{name: "optimistic async commit", async: true},
	{name: "optimistic 1PC", onePhase: true},
	{name: "pessimistic 2PC", pessimistic: true},
	{name: "pessimistic async commit", pessimistic: true, async: true},
	{name: "pessimistic 1PC", pessimistic: true, async: true, onePhase: true},
	{name: "fair locking 2PC", pessimistic: true, fair: true},
	{name: "fair locking async commit", pessimistic: true, fair: true, async: true},
	{name: "fair locking 1PC", pessimistic: true, fair: true, async: true, onePhase: true},
	{name: "pipelined", pipelined: true},
}

// listOp is a step of a transaction: 'r' read, 'l' read with a lock, or 'a' appended.
type listOp struct {
	kind     byte
	key      int
	value    []byte // The list that was read, or the element.
	ownWrite bool   // A read of a key that the transaction had appended to.
}

// listTxn is one attempt at a list-append transaction.
type listTxn struct {
	client *mortalClient
	mode   mode
	random *rand.Rand
	keys   []*listKey // To choose from.
	dies   bool       // The client dies during the commit, or just after it.

	kv       *txnkv.KVTxn
	locked   map[*listKey][]byte // The values that pessimistic locks returned.
	appended map[*listKey]bool
	ops      []listOp
	outcome  string
	fellBack bool // It committed by a slower protocol than the mode's.
}

func (t *listTxn) run(steps func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	if t.kv, err = beginTxn(ctx, t.client.Client, t.mode); err != nil {
		return err
	}
	defer t.kv.Rollback() // Does nothing after Commit.
	t.locked, t.appended, t.outcome = map[*listKey][]byte{}, map[*listKey]bool{}, outcomeFailed
	if err := steps(ctx); err != nil {
		return err
	}
	return t.commit(ctx)
}

func (t *listTxn) readAll(ctx context.Context) error { return t.batchGet(ctx, t.keys) }

func (t *listTxn) randomSteps(ctx context.Context) (err error) {
	steps := 1 + t.random.Intn(maxListSteps)
	for step := 0; step < steps && err == nil; step++ {
		key := t.keys[t.random.Intn(len(t.keys))]
		switch choice := t.random.Intn(10); {
		case t.mode == snapshot && choice < 3:
			err = t.readAll(ctx)
		case t.mode == snapshot || choice < 4:
			err = t.read(ctx, key)
		case choice < 5 && !t.mode.pipelined:
			_, err = t.lockingRead(ctx, key)
		default:
			err = t.append(ctx, key)
		}
	}
	return err
}

func (t *listTxn) saw(kind byte, key *listKey, value []byte) {
	t.ops = append(t.ops, listOp{kind, key.number, value, t.appended[key]})
}

func (t *listTxn) read(ctx context.Context, key *listKey) (err error) {
	switch choice := t.random.Intn(4); {
	case choice == 0:
		return t.batchGet(ctx, []*listKey{key, t.keys[t.random.Intn(len(t.keys))]})
	case choice == 1 && !t.mode.pipelined: // A pipelined transaction has no iterators.
		return t.scan(key)
	}
	_, err = t.get(ctx, 'r', key)
	return err
}

func (t *listTxn) get(ctx context.Context, kind byte, key *listKey) ([]byte, error) {
	found, err := t.kv.Get(ctx, key.name)
	if err != nil && !tikverr.IsErrNotFound(err) {
		return nil, err
	}
	t.saw(kind, key, found.Value)
	return found.Value, nil
}

func (t *listTxn) batchGet(ctx context.Context, keys []*listKey) error {
	var names [][]byte
	for _, key := range keys {
		names = append(names, key.name)
	}
	found, err := t.kv.BatchGet(ctx, names)
	if err != nil {
		return err
	}
	for _, key := range keys {
		t.saw('r', key, found[string(key.name)].Value)
	}
	return nil
}

// scan reads a range that holds only the key, in either direction.
func (t *listTxn) scan(key *listKey) error {
	open, from, to := t.kv.Iter, key.name, kv.NextKey(key.name)
	if t.random.Intn(2) == 0 {
		open, from, to = t.kv.IterReverse, to, from
	}
	it, err := open(from, to)
	if err != nil {
		return err
	}
	defer it.Close()
	var value []byte
	if it.Valid() {
		value = it.Value()
	}
	t.saw('r', key, value)
	return nil
}

func (t *listTxn) lockingRead(ctx context.Context, key *listKey) (value []byte, err error) {
	if t.appended[key] {
		return t.get(ctx, 'l', key)
	}
	if !t.mode.pessimistic { // The lock is only a conflict check at the commit.
		if err := t.kv.LockKeys(ctx, kv.NewLockCtx(0, kv.LockNoWait, time.Now()), key.name); err != nil {
			return nil, err
		}
		return t.get(ctx, 'l', key)
	}
	if value, ok := t.locked[key]; ok {
		return value, nil
	}
	if value, err = t.lock(ctx, key); err == nil {
		t.locked[key] = value
		t.saw('l', key, value)
	}
	return value, err
}

// lock takes a pessimistic lock as a statement in TiDB does: after a conflict it asks again with a newer
// timestamp.  With fair locking it already holds the lock by then.
func (t *listTxn) lock(ctx context.Context, key *listKey) (value []byte, err error) {
	if t.mode.fair {
		t.kv.StartAggressiveLocking()
		defer func() {
			if err == nil {
				t.kv.DoneAggressiveLocking(ctx)
			} else {
				t.kv.CancelAggressiveLocking(ctx)
			}
		}()
	}
	for range lockAttempts {
		forUpdateTS, err := t.client.GetTimestamp(ctx)
		if err != nil {
			return nil, err
		}
		request := kv.NewLockCtx(forUpdateTS, (operationTimeout / 2).Milliseconds(), time.Now())
		request.InitReturnValues(1)
		if err := t.kv.LockKeys(ctx, request, key.name); err != nil && !tikverr.IsErrWriteConflict(err) {
			return nil, err
		} else if found := request.Values[string(key.name)]; err == nil && found.LockedWithConflictTS == 0 {
			return found.Value, nil
		}
		if t.mode.fair {
			t.kv.RetryAggressiveLocking(ctx)
		}
	}
	return nil, errTooManyConflicts
}

var errTooManyConflicts = errors.New("every attempt to lock met a write conflict")

func (t *listTxn) append(ctx context.Context, key *listKey) (err error) {
	var list []byte
	if t.mode.pessimistic {
		list, err = t.lockingRead(ctx, key)
	} else {
		list, err = t.get(ctx, 'r', key)
	}
	if err != nil {
		return err
	}
	element := binary.BigEndian.AppendUint64(nil, key.lastElement.Add(1))
	t.ops, t.appended[key] = append(t.ops, listOp{kind: 'a', key: key.number, value: element}), true
	if err := t.kv.Set(key.name, append(list[:len(list):len(list)], element...)); err != nil {
		return err
	}
	if !t.mode.pipelined || t.random.Intn(3) == 0 {
		return nil
	}
	// client-go would flush only after megabytes.  From now on reads of the key go to the store's lock.
	if _, err := t.kv.GetMemBuffer().Flush(true); err != nil {
		return err
	}
	return t.kv.GetMemBuffer().FlushWait()
}

func (t *listTxn) commit(ctx context.Context) error {
	t.kv.SetCommitCallback(func(text string, _ error) {
		var info transaction.TxnInfo
		t.fellBack = json.Unmarshal([]byte(text), &info) != nil || info.TxnCommitMode != t.mode.protocol()
	})
	if t.dies && len(t.appended) > 0 {
		t.client.life.doomed.Store(true)
		defer t.client.life.dead.Store(true)
	}
	err := t.kv.Commit(ctx)
	switch {
	case err == nil:
		t.outcome = outcomeCommitted
	case tikverr.IsErrorUndetermined(err), t.client.life.dead.Load():
		t.outcome = outcomeUnknown
	// client-go reports a plain error if time runs out between two attempts, whatever the first did, and
	// whenever the reply to a pipelined commit is lost.
	case (ctx.Err() != nil || t.mode.pipelined) && !tikverr.IsErrWriteConflict(err):
		t.outcome = outcomeUnknown
	}
	return err
}

// line is the transaction in the form of e2e/sim/checkers/list_append_text.h.
func (t *listTxn) line(id uint64, call, done int64) ([]byte, error) {
	locking := "optimistic"
	if t.mode.pessimistic {
		locking = "pessimistic"
	}
	line := fmt.Appendf(nil, "%d %d %d %s %s", id, call, done, t.outcome, locking)
	for _, op := range t.ops {
		// A pipelined transaction that others have rolled back no longer finds what it flushed.
		if op.ownWrite && t.mode.pipelined && t.outcome != outcomeCommitted {
			continue
		}
		if len(op.value)%elementBytes != 0 {
			return nil, fmt.Errorf("transaction %d read %d bytes from key %d, which is not a list", id, len(op.value), op.key)
		}
		line = fmt.Appendf(line, " %c:%d:", op.kind, op.key)
		for at := 0; at < len(op.value); at += elementBytes {
			if at > 0 {
				line = append(line, ',')
			}
			line = strconv.AppendUint(line, binary.BigEndian.Uint64(op.value[at:]), 10)
		}
	}
	return fmt.Appendf(line, " # %s\n", t.mode.name), nil
}
