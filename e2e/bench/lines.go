package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// group is a cluster and what is measured on it, in order.
type group struct {
	pds, stores int
	filled      bool // every key is written first
	long        bool // too long to run by default
	lines       []line
}

// line is one measurement.
type line struct {
	name    string
	measure func(context.Context, *env) (Values, error)
}

func storesPrefix(stores int) string {
	if stores == 1 {
		return "1store"
	}
	return fmt.Sprintf("%dstores", stores)
}

// loads are the raw operations of one cluster, and YCSB's.
func loads(stores int) group {
	g := group{pds: 1, stores: stores, filled: true}
	add := func(name string, load func(context.Context, *env) (Values, error)) {
		g.lines = append(g.lines, line{storesPrefix(stores) + "/" + name, func(ctx context.Context, e *env) (Values, error) {
			return loaded(e, func() (Values, error) { return load(ctx, e) })
		}})
	}
	for _, operation := range []string{"get", "put"} {
		for _, clients := range []int{1, 16, 64, 128} {
			add(fmt.Sprintf("%s/batched/%d", operation, clients), func(ctx context.Context, e *env) (Values, error) {
				return e.batched(ctx, operation, clients)
			})
			add(fmt.Sprintf("%s/unary/%d", operation, clients), func(ctx context.Context, e *env) (Values, error) {
				return e.unary(ctx, operation, clients)
			})
		}
	}
	// An update of the original's loader reads the row first: our workload f.
	for _, w := range []struct{ name, workload string }{{"load", ""}, {"a", "f"}, {"c", "c"}} {
		for _, clients := range []int{16, 64, 128} {
			add(fmt.Sprintf("ycsb-%s/%d", w.name, clients), func(ctx context.Context, e *env) (Values, error) {
				return e.ycsb(ctx, w.workload, clients)
			})
		}
	}
	return g
}

// groups are all lines.  Those whose cluster is disturbed start one of their own.
func groups() []group {
	return slices.Concat(largeLines(), agingLines(), []group{
		{pds: 1, stores: 1, lines: []line{{"idle/store", idleStore}, {"idle/pd", idlePD}}},
		{lines: []line{{"idle/regions", idleRegions}}},
		loads(1),
		loads(3),
	}, txnLines(1), txnLines(3), rawPointLines(), scaleLines(), feedLines(), tenantLines(), clientLines(), []group{
		sqlLines(),
		{lines: []line{{"backup", backupAndRestore}, {"encryption", encryptedPuts}}},
		{lines: []line{
			{"start/empty", startEmpty},
			{"start/stopped-1gb", func(ctx context.Context, e *env) (Values, error) { return restart(ctx, e, false) }},
			{"start/killed-1gb", func(ctx context.Context, e *env) (Values, error) { return restart(ctx, e, true) }},
			{"start/log-replay", replayLog},
			{"start/pd", startPD},
			{"start/pd-again", restartPD},
		}},
		{pds: 1, lines: []line{
			{"tso/one-by-one", func(ctx context.Context, e *env) (Values, error) { return tsoStream(ctx, e) }},
			{"tso/client-100", func(ctx context.Context, e *env) (Values, error) { return tsoClient(ctx, e, 100) }},
			{"tso/client-1000", func(ctx context.Context, e *env) (Values, error) { return tsoClient(ctx, e, 1000) }},
		}},
		{pds: 1, lines: []line{{"heartbeat/regions", heartbeats}}},
		{lines: []line{
			{"failover/store-killed", failoverStore},
			{"failover/pd-killed", func(ctx context.Context, e *env) (Values, error) { return failoverPD(ctx, e, "kill") }},
			{"failover/pd-resigned", func(ctx context.Context, e *env) (Values, error) { return failoverPD(ctx, e, "resign") }},
		}},
		{long: true, lines: []line{{"backup/log", restoreLog}}},
		{long: true, lines: []line{{"standby/regions", standbyCost}, {"standby/ceiling", standbyCeiling}}},
		{long: true, lines: []line{{"elastic", growAndShrink}}},
		{long: true, lines: []line{{"turns", takeTurns}}},
		{long: true, lines: []line{{"steady", sustainedWrites}}},
		{long: true, lines: []line{{"large/files", countFiles}}},
		{long: true, lines: []line{{"large/tenfold", tenfold}}},
	})
}

// selection says which lines to measure.
type selection struct {
	pattern  *regexp.Regexp
	compared bool // only those that have a reference figure
	long     bool // also the long ones
}

