package main

import (
	"fmt"
	"slices"
	"strings"
)

// Suites start in the order in which they are listed, so the longest come first.  A Run pattern is a list of
// alternatives without parentheses, because lint checks each of them.

// makeTest are the groups of `make test`.  They need no root, and no toolchain but C++ and Go.
var makeTest = []string{"unit", "core"}

// manualTools are written as Go tests but check nothing by themselves: they replay a kept failure and rewrite
// the SQL recording.
var manualTools = []string{"power.TestReplay", "sql.TestRecord"}

const (
	bin = `-bin="$BIN" `
	// A fixed seed makes a failure point to a change rather than to chance.
	seed = "-seed=20 "

	// Some cases ask the leader or a follower that they have looked up, so PD leaves leaders where they are.
	threeStores = `-stores 3 -small-files -steady-leaders -pd-config 'schedule.leader-schedule-limit = 0' `
	withTTL     = `-store-config 'storage.enable-ttl = true' `
	withAPIV2   = `-store-config $'storage.enable-ttl = true\nstorage.api-version = 2' `

	powerCuts  = "TestPD|TestThree|TestOne|TestJoining|TestEvery|TestTeeth"
	ownPanels  = "TestPanels|TestAlerts|Queries|TestRunbooks"
	otherGRPC  = "TestGrpcJava|TestTonic|TestGrpcCore"
	coreGC     = "TestGarbageGoes|TestGarbageCollectorResolvesLocks"
	coreFeed   = "TestFeedOfEveryCommitMode"
	coreBackup = "TestRestoreToAnyTime|TestSamples"
	slowStores = "TestSlow|TestEquallySlow"
	upgrades   = "TestRollingUpgrade|TestHold|TestOldServers"
)

var (
	servers = []string{"tikv-server", "pd-server", "tikv-ctl", "tikv_fault"}
	clang   = []string{"clang-22", "libclang-rt-22-dev", "python3"}
	words   = strings.Fields
)

func serversAnd(targets string) []string { return slices.Concat(servers, words(targets)) }

// process selects tests of e2e/process.
func process(name, run string, args ...string) Suite {
	return Suite{Name: name, Packages: "process", Run: run, Args: bin + strings.Join(args, " ")}
}

// kv runs conformance packages against one cluster.
func kv(name, packages, cluster string, args ...string) Suite {
	return Suite{Name: "kv_" + name, Cluster: cluster, Args: "-better -pd=@PD " + strings.Join(args, " "),
		Packages: "conformance/kv/" + strings.Join(words(packages), " conformance/kv/")}
}

func availability(name, run string, args ...string) Suite {
	return Suite{Name: name, Packages: "conformance/kv/availability", Run: run, Args: bin + strings.Join(args, " ")}
}

func pd(name string, args ...string) Suite {
	return Suite{Name: "pd_" + name, Packages: "conformance/pd/" + name, Args: `-better -pd-bin="$BIN/pd-server" ` + strings.Join(args, " ")}
}

func sim(name, args string, load Load) Suite {
	return Suite{Name: name, Command: `"$BIN/sim" --no-shrink --jobs "$JOBS" ` + args, Load: load}
}

func chaos(name, args string) Suite {
	return Suite{Name: name, Command: fmt.Sprintf(`"$GO_BIN/chaos" %s -out "$OUT/%s.html"`, bin+seed+args, name), Load: Core}
}

func (s Suite) with(load Load) Suite {
	s.Load = load
	return s
}

func (s Suite) sharded() Suite {
	s.Sharded = true
	return s
}

func (s Suite) only(pattern string) Suite {
	s.Run = pattern
	return s
}

func (s Suite) except(pattern string) Suite {
	s.Skip = pattern
	return s
}

func allGroups() []Group {
	return slices.Concat(basicGroups, processGroups, clientGroups, sanitizerGroups, deploymentGroups, kubernetesGroups, longGroups())
}

