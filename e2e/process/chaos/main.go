// Chaos hurts real pd-server and tikv-server processes under a load and checks what the load saw:
// nothing acknowledged is lost, no read is stale, no timestamp goes back, and the cluster serves again.
//
//	chaos -minutes 10 -seed 7              faults by chance
//	chaos -minutes 10 -load txn            the same under transactions
//	chaos -minutes 30 -load txn -everything   with all features on at once
//	chaos -scenario store-leader -rounds 20   one fault again and again, its figures against their marks
//
// It ends with one HTML page, and with exit code 1 if anything was violated.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"sync"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/process/network"
	"e2e/process/raw"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/log"
	"go.uber.org/zap"
)

// run is one run of the tool.
type run struct {
	random  *rand.Rand
	cluster *cluster.Cluster
	network *network.Network
	record  *recorder
	client  *raw.Client
	load    *load       // Unless transactional.
	txns    *txnLoad    // If so.
	lists   *listLoad   // Beside txns.
	watcher *watcher    // Of the lists.
	python  *pythonLoad // With -python.
	extras  *everything // With -everything.
	clocks  *clocks
	ballast *dataset.Ballast // With small files.
	tables  string           // Its summary.
	splits  int
	results []result
	hold    time.Duration
	// patience is how long the cluster may take to be whole again.
	patience      time.Duration
	transactional bool
}

var pythonCommand = flag.String("python", "", "with -load txn: a command that runs e2e/bindings/chaos_client.py")
var allFeatures = flag.Bool("everything", false, "with -load txn: TLS, encryption, tenants, large values, GC and a standby, in place of small files")

