package main

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// testRunner works in a checkout that has only the given files below e2e.
func testRunner(t *testing.T, files map[string]string) (*Runner, *strings.Builder) {
	root, out := t.TempDir(), &strings.Builder{}
	tree := fstest.MapFS{"go.mod": {Data: []byte("module e2e\ngo 1.24\n")}}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	require.NoError(t, os.CopyFS(filepath.Join(root, "e2e"), tree))
	return &Runner{root: root, cores: 2, only: regexp.MustCompile(""), out: out, history: History(t.TempDir())}, out
}

func commands(name string, scripts ...string) Group {
	g := Group{Name: name, Minutes: 1}
	for i, script := range scripts {
		g.Suites = append(g.Suites, Suite{Name: name + string(rune('1'+i)), Command: script, Load: Alone})
	}
	return g
}

func TestEverythingRunsAfterAFailure(t *testing.T) {
	r, out := testRunner(t, nil)
	unbuildable := commands("a", "true")
	unbuildable.Prepare = []string{"false"}
	for _, g := range []Group{unbuildable, commands("b", "echo the cause; false", "kill -9 $$", "true"), commands("c", "true")} {
		r.Run(t.Context(), g, time.Time{})
	}
	require.False(t, r.Summarize())
	require.Contains(t, out.String(), "the cause")
	require.Equal(t, "2 passed, 3 failed, 0 skipped", lastLines(out.String(), 1))
}

func TestSkipsAreShownAndFailCI(t *testing.T) {
	for _, c := range []struct {
		reason             string
		strict, ok, passed bool
	}{{"needs root", false, true, false}, {"needs root", true, false, false}, {"set TIDB_SERVER to its path", true, true, true}} {
		r, out := testRunner(t, nil)
		r.strict = c.strict
		r.Run(t.Context(), commands("a", "echo "+c.reason+"; exit 77"), time.Time{})
		require.Equal(t, c.ok, r.Summarize())
		require.Contains(t, out.String(), c.reason)
		require.Zero(t, count(r.cases, Passed))
		require.Equal(t, !c.passed, r.history.last("a").Failed)
	}
}

func TestFailuresNameTheirAssertion(t *testing.T) {
	cases := parseCases("s", "=== RUN   TestA\n    a_test.go:5: \n        \tError Trace:\t/src/a_test.go:5\n"+
		"        \tError:      \tReceived unexpected error:\n        \t            \tno leader\n        \tTest:       \tTestA\n"+
		"    a_test.go:9: cleaning up\n--- FAIL: TestA (0.10s)\n")
	require.Equal(t, []Case{{"s", "TestA", Failed, "a_test.go:5 Received unexpected error: no leader"}}, cases)
}

func TestFailuresNameWhatTheyAwaited(t *testing.T) {
	cases := parseCases("s", "=== RUN   TestA\n    a_test.go:5: not within 1m0s: a leader\n    a_test.go:9: cleaning up\n--- FAIL: TestA (60s)\n")
	require.Equal(t, []Case{{"s", "TestA", Failed, "not within 1m0s: a leader"}}, cases)
}

func TestDividedUnitTestsRunEveryPart(t *testing.T) {
	r, _ := testRunner(t, nil)
	whole := Suite{Name: "a", Command: `echo "[ OK ] $GTEST_SHARD_INDEX/$GTEST_TOTAL_SHARDS (1 ms)"`}
	r.Run(t.Context(), Group{Name: "g", Suites: divide([]Suite{whole}, 2)}, time.Time{})
	require.ElementsMatch(t, []Case{{"a-1", "0/2", Passed, ""}, {"a-2", "1/2", Passed, ""}}, r.cases)
}