var basicGroups = []Group{{
	Name: "unit", About: "unit tests of the libraries, the store, PD and the client", Minutes: 2, ColdMinutes: 5,
	Unit: "^(proto|protocol|lib|raft|server|pd|client|backup)_",
}, {
	Name: "core", About: "real servers through client-go and tikv-ctl", Minutes: 5, ColdMinutes: 2,
	Targets: servers,
	Suites: []Suite{
		kv("txn", "txn pessimistic client copr", threeStores).except("TestCommit/BelowMinCommitTS").sharded(),
		kv("raw", "raw batch debug", threeStores),
		kv("region", "region", threeStores).sharded(),
		process("playground", "TestPlayground").except("TestPlaygroundWithTiDB"),
		process("ctl", "TestCtl|TestDriver").except("TestCtlTxn").sharded(),
		process("kill", "TestKill", seed, "-rounds=8").sharded(),
		process("gc", coreGC).sharded(),
		process("feed", coreFeed),
		{Name: "backup", Packages: "backup", Run: coreBackup, Args: bin, Sharded: true},
		{Name: "released", Packages: "released", Skip: upgrades + "|TestFirstRelease|TestOtherArchitecture", Args: bin},
		kv("reported", "reported", "-stores 1", bin, "-test.parallel=3"),
		kv("raw_v1ttl", "raw batch debug", "-small-files "+withTTL, "-api=v1ttl"),
		kv("raw_v2", "raw batch debug", "-small-files "+withAPIV2, "-api=v2").sharded(),
		kv("bad", "bad", threeStores),
		// BelowMinCommitTS commits at a timestamp that it has made up, which a resolved timestamp may pass at any moment.
		kv("commit", "txn", "-stores 1 -store-config 'resolved-ts.enable = false'").only("TestCommit$"),
		pd("etcd"), pd("http"), pd("handshake"), pd("tso"), pd("region"), pd("gc"), pd("bad"),
		process("import", "TestImport|TestSplitRegionOnTable").sharded(),
		{Name: "sql_replay", Packages: "sql/recording", Args: bin},
		{Name: "wire", Packages: "wire"},
		process("hardening", "TestProgramsAreHardened"),
	},
}, {
	Name: "sim", About: "the deterministic simulator", Minutes: 5, ColdMinutes: 4,
	Debian: words("python3"), Targets: words("sim sim-mutants"),
	Suites: slices.Concat([]Suite{
		sim("specs", "--specs sim/specs", Alone),
		sim("seeds", "--from 1 --count 30", Alone),
		sim("disasters", "--disaster --from 1 --count 9", Alone),
		sim("drills", "--drill --from 1 --count 30", Alone),
		sim("forced_pd", "--drill --disaster --from 1 --count 15", Alone),
		sim("beyond_tolerance", "--beyond-tolerance --from 1 --count 4", Alone),
		sim("twice", "--twice --from 1 --count 4", Alone),
		{Name: "canary", Command: `"$BIN/sim-mutants" --seeds 200 "raft: votes for a shorter log"`, Load: Alone},
	},
		regressionSeeds("--api raw", 150, 205, 329, 370, 397, 1017, 1053, 5197, 100019, 100041, 100084, 200018, 900030,
			1798012100, 1798014403, 1798043912, 1798045388, 1798050304, 1798058404, 1798067969, 1798074775, 1798076618,
			1798077099, 1798078927),
		regressionSeeds("--api txn", 1798350550, 5550057, 631000406),
		regressionSeeds("", 1798365954, 9405952, 44100253, 44100552, 77010187, 77010575, 731000056, 68100499),
		regressionSeeds("--drill", 305, 5043, 5095, 6015, 7067, 8085, 9099, 9324, 9655, 9705, 10475, 10654, 12267, 12802, 13098, 13456,
			20321396, 20321495, 20321612, 20321614, 20321685, 20340190, 20340193, 20350467, 20361442, 20361526,
			20400035, 20400292, 20420240, 20430866, 20431735, 20460046, 20491257, 20501132, 20503004),
		regressionSeeds("--drill --disaster", 3158),
		regressionSeeds("--disaster", 227, 305)),
}, {
	Name: "mutants", About: "that the simulator finds an injected bug in each layer", Minutes: 2, ColdMinutes: 4,
	Debian: words("python3"), Targets: words("sim-mutants"),
	Suites: []Suite{{Name: "mutants", Load: Alone, Command: `"$BIN/sim-mutants" --jobs "$JOBS" ` + quote(
		"raft: half of the acknowledgements suffices",
		"raftlog: does not sync",
		"apply: a split keeps the old epoch",
		"merge: a frozen source takes writes",
		"mvcc: a rollback record hides the value below it",
		"txn: a prewrite ignores newer commits",
		"locks: reads do not raise max_ts",
		"careless: a two-phase lock has no floor",
		"gc: drops the last put like a delete",
		"placement: no split at a rule's boundary")},
		{Name: "drill_mutants", Load: Alone, Command: `"$BIN/sim-mutants" --drill --jobs "$JOBS" ` + quote(
			"drill: a primary hands over without stopping writes",
			"drill: a watch resumes in another history")}},
}, {
	Name: "operator", About: "unit tests of the operator, and the Helm charts", Minutes: 3, ColdMinutes: 4,
	Unit:   "^operator_",
	Suites: []Suite{{Name: "charts", Packages: "k8s", Run: "TestCharts|TestMake|TestManualHasPlainForms"}},
}, {
	Name: "operator-mutants", About: "that a test fails for each guard that is taken out of the operator", Minutes: 3, ColdMinutes: 5,
	Debian: words("python3"), Targets: words("operator-mutants"),
	Suites: []Suite{{Name: "mutants", Load: Core, Command: `"$BIN/operator-mutants" --gtest_brief=1 '--gtest_filter=-*OperatorDies/*/1:*TheOperatorDies*:*Random*'`}},
}, {
	Name: "tools", About: "the checkers, lint rules, build scripts and benchmark program", Minutes: 2, ColdMinutes: 4,
	Debian: words("python3"), Targets: servers, GoPrograms: words("bench"),
	Unit: "^e2e_",
	Suites: []Suite{
		{Name: "bench", Load: Core, Command: `"$GO_BIN/bench" --bin "$BIN" --quick --out "$OUT/bench-smoke/1.json" --lines ` +
			`'^1store/(get/batched|put/unary|ycsb-a)/16$|^1store/txn/(scan|hot-key)/|^sql/(like|top-n)|^tso/one|^heartbeat|^start/empty|^large/txn/get' ` +
			`&& "$GO_BIN/bench" report "$OUT/bench-smoke/1.json"`},
		{Name: "go", Packages: "runner bench sql/suite process/history process/network process/ports process/raw process/chaos process/dataset process/feed"},
		{Name: "build_scripts", Packages: "platforms", Skip: "TestDebian|TestPython"},
		{Name: "power_model", Packages: "power", Skip: powerCuts + "|TestReplay"},
		{Name: "sql_families", Packages: "sql", Run: "TestFamilies"},
		{Name: "tidy", Command: "python3 -B tidy/tidy_test.py -v"},
		{Name: "links", Command: "python3 -B tidy/lint_docs_test.py -v"},
		{Name: "mutant_patches", Command: "python3 -B sim/mutants/patch_test.py -v"},
	},
}}

