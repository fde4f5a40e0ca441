package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"
)

// The conditions under which the baseline of these lines was measured.
const (
	tableRows     = 50_000
	rowValueBytes = 100
	txnScanRows   = 256 // One request of client-go's iterator.
	rawScanRows   = 100
)

// txnTables are one or two tables of rows, each in its own region, and a client-go client for them.
type txnTables struct {
	client *txnkv.Client
	rows   int
}

// txnLines gives every line a new cluster, so that a line costs the same alone as after the others.
func txnLines(stores int) (groups []group) {
	add := func(name string, measure func(context.Context, *env) (Values, error)) {
		groups = append(groups, group{pds: 1, stores: stores, lines: []line{{storesPrefix(stores) + "/" + name, measure}}})
	}
	for _, l := range []struct {
		name            string
		clients, tables int
		transaction     func(*txnTables, context.Context, *rand.Rand) error
	}{
		{"get", 64, 1, (*txnTables).get},
		{"scan", 16, 1, (*txnTables).scan},
		{"1pc", 1, 1, (*txnTables).putInOnePhase},
		{"1pc", 64, 1, (*txnTables).putInOnePhase},
		{"2pc", 64, 2, (*txnTables).updateInTwoPhases},
		{"pessimistic", 64, 2, (*txnTables).lockAndPut},
		{"hot-key", 16, 1, (*txnTables).updateHotKey},
		{"hot-key-fair", 16, 1, (*txnTables).updateHotKeyFairly},
	} {
		add(fmt.Sprintf("txn/%s/%d", l.name, l.clients), func(ctx context.Context, e *env) (Values, error) {
			t, err := loadTxnTables(ctx, e, l.tables)
			if err != nil {
				return nil, err
			}
			defer t.client.Close()
			return loadedWithPD(ctx, e, l.clients, func(ctx context.Context, random *rand.Rand) error {
				return retryConflicts(func() error { return l.transaction(t, ctx, random) })
			})
		})
	}
	if stores == 1 {
		add("txn/versions", readsUnderVersions)
	}
	add("raw-scan/16", rawScan)
	return groups
}

// loadedWithPD measures a closed loop, and adds up the CPU of stores and PD.
func loadedWithPD(ctx context.Context, e *env, clients int, one func(context.Context, *rand.Rand) error) (Values, error) {
	return withPD(loaded(e, func() (Values, error) { return closedLoop(ctx, clients, e.seconds, one) }))
}

func withPD(v Values, err error) (Values, error) {
	if err == nil {
		v[cpuWithPD] = v["cpu_us_per_op"] + v["pd_cpu_us_per_op"]
	}
	return v, err
}

// retryConflicts makes the attempts that lost a write conflict part of the cost of the one that won.
func retryConflicts(attempt func() error) error {
	for {
		if err := attempt(); !tikverr.IsErrWriteConflict(err) {
			return err
		}
	}
}

func rowKey(table, row int) []byte { return fmt.Appendf(nil, "table%d/%012d", table, row) }

// rowValue does not compress.
func rowValue(random *rand.Rand) []byte {
	value := make([]byte, 0, rowValueBytes+8)
	for len(value) < rowValueBytes {
		value = binary.LittleEndian.AppendUint64(value, random.Uint64())
	}
	return value[:rowValueBytes]
}

