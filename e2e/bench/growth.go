package main

import (
	"context"
	"fmt"
)

// A store of 4 TB, scaled down until its memtables have the smallest size that RocksDB accepts.
const (
	fullDiskBytes = 4_000_000_000_000
	scaleDown     = 4096
)

// scaledDownConfig has the defaults for that disk and 128 GiB of memory.  Blocks stay a small part of a file.
func scaledDownConfig() string {
	config := fmt.Sprintf("coprocessor.region-split-size = '%dB'\n", 256<<20/scaleDown)
	for _, family := range []string{"defaultcf", "writecf"} {
		for key, bytes := range map[string]int{
			"target-file-size-base":    fullDiskBytes / 20_000 / scaleDown,
			"write-buffer-size":        256 << 20 / scaleDown,
			"max-bytes-for-level-base": 1 << 30 / scaleDown,
			"block-size":               2 << 10,
		} {
			config += fmt.Sprintf("rocksdb.%s.%s = '%dB'\n", family, key, bytes)
		}
	}
	return config
}

// countFiles fills the scaled-down store, and projects its table files from the share of the disk that they fill.
func countFiles(ctx context.Context, e *env) (Values, error) {
	// Batches come in shuffled order, so that compactions cut the files.  The rows of a batch are
	// adjacent, because a transaction over a hundred regions would only add cost.
	var order []int
	for _, batch := range shuffled(e.rows / 4 / loadBatchRows) { // With such small memtables, more rows take too long.
		for row := range loadBatchRows {
			order = append(order, batch*loadBatchRows+row)
		}
	}
	t, err := e.startLargeTable(ctx, len(order), false, scaledDownConfig(), "schedule.merge-schedule-limit = 0\n")
	if err != nil {
		return nil, err
	}
	v, err := e.measureLoad(ctx, t, order)
	if err != nil {
		return nil, err
	}
	if v["table_files"] == 0 {
		return nil, fmt.Errorf("%d rows made no table file", t.rows)
	}
	filled := v["tables_mb"] * 1e6 * scaleDown / fullDiskBytes
	regions, err := e.cluster.Regions()
	v["filled_percent"], v["files_at_4tb"], v["regions"] = 100*filled, v["table_files"]/filled, float64(len(regions))
	return v, err
}

// tenfold compares CPU per operation on two stores, of which the second has ten times the rows.
func tenfold(ctx context.Context, e *env) (Values, error) {
	v, name := Values{}, e.line
	for _, times := range []int{1, 10} {
		rows := e.rows / 4 * times
		load := func(ctx context.Context, e *env) (Values, error) { return e.loadLarge(ctx, rows, false) }
		note := fmt.Sprintf("us of CPU with %d rows:", rows)
		for _, step := range []line{{"load", load}, {"get", largeGets}, {"put", largeInserts}} {
			e.line = fmt.Sprintf("%s/%s/%d", name, step.name, rows) // Names its profile.
			got, err := step.measure(ctx, e)
			if err != nil {
				return nil, err
			}
			cpu := got[cpuWithPD]
			v[fmt.Sprintf("%s_%dx_cpu_us", step.name, times)] = cpu
			if few := v[step.name+"_1x_cpu_us"]; few > 0 {
				v[step.name+"_times_the_cpu"] = cpu / few
			}
			v["others_percent"] = max(v["others_percent"], got["others_percent"])
			note += fmt.Sprintf(" %s %.1f", step.name, cpu)
		}
		e.notes = append(e.notes, note)
	}
	return v, nil
}