func TestGoTestsAreReportedOneByOne(t *testing.T) {
	r, _ := testRunner(t, map[string]string{"p/p_test.go": `package p
		import ("os"; "testing")
		func TestSome(t *testing.T) { if os.Getenv("TTL") == "" { t.Skip("needs TTLs") } }
		func TestNested(t *testing.T) {
			t.Run("a", func(t *testing.T) { t.Parallel(); t.Log("noise"); t.Skip("no disk") })
			t.Run("b", func(t *testing.T) { t.Parallel(); t.Error("wrong") })
		}`})
	r.Run(t.Context(), Group{Name: "g", Suites: []Suite{
		{Name: "plain", Packages: "p"},
		{Name: "ttl", Packages: "p", Run: "TestSome", Exec: "env TTL=1"},
		{Name: "empty", Packages: "p", Run: "TestRenamed"},
	}}, time.Time{})
	require.ElementsMatch(t, []Case{
		{"ttl", "p.TestSome", Passed, ""},
		{"plain", "p.TestNested", Failed, ""},
		{"plain", "p.TestNested/a", Skipped, "no disk"},
		{"plain", "p.TestNested/b", Failed, "wrong"},
		{"empty", "empty", Failed, "ran no test of p"},
	}, r.cases)
}

func TestGoogleTestOutput(t *testing.T) {
	output := "[ RUN      ] A.One\n[       OK ] A.One (0 ms)\n[ RUN      ] A.Two\na_test.cc:4: Skipped\nno IPv6\n\n" +
		"[  SKIPPED ] A.Two (1 ms)\n[  SKIPPED ] 1 test, listed below:\n[  SKIPPED ] A.Two\n"
	cases := []Case{{"s", "A.One", Passed, ""}, {"s", "A.Two", Skipped, "no IPv6"}}
	require.Equal(t, cases, judge(Suite{Name: "s"}, output, 0))
	// A sanitizer reports a leak after the last test.
	require.Equal(t, append(cases, Case{"s", "s", Failed, "exit code 23"}), judge(Suite{Name: "s"}, output, 23))
	require.Equal(t, 1, count(judge(Suite{}, "[==========] 0 tests from 0 test suites ran. (0 ms total)", 0), Failed))
}

func TestAHangFails(t *testing.T) {
	r, _ := testRunner(t, nil)
	r.Run(t.Context(), Group{Name: "g", Suites: []Suite{{Name: "s", Command: "sleep infinity", Timeout: 100 * time.Millisecond}}}, time.Time{})
	require.Equal(t, []Case{{"s", "s", Failed, "timed out after 100ms"}}, r.cases)
}

func TestCIOrdersGroups(t *testing.T) {
	at := func(second int64) LastRun { return LastRun{Time: time.Unix(second, 0)} }
	candidates := []candidate{
		{Group{Name: "new1"}, LastRun{}, false}, {Group{Name: "new2"}, LastRun{}, false},
		{Group{Name: "recent"}, at(2), false}, {Group{Name: "old"}, at(1), false},
		{Group{Name: "touched"}, at(3), true}, {Group{Name: "failed"}, LastRun{Time: time.Unix(4, 0), Failed: true}, false},
	}
	for turn, want := range []string{"failed touched new1 new2 old recent", "failed touched new2 new1 old recent"} {
		var names []string
		for _, c := range prioritize(candidates, turn) {
			names = append(names, c.Name)
		}
		require.Equal(t, words(want), names)
	}
}

func TestInputsFollowTheBuild(t *testing.T) {
	graph, err := loadGraph("../..", Group{}.preset())
	require.NoError(t, err)
	for name, files := range map[string]struct{ in, out string }{
		"backup":     {"client/watch/a.cc server/cdc/a.h docs/recover/lost-pd.md e2e/process/cluster/a.go", "operator/api/a.h e2e/geo/a.go"},
		"upgrade":    {"lib/engine/a.h cmake/Toolchain.cmake e2e/released/testdata/a", "docs/recover/lost-pd.md server/cdc/README.md"},
		"operator":   {"operator/api/a.h lib/base/a.h", "server/cdc/a.h"},
		"python":     {"client/c/a.cc client/python/src/a.py docs/develop/recipes.md", "e2e/sim/world/a.cc"},
		"monitoring": {"docs/runbooks/A.md pd/dashboard/static/a.js", "docs/develop/c.md"},
		"deploy":     {"docs/deploy/systemd.md deploy/compose.yaml", "docs/develop/c.md"},
		"clients":    {"docs/develop/clients.md examples/go/a.go", "operator/api/a.h"},
		"k8s":        {"operator/api/a.h charts/tikv-operator/values.yaml README.md", "e2e/sim/world/a.cc"},
	} {
		groups, err := resolve([]string{name})
		require.NoError(t, err)
		in, err := graph.inputsOf(groups[0])
		require.NoError(t, err)
		assert.Empty(t, slices.DeleteFunc(words(files.in), in.include), name)
		for _, file := range words(files.out) {
			assert.False(t, in.include(file), "%s: %s", name, file)
		}
	}
}

