package main

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// Group is what `make test-NAME` runs: suites, and all that they need.
//
// Shell commands here and in Suite see $ROOT (the checkout), $OUT (the preset's build folder), $BIN (its
// programs) and $GO_BIN (GoPrograms and GoTests).
type Group struct {
	Name, About string
	// Long groups belong to `make test-long` instead of `make test-all` and CI.
	Long bool
	// Minutes is how long the suites take on two cores.  ColdMinutes is what the first run on a machine spends
	// before them, after `make test`.  CI plans with both.
	Minutes, ColdMinutes int

	Debian     []string // packages, or lists of them
	Preset     string   // CMake preset; default: $BUILD
	Targets    []string // CMake targets
	GoPrograms []string // main packages, relative to e2e
	GoTests    []string // packages whose test binaries a suite starts by itself
	Prepare    []string // shell commands that run after the build, in $ROOT

	// Unit is a regular expression for the ctest entries to build and run.
	Unit string
	// UnitParts divides each entry's cases among this many processes, so that a slow entry uses several cores.
	UnitParts int
	Suites    []Suite
}

// Suite is one process with one log: the tests of some Go packages, or else a command.  Exit code 77 means
// that it was skipped, for the reason in its last line.
type Suite struct {
	Name string

	Packages  string // Go packages, relative to e2e and separated by spaces; they run in turn
	Run, Skip string // as for `go test`
	Args      string // further flags, as shell words
	Exec      string // as for `go test`: starts each test binary

	Command string // runs in e2e

	// Cluster has flags of with-cluster, which then runs the suite and replaces @PD by PD's address.
	Cluster string
	Sharded bool // its stores run several Raft and apply threads, as on a large machine
	Load    Load
	Timeout time.Duration // against hangs; default: defaultTimeout
}

// Load is the share of the machine that a suite takes.
type Load int

const (
	Light Load = iota // mostly waits; slotsPerCore of these share a core
	Core              // keeps a core busy
	Alone             // uses all cores, or must not be disturbed
)

const (
	slotsPerCore   = 3
	defaultTimeout = 12 * time.Minute
	exitSkipped    = 77
	// packageMarker precedes the output of each Go package in a suite's log.
	packageMarker = "=== PACKAGE "
)

func (l Load) slots(cores int) int {
	return map[Load]int{Light: 1, Core: slotsPerCore, Alone: slotsPerCore * cores}[l]
}

func (s Suite) packages() []string { return strings.Fields(s.Packages) }

// selects reports whether the suite runs a top-level test of one of its packages.
func (s Suite) selects(test string) bool {
	return regexp.MustCompile(s.Run).MatchString(test) && (s.Skip == "" || !regexp.MustCompile(s.Skip).MatchString(test))
}

// script is the shell command that runs the suite.
func (s Suite) script() string {
	script := s.Command
	if s.Packages != "" {
		for _, pkg := range s.packages() {
			script += fmt.Sprintf("echo %s\n", quote(packageMarker+pkg))
			script += fmt.Sprintf(`cd "$ROOT/e2e/%s" && %s %s -test.v -test.paniconexit0 -test.run=%s -test.skip=%s %s || status=$?`+"\n",
				pkg, s.Exec, testBinary(pkg), quote(s.Run), quote(s.Skip), s.Args)
		}
		script = "status=0\n" + script + "exit $status"
	}
	if s.Cluster != "" {
		script = fmt.Sprintf(`"$GO_BIN/with-cluster" -bin "$BIN" %s -- bash -c %s`, s.Cluster, quote(script))
	}
	if s.Sharded {
		script = "export E2E_SHARDS=3\n" + script
	}
	return script
}

// testBinary is the path of a Go package's compiled tests, as a shell word.
func testBinary(pkg string) string {
	return `"$GO_BIN/` + strings.ReplaceAll(pkg, "/", "-") + `.test"`
}

// quote makes each string one shell word.
func quote(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}
