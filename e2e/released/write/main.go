// Write makes the samples of stored data that ../sample_test.go opens, one per API version.
//
//	go run ./released/write -bin FOLDER -commit d3736cc -format 1 -out released/testdata/format-1
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/released"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
)

func main() {
	bin := flag.String("bin", "", "folder of the pd-server and tikv-server that write the samples")
	commit := flag.String("commit", "", "the commit that they were built from")
	out := flag.String("out", "", "folder for the archives; created")
	format := flag.Int("format", 9, "their format version, which decides the kinds of records")
	apis := flag.String("apis", "v1,v1ttl,v2", "the API versions to write samples of")
	small := flag.Bool("small", false, "write each kind of record once instead of in every place")
	plain := flag.Bool("plain", false, "do not encrypt, so that the archive is smaller")
	flag.Parse()
	if *bin == "" || *commit == "" || *out == "" {
		flag.Usage()
		os.Exit(2)
	}
	dataset.SilenceClientLogs()
	for _, api := range []kvrpcpb.APIVersion{kvrpcpb.APIVersion_V1, kvrpcpb.APIVersion_V1TTL, kvrpcpb.APIVersion_V2} {
		name := strings.ToLower(api.String())
		if !slices.Contains(strings.Split(*apis, ","), name) {
			continue
		}
		archive := filepath.Join(*out, name+".tar.gz")
		w := &writer{Manifest: released.Manifest{Commit: *commit, API: api, Encrypted: *format >= 7 && !*plain}, format: *format, small: *small}
		if err := w.writeSample(*bin, archive); err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", archive, err)
			os.Exit(1)
		}
		fmt.Println("wrote", archive)
	}
}

// writer fills one cluster, and records in the manifest what it must hold.
type writer struct {
	released.Manifest
	c   *cluster.Cluster
	raw *dataset.Raw
	txn *dataset.Txn // nil if the API version has no transactions.

	format   int
	small    bool
	walSizes map[string]int64 // By path; see markWALs.
}

// The Raft logs are truncated all the time at first.  Each apply worker leaves records of its own.
const storeConfig = `raft-engine.target-file-size = "1MiB"
raftstore.raft-log-gc-tick-interval = "100ms"
raftstore.raft-log-gc-threshold = 5
raftstore.pd-heartbeat-tick-interval = "1s"
raftstore.apply-pool-size = 4
`

func (w *writer) writeSample(bin, archive string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	bin, err := filepath.Abs(bin)
	if err != nil {
		return err
	}
	// Servers store their data folder's path, so it must not tell anything about this machine.
	dir, err := os.MkdirTemp("/tmp", "sample-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	encryption := ""
	if w.Encrypted {
		if encryption, err = released.Encryption(dir); err != nil {
			return err
		}
	}
	c, err := cluster.Start(ctx, cluster.Options{Bin: bin, Dir: dir, PDs: 1, Stores: 3, NoKeyspaceSplit: true,
		PDConfig: released.KeepLocks + encryption, StoreConfig: encryption + released.StoreConfig(w.API) + storeConfig +
			fmt.Sprintf("backup.allowed-locations = [%q]\n", dir+"/allowed")})
	defer c.Kill()
	if err != nil {
		return err
	}
	w.c = c
	w.PD.Running = map[string]json.RawMessage{}
	defer w.disconnect()
	for n, step := range []func(context.Context) error{
		w.rollBackStores,
		w.configurePD,
		w.setPlacementRule,
		w.holdFormat,
		w.connect,
		w.split(released.RawPrefix+"10", released.TxnPrefix, released.TxnPrefix+"10"),
		w.unlessSmall(w.writeBottomLevel),
		w.collectGarbage,
		w.configureGC,
		w.addTenants,
		w.unlessSmall(w.writeLayer("level0")),
		w.restart, // Flushes the memtables.
		w.unlessSmall(w.writeLayer("wal")),
		w.failRestore,
		w.compareReplicas,
		w.startDRAutoSync,
		w.leaveThirdStoreBehind,
		w.markWALs,
		w.writeLayer("raftlog"),
		w.ingestTable,
		w.recordLocks,
		w.prepareFlashback,
		w.writeEtcd,
		w.killStores,
		w.recordPD,
	} {
		if err := step(ctx); err != nil {
			return fmt.Errorf("step %d: %w", n+1, err)
		}
	}
	c.Kill()
	return w.pack(archive)
}

func (w *writer) unlessSmall(step func(context.Context) error) func(context.Context) error {
	if w.small {
		return func(context.Context) error { return nil }
	}
	return step
}

func (w *writer) connect(context.Context) (err error) {
	if w.raw, err = dataset.NewRaw(w.c.PDAddrs(), w.API); err != nil || w.API == kvrpcpb.APIVersion_V1TTL {
		return err
	}
	if w.Txn == nil {
		w.Txn = &released.Transactions{}
	}
	w.txn, err = dataset.NewTxn(w.c.PDAddrs(), w.API)
	return err
}

func (w *writer) disconnect() {
	if w.raw != nil {
		w.raw.Close()
	}
	if w.txn != nil {
		w.txn.Close()
	}
	w.raw, w.txn = nil, nil
}

// writeLayer writes every kind of record once more, and changes some older rows.
func (w *writer) writeLayer(name string) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := w.writeRawLayer(ctx, name); err != nil || w.txn == nil {
			return err
		}
		return w.writeTxnLayer(ctx, name)
	}
}

// text is a value that names its key and its write.
func text(key, write string, length int) *string {
	value := strings.Repeat(key+"@"+write+" ", length/4+1)[:length]
	return &value
}

// lengths has values on both sides of the limit for short values, and one larger than a block.
var lengths = []int{30, 255, 256, 20_000}

func (w *writer) pack(archive string) error {
	manifest, err := json.MarshalIndent(w.Manifest, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(w.c.Opts.Dir, released.ManifestFile), manifest, 0o644); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(archive), 0o755); err != nil {
		return err
	}
	names := []string{released.ManifestFile}
	for _, p := range append(w.c.PDs, w.c.Stores...) {
		names = append(names, p.Name+"/data")
	}
	return released.Pack(archive, w.c.Opts.Dir, names)
}