// picked are the groups with only the lines that match.
func picked(filter selection) []group {
	var out []group
	for _, g := range groups() {
		var lines []line
		for _, l := range g.lines {
			if filter.pattern.MatchString(l.name) && (!filter.compared || isCompared(l.name)) {
				lines = append(lines, l)
			}
		}
		if g.lines = lines; len(lines) > 0 && (filter.long || !g.long) {
			out = append(out, g)
		}
	}
	return out
}

func printLines(filter selection) error {
	for _, g := range picked(filter) {
		for _, l := range g.lines {
			fmt.Println(l.name)
		}
	}
	return nil
}

// measureAll goes through the groups; in each round each build has its turn.  Returns how many
// lines failed.
func (e *env) measureAll(ctx context.Context, run *Run, builds []string, rounds int, filter selection) (int, error) {
	marks, err := loadMarks()
	if err != nil {
		return 0, err
	}
	chosen := picked(filter)
	if len(chosen) == 0 {
		return 0, fmt.Errorf("no line matches %q; --list shows them", filter.pattern)
	}
	failed := 0
	for round := range rounds {
		for _, g := range chosen {
			for _, build := range builds {
				if len(builds) > 1 || rounds > 1 {
					fmt.Printf("\nround %d of %s\n", round+1, build)
				}
				e.binDir = build
				for _, r := range e.measureGroup(ctx, g, marks) {
					r.Round, r.Build = round+1, build
					run.Results = append(run.Results, r)
					if r.Error != "" {
						failed++
					}
				}
				if ctx.Err() != nil {
					return failed, ctx.Err()
				}
			}
		}
	}
	return failed, nil
}

func (e *env) measureGroup(ctx context.Context, g group, marks []Mark) (results []Result) {
	defer e.stop()
	if g.pds > 0 {
		err := e.start(ctx, g.pds, g.stores)
		if err == nil && g.filled {
			err = e.fill(ctx)
			e.settle()
		}
		if err == nil && g.filled {
			err = e.warm(ctx)
		}
		if err != nil {
			return []Result{failure(g.lines[0].name, err)}
		}
	}
	before, err := calibrate(e.tmp)
	if err != nil {
		return []Result{failure(g.lines[0].name, err)}
	}
	for _, l := range g.lines {
		if ctx.Err() != nil {
			return results
		}
		e.line, e.notes = l.name, nil
		v, err := l.measure(ctx, e)
		if err != nil {
			results = append(results, failure(l.name, err))
			continue
		}
		after, err := calibrate(e.tmp)
		if err != nil {
			return append(results, failure(l.name, err))
		}
		r := Result{Line: l.name, Values: v, Notes: e.notes, Calibration: between(before, after)}
		r.Verdicts = judge(marks, l.name, v, r.Calibration)
		before = after
		r.print()
		results = append(results, r)
	}
	return results
}

func failure(line string, err error) Result {
	fmt.Fprintf(os.Stderr, "%-26s FAILED: %v\n", line, err)
	return Result{Line: line, Error: err.Error()}
}