// regressionSeeds once found bugs; `git log --grep SEED` tells which.
func regressionSeeds(flags string, seeds ...int) (suites []Suite) {
	mode := strings.NewReplacer("--", "_", " ", "_").Replace(flags) // One number is another run in each.
	for _, n := range seeds {
		suites = append(suites, sim(fmt.Sprint("seed", mode, "_", n), fmt.Sprint(flags, " --seed ", n), Core))
	}
	return suites
}

var processGroups = []Group{{
	Name: "store", About: "the store's features, settings and TLS", Minutes: 3, ColdMinutes: 1,
	Targets: servers,
	Suites: []Suite{
		process("raftstore", "TestStalled|TestHibernation|TestPoolSizes|TestMerge", "-test.parallel=4").with(Core),
		process("gc", "TestGarbage", "-test.parallel=5").except(coreGC).sharded(),
		process("tls", "TestTLS"),
		process("space", "TestSpace").sharded(),
		process("hot_spot", "TestHotSpot").with(Core),
		process("replica_reads", "TestReplicaReads|TestFlashback").sharded(),
		process("shared_locks", "TestSharedLocks").sharded(),
		process("forwarding", "TestForwarding").sharded(),
		process("identity", "TestIdentity|TestAddresses"),
		process("config", "TestConfig|TestStoreSignals|TestStoreRemoved"),
		{Name: "limits", Packages: "overload", Run: "TestBounds|TestMemoryLimit", Args: bin, Load: Core},
	},
}, {
	Name: "feed", About: "the stores' change feed under region changes, faults and overload", Minutes: 1, ColdMinutes: 1,
	Targets: servers,
	Suites:  []Suite{process("feed", "TestFeed", "-test.parallel=3").except(coreFeed).with(Core).sharded()},
}, {
	Name: "pd", About: "PD's failover, membership, settings and placement; one test needs root", Minutes: 3, ColdMinutes: 1,
	Debian: words("etcd-client"), Targets: servers,
	Suites: []Suite{
		process("placement", "TestPlacementRules|TestZones", "-test.parallel=3").sharded(),
		process("faults", "TestPDMembers|TestPDForce|TestPDQuota|TestPDFull|TestPDFailed|TestDeadConnectionsToPD"),
		process("kill", "TestPDKill", seed, "-rounds=8").sharded(),
		process("settings", "TestPDSettings|TestPDCompactedKeys|TestPDRegion|TestPDDiagnostics"),
		pd("ha", "-test.parallel=3"),
	},
}, {
	Name: "tenants", About: "access control, keyspaces, rate limits and storage quotas", Minutes: 6, ColdMinutes: 1,
	Targets: servers,
	Suites:  []Suite{{Name: "tenants", Packages: "tenants", Args: bin + "-test.parallel=3", Load: Alone}},
}, {
	Name: "faults", About: "chaos, power cuts, damaged and full disks; some tests need root", Minutes: 6, ColdMinutes: 1,
	Targets: serversAnd("check-list-append"), GoPrograms: words("process/chaos"),
	Suites: []Suite{
		{Name: "power", Packages: "power", Run: powerCuts, Args: bin + seed + "-cuts=5"},
		process("damaged_table", "TestDamagedTable|TestDamagedBlob", "-test.parallel=4").sharded(),
		process("disk", "TestFullDisk|TestFaults|TestOlderCopy"),
		process("engine", "TestEngine").with(Core),
		process("full_cluster", "TestFullCluster"),
		chaos("chaos", "-minutes 1"),
		chaos("chaos_txn", "-minutes 1 -load txn").sharded(),
		chaos("chaos_everything", "-minutes 1 -load txn -everything"),
		process("stop", "TestStop").sharded(),
	},
}, {
	Name: "availability", About: "restarts with a backlog, slow stores, broken links and the comparison of replicas", Minutes: 4, ColdMinutes: 1,
	Targets: servers,
	Suites: []Suite{
		availability("return", "TestCatchUp|TestColdRegions|TestNextStore|TestFollowerRead", "-test.parallel=2").with(Core),
		availability("slow", slowStores, "-test.parallel=2"),
		availability("partial", "TestRemoval|TestMove|TestLease|WithoutPd", "-test.parallel=3").sharded(),
		availability("commands", "TestOkToStop|TestOnlyOneCaller|TestCheck").sharded(),
		availability("rolling", "TestRollingRestart").with(Core),
		availability("churn", "TestChurn").with(Alone),
	},
}, {
	Name: "backup", About: "backups, S3, migration, recovery and encryption; needs root, and micromamba for S3 servers", Minutes: 5, ColdMinutes: 1,
	Targets: servers,
	Suites: []Suite{
		{Name: "backup", Packages: "backup", Skip: coreBackup, Args: bin + "-test.parallel=4", Load: Alone},
		{Name: "model", Packages: "backup/model", Args: bin + "-test.parallel=4", Load: Core},
	},
}, {
	Name: "bad-input", About: "malformed requests, floods and wrong start-ups", Minutes: 5, ColdMinutes: 2,
	Targets: serversAnd("rpc-test-server rpc-test-client"),
	Suites: []Suite{
		// Without the two cases that wait for the servers' timeouts.
		{Name: "bad_rows", Packages: "badinput", Skip: "TestSilentSnapshots|TestRows/07", Exec: "env VARIANTS=10 SEED=20", Args: bin, Load: Alone},
		{Name: "rpc", Packages: "interop/rpc", Skip: otherGRPC, Args: `-server="$BIN/rpc-test-server"`, Load: Alone},
		process("bad_start", "TestBrokenConfig|TestPortTaken|TestClosedStreams|TestFolderInUse|TestForeignFolder"),
	},
}, {
	Name: "upgrade", About: "upgrading from the last release under load, and going back", Minutes: 4, ColdMinutes: 11,
	Targets: servers, Prepare: []string{"e2e/setup/release last"},
	Suites: []Suite{{Name: "upgrade", Packages: "released", Run: upgrades,
		Args: bin + `-old-bin="$(../setup/release last)"`}},
}, {
	Name: "upgrade-0.1", About: "upgrading from the last 0.1.0, whose servers know of no cluster format", Minutes: 4, ColdMinutes: 11,
	Targets: servers, Prepare: []string{"e2e/setup/release f95588e"},
	Suites: []Suite{{Name: "upgrade", Packages: "released", Run: upgrades, Skip: "TestHoldFromTheStart|TestRollingUpgradeKeepsAStandby",
		Args: bin + `-old-bin="$(../setup/release f95588e)" -old-commit=f95588e`}},
}, {
	Name: "upgrade-first", About: "upgrading from the first release", Minutes: 2, ColdMinutes: 8,
	Targets: servers, Prepare: []string{"e2e/setup/release first"},
	Suites: []Suite{{Name: "upgrade", Packages: "released", Run: "TestFirstRelease",
		Args: bin + `-first-bin="$(../setup/release first)"`}},
}}

