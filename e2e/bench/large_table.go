package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"e2e/process/cluster"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
)

// The conditions under which TiKV was measured.
const (
	largeRows          = 4_000_000
	largeTxnValueBytes = 200
	largeRawValueBytes = 2048
	loadClients        = 8
	loadBatchRows      = 100
	batchGetRows       = 32
)

// largeTable is a data set beyond the cache of one store, and a client for it.  Rows have even
// ids, so the odd ones are absent.  Reads check their results.
type largeTable struct {
	rows, valueBytes int
	json             bool          // Values are orders, and otherwise hex digits.
	txn              *txnkv.Client // One of the two is nil.
	raw              *rawkv.Client
}

// startLargeTable replaces the env's cluster with an empty store that has a small cache.
func (e *env) startLargeTable(ctx context.Context, rows int, raw bool, storeConfig, pdConfig string, storeEnv ...string) (*largeTable, error) {
	e.stop()
	err := e.startWith(ctx, 1, 1, "", func(o *cluster.Options) {
		o.StoreConfig = cluster.NoLoadSplit + "storage.block-cache.capacity = '64MB'\n" + storeConfig
		o.PDConfig = pdConfig
		o.Prepare = storeEnvironment(storeEnv...)
	})
	if err != nil {
		return nil, err
	}
	t, pds := &largeTable{rows: rows, valueBytes: largeTxnValueBytes}, strings.Split(e.cluster.PDAddrs(), ",")
	if raw {
		t.valueBytes = largeRawValueBytes
		t.raw, err = rawkv.NewClientWithOpts(ctx, pds)
	} else {
		t.txn, err = txnkv.NewClient(pds)
	}
	if err != nil {
		return nil, err
	}
	e.table = t
	return t, nil
}

// storeEnvironment is a cluster.Options.Prepare that sets variables for the stores only.
func storeEnvironment(variables ...string) func(*cluster.Process) {
	return func(p *cluster.Process) {
		if !strings.HasPrefix(p.Name, "pd") {
			p.SetEnv(variables...)
		}
	}
}

func (t *largeTable) close() {
	if t.raw != nil {
		t.raw.Close()
	} else {
		t.txn.Close()
	}
}

func largeKey(id int) []byte { return fmt.Appendf(nil, "t-%09d", id) }

func (t *largeTable) anyID() int { return 2 * rand.IntN(t.rows) }

// value depends only on the arguments.  The load writes version 0.
func (t *largeTable) value(id int, version uint64) []byte {
	random, value := rand.NewPCG(version, uint64(id)), make([]byte, 0, t.valueBytes+16)
	if t.json {
		return jsonOrder(rand.New(random), id, t.valueBytes)
	}
	var word [8]byte
	for len(value) < t.valueBytes {
		binary.LittleEndian.PutUint64(word[:], random.Uint64())
		value = hex.AppendEncode(value, word[:])
	}
	return value[:t.valueBytes]
}

func (t *largeTable) check(id int, value []byte) error {
	if !bytes.Equal(value, t.value(id, 0)) {
		return fmt.Errorf("%s has the wrong value %.40q", largeKey(id), value)
	}
	return nil
}

// shuffled returns the numbers below n, in the same order on every call.
func shuffled(n int) []int { return rand.New(rand.NewPCG(1, 2)).Perm(n) }

// load writes the rows in the given order.  Its operations are rows, and its latencies are those of batches.
func (t *largeTable) load(ctx context.Context, order []int) (Values, error) {
	batches := (len(order) + loadBatchRows - 1) / loadBatchRows
	v, err := fixedWork(ctx, loadClients, batches, func(ctx context.Context, n int) error {
		var ids []int
		for _, row := range order[n*loadBatchRows : min(len(order), (n+1)*loadBatchRows)] {
			ids = append(ids, 2*row)
		}
		return t.write(ctx, ids, 0)
	})
	if err != nil {
		return nil, err
	}
	perBatch := float64(len(order)) / float64(batches)
	v["operations"] = float64(len(order))
	v["ops_per_second"] *= perBatch
	v["client_cpu_us_per_op"] /= perBatch
	return v, nil
}

// write is one RawBatchPut or one transaction, which has two phases unless it has a single key.
func (t *largeTable) write(ctx context.Context, ids []int, version uint64) error {
	var keys, values [][]byte
	for _, id := range ids {
		keys, values = append(keys, largeKey(id)), append(values, t.value(id, version))
	}
	if t.raw != nil {
		return t.raw.BatchPut(ctx, keys, values)
	}
	txn, err := t.txn.Begin()
	if err != nil {
		return err
	}
	txn.SetEnable1PC(len(ids) == 1)
	for i, key := range keys {
		if err := txn.Set(key, values[i]); err != nil {
			return err
		}
	}
	return txn.Commit(ctx)
}

func (t *largeTable) read(ctx context.Context, id int) ([]byte, error) {
	if t.raw != nil {
		return t.raw.Get(ctx, largeKey(id))
	}
	txn, err := t.txn.Begin()
	if err != nil {
		return nil, err
	}
	entry, err := txn.Get(ctx, largeKey(id))
	return entry.Value, err
}

func (t *largeTable) verify(ctx context.Context, id int) error {
	value, err := t.read(ctx, id)
	if err != nil {
		return fmt.Errorf("get %s: %w", largeKey(id), err)
	}
	return t.check(id, value)
}

func (t *largeTable) get(ctx context.Context) error { return t.verify(ctx, t.anyID()) }

func (t *largeTable) getAbsent(ctx context.Context) error {
	id := t.anyID() + 1
	_, err := t.read(ctx, id)
	switch {
	case err == nil:
		return fmt.Errorf("%s was found, but never written", largeKey(id))
	case tikverr.IsErrNotFound(err):
		return nil
	}
	return err
}

func (t *largeTable) batchGet(ctx context.Context) error {
	return t.getMany(ctx, batchGetRows, t.anyID)
}

func (t *largeTable) getMany(ctx context.Context, rows int, pick func() int) error {
	txn, err := t.txn.Begin()
	if err != nil {
		return err
	}
	ids, keys := make([]int, rows), make([][]byte, rows)
	for i := range ids {
		ids[i] = pick()
		keys[i] = largeKey(ids[i])
	}
	found, err := txn.BatchGet(ctx, keys)
	for i := 0; i < len(ids) && err == nil; i++ {
		err = t.check(ids[i], found[string(keys[i])].Value)
	}
	return err
}

func (t *largeTable) scan(ctx context.Context) error {
	return t.scanRows(ctx, rand.IntN(t.rows-txnScanRows), txnScanRows)
}

func (t *largeTable) scanRows(ctx context.Context, first, rows int) error {
	txn, err := t.txn.Begin()
	if err != nil {
		return err
	}
	it, err := txn.Iter(largeKey(2*first), nil)
	if err != nil {
		return err
	}
	defer it.Close()
	for row := first; it.Valid() && ctx.Err() == nil; row++ {
		// After the last row, Next would fetch another batch.
		if err := t.check(2*row, it.Value()); err != nil || row == first+rows-1 {
			return err
		}
		if err := it.Next(); err != nil {
			return err
		}
	}
	return errors.Join(errors.New("the scan ended early"), ctx.Err())
}
