package dataset

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
)

// Txn is a Client that runs one transaction per call.  Writes take turns among two-phase, async and
// one-phase commit.
type Txn struct {
	KV *txnkv.Client
	// Snapshot, if not nil, supplies what reads use in place of a leaders' snapshot as of now.
	Snapshot func(now uint64) *txnkv.KVSnapshot
	writes   atomic.Uint64
}

// NewTxn connects to the PD members at the comma-separated addresses.
func NewTxn(pdAddrs string, api kvrpcpb.APIVersion) (*Txn, error) {
	client, err := txnkv.NewClient(strings.Split(pdAddrs, ","), txnkv.WithAPIVersion(api))
	// On a busy machine, a new PD client may cancel its own first request for a timestamp.
	if err != nil && strings.Contains(err.Error(), context.Canceled.Error()) {
		client, err = txnkv.NewClient(strings.Split(pdAddrs, ","), txnkv.WithAPIVersion(api))
	}
	if err != nil {
		return nil, err
	}
	return &Txn{KV: client}, nil
}

// write commits what body does.
func (t *Txn) write(ctx context.Context, body func(*txnkv.KVTxn) error) error {
	txn, err := t.KV.Begin()
	if err != nil {
		return err
	}
	mode := t.writes.Add(1) % 3
	txn.SetEnableAsyncCommit(mode == 1)
	txn.SetEnable1PC(mode == 2)
	if err := body(txn); err != nil {
		return errors.Join(err, txn.Rollback())
	}
	return txn.Commit(ctx)
}

func (t *Txn) Put(ctx context.Context, keys, values [][]byte) error {
	return t.write(ctx, func(txn *txnkv.KVTxn) (err error) {
		for i, key := range keys {
			err = errors.Join(err, txn.Set(key, values[i]))
		}
		return err
	})
}

func (t *Txn) Delete(ctx context.Context, keys [][]byte) error {
	return t.write(ctx, func(txn *txnkv.KVTxn) (err error) {
		for _, key := range keys {
			err = errors.Join(err, txn.Delete(key))
		}
		return err
	})
}

func (t *Txn) DeleteRange(ctx context.Context, from, to []byte) error {
	_, err := t.KV.DeleteRange(ctx, from, to, 1)
	return err
}

// CollectGarbage moves the GC safe point to now.
func (t *Txn) CollectGarbage(ctx context.Context) error {
	now, err := t.KV.GetTimestamp(ctx)
	if err == nil {
		_, err = t.KV.GC(ctx, now)
	}
	return err
}

func (t *Txn) snapshot(ctx context.Context) (*txnkv.KVSnapshot, error) {
	now, err := t.KV.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	if t.Snapshot != nil {
		return t.Snapshot(now), nil
	}
	return t.KV.GetSnapshot(now), nil
}

func (t *Txn) Get(ctx context.Context, key []byte) ([]byte, error) {
	snapshot, err := t.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	entry, err := snapshot.Get(ctx, key)
	if tikverr.IsErrNotFound(err) {
		return nil, nil
	}
	return entry.Value, err
}

func (t *Txn) BatchGet(ctx context.Context, keys [][]byte) ([][]byte, error) {
	snapshot, err := t.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	found, err := snapshot.BatchGet(ctx, keys)
	values := make([][]byte, len(keys))
	for i, key := range keys {
		values[i] = found[string(key)].Value
	}
	return values, err
}

func (t *Txn) Scan(ctx context.Context, from, to []byte, reverse bool, visit func(key, value []byte) error) error {
	snapshot, err := t.snapshot(ctx)
	if err != nil {
		return err
	}
	return ScanSnapshot(snapshot, from, to, reverse, visit)
}

// ScanSnapshot is Client.Scan at the snapshot's timestamp.
func ScanSnapshot(snapshot *txnkv.KVSnapshot, from, to []byte, reverse bool, visit func(key, value []byte) error) error {
	snapshot.SetScanBatchSize(scanPage)
	open := snapshot.Iter
	if reverse {
		open, from, to = snapshot.IterReverse, to, from
	}
	it, err := open(from, to)
	if err != nil {
		return err
	}
	defer it.Close()
	for ; err == nil && it.Valid(); err = it.Next() {
		if err := visit(it.Key(), it.Value()); err != nil {
			return err
		}
	}
	return err
}

// Swap reads the key by taking a pessimistic lock on it.
func (t *Txn) Swap(ctx context.Context, key, expected, value []byte) (held []byte, swapped bool, err error) {
	for {
		err = t.write(ctx, func(txn *txnkv.KVTxn) error {
			txn.SetPessimistic(true)
			lock := kv.NewLockCtx(txn.StartTS(), kv.LockAlwaysWait, time.Now())
			lock.InitReturnValues(1)
			if err := txn.LockKeys(ctx, lock, key); err != nil {
				return err
			}
			if held = lock.Values[string(key)].Value; len(held) == 0 {
				held = nil
			}
			if swapped = bytes.Equal(held, expected); !swapped {
				return nil
			}
			return txn.Set(key, value)
		})
		// The previous transaction on this key may still be finishing in the background.
		if !tikverr.IsErrWriteConflict(err) {
			return held, swapped, err
		}
	}
}

func (t *Txn) Close() error { return t.KV.Close() }