// withRust starts a command with Cargo on its PATH.
const withRust = `eval "$("$ROOT/e2e/setup/toolchains" rust)" && `

// libraryPreset is the preset from which the C library and the C++ driver are installed.  The optimized one cannot
// install its own, so its packages take those of `make client`.
func libraryPreset() string {
	if preset := (Group{}).preset(); preset != "optimized" {
		return preset
	}
	return "client"
}

var clientPackages = words("curl python3.11-venv")

func tenantClients(name, run string) Suite {
	return Suite{Name: name, Packages: "interop", Run: run, Exec: withRust, Args: bin + `-go-bin="$GO_BIN" -test.parallel=16`, Load: Core}
}

// pytest needs e2e/bindings/environment, which builds the wheel in build/wheel and installs it.
var pytest = Suite{Name: "pytest", Load: Core, Command: `TIKV_CTL="$BIN/tikv-ctl" HYPOTHESIS_STORAGE_DIRECTORY="$OUT/hypothesis" ` +
	`../build/bindings/bin/python -B -m pytest -v -p no:cacheprovider bindings`}

var clientGroups = []Group{{
	Name: "clients", About: "the Rust, Java and Python clients, their gRPC stacks, and the examples", Minutes: 5, ColdMinutes: 6,
	Debian:  clientPackages,
	Targets: serversAnd("rpc-test-server libtikv"),
	Prepare: []string{"cmake/build " + libraryPreset() + " libtikv",
		withRust + "cd e2e/interop && for client in rust java java-cdc python rpc/{rust,java,core}; do ./install $client || exit; done"},
	Suites: []Suite{
		{Name: "readme", Cluster: "-stores 1", Command: withRust + `cd interop/readme && ./readme.py --pd @PD --build "$ROOT"/build/` + libraryPreset(), Load: Core},
		{Name: "examples", Packages: "interop", Run: "TestExamples", Exec: withRust, Args: bin + `-build="$ROOT"/build/` + libraryPreset(), Load: Core},
		{Name: "clients_txn", Packages: "interop", Run: "TestTransactions", Exec: withRust, Args: bin + "-test.parallel=5", Load: Core},
		{Name: "clients_raw", Packages: "interop", Run: "TestRaw", Exec: withRust, Args: bin + "-test.parallel=5", Load: Core},
		{Name: "clients_v2", Packages: "interop", Run: "TestAPIV2", Exec: withRust, Args: bin + "-test.parallel=5", Load: Core},
		{Name: "java_feed", Packages: "interop", Run: "TestChangeFeed", Args: bin},
		{Name: "rpc_stacks", Packages: "interop/rpc", Run: otherGRPC, Exec: withRust, Args: `-server="$BIN/rpc-test-server"`},
	},
}, {
	Name: "apps", About: "the C++ driver, the C library, JuiceFS, go-ycsb and etcdctl", Minutes: 3, ColdMinutes: 4,
	Debian: words("etcd-client"), Targets: serversAnd("driver-test txn-driver-test c-api-test"), GoPrograms: words("interop/ycsb"),
	Suites: []Suite{
		{Name: "juicefs", Packages: "interop/juicefs", Args: "-pd=@PD", Load: Core, Cluster: `-stores 3 -store-config "
			coprocessor.region-max-keys = 1500
			coprocessor.region-split-keys = 1000
			coprocessor.region-max-size = '192KiB'
			coprocessor.region-split-size = '128KiB'
			raftstore.split-region-check-tick-interval = '200ms'"`},
		process("txn_driver", "TestTxnDriver$|TestCtlTxn"),
		process("watch", "TestWatch", "-test.parallel=4").with(Core),
		{Name: "ycsb", Cluster: "-stores 3", Command: `"$GO_BIN/ycsb" -pd @PD`},
		// Workloads A and E hold every kind of request that the others send.
		{Name: "ycsb_v2", Cluster: withAPIV2, Command: `"$GO_BIN/ycsb" -v2 -workload ae -pd @PD`},
		{Name: "driver_v1", Cluster: "-stores 3 -split driver/5", Command: `"$BIN/driver-test" v1 @PD`},
		{Name: "driver_v1ttl", Cluster: withTTL, Command: `"$BIN/driver-test" v1ttl @PD`},
		{Name: "driver_v2", Cluster: withAPIV2, Command: `"$BIN/driver-test" v2 @PD`},
		{Name: "c_api", Cluster: withAPIV2, Command: `"$BIN/c-api-test" @PD`, Load: Core},
		{Name: "c_abi", Command: `bindings/abi "$BIN/libtikv.so"`},
		{Name: "etcdctl", Cluster: "-stores 1", Command: "cd interop/etcdctl && ./run @PD"},
	},
}, {
	Name: "python", About: "the Python package, also under faults", Minutes: 4, ColdMinutes: 3,
	Debian:  words("procps"),
	Targets: serversAnd("check-list-append libtikv"), GoPrograms: words("process/chaos"), Prepare: []string{"e2e/bindings/environment"},
	Suites: []Suite{
		pytest,
		chaos("chaos_python", `-minutes 1 -load txn -python "../build/bindings/bin/python bindings/chaos_client.py"`),
		{Name: "tenant", Packages: "bindings", Args: bin},
	},
}, {
	Name: "python-install", About: "each way to install the Python package; needs root, and micromamba", Minutes: 5, ColdMinutes: 5,
	Targets: serversAnd("libtikv"), Prepare: []string{"make -s wheel"},
	Suites: []Suite{{Name: "install", Packages: "platforms", Run: "TestPython", Args: bin, Load: Alone, Timeout: 2 * defaultTimeout}},
}, {
	Name: "tenant-clients", About: "the Go, Rust, Java and Python clients, JuiceFS and Milvus as tenants", Minutes: 4, ColdMinutes: 8,
	Debian: clientPackages, Targets: servers,
	GoPrograms: words("interop/go-calls"), GoTests: words("conformance/kv/client conformance/kv/raw interop/juicefs"),
	Prepare: []string{withRust + "cd e2e/interop && for client in rust java python milvus; do ./install $client || exit; done"},
	Suites: []Suite{
		tenantClients("tenants_txn", "TestTenantTransactions").with(Alone),
		tenantClients("milvus", "TestMilvus"),
		tenantClients("tenants_raw", "TestTenantRaw|TestTenantKeyspaces|TestTenantQuota").sharded(),
		tenantClients("refusals", "TestRefusals"),
	},
}, {
	Name: "tidb", About: "a first query through the TiDB at TIDB_SERVER=path", Minutes: 1, ColdMinutes: 1,
	Debian: words("default-mysql-client"), Targets: servers,
	Suites: []Suite{
		{Name: "smoke", Packages: "sql", Run: "TestSmoke", Args: bin},
		process("playground", "TestPlaygroundWithTiDB"),
	},
}}