// shown are the values of a printed line, in order; others are in the file only.
var shown = []struct{ key, format string }{
	{"cpu_us_per_op", "%.1f us CPU"}, {"pd_cpu_us_per_op", "PD %.2f"}, {"client_cpu_us_per_op", "client %.1f"},
	{"other_client_cpu_us_per_op", "the other client %.1f"},
	{"cpu_ns_per_row", "%.0f ns a row"}, {"times_the_cpu", "%.1f times the CPU"}, {"more_rss_mb", "%+.0f MB"},
	{"times_the_p99", "%.1f times the p99 without the scan"},
	{"fill_mib_per_second", "filled at %.1f MiB/s"}, {"flushed_bytes", "%.0f B flushed"},
	{"get_p99_times", "p99 of gets %.2fx"}, {"put_p99_times", "of puts %.2fx"},
	{"versions", "%.0f versions"}, {"regions", "%.0f regions"},
	{"busiest_thread_percent", "busiest thread %.0f %%"}, {"ceiling_ops_per_second", "ceiling %.0f/s"},
	{"locks_per_op", "%.1f locks"}, {"lock_waits_per_op", "%.4f lock waits"},
	{"get_cpu_us", "get %.1f us CPU"}, {"get_times_under_versions", "%.2fx under versions"}, {"get_times_under_lock_records", "%.2fx under lock records"},
	{"scan_cpu_us", "scan %.1f us CPU"}, {"scan_times_under_versions", "%.2fx under versions"}, {"scan_times_under_lock_records", "%.2fx under lock records"},
	{"ops_per_second", "%.0f/s"}, {"p50_us", "p50 %.0f"}, {"p99_us", "p99 %.0f"}, {"p999_us", "p99.9 %.0f us"},
	{"per_second_and_core", "%.0f/s and core"}, {"seconds", "%.3f s"}, {"mb_per_second", "%.0f MB/s"},
	{"of_a_read", "%.2f times as long as reading the files"}, {"data_mb", "%.0f MB of values"}, {"gap_seconds", "gap %.3f s"},
	{"cpu_percent", "%.2f %% of a core"}, {"rss_mb", "%.0f MB"}, {"written_bytes_per_op", "%.0f B written"},
	{"written_bytes_per_second", "%.0f B/s written"}, {"syncs_per_op", "%.3f syncs"}, {"syncs_per_second", "%.2f syncs/s"},
	{"commit_times_cached", "commits %.1f times as long as beside cached scans"}, {"get_times_cached", "gets %.1f times as long as beside cached scans"},
	{"device_bytes_per_op", "%.0f B to the device"}, {"system_calls_per_op", "%.2f system calls"},
	{"switches_per_op", "%.2f switches"}, {"threads", "%.0f threads"}, {"binary_mb", "binary %.0f MB"},
	{"times_written", "%.2f times written"}, {"raft_log_times", "Raft log %.2f"}, {"wal_times", "WAL %.2f"},
	{"flush_times", "flush %.2f"}, {"compaction_times", "compaction %.2f"}, {"peak_rss_mib", "peak %.0f MiB"},
	{"table_files", "%.0f table files"}, {"tables_mb", "tables %.0f MB"}, {"folder_mb", "folder %.0f MB"},
	{"space_percent", "space %.1f %%"}, {"waits_per_mib", "%.2f waits per MiB"}, {"waits", "%.0f waits"},
	{"commit_times_alone", "commits %.1fx"}, {"get_times_alone", "batch gets %.1fx"},
	{"peak_times_the_cpu", "at worst %.1fx"}, {"recovery_seconds", "slow for %.0f s"},
	{"filled_percent", "%.1f %% of the scaled disk"}, {"files_at_4tb", "%.0f files at 4 TB"},
	{"load_times_the_cpu", "load %.2fx"}, {"get_times_the_cpu", "get %.2fx"}, {"put_times_the_cpu", "put %.2fx"},
	{"peak_rows_per_second", "peak %.0f rows/s"}, {"rows_per_second", "mean %.0f rows/s"}, {"worst_of_mean", "worst second %.2f of it"},
	{"tables_times_loaded", "tables %.2fx those after the load"}, {"gc_mb", "GC wrote %.1f MB"},
	{"commit_p50_ms", "commit p50 %.1f ms"}, {"few_cpu_ms", "few rows %.1f ms of CPU"}, {"all_cpu_ms", "all rows %.0f ms"},
	{"files", "%.0f files"}, {"log_seconds", "log %.2f s"}, {"increment_seconds", "increment %.2f s"},
	{"errors", "%.0f ERRORS"}, {"others_percent", "others %.0f %%"},
}

func (r Result) print() {
	var parts []string
	for _, s := range shown {
		if value, ok := r.Values[s.key]; ok && (s.key != "errors" || value > 0) {
			parts = append(parts, fmt.Sprintf(s.format, value))
		}
	}
	fmt.Printf("%-24s %s\n", r.Line, strings.Join(parts, ", "))
	for _, note := range r.Notes {
		fmt.Printf("%-24s   %s\n", "", note)
	}
	var beside []string // What is compared and has no mark.
	for _, v := range r.Verdicts {
		if v.Wanted == "" {
			beside = append(beside, fmt.Sprintf("%s %.4g (%.1fx)", v.Metric, v.Original, v.Ratio))
			continue
		}
		fmt.Printf("%-24s   %s %.4g", "", v.Metric, v.Ours)
		if v.Original > 0 {
			fmt.Printf(", the original %.4g: %.1fx", v.Original, v.Ratio)
		}
		fmt.Printf(", wanted %s: %s\n", v.Wanted, strings.ToUpper(v.Grade))
	}
	if len(beside) > 0 {
		fmt.Printf("%-24s   the original: %s\n", "", strings.Join(beside, ", "))
	}
	if r.Calibration.Drift > 0.1 {
		fmt.Printf("%-24s   (the machine's speed moved by %.0f %%: measure again)\n", "", r.Calibration.Drift*100)
	}
}
