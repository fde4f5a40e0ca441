package recording

import (
	"context"
	"slices"

	"github.com/tikv/client-go/v2/txnkv"
)

// ReadData returns the pairs in [from, to).  It also resolves the locks there.
func ReadData(ctx context.Context, client *txnkv.Client, from, to []byte) ([]Pair, error) {
	now, err := client.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	cursor, err := client.GetSnapshot(now).Iter(from, to)
	if err != nil {
		return nil, err
	}
	defer cursor.Close()
	var pairs []Pair
	for ; err == nil && cursor.Valid(); err = cursor.Next() {
		pairs = append(pairs, Pair{slices.Clone(cursor.Key()), slices.Clone(cursor.Value())})
	}
	return pairs, err
}
