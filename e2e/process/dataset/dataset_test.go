package dataset

import (
	"bytes"
	"compress/flate"
	"context"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// memory is a Client whose content a test can damage.
type memory struct {
	Client // The methods that these tests do not call.
	mu     sync.Mutex
	pairs  map[string][]byte
}

func (m *memory) Put(_ context.Context, keys, values [][]byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, key := range keys {
		m.pairs[string(key)] = values[i]
	}
	return nil
}

func (m *memory) Get(_ context.Context, key []byte) ([]byte, error) { return m.pairs[string(key)], nil }

func (m *memory) BatchGet(_ context.Context, keys [][]byte) (values [][]byte, _ error) {
	for _, key := range keys {
		values = append(values, m.pairs[string(key)])
	}
	return values, nil
}

func (m *memory) Scan(_ context.Context, from, to []byte, reverse bool, visit func(key, value []byte) error) error {
	keys := slices.Sorted(maps.Keys(m.pairs))
	if reverse {
		slices.Reverse(keys)
	}
	for _, key := range keys {
		if key >= string(from) && key < string(to) {
			if err := visit([]byte(key), m.pairs[key]); err != nil {
				return err
			}
		}
	}
	return nil
}

func TestChecksFindEveryKindOfWrongValue(t *testing.T) {
	const rows, key = 100, "t/000000007"
	for finding, damage := range map[string]func(*Table, map[string][]byte){
		"returned an empty value": func(_ *Table, pairs map[string][]byte) { pairs[key] = []byte{} },
		"returned nothing":        func(_ *Table, pairs map[string][]byte) { delete(pairs, key) },
		"never written":           func(_ *Table, pairs map[string][]byte) { pairs[key] = pairs["t/000000008"] },
		"a damaged version 2":     func(_ *Table, pairs map[string][]byte) { pairs[key][99] ^= 1 },
		"version 1, want version": func(_ *Table, pairs map[string][]byte) { pairs[key] = Value([]byte(key), 1, Fixed(100)) },
		"want nothing":            func(table *Table, _ map[string][]byte) { table.Forget([]int{7}) },
	} {
		t.Run(finding, func(t *testing.T) {
			client, all := &memory{pairs: map[string][]byte{}}, Span(0, rows)
			table := NewTable("t", client, rows, Fixed(100))
			require.NoError(t, table.Put(t.Context(), all))
			require.NoError(t, table.Put(t.Context(), all))
			require.NoError(t, table.CheckGets(t.Context(), all))
			require.NoError(t, table.CheckBatchGets(t.Context(), all))
			require.NoError(t, table.CheckScans(t.Context(), false))

			damage(table, client.pairs)
			require.ErrorContains(t, table.CheckGets(t.Context(), all), finding)
			require.ErrorContains(t, table.CheckBatchGets(t.Context(), all), finding)
			require.ErrorContains(t, table.CheckScans(t.Context(), false), key)
			require.ErrorContains(t, table.CheckScans(t.Context(), true), key)
		})
	}
}

func TestValuesDoNotCompress(t *testing.T) {
	var compressed bytes.Buffer
	w, err := flate.NewWriter(&compressed, flate.BestCompression)
	require.NoError(t, err)
	total := 0
	for version := range uint32(200) {
		n, err := w.Write(Value([]byte("key"), version, Mixed))
		require.NoError(t, err)
		total += n
	}
	require.NoError(t, w.Close())
	require.Greater(t, compressed.Len(), total*99/100)
}
