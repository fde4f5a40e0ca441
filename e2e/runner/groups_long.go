package main

import (
	"fmt"
	"time"
)

// Folders of programs, for groups of the preset arm64.
const (
	emulated = `-bin="$OUT/emulated" `
	native   = `"$ROOT/build/${BUILD:-release}/bin"`
)

// longGroups are the long forms, and what needs a large disk or a build from nothing.
func longGroups() []Group {
	groups := []Group{{
		Name: "long-faults", About: "long forms of the kill loops, chaos, power cuts and bad input", Minutes: 30, ColdMinutes: 2,
		Debian: words("etcd-client"), Targets: serversAnd("txn-driver-test"), GoPrograms: words("process/chaos"),
		Suites: []Suite{
			chaos("chaos", "-minutes 10"),
			process("kill", "TestKill|TestPDKill", seed).with(Core),
			{Name: "power", Packages: "power", Run: powerCuts, Args: bin + seed + "-cuts=25", Load: Core, Sharded: true},
			process("engine", "TestEngineStress", "-engine-kills=50").with(Core),
			process("txn_driver", "TestTxnDriverLong").with(Core),
			process("feed", "TestFeedOfALargeTransaction", "-feed-txn-keys=1000000").with(Core),
			{Name: "bad_rows", Packages: "badinput", Exec: "env VARIANTS=100 SEED=20", Args: bin, Load: Alone},
		},
	}, {
		Name: "everything", About: "half an hour of faults with all features on at once, in flat memory", Minutes: 32, ColdMinutes: 1,
		Targets: serversAnd("check-list-append"), GoPrograms: words("process/chaos"),
		Suites: []Suite{chaos("chaos", "-minutes 30 -load txn -everything $ARGS").sharded()},
	}, {
		Name: "long-backup", About: "100 random sequences of backups, restores and recoveries, against a model", Minutes: 8, ColdMinutes: 1,
		Targets: servers,
		Suites:  []Suite{{Name: "model", Packages: "backup/model", Args: bin + "-sequences=100 -test.parallel=10 $ARGS", Load: Alone}},
	}, {
		Name: "long-sim", About: "fresh simulator seeds, and RocksDB against its double", Minutes: 23, ColdMinutes: 8,
		Debian: words("python3"), Targets: words("sim lib_engine_conformance_test"),
		Unit: "^fuzz_",
		Suites: []Suite{
			sim("seeds", "--count 200", Alone),
			sim("disasters", "--disaster --count 100", Alone),
			sim("drills", "--drill --count 200", Alone),
			sim("forced_pd", "--drill --disaster --count 100", Alone),
			sim("beyond_tolerance", "--beyond-tolerance --count 20", Alone),
			differential(1000), differential(2000),
		},
	}, {
		Name: "long-fuzz", About: "a minute of libFuzzer on each target", Minutes: 9, ColdMinutes: 9,
		Debian: clang, Preset: "asan", Targets: words("fuzzers"),
		Suites: []Suite{{Name: "libfuzzer", Command: `fuzz/run "$OUT" 60`}},
	}, {
		Name: "tsan", About: "the unit tests under ThreadSanitizer", Minutes: 15, ColdMinutes: 20,
		Debian: words("python3"), Preset: "tsan", Unit: "^([^o]|operator_[^r])", // The operator's reconciler has no threads.
	}, {
		Name: "tsan-servers", About: "whole servers with many threads under ThreadSanitizer", Minutes: 5, ColdMinutes: 8,
		Preset: "tsan", Targets: words("tikv-server pd-server"),
		Suites: []Suite{{Name: "churn", Packages: "conformance/kv/availability", Run: "TestChurn", Args: bin + "-churn=3m -churn-slowdown=20 $ARGS",
			Exec: `TSAN_OPTIONS="exitcode=0 suppressions=$ROOT/cmake/tsan.supp"`}},
	}, {
		Name: "export", About: "ten million rows out of and into a cluster with tikv-ctl", Minutes: 12, ColdMinutes: 1, Targets: servers,
		Suites: []Suite{process("round_trip", "TestCtlRoundTrip", "-export-rows=10000000").with(Alone)},
	}, {
		Name: "no-unity", About: "that every source compiles by itself", Minutes: 1, ColdMinutes: 40,
		Debian: words("python3"),
		Suites: []Suite{{Name: "build", Command: "../cmake/build debug all"}},
	}, {
		Name: "latency", About: "goals for latency and goodput under overload, attacks and restarts; needs an idle machine", Minutes: 20, ColdMinutes: 1,
		Debian: words("etcd-client python3"), Targets: servers,
		Suites: []Suite{
			{Name: "overload", Packages: "overload", Run: "TestStore|TestPD|TestSlowReaders", Args: bin + "-measure", Load: Alone},
			{Name: "bad_rows", Packages: "badinput", Exec: "env VARIANTS=10 SEED=20 QUIET_US=10000", Args: bin, Load: Alone},
			process("restarts", "TestStop|TestPDMembers|TestCtlOfADown|TestDriver|TestPlayground|TestDeadConnectionsToPD", "-measure").
				except("TestPlaygroundWithTiDB").with(Alone),
			availability("failover", slowStores+"|TestElection|TestFollowerRead", "-measure -test.parallel=1").with(Alone),
			{Name: "java_deadlines", Cluster: "-stores 3", Command: `cd interop/java && ./deadlines @PD "$BIN"`, Load: Alone},
		},
	}, {
		Name: "large", About: "4 GiB in each of three stores; needs 34 GiB of disk", Minutes: 25, ColdMinutes: 1,
		Targets: servers,
		Suites:  []Suite{{Name: "large", Packages: "large", Args: bin + "$ARGS"}},
	}, {
		Name: "large-upgrade", About: "an upgrade with 3 GB in each store, under 10 MB/s of writes; needs an idle machine", Minutes: 15, ColdMinutes: 1,
		Targets: servers, Prepare: []string{"e2e/setup/release last"},
		Suites: []Suite{availability("rolling", "TestRollingRestart",
			`-measure -data-mb=3000 -rate-mb=10 -away=1m -old-bin="$("$ROOT/e2e/setup/release" last)" $ARGS`)},
	}, {
		Name: "sql", About: "all SQL tests, through the TiDB at TIDB_SERVER=path", Minutes: 60, ColdMinutes: 1,
		Debian: words("default-mysql-client"), Targets: servers,
		Suites: []Suite{{Name: "sql", Packages: "sql", Skip: "TestRecord", Args: bin}},
	}, {
		Name: "platforms", About: "the README's commands in bare roots of Debian 12 and 13; needs root", Minutes: 50, ColdMinutes: 3,
		Suites: []Suite{
			{Name: "debian12", Packages: "platforms", Run: "TestDebian12", Args: "$ARGS", Load: Alone},
			{Name: "debian13", Packages: "platforms", Run: "TestDebian13", Args: "$ARGS", Load: Alone},
			process("install", "TestInstallFromClone", "-install-from-clone").with(Alone),
		},
	}, {
		Name: "packed", About: "the files of `make package` and `make wheel`, which `make release` ships", Minutes: 4, ColdMinutes: 7,
		Debian: words("procps"), Prepare: []string{`rm -rf "$OUT/packages" && make -s package BUILD="${BUILD:-release}"`, "e2e/bindings/environment"},
		Suites: []Suite{pytest, process("packages", "TestPackages", `-packages="$OUT/packages"`)},
	}, {
		Name: "cgroup-v2", About: "a store's limits, and the README's Kubernetes steps, under Debian's kernel in QEMU", Minutes: 16, ColdMinutes: 7,
		Debian: words("curl e2e/k8s/packages.txt e2e/vm/packages.txt"), GoPrograms: words("k8s/up"),
		Prepare: []string{`make -s images BUILD="${BUILD:-release}" && e2e/k8s/components/build && e2e/k8s/components/tool docker-registry`},
		Suites: []Suite{
			{Name: "kubernetes", Command: `vm/run vm/kubernetes "$GO_BIN/up"`, Load: Core},
			{Name: "store", Command: `vm/run vm/store-limits "$BIN"`, Load: Core},
		},
	}, {
		Name: "arm64", About: "arm64 programs under QEMU: beside x86-64 ones, on their data, and from the images", Minutes: 16, ColdMinutes: 15,
		Debian: words("cmake/arm64-packages.txt deploy/packages.txt skopeo"), Preset: "arm64",
		Targets: words("tikv-server pd-server tikv-ctl tikv-operator kubectl-tikv"),
		Prepare: []string{`make -s programs operator BUILD="${BUILD:-release}"`},
		Suites: []Suite{
			{Name: "mixed", Packages: "released", Run: "TestOtherArchitecture", Args: emulated + "-native-bin=" + native, Load: Alone},
			{Name: "samples", Packages: "released", Run: "TestSamples", Args: emulated + "-test.parallel=1", Load: Core},
			{Name: "sql_replay", Packages: "sql/recording", Args: emulated, Load: Core},
			{Name: "images", Command: "platforms/multi-platform-images " + native + ` "$BIN"`, Load: Core},
		},
	}, {
		Name: "arm64-unit", About: "the unit tests for arm64, under QEMU", Minutes: 25, ColdMinutes: 20,
		Debian: words("cmake/arm64-packages.txt"), Preset: "arm64", Unit: "^(proto|protocol|lib|raft|server|pd|client|backup|operator)_",
	}, {
		Name: "dockerfile", About: "every image built from source by Podman; needs root", Minutes: 45, ColdMinutes: 2,
		Debian: words("e2e/dockerfile/packages.txt"),
		Suites: []Suite{{Name: "dockerfile", Packages: "dockerfile", Run: "TestDockerfile", Args: "$ARGS"}},
	}, {
		Name: "long-mutants", About: "every mutant and probe of the simulator, in up to 1,000 seeds", Minutes: 120, ColdMinutes: 6,
		Debian: words("python3"), Targets: words("sim-mutants"),
		Suites: []Suite{{Name: "mutants", Command: `"$BIN/sim-mutants" --jobs "$JOBS" --seeds 1000`},
			{Name: "drill_mutants", Command: `"$BIN/sim-mutants" --drill --jobs "$JOBS" --seeds 1000`}},
	}, strictOperations(), largeKubernetes()}
	for i, g := range groups {
		groups[i].Long = true
		for j := range g.Suites {
			g.Suites[j].Timeout = 4 * time.Duration(g.Minutes+g.ColdMinutes) * time.Minute
		}
	}
	return groups
}

func strictOperations() Group {
	g := kubernetes("long-k8s", "ten rolling restarts with one second for each request; needs an idle machine", 30, "Operations")
	g.Suites[0].Args = "-rounds=10 -pause=0 -deadline=1s"
	return g
}

func largeKubernetes() Group {
	g := kubernetes("large-k8s", "restarts with a backlog, under 10 MB/s of writes; needs an idle machine", 9, "Backlog")
	g.Suites[0].Args = "$ARGS"
	return g
}

func differential(seed int) Suite {
	return Suite{Name: fmt.Sprint("engine_", seed), Load: Core, Command: fmt.Sprintf(`TIKV_SEED=%d TIKV_DIFFERENTIAL_OPS=5000000 `+
		`"$OUT/test/lib_engine_conformance_test" --gtest_filter=DifferentialTest.RocksAndMemAgree`, seed)}
}