func main() {
	bin := flag.String("bin", "build/release/bin", "folder of pd-server, tikv-server, tikv-ctl, check-list-append and libtikv_fault.so")
	minutes := flag.Float64("minutes", 10, "how long")
	seed := flag.Int64("seed", 0, "of the schedule; 0 draws one")
	kind := flag.String("load", "raw", "raw, or txn for transactions (not with a scenario)")
	scenario := flag.String("scenario", "", "instead of chaos: "+scenarioNames())
	rounds := flag.Int("rounds", 10, "of the scenario")
	stores := flag.Int("stores", 3, "number of stores at the beginning")
	hold := flag.Duration("hold", 30*time.Second, "how long the scenario cut-store cuts the store off")
	think := flag.Duration("think", 20*time.Millisecond, "mean pause of each client between operations")
	patience := flag.Duration("patience", 2*time.Minute, "how long the cluster may take to be whole again; more where others take the processor")
	smallFiles := flag.Bool("small-files", true, "tiny memtables, table files and caches, and enough data for hundreds of files (not with a scenario)")
	out := flag.String("out", "chaos.html", "the page")
	flag.Parse()
	if *kind != "raw" && (*kind != "txn" || *scenario != "") {
		fail(errors.New("-load is raw or, without a scenario, txn"))
	}
	if *pythonCommand != "" && *kind != "txn" {
		fail(errors.New("-python needs -load txn"))
	}
	if *allFeatures && (*kind != "txn" || *pythonCommand != "") {
		fail(errors.New("-everything needs -load txn, and no -python"))
	}
	logger, props, _ := log.InitLogger(&log.Config{Level: "fatal"}, zap.AddStacktrace(zap.FatalLevel))
	log.ReplaceGlobals(logger, props)
	if *seed == 0 {
		*seed = time.Now().UnixNano() % 1e9
	}
	fmt.Printf("seed %d\n", *seed)
	dir, err := os.MkdirTemp("", "chaos-")
	if err != nil {
		fail(err)
	}
	r, err := start(*bin, dir, *stores, *seed, *think, *patience, *kind == "txn", *smallFiles && *scenario == "" && !*allFeatures)
	if err != nil {
		fmt.Fprintln(os.Stderr, "data and logs are in", dir)
		fail(err)
	}
	r.hold = *hold
	done := make(chan struct{})
	var progress sync.WaitGroup
	progress.Add(1)
	go func() { defer progress.Done(); r.progress(done) }()
	if *scenario == "" {
		r.chaos(time.Duration(*minutes * float64(time.Minute)))
	} else if err := r.scenario(*scenario, *rounds); err != nil {
		r.record.violate("%s: %v", *scenario, err)
	}
	r.network.Heal()
	close(done)
	progress.Wait()
	r.finish()
	title := *scenario
	if title == "" {
		title = fmt.Sprintf("%g minutes", *minutes)
	}
	if err := r.report(*out, fmt.Sprintf("Chaos: %s, seed %d", title, *seed)); err != nil {
		fail(err)
	}
	bad := r.summary()
	fmt.Println("page:", *out)
	if bad {
		fmt.Println("data and logs are in", dir)
		os.Exit(1)
	}
	os.RemoveAll(dir)
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// start brings a cluster up, cuts it into regions and lets the load begin.
func start(bin, dir string, stores int, seed int64, think, patience time.Duration, transactional, smallFiles bool) (*run, error) {
	bin, err := filepath.Abs(bin)
	if err != nil {
		return nil, err
	}
	r := &run{random: rand.New(rand.NewSource(seed)), network: network.New(seed), record: newRecorder(),
		patience: patience, transactional: transactional}
	var lists *listHistory
	if transactional {
		if lists, err = newListHistory(bin, dir); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	options := cluster.Options{Bin: bin, Dir: dir, PDs: 3, Stores: stores, Network: r.network, Faults: true}
	if smallFiles {
		options.StoreConfig = cluster.SmallFiles
	}
	if *allFeatures {
		if options, err = withEverything(options); err != nil {
			return nil, err
		}
	}
	r.cluster, err = cluster.Start(ctx, options)
	if err != nil {
		return nil, err
	}
	for group := 2; group < groups; group += 2 {
		if err := r.cluster.Split(ctx, r.border(groupKey(group))); err != nil {
			return nil, err
		}
	}
	for region := 1; transactional && region < listRegions; region++ {
		if err := r.cluster.Split(ctx, r.border(listRegionKey(region))); err != nil {
			return nil, err
		}
	}
	if smallFiles {
		if r.ballast, err = dataset.StartBallast(ctx, r.cluster, kvrpcpb.APIVersion_V1); err != nil {
			return nil, err
		}
		r.record = newRecorder() // The run's time starts after the fill.
	}
	if *allFeatures {
		if r.extras, err = startEverything(ctx, r.cluster, r.record); err != nil {
			return nil, err
		}
	}
	r.client, err = raw.New(r.cluster.PDAddrs(), attemptTimeout, r.record.met)
	if err != nil {
		return nil, err
	}
	if !transactional {
		r.load = startLoad(r.client, r.record, seed, think)
	} else if r.txns, err = startTxnLoad(r.cluster.PDAddrs(), r.record, seed, think, patience); err != nil {
		return nil, err
	} else if r.watcher, err = startWatcher(ctx, bin, r.cluster.PDAddrs(), r.record); err != nil {
		return nil, err
	} else if r.lists, err = startListLoad(r.cluster.PDAddrs(), lists, r.record, seed, think); err != nil {
		return nil, err
	}
	if *pythonCommand != "" {
		if err := r.cluster.Split(ctx, r.border(accountKey(bankAccounts/2))); err != nil {
			return nil, err
		}
		if r.python, err = startPythonLoad(*pythonCommand, r.lists, seed); err != nil {
			return nil, err
		}
	}
	r.clocks = startClocks(r.client.PD(), r.record)
	return r, r.awaitHealth(time.Minute)
}

func (r *run) finish() {
	if !r.failed() {
		if err := r.awaitHealth(r.patience); err != nil {
			r.record.violate("in the end: %v", err)
		}
	}
	r.record.loadEnds()
	r.clocks.stop()
	if r.extras != nil {
		r.extras.stopLoad()
	}
	if r.python != nil {
		r.python.stop()
	}
	if r.transactional {
		var loads sync.WaitGroup
		loads.Go(r.txns.stop)
		loads.Go(r.lists.stop)
		loads.Wait()
		r.watcher.stop()
	} else {
		r.load.stop()
	}
	if r.ballast != nil {
		var err error
		if r.tables, err = r.ballast.Finish(); err != nil {
			r.record.violate("ballast: %v", err)
		}
	}
	if r.extras != nil {
		r.extras.finish()
	}
	r.client.Close()
	if err := r.cluster.Stop(); err != nil {
		r.record.violate("%v", err)
	}
	r.network.Close()
}

func (r *run) failed() bool {
	_, _, _, violations := r.record.totals()
	return violations > 0
}

// progress prints a line every ten seconds.
func (r *run) progress(done <-chan struct{}) {
	tick := time.NewTicker(10 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case <-tick.C:
			ok, failed, unknown, violations := r.record.totals()
			_, silent := r.record.silence()
			fmt.Printf("%6s  %d operations, %d out of time, %d unknown, %d violations; longest silence now %s; %s\n",
				r.record.now().Round(time.Second), ok, failed, unknown, violations,
				silent.Round(time.Millisecond), r.record.current())
		}
	}
}
