package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/txnkv"
)

// backupBench is one store's data on its way into a folder and back.
type backupBench struct {
	*env
	dir    string
	tables *txnTables
	v      Values
}

// transfer is what one command of tikv-ctl cost.
type transfer struct {
	period
	Size                         float64
	cpuSeconds, moreMB, clientMB float64
}

func (t transfer) seconds() float64 { return t.end.Sub(t.begin).Seconds() }

func backupAndRestore(ctx context.Context, e *env) (Values, error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp(e.tmp, "backups-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	b := &backupBench{env: e, dir: dir, v: Values{}}
	if err := b.startEmpty(ctx); err != nil {
		return nil, err
	}
	client, err := txnkv.NewClient(strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	b.tables = &txnTables{client, 20 * e.keys}
	for _, step := range []func(context.Context) error{b.loadAll, b.compressPlainly, b.backUp, b.backUpUnderLoad} {
		if err := step(ctx); err != nil {
			return nil, errors.Join(err, client.Close())
		}
	}
	return b.v, errors.Join(client.Close(), b.restore(ctx))
}

// The cache is small, so that filling it does not count as growth.
func (b *backupBench) startEmpty(ctx context.Context, config ...string) error {
	b.stop()
	return b.startWith(ctx, 1, 1, "", func(o *cluster.Options) {
		o.StoreConfig = cluster.NoLoadSplit + fmt.Sprintf("storage.block-cache.capacity = '64MB'\nbackup.allowed-locations = [%q]\n", b.dir) +
			strings.Join(config, "\n")
	})
}

// textValue compresses to about half.
func textValue(seed int) []byte {
	return hex.AppendEncode(nil, randomValue(uint64(seed))[:valueBytes/2])
}

// write commits every step-th row, and appends the same bytes to the file "plain".
func (b *backupBench) write(ctx context.Context, from, to, step int) error {
	const batch = 1000
	plain, err := os.OpenFile(filepath.Join(b.dir, "plain"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer plain.Close()
	for ; from < to; from += batch * step {
		txn, err := b.tables.client.Begin()
		if err != nil {
			return err
		}
		var text []byte
		for row := from; row < min(to, from+batch*step); row += step {
			key, value := rowKey(0, row), textValue(row+step)
			text, err = append(append(text, key...), value...), errors.Join(err, txn.Set(key, value))
		}
		_, writeErr := plain.Write(text)
		if err := errors.Join(err, writeErr, txn.Commit(ctx)); err != nil {
			return err
		}
	}
	time.Sleep(b.pause(11*time.Second, 0)) // For the split checks.
	b.settle()
	return nil
}

// ctl runs a command on a folder of backups.
func (b *backupBench) ctl(ctx context.Context, what, folder string, args ...string) (t transfer, err error) {
	cmd := exec.CommandContext(ctx, filepath.Join(b.binDir, "tikv-ctl"), append(args, filepath.Join(b.dir, folder), "-o", "json", "--pd", b.cluster.PDAddrs())...)
	var out, progress strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &progress
	syscall.Sync()
	before := usageOf(b.cluster.Stores)
	t.begin = time.Now()
	if err := cmd.Start(); err != nil {
		return t, err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	resident := func(pid int) float64 { return field(fmt.Sprintf("/proc/%d/status", pid), "VmRSS:") * 1024 / 1e6 }
	growth := []float64{0}
	for ; len(done) == 0; time.Sleep(20 * time.Millisecond) {
		growth = append(growth, resident(b.cluster.Stores[0].Pid())-before.rssBytes/1e6)
		t.clientMB = max(t.clientMB, resident(cmd.Process.Pid))
	}
	t.end, t.cpuSeconds = time.Now(), usageOf(b.cluster.Stores).minus(before).cpuMicros/1e6
	if err := errors.Join(<-done, json.Unmarshal([]byte(out.String()), &t)); err != nil {
		return t, fmt.Errorf("%s: %w: %s", what, err, progress.String())
	}
	var peaks []float64 // Of each fifth of the time.
	for part := range slices.Chunk(growth, (len(growth)+4)/5) {
		peaks = append(peaks, slices.Max(part))
	}
	t.moreMB = slices.Max(peaks)
	b.notes = append(b.notes, fmt.Sprintf("%s: %.2f s, %.2f s of CPU, %.0f MB of new files, store %+.0f MB, tikv-ctl %.0f MB", what, t.seconds(), t.cpuSeconds, t.Size/1e6, peaks, t.clientMB))
	return t, nil
}

func (b *backupBench) loadAll(ctx context.Context) error {
	rows := b.tables.rows
	b.v["data_mb"] = float64(rows) * valueBytes / 1e6
	return b.write(ctx, 0, rows, 1)
}

// compressPlainly uses zstd's own program on all cores, at the backups' level.
func (b *backupBench) compressPlainly(ctx context.Context) error {
	plain := filepath.Join(b.dir, "plain")
	syscall.Sync()
	begin := time.Now()
	if out, err := exec.CommandContext(ctx, "zstd", "-q", "-3", fmt.Sprint("-T", runtime.NumCPU()), plain).CombinedOutput(); err != nil {
		return fmt.Errorf("zstd: %w: %s", err, out)
	}
	syscall.Sync()
	b.v["plain_seconds"] = time.Since(begin).Seconds()
	b.notes = append(b.notes, fmt.Sprintf("zstd and sync: %.2f s", b.v["plain_seconds"]))
	return errors.Join(os.Remove(plain), os.Remove(plain+".zst"))
}

func (b *backupBench) backUp(ctx context.Context) error {
	create := []string{"backup", "create", "--incremental", "--rate-limit=0"}
	full, err := b.ctl(ctx, "backup", "chain", append(create, "--name=full")...)
	if err := errors.Join(err, b.write(ctx, 0, b.tables.rows, 100)); err != nil {
		return err
	}
	increment, err := b.ctl(ctx, "increment of every 100th row", "chain", create...)
	b.v["backup_times_plain"], b.v["backup_more_mb"] = full.seconds()/b.v["plain_seconds"], full.moreMB
	b.v["increment_bytes_percent"] = 100 * increment.Size / full.Size
	b.v["increment_cpu_percent"] = 100 * increment.cpuSeconds / max(full.cpuSeconds, 0.01)
	return err
}

func (b *backupBench) backUpUnderLoad(ctx context.Context) error {
	loadCtx, stop := context.WithCancel(ctx)
	gets := startSteadyLoad(loadCtx, func(ctx context.Context, random *rand.Rand) error {
		txn, err := b.tables.client.Begin()
		if err == nil {
			_, err = txn.Get(ctx, b.tables.anyKey(0, random))
		}
		return err
	})
	puts := startSteadyLoad(loadCtx, func(ctx context.Context, random *rand.Rand) error {
		return retryConflicts(func() error { return b.tables.putInOnePhase(ctx, random) })
	})
	time.Sleep(b.pause(5*time.Second, 0))
	before := period{begin: time.Now()}
	time.Sleep(time.Duration(b.seconds * float64(time.Second)))
	before.end = time.Now()
	during, err := b.ctl(ctx, "backup at the default rate", "loaded", "backup", "create")
	stop()
	err = errors.Join(err, gets.wait(), puts.wait())
	b.compareP99(b.v, "get", gets, before, during.period)
	b.compareP99(b.v, "put", puts, before, during.period)
	return err
}

func (b *backupBench) restore(ctx context.Context) error {
	if err := b.startEmpty(ctx); err != nil {
		return err
	}
	profiler, err := b.profile(b.cluster.Stores)
	if err != nil {
		return err
	}
	all, err := b.ctl(ctx, "restore", "chain", "restore", "--name=full")
	b.v["restore_times_plain"], b.v["restore_more_mb"] = all.seconds()/b.v["plain_seconds"], all.moreMB
	return errors.Join(err, profiler.stop())
}