func TestCILeavesOutWhatDoesNotFit(t *testing.T) {
	r, _ := testRunner(t, nil)
	cold, slowBuild := commands("cold", "true"), commands("slow-build", "true")
	cold.ColdMinutes = 60
	warm := cold
	warm.Name = "warm"
	slowBuild.Minutes, slowBuild.Prepare = 30, []string{"sleep infinity"}
	leftOut := r.RunUntil(t.Context(), []candidate{{Group: slowBuild}, {Group: cold}, {Group: warm, last: LastRun{Time: time.Now()}}},
		time.Now().Add(30*time.Minute+time.Second))
	require.Equal(t, words("slow-build cold"), leftOut)
	require.Equal(t, "1 passed, 0 failed, 0 skipped", counts(r.cases))
	require.Zero(t, r.history.last("slow-build"))
	require.Empty(t, r.RunUntil(t.Context(), []candidate{{Group: cold, last: LastRun{Failed: true}}}, time.Now()))
}

func TestOrphansAreFound(t *testing.T) {
	tree := fstest.MapFS{
		"e2e/p/a_test.go":    {Data: []byte("func TestMain(m *testing.M) {}\nfunc TestA(t *testing.T) {}\nfunc TestAB(t *testing.T) {}\nfunc TestC(t *testing.T) {}")},
		"e2e/q/a_test.go":    {Data: []byte("func TestA(t *testing.T) {}")},
		"e2e/a_test.py":      {},
		"lib/CMakeLists.txt": {Data: []byte("tikv_test(NAME lib_test\n SOURCES a_test.cc)\ntikv_test(NAME odd_test)")},
		"lib/a_test.cc":      {Data: []byte("TEST(A, B) {}\nTEST(A, DISABLED_C) {}")},
		"lib/x/a_test.cc":    {Data: []byte("TEST_F(A, B) {}")},
	}
	groups := []Group{{Unit: "^lib_", Suites: []Suite{{Name: "s", Packages: "p", Run: "TestA|TestGone", Skip: "TestAB"}}}}
	require.Equal(t, []string{
		"e2e/a_test.py: no suite runs it",
		"e2e/p/a_test.go: no suite runs TestAB",
		"e2e/p/a_test.go: no suite runs TestC",
		"e2e/q/a_test.go: no suite runs TestA",
		"lib/CMakeLists.txt: no group runs odd_test",
		"lib/a_test.cc: TEST(A, DISABLED_C) is disabled",
		"lib/x/a_test.cc: is in no program that a group runs",
		`suite s: "TestGone" matches no test`,
	}, findOrphans(tree, slices.Collect(maps.Keys(tree)), groups))
}

func TestGroupsAreWellFormed(t *testing.T) {
	seen := map[string]bool{"all": true, "long": true, "list": true, "deps": true} // targets of the Makefile
	unique := func(name string) {
		require.False(t, seen[name], name)
		seen[name] = true
	}
	for _, g := range allGroups() {
		unique(g.Name)
		require.True(t, g.Long || g.Minutes+g.ColdMinutes <= 15, "split %s", g.Name)
		for _, s := range g.Suites {
			unique(g.Name + "/" + s.Name)
			require.NotEqual(t, s.Packages == "", s.Command == "", s.Name)
		}
	}
}