func loadTxnTables(ctx context.Context, e *env, tables int) (*txnTables, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if err := e.cluster.Split(ctx, string(codec.EncodeBytes(nil, rowKey(1, 0)))); err != nil {
		return nil, err
	}
	client, err := txnkv.NewClient(strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	t := &txnTables{client, min(tableRows, e.keys)}
	for table := range tables {
		if err := t.load(ctx, table); err != nil {
			return nil, errors.Join(err, client.Close())
		}
	}
	e.settle()
	return t, nil
}

// load commits in two phases, so a scan soon afterwards meets a deleted lock for every row.
func (t *txnTables) load(ctx context.Context, table int) error {
	const batch = 500
	random := rand.New(rand.NewPCG(uint64(table), 2))
	for first := 0; first < t.rows; first += batch {
		txn, err := t.client.Begin()
		if err != nil {
			return err
		}
		for row := first; row < min(t.rows, first+batch); row++ {
			err = errors.Join(err, txn.Set(rowKey(table, row), rowValue(random)))
		}
		if err := errors.Join(err, txn.Commit(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func (t *txnTables) anyKey(table int, random *rand.Rand) []byte {
	return rowKey(table, random.IntN(t.rows))
}

func (t *txnTables) get(ctx context.Context, random *rand.Rand) error {
	txn, err := t.client.Begin()
	if err != nil {
		return err
	}
	_, err = txn.Get(ctx, t.anyKey(0, random))
	return err
}

func (t *txnTables) scan(_ context.Context, random *rand.Rand) error {
	txn, err := t.client.Begin()
	if err != nil {
		return err
	}
	it, err := txn.Iter(rowKey(0, random.IntN(t.rows-txnScanRows)), nil)
	if err != nil {
		return err
	}
	defer it.Close()
	for read := 1; it.Valid(); read++ {
		if read == txnScanRows { // Next would fetch another batch.
			return nil
		}
		if err := it.Next(); err != nil {
			return err
		}
	}
	return errors.New("the scan ended early")
}

func (t *txnTables) putInOnePhase(ctx context.Context, random *rand.Rand) error {
	txn, err := t.client.Begin()
	if err != nil {
		return err
	}
	txn.SetEnable1PC(true)
	if err := txn.Set(t.anyKey(0, random), rowValue(random)); err != nil {
		return err
	}
	return txn.Commit(ctx)
}

func (t *txnTables) updateInTwoPhases(ctx context.Context, random *rand.Rand) error {
	txn, err := t.client.Begin()
	if err != nil {
		return err
	}
	for table := range 2 {
		key := t.anyKey(table, random)
		if _, err := txn.Get(ctx, key); err != nil {
			return err
		}
		if err := txn.Set(key, rowValue(random)); err != nil {
			return err
		}
	}
	return txn.Commit(ctx)
}

func (t *txnTables) lockAndPut(ctx context.Context, random *rand.Rand) error {
	txn, err := t.client.Begin()
	if err != nil {
		return err
	}
	txn.SetEnableAsyncCommit(true)
	return t.commitPessimistically(ctx, txn, random, t.anyKey(0, random), t.anyKey(1, random))
}

func (t *txnTables) updateHotKey(ctx context.Context, random *rand.Rand) error {
	txn, err := t.client.Begin()
	if err != nil {
		return err
	}
	txn.SetEnable1PC(true)
	return t.commitPessimistically(ctx, txn, random, rowKey(0, 0))
}

// updateHotKeyFairly waits in the store's queue and is handed the lock, as TiDB does by default.
func (t *txnTables) updateHotKeyFairly(ctx context.Context, random *rand.Rand) error {
	txn, err := t.client.Begin()
	if err != nil {
		return err
	}
	txn.SetEnable1PC(true)
	txn.StartAggressiveLocking()
	return t.commitPessimistically(ctx, txn, random, rowKey(0, 0))
}

// commitPessimistically locks the keys together, as one statement would, and writes them.
func (t *txnTables) commitPessimistically(ctx context.Context, txn *txnkv.KVTxn, random *rand.Rand, keys ...[]byte) error {
	txn.SetPessimistic(true)
	// A waiter that wakes after another's commit gets a conflict, and asks again with a newer timestamp.
	err := retryConflicts(func() error {
		ts, err := t.client.GetTimestamp(ctx)
		if err != nil {
			return err
		}
		return txn.LockKeys(ctx, kv.NewLockCtx(ts, kv.LockAlwaysWait, time.Now()), keys...)
	})
	if txn.IsInAggressiveLockingMode() {
		txn.DoneAggressiveLocking(ctx)
	}
	for _, key := range keys {
		err = errors.Join(err, txn.Set(key, rowValue(random)))
	}
	if err != nil {
		return errors.Join(err, txn.Rollback())
	}
	return txn.Commit(ctx)
}
