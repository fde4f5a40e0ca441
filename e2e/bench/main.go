// bench measures a release build and holds it against the original's figures.  See README.md.
//
//	bench [flags]               measure, print, write build/bench/TIME.json
//	bench report [FILE...]      make one page of such files; default: the newest
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/log"
)

// Values are the figures of one line, by name; the name ends in the unit.
type Values map[string]float64

// Result is one measurement of one line.
type Result struct {
	Line        string      `json:"line"`
	Build       string      `json:"build"` // folder of the programs
	Round       int         `json:"round"`
	Values      Values      `json:"values,omitempty"`
	Notes       []string    `json:"notes,omitempty"`
	Verdicts    []Verdict   `json:"verdicts,omitempty"`
	Calibration Calibration `json:"calibration"`
	Error       string      `json:"error,omitempty"`
}

// Run is what a file holds.
type Run struct {
	Time      string   `json:"time"`
	Commit    string   `json:"commit"`
	Placement string   `json:"placement"`
	Quick     bool     `json:"quick"`    // Too short to compare.
	Profiled  bool     `json:"profiled"` // Their CPU includes the sampling.
	Cores     int      `json:"cores"`
	Results   []Result `json:"results"`

	Rows        int          `json:"rows"` // of the large lines
	StoreConfig string       `json:"store_config,omitempty"`
	Comparisons []Comparison `json:"comparisons,omitempty"`
}

// env is what lines measure with.
type env struct {
	seconds     float64 // of a load
	quick       bool
	training    bool // a quick run for a profile-guided build
	keys        int
	rows        int // of the large lines
	steadyTime  time.Duration
	versions    int // of the key with a long history
	binDir, tmp string
	ycsbProgram string // built when first needed
	// Cores of servers and of loaders; "" for any.
	serverCores, clientCores string

	slowDiskLibrary string // of the first build; the others use it too

	profiles  string // folder for samples of the servers; "" for none
	profileHz int

	extraConfig map[string]string // TOML for the stores, by build

	cluster *cluster.Cluster // of the group that runs
	line    string           // that runs
	notes   []string         // what it has to say beside its figures

	salesCluster *cluster.Cluster // into which the table of the SQL lines was loaded
	table        *largeTable      // in the cluster, or nil
}

func (e *env) bin(name string) string { return filepath.Join(e.binDir, name) }

// start launches servers in a folder of their own and makes them the env's cluster.
func (e *env) start(ctx context.Context, pds, stores int) error {
	return e.startWith(ctx, pds, stores, "")
}

// startWith is start with more configuration for the stores, in TOML, and other changes.
func (e *env) startWith(ctx context.Context, pds, stores int, config string, changes ...func(*cluster.Options)) error {
	dir, err := os.MkdirTemp(e.tmp, "cluster-")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	options := cluster.Options{Bin: e.binDir, Dir: dir, PDs: pds, Stores: stores,
		StoreConfig: cluster.NoLoadSplit + "storage.block-cache.capacity = \"512MB\"\n" + config}
	for _, change := range changes {
		change(&options)
	}
	options.StoreConfig = overridden(options.StoreConfig, e.extraConfig[e.binDir])
	e.cluster, err = cluster.Start(ctx, options)
	if err != nil {
		return fmt.Errorf("%w; logs are in %s", err, dir)
	}
	return e.pinServers()
}

// overridden adds settings to a configuration and drops those that they replace.  Both have dotted keys.
func overridden(config, settings string) string {
	for setting := range strings.Lines(settings) {
		key, _, _ := strings.Cut(setting, "=")
		config = regexp.MustCompile(`(?m)^`+regexp.QuoteMeta(strings.TrimSpace(key))+` *=.*\n?`).ReplaceAllString(config, "")
	}
	return settings + config
}

func (e *env) pinServers() error {
	if e.serverCores == "" {
		return nil
	}
	for _, p := range append(append([]*cluster.Process{}, e.cluster.Stores...), e.cluster.PDs...) {
		if err := pin(p.Pid(), e.serverCores); err != nil {
			return err
		}
	}
	return nil
}

