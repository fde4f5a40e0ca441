package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"e2e/released"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/rawkv"
)

const century = 100 * 365 * 24 * 3600 // In seconds.

// recordRaw replaces what the manifest says about a key.
func (w *writer) recordRaw(pair released.RawPair) {
	w.Raw = slices.DeleteFunc(w.Raw, func(old released.RawPair) bool { return old.Family == pair.Family && old.Key == pair.Key })
	w.Raw = append(w.Raw, pair)
}

func (w *writer) putRaw(ctx context.Context, family, key string, value *string, ttl int64) error {
	pair := released.RawPair{Family: family, Key: key, Value: value}
	if ttl != 0 {
		pair.ExpiresAt = time.Now().Unix() + ttl
	}
	w.recordRaw(pair)
	return w.raw.KV.PutWithTTL(ctx, []byte(key), []byte(*value), uint64(ttl), inFamily(family)...)
}

// inFamily leaves out the name of the default column family, which API V2 requires.
func inFamily(name string) []rawkv.RawOption {
	if name == "default" {
		return nil
	}
	return []rawkv.RawOption{rawkv.SetColumnFamily(name)}
}

func (w *writer) putRawRows(ctx context.Context, family, prefix, write string) (err error) {
	for row, length := range lengths {
		key := fmt.Sprint(prefix, row)
		err = errors.Join(err, w.putRaw(ctx, family, key, text(key, write, length), 0))
	}
	return err
}

// layerGroups are the bottom level's groups that each layer changes.
var layerGroups = map[string]int{"level0": 1, "wal": 8, "raftlog": 15}

func (w *writer) writeRawLayer(ctx context.Context, layer string) error {
	own := released.RawPrefix + layer + "/"
	older := func(n int) string { return fmt.Sprintf("%s%02d/", released.RawPrefix, layerGroups[layer]+n) }
	err := errors.Join(
		w.putRawRows(ctx, "default", own, layer),
		w.putRaw(ctx, "default", own+"empty", new(string), 0),
		w.putRawRows(ctx, "default", older(0), layer),
		w.deleteRaw(ctx, older(1)+"1"),
		w.deleteRawRange(ctx, older(2)+"1", older(2)+"3"))
	if w.API != kvrpcpb.APIVersion_V1 {
		err = errors.Join(err,
			w.putRaw(ctx, "default", own+"expired", text(own, "expired", 30), 1),
			w.putRaw(ctx, "default", own+"expires", text(own, "expires", 300), century))
	}
	if w.txn == nil { // Otherwise these families belong to transactions.
		err = errors.Join(err, w.putRawRows(ctx, "lock", own, "lock"), w.putRawRows(ctx, "write", own, "write"))
	}
	return err
}

func (w *writer) deleteRaw(ctx context.Context, key string) error {
	w.recordRaw(released.RawPair{Family: "default", Key: key})
	return w.raw.KV.Delete(ctx, []byte(key))
}

func (w *writer) deleteRawRange(ctx context.Context, from, to string) error {
	for i, pair := range w.Raw {
		if pair.Key >= from && pair.Key < to {
			w.Raw[i].Value = nil
		}
	}
	return w.raw.DeleteRange(ctx, []byte(from), []byte(to))
}
