package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util/codec"
)

const logKeys, logRegions, logRows = 1_000_000, 16, 864_000

var logPieces = flag.Int("log-pieces", 43_200, "in how many commits, and so pieces, the line backup/log writes its rows")

// restoreLog times the restore of a day's pieces against that of one increment with the same rows.
func restoreLog(ctx context.Context, e *env) (Values, error) {
	if *logPieces < 1 || *logPieces > logRows {
		return nil, fmt.Errorf("--log-pieces %d: from 1 to %d", *logPieces, logRows)
	}
	ctx, cancel := context.WithTimeout(ctx, 25*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp(e.tmp, "backups-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	b := &backupBench{env: e, dir: dir, v: Values{}}
	if err := b.writeLogAndIncrement(ctx); err != nil {
		return nil, err
	}
	seconds := map[string][]float64{}
	for _, folder := range slices.Repeat([]string{"log", "increment"}, 3) {
		if err := b.startEmpty(ctx); err != nil {
			return nil, err
		}
		restore, err := b.ctl(ctx, "restore of the "+folder, folder, "restore")
		if err != nil {
			return nil, err
		}
		seconds[folder] = append(seconds[folder], restore.seconds())
	}
	for folder, turns := range seconds {
		slices.Sort(turns)
		b.v[folder+"_seconds"] = turns[1]
	}
	files, err := filepath.Glob(filepath.Join(dir, "log/*/.log/*/*.log"))
	b.v["files"], b.v["restore_times_increment"] = float64(len(files)), b.v["log_seconds"]/b.v["increment_seconds"]
	return b.v, err
}

func (b *backupBench) writeLogAndIncrement(ctx context.Context) error {
	if err := b.startEmpty(ctx, "resolved-ts.advance-ts-interval = '2ms'\n"); err != nil {
		return err
	}
	for region := 1; region < logRegions; region++ {
		if err := b.cluster.Split(ctx, string(codec.EncodeBytes(nil, rowKey(0, region*logKeys/logRegions)))); err != nil {
			return err
		}
	}
	create := []string{"backup", "create", "--incremental", "--rate-limit=0"}
	if _, err := b.ctl(ctx, "empty backup", "increment", create...); err != nil {
		return err
	}
	if err := b.writeLog(ctx); err != nil {
		return err
	}
	_, err := b.ctl(ctx, "increment", "increment", create...)
	return err
}

func (b *backupBench) writeLog(ctx context.Context) error {
	client, err := txnkv.NewClient(strings.Split(b.cluster.PDAddrs(), ","))
	if err != nil {
		return err
	}
	defer client.Close()
	writer := exec.CommandContext(ctx, filepath.Join(b.binDir, "tikv-ctl"), "backup", "follow", filepath.Join(b.dir, "log"),
		"--interval=1ms", "--rate-limit=0", "--pd", b.cluster.PDAddrs())
	if err := writer.Start(); err != nil {
		return err
	}
	defer writer.Wait()
	defer writer.Process.Kill()
	var position uint64
	pieces := *logPieces
	if b.quick {
		pieces = min(pieces, 600)
	}
	for piece := range pieces {
		if position, err = b.logBeyond(ctx, position); err != nil {
			return err
		}
		txn, err := client.Begin()
		if err != nil {
			return err
		}
		txn.SetEnable1PC(true)
		for range logRows / *logPieces {
			row := piece%logRegions*logKeys/logRegions + rand.N(logKeys/logRegions)
			err = errors.Join(err, txn.Set(rowKey(0, row), textValue(rand.Int())[:200]))
		}
		if err := errors.Join(err, txn.Commit(ctx)); err != nil {
			return err
		}
	}
	if position, err = client.GetTimestamp(ctx); err == nil {
		_, err = b.logBeyond(ctx, position)
	}
	return err
}

// logBeyond waits for a piece that ends after ts, and returns its end.
func (b *backupBench) logBeyond(ctx context.Context, ts uint64) (uint64, error) {
	for deadline := time.Now().Add(time.Minute); ctx.Err() == nil && time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		var status struct {
			Log struct {
				Timestamp uint64 `json:",string"`
			}
		}
		if err := b.cluster.Admin("GET", "/pd/api/v1/backup/status", "", &status); err != nil || status.Log.Timestamp > ts {
			return status.Log.Timestamp, err
		}
	}
	return 0, fmt.Errorf("the log has not passed timestamp %d", ts)
}