func (e *env) stop() {
	if e.table != nil {
		e.table.close()
		e.table = nil
	}
	if e.cluster != nil {
		if e.training {
			e.saveProfiles()
		}
		e.cluster.Kill()
		os.RemoveAll(e.cluster.Opts.Dir)
		e.cluster = nil
	}
}

func main() {
	// The PD client tells its life's story.
	logger, props, _ := log.InitLogger(&log.Config{Level: "fatal"})
	log.ReplaceGlobals(logger, props)
	if err := mainOr(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func mainOr() error {
	if len(os.Args) > 1 && os.Args[1] == "report" {
		return report(os.Args[2:])
	}
	bin := flag.String("bin", "build/release/bin", "folder of the programs to measure")
	versus := flag.String("versus", "", "folder of another build: the two take turns (A B A B ...); 0.1.0 or 0.2.0 for that release, which also compares with TiKV")
	lines := flag.String("lines", "", "regular expression: measure only lines that match")
	compared := flag.Bool("compared", false, "measure only the lines that --versus RELEASE compares with TiKV")
	rows := flag.Int("rows", largeRows, "transactional rows of the large lines; there are a quarter as many raw ones")
	steadyTime := flag.Duration("steady", 15*time.Minute, "how long the line steady holds its rate")
	var storeConfig string
	flag.Func("store-config", "a `setting` for the stores of --bin, in TOML with a dotted key; repeatable", func(setting string) error {
		storeConfig += setting + "\n"
		return nil
	})
	list := flag.Bool("list", false, "print the lines and stop")
	quick := flag.Bool("quick", false, "a second per line and little data: does it work?  Not to compare")
	train := flag.Bool("train", false, "a short run of the common workloads, from which instrumented servers write their profile")
	seconds := flag.Float64("seconds", 8, "length of each load")
	versions := flag.Int("versions", 100_000, "of the key in the line txn/versions; each is one commit")
	rounds := flag.Int("rounds", 1, "how often to measure everything; 5 to compare two builds")
	placement := flag.String("placement", "free", "free: anywhere; pinned: servers on core 0, loaders on the others")
	profiles := flag.String("profile", "", "folder for profiles of the servers, by perf (its samples cost CPU: not to compare)")
	profileHz := flag.Int("profile-hz", 299, "samples a second, of 8 KB each; lower it for long lines")
	out := flag.String("out", "", "file to write; default build/bench/TIME.json")
	dir := flag.String("dir", "", "folder on the disk under test; default: the temporary one")
	flag.Usage = printUsage
	flag.Parse()
	if flag.NArg() > 0 {
		return fmt.Errorf("what is %q?  See --help", flag.Arg(0))
	}
	if *train {
		*quick, *lines = true, cmp.Or(*lines, trainingLines)
	}
	pattern, err := regexp.Compile(*lines)
	if err != nil {
		return fmt.Errorf("--lines: %w", err)
	}
	filter := selection{pattern: pattern, compared: *compared, long: *lines != "" || *list}
	if *list {
		return printLines(filter)
	}
	if *versions < fewVersions {
		return fmt.Errorf("--versions %d: at least %d", *versions, fewVersions)
	}
	if *steadyTime < 3*time.Second {
		return fmt.Errorf("--steady %s: at least 3s", *steadyTime)
	}
	if *rows < 1000 {
		return fmt.Errorf("--rows %d: at least 1000", *rows)
	}
	if *versus, err = programsOf(*versus); err != nil {
		return err
	}
	e := &env{seconds: *seconds, quick: *quick, keys: 100_000, versions: *versions, profiles: *profiles,
		profileHz: *profileHz, rows: *rows, steadyTime: *steadyTime, extraConfig: map[string]string{}}
	for _, build := range builds(*bin) {
		e.extraConfig[build] = storeConfig
		e.slowDiskLibrary = filepath.Join(build, "libtikv_slow_disk.so")
	}
	if *quick {
		e.seconds, e.keys, e.versions, e.rows = 1, 4_000, min(*versions, 1_000), min(*rows, 20_000)
		e.steadyTime = 3 * time.Second
	}
	if *train {
		e.prepareTraining()
	}
	if err := e.place(*placement); err != nil {
		return err
	}
	if e.tmp, err = os.MkdirTemp(*dir, "bench-"); err != nil {
		return err
	}
	if e.tmp, err = filepath.Abs(e.tmp); err != nil { // The loader is built from another folder.
		return err
	}
	keep := false // The logs of what failed.
	defer func() {
		if !keep {
			os.RemoveAll(e.tmp)
		}
	}()
	run := Run{Time: time.Now().Format(time.RFC3339), Commit: commit(), Placement: *placement, Quick: *quick, Profiled: *profiles != "", Cores: runtime.NumCPU(),
		Rows: e.rows, StoreConfig: storeConfig}
	if *out == "" {
		*out = filepath.Join("build/bench", time.Now().Format("20060102-150405")+".json")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	failed, err := e.measureAll(ctx, &run, builds(*bin, *versus), *rounds, filter)
	if err != nil {
		return err
	}
	run.Comparisons = compare(gather([]Run{run}))
	if err := write(*out, run); err != nil {
		return err
	}
	var verdicts [][]Verdict
	for _, r := range run.Results {
		verdicts = append(verdicts, r.Verdicts)
	}
	if len(run.Comparisons) > 0 {
		printComparisons(run.Comparisons, caveat([]Run{run}))
	} else {
		fmt.Printf("\n%s\n", standing(verdicts))
	}
	fmt.Println("written to", *out)
	if keep = failed > 0; keep {
		return fmt.Errorf("%d lines failed", failed)
	}
	return nil
}

func builds(dirs ...string) []string {
	var out []string
	for _, dir := range dirs {
		if absolute, err := filepath.Abs(dir); err == nil && dir != "" {
			out = append(out, absolute)
		}
	}
	return out
}

func (e *env) place(placement string) error {
	switch {
	case placement == "free":
		return nil
	case placement != "pinned":
		return fmt.Errorf("--placement %q: free or pinned", placement)
	case runtime.NumCPU() < 2:
		return fmt.Errorf("--placement pinned needs two cores")
	}
	e.serverCores, e.clientCores = "0", fmt.Sprintf("1-%d", runtime.NumCPU()-1)
	return pinSelf(e.clientCores)
}

// buildYCSB compiles the driver of YCSB from this module.
func (e *env) buildYCSB() error {
	if e.ycsbProgram != "" {
		return nil
	}
	program := filepath.Join(e.tmp, "ycsb")
	cmd := exec.Command("go", "build", "-o", program, "./interop/ycsb")
	// From the root of the tree or anywhere in the module.
	if _, err := os.Stat("e2e/go.mod"); err == nil {
		cmd.Dir = "e2e"
	} else if root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "e2e").Output(); err == nil {
		cmd.Dir = strings.TrimSpace(string(root))
	}
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build ./interop/ycsb: %w: %s", err, text)
	}
	e.ycsbProgram = program
	return nil
}

func commit() string {
	text, err := exec.Command("git", "describe", "--always", "--dirty").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(text))
}

func write(path string, run Run) error {
	text, err := json.MarshalIndent(run, "", " ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

func printUsage() {
	fmt.Fprint(os.Stderr, `Measures a build and holds it against the original's figures.

  make bench                                    all but the long lines, about 45 minutes
  make bench ARGS="--compared --versus 0.2.0" BUILD=release
                                                the comparison with TiKV
  make bench ARGS="--lines 'put/batched'"       some lines
  make bench ARGS="--quick"                     does it work?
  make bench ARGS="--lines X --profile DIR"     where the time of X goes
  make bench-report                             one page with plots of the newest file

Flags:
`)
	flag.PrintDefaults()
}
