package feed

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/tikv/client-go/v2/txnkv"
)

// Checker replays a feed with old values onto a snapshot at its start.  At each resolved timestamp the result must equal
// a snapshot read; those that pass during a read or a pause are covered by the next one.  Each old value must be what
// the replay holds, which also finds a lost row that a later one has overwritten.  A difference stops the consumer.
type Checker struct {
	*Consumer
	checked     atomic.Uint64
	comparisons atomic.Int64
	replayed    replica // Nil until the first snapshot has been read.

	mu      sync.Mutex
	pending map[version]*Row
}

type version struct {
	key      string
	commitTS uint64
}

// Check starts a checker that pauses between two comparisons.  It sets the options' callbacks and OldValues itself.
func Check(client *txnkv.Client, options Options, pause time.Duration) *Checker {
	k := &Checker{pending: map[version]*Row{}}
	k.mu.Lock() // Until onRow can use k.Consumer.
	defer k.mu.Unlock()
	options.OldValues, options.ResolveLocks, options.OnRow, options.OnResolved = true, true, k.onRow, nil
	k.Consumer = Start(client, options)
	k.repeat(pause, k.compareNext)
	return k
}

// Checked is the timestamp of the last comparison.  GC must not pass it.
func (k *Checker) Checked() uint64 { return k.checked.Load() }

// Await waits until Checked has reached ts, or the checker has stopped.
func (k *Checker) Await(ctx context.Context, ts uint64) error {
	return awaitProgress(ctx, k.ctx, ts, k.Checked)
}

func (k *Checker) String() string {
	counts := k.Counts()
	return fmt.Sprintf("%d rows, %d comparisons with a snapshot, %d subscriptions; retried after %v",
		counts.Rows, k.comparisons.Load(), counts.Initialized, counts.Retried)
}

func (k *Checker) onRow(row *Row) {
	k.mu.Lock()
	defer k.mu.Unlock()
	at := version{string(row.Key), row.CommitTs}
	if first := k.pending[at]; first != nil && first.String() != row.String() {
		k.cancel(fmt.Errorf("a row came as %.300v and again as %.300v", first, row))
	}
	k.pending[at] = row
}

// compareNext does nothing if the snapshot cannot be read, because there may be a fault.
func (k *Checker) compareNext() {
	ts := k.Resolved()
	if k.replayed == nil {
		ts = k.options.From
	} else if ts == k.Checked() {
		return
	}
	stored, err := readReplica(k.ctx, k.client, k.options.Start, k.options.End, ts)
	if err != nil {
		return
	}
	if k.replayed == nil {
		k.replayed = stored
	} else if err := cmp.Or(k.replayed.apply(k.takeUpTo(ts)), k.replayed.compare(stored)); err != nil {
		k.cancel(fmt.Errorf("between the resolved timestamps %d and %d: %w", k.Checked(), ts, err))
		return
	} else {
		k.comparisons.Add(1)
	}
	k.checked.Store(ts)
}

func (k *Checker) takeUpTo(ts uint64) (rows []*Row) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.pending, func(_ version, row *Row) bool {
		if row.CommitTs <= ts {
			rows = append(rows, row)
		}
		return row.CommitTs <= ts
	})
	return rows
}

// replica is the values of a range at one timestamp.
type replica map[string][]byte

func readReplica(ctx context.Context, client *txnkv.Client, start, end []byte, ts uint64) (replica, error) {
	stored := replica{}
	return stored, dataset.ScanSnapshot(client.GetSnapshot(ts), start, end, false, func(key, value []byte) error {
		stored[string(key)] = value
		return ctx.Err()
	})
}

func (r replica) apply(rows []*Row) error {
	slices.SortFunc(rows, func(a, b *Row) int { return cmp.Compare(a.CommitTs, b.CommitTs) })
	for _, row := range rows {
		if held := r[string(row.Key)]; !bytes.Equal(held, row.OldValue) {
			return fmt.Errorf("%q at %d has the old value %.40q, but the rows before it left %.40q", row.Key, row.CommitTs, row.OldValue, held)
		}
		if row.OpType == cdcpb.Event_Row_PUT {
			r[string(row.Key)] = row.Value
		} else {
			delete(r, string(row.Key))
		}
	}
	return nil
}

func (r replica) compare(stored replica) error {
	for _, side := range []replica{r, stored} {
		for key := range side {
			if !bytes.Equal(r[key], stored[key]) {
				return fmt.Errorf("%q is %.40q by the rows, but %.40q in the snapshot", key, r[key], stored[key])
			}
		}
	}
	return nil
}
