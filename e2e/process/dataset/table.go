package dataset

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	workers   = 8
	batchRows = 64
	// writeLimit is how long a write is repeated while stores are down or refuse it as busy.
	writeLimit = 3 * time.Minute
)

// Table is a numbered range of rows, and the record of what each must hold.  Its methods work in
// parallel internally.  Concurrent calls must not touch the same rows unless both only read.
type Table struct {
	Name   string
	Client Client // May be replaced between calls.

	// Written counts acknowledged rows, and Retries the writes that had to be repeated.
	Written, Retries atomic.Int64

	sizes Sizes
	rows  []rowState
}

type rowState struct {
	version uint32 // Of the last put.
	live    bool
}

// NewTable describes rows that do not exist yet.  Their keys start with the name and a slash.
func NewTable(name string, client Client, rows int, sizes Sizes) *Table {
	return &Table{Name: name, Client: client, sizes: sizes, rows: make([]rowState, rows)}
}

// Len is the number of rows, whether they exist or not.
func (t *Table) Len() int { return len(t.rows) }

// Key is the key of a row; keys sort like row numbers.
func (t *Table) Key(row int) []byte { return fmt.Appendf(nil, "%s/%09d", t.Name, row) }

// LiveBytes is the total length of the values that exist.
func (t *Table) LiveBytes() (total int64) {
	for row, state := range t.rows {
		if state.live {
			_, length := seed(t.Key(row), state.version, t.sizes)
			total += int64(length)
		}
	}
	return total
}

// Span lists the rows in [from, to).
func Span(from, to int) []int {
	rows := make([]int, to-from)
	for i := range rows {
		rows[i] = from + i
	}
	return rows
}

// Put writes the next version of each row, roughly in the given order.  No row may be listed twice.
func (t *Table) Put(ctx context.Context, rows []int) error {
	return inBatches(ctx, rows, batchRows, func(ctx context.Context, batch []int) error {
		keys, values := t.keys(batch), make([][]byte, len(batch))
		for i, row := range batch {
			t.rows[row] = rowState{version: t.rows[row].version + 1, live: true}
			values[i] = Value(keys[i], t.rows[row].version, t.sizes)
		}
		return t.repeat(ctx, "put", batch, func(ctx context.Context) error { return t.Client.Put(ctx, keys, values) })
	})
}

// Delete deletes rows key by key.
func (t *Table) Delete(ctx context.Context, rows []int) error {
	return inBatches(ctx, rows, 4*batchRows, func(ctx context.Context, batch []int) error {
		t.Forget(batch)
		return t.repeat(ctx, "delete", batch, func(ctx context.Context) error { return t.Client.Delete(ctx, t.keys(batch)) })
	})
}

// DeleteRange deletes the rows in [from, to) with one call.
func (t *Table) DeleteRange(ctx context.Context, from, to int) error {
	rows := Span(from, to)
	t.Forget(rows)
	return t.repeat(ctx, "range delete", rows, func(ctx context.Context) error {
		return t.Client.DeleteRange(ctx, t.Key(from), t.Key(to))
	})
}

// Forget records that rows no longer exist, for deletes that did not go through the Table.
func (t *Table) Forget(rows []int) {
	for _, row := range rows {
		t.rows[row].live = false
	}
}

func (t *Table) keys(rows []int) [][]byte {
	keys := make([][]byte, len(rows))
	for i, row := range rows {
		keys[i] = t.Key(row)
	}
	return keys
}

// repeat tries a write until it is acknowledged, so that no row's content is ever in doubt.
func (t *Table) repeat(ctx context.Context, what string, rows []int, write func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, writeLimit)
	defer cancel()
	first := write(ctx)
	for err := first; err != nil; err = write(ctx) {
		t.Retries.Add(1)
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s of %d rows from %q: %w (at first: %v)", what, len(rows), t.Key(rows[0]), err, first)
		case <-time.After(100 * time.Millisecond):
		}
	}
	t.Written.Add(int64(len(rows)))
	return nil
}

// inBatches hands out consecutive batches of rows to several goroutines, and stops at the first error.
func inBatches(ctx context.Context, rows []int, size int, do func(context.Context, []int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	batches := slices.Collect(slices.Chunk(rows, size))
	var next atomic.Int64
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(batches)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				if err := do(ctx, batches[i]); err != nil {
					cancel(err)
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}