var sanitizerGroups = []Group{{
	Name: "sanitizers", About: "unit tests of the libraries and the store under ASan and UBSan", Minutes: 6, ColdMinutes: 9,
	Debian: clang, Preset: "asan",
	Unit: "^(proto|protocol|lib|raft|server)_",
}, {
	Name: "sanitizers-rest", About: "the same for PD, the client and the simulator", Minutes: 4, ColdMinutes: 10,
	Debian: clang, Preset: "asan",
	Unit: "^(pd|client|backup|e2e)_",
}, {
	Name: "sanitizers-reconcile", About: "the same for the operator's reconciler", Minutes: 9, ColdMinutes: 5,
	Debian: clang, Preset: "asan",
	Unit: "^operator_r", UnitParts: 4,
}, {
	Name: "sanitizers-operator", About: "the same for the rest of the operator", Minutes: 7, ColdMinutes: 5,
	Debian: clang, Preset: "asan",
	Unit: "^operator_[^r]", UnitParts: 4,
}, {
	Name: "c-sanitizers", About: "the C library under ASan, UBSan and TSan, against real servers", Minutes: 1, ColdMinutes: 9,
	Debian: clang, Targets: serversAnd("c-api-test"),
	Prepare: []string{"cmake/build asan c-api-test", "cmake/build tsan c-api-test"},
	Suites: []Suite{
		{Name: "asan", Cluster: withAPIV2, Command: `../build/asan/bin/c-api-test '--gtest_filter=CApi.*' @PD`, Load: Core},
		{Name: "tsan", Cluster: withAPIV2, Command: `../build/tsan/bin/c-api-test '--gtest_filter=CApi.*' @PD`, Load: Core},
	},
}, {
	Name: "fuzz", About: "every fuzz target's corpus, and ten seconds of libFuzzer on each", Minutes: 3, ColdMinutes: 9,
	Debian: clang, Preset: "asan", Targets: words("fuzzers"),
	Unit:   "^fuzz_",
	Suites: []Suite{{Name: "libfuzzer", Command: `FUZZ_SEED=1 fuzz/run "$OUT" 10`, Load: Alone}},
}}
