package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"e2e/process/cluster"
	"e2e/released"

	"github.com/pingcap/kvproto/pkg/debugpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/util/codec"
)

// stored is a key as the engine orders it.
func (w *writer) stored(key string) []byte {
	raw := strings.HasPrefix(key, released.RawPrefix)
	switch {
	case w.API == kvrpcpb.APIVersion_V2 && raw:
		key = "r\x00\x00\x00" + key
	case w.API == kvrpcpb.APIVersion_V2:
		key = "x\x00\x00\x00" + key
	case raw:
		return []byte(key)
	}
	return codec.EncodeBytes(nil, []byte(key))
}

func (w *writer) split(keys ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		for _, key := range keys {
			border := w.stored(key)
			if w.API == kvrpcpb.APIVersion_V1 { // Transactional clients decode every border.
				border = codec.EncodeBytes(nil, []byte(key))
			}
			if err := w.c.Split(ctx, string(border)); err != nil {
				return err
			}
		}
		return nil
	}
}

func debug(p *cluster.Process, call func(debugpb.DebugClient) error) error {
	conn, err := released.Dial(p.Addrs[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	return call(debugpb.NewDebugClient(conn))
}

// Groups of rows in the bottom level: more table files than RocksDB opens at its start.
const groups = 20

// writeBottomLevel compacts each group of rows into table files of its own.
func (w *writer) writeBottomLevel(ctx context.Context) error {
	for group := range groups {
		prefix := fmt.Sprintf("%s%02d/", released.RawPrefix, group)
		if err := errors.Join(w.putRawRows(ctx, "default", prefix, "bottom"), w.compact(ctx, prefix)); err != nil {
			return err
		}
	}
	for group := 0; group < groups && w.txn != nil; group++ {
		prefix := fmt.Sprintf("%s%02d/", released.TxnPrefix, group)
		if err := errors.Join(w.putTxnRows(ctx, prefix, "garbage"), w.putTxnRows(ctx, prefix, "bottom"), w.compact(ctx, prefix)); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) compact(ctx context.Context, prefix string) (err error) {
	const dataPrefix = "z"
	from, to := w.stored(prefix), w.stored(string(released.End(prefix)))
	for _, p := range w.c.Stores {
		for _, family := range []string{"default", "write"} {
			err = errors.Join(err, debug(p, func(store debugpb.DebugClient) error {
				_, err := store.Compact(ctx, &debugpb.CompactRequest{Db: debugpb.DB_KV, Cf: family,
					FromKey: append([]byte(dataPrefix), from...), ToKey: append([]byte(dataPrefix), to...)})
				return err
			}))
		}
	}
	return err
}

// restart also ends the truncation of Raft logs.
func (w *writer) restart(ctx context.Context) error {
	for _, p := range w.c.Stores {
		if err := cluster.Call("POST", p.Addrs[1], "/config", `{"raftstore.raft-log-gc-tick-interval":"1h"}`, nil); err != nil {
			return err
		}
	}
	w.disconnect()
	if err := w.c.Stop(); err != nil {
		return err
	}
	if err := w.c.StartStopped(ctx); err != nil {
		return err
	}
	if err := w.c.WaitReplicated(ctx, w.c.Stores); err != nil {
		return err
	}
	if err := w.connect(ctx); err != nil {
		return err
	}
	return w.openTables(ctx)
}

// openTables scans the bottom level on every store, because d3736cc misreads table files
// that are not open.  The abandoned transactions' keys lie outside the scanned range.
func (w *writer) openTables(ctx context.Context) (err error) {
	if w.txn == nil {
		return nil
	}
	from, to := []byte(released.TxnPrefix+"00"), released.End(released.TxnPrefix+"19")
	for _, p := range w.c.Stores {
		err = errors.Join(err, w.c.LeadAll(ctx, p), w.txn.Scan(ctx, from, to, false, func(_, _ []byte) error { return nil }))
	}
	return err
}

// leaveThirdStoreBehind makes a store miss a split and all later writes.  It must get them from the
// others' Raft logs when the sample is opened.
func (w *writer) leaveThirdStoreBehind(ctx context.Context) error {
	if err := w.c.LeadAll(ctx, w.c.Stores[0]); err != nil {
		return err
	}
	if w.format >= 4 && w.API == kvrpcpb.APIVersion_V1 {
		if err := w.killThirdStoreInMerge(ctx); err != nil {
			return err
		}
	}
	w.c.Stores[2].Kill()
	if err := w.split(released.RawPrefix + "15")(ctx); err != nil {
		return err
	}
	return cluster.Poll(ctx, "the second store to apply the split", func() error {
		regions, err := w.c.Regions()
		return errors.Join(err, debug(w.c.Stores[1], func(store debugpb.DebugClient) error {
			reply, err := store.GetAllRegionsInStore(ctx, &debugpb.GetAllRegionsInStoreRequest{})
			if err == nil && len(reply.Regions) != len(regions) {
				err = fmt.Errorf("it has %d of %d regions", len(reply.Regions), len(regions))
			}
			return err
		}))
	})
}

// wals returns the sizes of the stores' write-ahead logs.
func (w *writer) wals() (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, p := range w.c.Stores {
		paths, err := filepath.Glob(filepath.Join(p.EngineDir(), "*.log"))
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			info, err := os.Stat(path)
			if err != nil {
				return nil, err
			}
			sizes[path] = info.Size()
		}
	}
	return sizes, nil
}

// markWALs notes where killStores will cut the write-ahead logs.
func (w *writer) markWALs(context.Context) (err error) {
	w.walSizes, err = w.wals()
	return err
}

// killStores leaves the disks as a power cut would: the unsynced end of each write-ahead log is lost,
// so the last layer exists only as Raft entries that have not been applied.
func (w *writer) killStores(context.Context) error {
	for _, p := range w.c.Stores {
		p.Kill()
	}
	sizes, err := w.wals()
	if err != nil {
		return err
	}
	var cut int64
	for path, size := range sizes {
		marked, known := w.walSizes[path]
		if !known {
			return fmt.Errorf("a memtable was flushed during the last layer: %s is new", path)
		}
		if err := os.Truncate(path, marked); err != nil {
			return err
		}
		cut += size - marked
	}
	if cut == 0 {
		return errors.New("the last layer did not reach a write-ahead log")
	}
	return nil
}

// rollBackStores leaves the records of a rollback and of a history epoch.
func (w *writer) rollBackStores(ctx context.Context) error {
	if w.format < 9 {
		return nil
	}
	for _, script := range []string{`cp -a "$0" "$0.copy"`, `rm -r "$0" && mv "$0.copy" "$0"`} {
		for _, p := range w.c.Stores[:2] {
			p.Kill()
			if err := exec.CommandContext(ctx, "sh", "-c", script, p.DataDir()).Run(); err != nil {
				return err
			}
		}
		if err := w.c.StartStopped(ctx); err != nil {
			return err
		}
	}
	return nil
}
