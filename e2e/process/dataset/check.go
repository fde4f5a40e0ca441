package dataset

import (
	"bytes"
	"context"
	"fmt"
	"slices"
)

// The checks never repeat a read: beyond the client's own retries, any error fails them.

// want is the value that a row must hold.
func (t *Table) want(row int) []byte {
	if !t.rows[row].live {
		return nil
	}
	return Value(t.Key(row), t.rows[row].version, t.sizes)
}

func (t *Table) compare(read string, row int, got []byte) error {
	return compare(read, t.Key(row), got, t.want(row), t.sizes)
}

// CheckGets reads rows one by one.
func (t *Table) CheckGets(ctx context.Context, rows []int) error {
	return inBatches(ctx, rows, 1, func(ctx context.Context, batch []int) error {
		got, err := t.Client.Get(ctx, t.Key(batch[0]))
		if err != nil {
			return fmt.Errorf("get of %q: %w", t.Key(batch[0]), err)
		}
		return t.compare("get", batch[0], got)
	})
}

// CheckBatchGets reads rows in batches.
func (t *Table) CheckBatchGets(ctx context.Context, rows []int) error {
	return inBatches(ctx, rows, batchRows, func(ctx context.Context, batch []int) error {
		got, err := t.Client.BatchGet(ctx, t.keys(batch))
		if err != nil {
			return fmt.Errorf("batch get of %q and others: %w", t.Key(batch[0]), err)
		}
		for i, row := range batch {
			if err := t.compare("batch get", row, got[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

// CheckSwaps tries a compare-and-swap that must fail on each row, then one that must succeed.  The
// rows exist afterwards.  No row may be listed twice.
func (t *Table) CheckSwaps(ctx context.Context, rows []int) error {
	return inBatches(ctx, rows, 1, func(ctx context.Context, batch []int) error {
		row := batch[0]
		key, version := t.Key(row), t.rows[row].version+1
		next := Value(key, version, t.sizes)
		for _, matches := range []bool{false, true} {
			expected := next
			if matches {
				expected = t.want(row)
			}
			held, swapped, err := t.Client.Swap(ctx, key, expected, next)
			if err != nil {
				return fmt.Errorf("compare-and-swap of %q: %w", key, err)
			}
			if err := t.compare("compare-and-swap", row, held); err != nil {
				return err
			}
			if swapped != matches {
				return fmt.Errorf("compare-and-swap of %q: swapped is %v, want %v", key, swapped, matches)
			}
		}
		t.rows[row] = rowState{version: version, live: true}
		return nil
	})
}

// CheckScans reads the whole table once, in stripes that are scanned forwards and backwards in turn.
// flip reverses the direction of every stripe.
func (t *Table) CheckScans(ctx context.Context, flip bool) error {
	const stripes = 2 * workers
	return inBatches(ctx, Span(0, stripes), 1, func(ctx context.Context, batch []int) error {
		stripe := batch[0]
		return t.checkScan(ctx, t.Len()*stripe/stripes, t.Len()*(stripe+1)/stripes, (stripe%2 == 1) != flip)
	})
}

func (t *Table) checkScan(ctx context.Context, from, to int, reverse bool) error {
	read := "scan"
	left := slices.DeleteFunc(Span(from, to), func(row int) bool { return !t.rows[row].live })
	if reverse {
		read = "reverse scan"
		slices.Reverse(left)
	}
	err := t.Client.Scan(ctx, t.Key(from), t.Key(to), reverse, func(key, value []byte) error {
		if len(left) == 0 {
			return fmt.Errorf("returned %q after the last row", key)
		}
		row := left[0]
		left = left[1:]
		if !bytes.Equal(key, t.Key(row)) {
			return fmt.Errorf("returned %q in place of %q", key, t.Key(row))
		}
		return t.compare(read, row, value)
	})
	if err == nil && len(left) > 0 {
		err = fmt.Errorf("ended before %q", t.Key(left[0]))
	}
	if err != nil {
		return fmt.Errorf("%s of [%q, %q): %w", read, t.Key(from), t.Key(to), err)
	}
	return nil
}
