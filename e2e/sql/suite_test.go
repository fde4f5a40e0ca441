package sql

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"e2e/sql/suite"
)

var (
	suiteFiles = flag.String("suite-files", "", "only the scripts that this regular expression matches")
	suiteJobs  = flag.Int("suite-jobs", 1, "clusters that run scripts side by side")
	suiteState = flag.String("suite-state", "../../build/sql-suite", "folder that keeps the outcome of each script")
	suiteKeep  = flag.String("suite-keep", "none", "outcomes on our cluster to keep from earlier runs: none, passed or all")
)

const (
	requiredShare = 0.999
	// Scripts leave their tables and regions behind, which slow down the later ones.
	statementsPerCluster = 3000
)

// Of the statements in TiDB's own suite that give the recorded result on its built-in store, nearly
// all do on our cluster.
func TestSuite(t *testing.T) {
	program(t, "TIDB_SERVER")
	s, err := suite.Open(program(t, "TIDB_SUITE"))
	check(t, err)
	defer s.Close()
	pattern, err := regexp.Compile(*suiteFiles)
	check(t, err)
	names := slices.DeleteFunc(s.Names, func(name string) bool { return !pattern.MatchString(name) })
	if len(names) == 0 || !slices.Contains([]string{"none", "passed", "all"}, *suiteKeep) {
		t.Fatal("-suite-files selects nothing, or -suite-keep is not none, passed or all")
	}
	for _, name := range names {
		if *suiteKeep == "none" || (*suiteKeep == "passed" && len(scriptDifferences(name)) > 0) {
			os.Remove(outcomePath("cluster", name))
		}
	}
	runScripts(t, s, "unistore", names)
	runScripts(t, s, "cluster", names)

	var all, onUnistore, wrong int
	for _, name := range names {
		reference, _ := loadOutcome("unistore", name)
		all += len(reference.Statements)
		onUnistore += rightStatements(reference)
		if ours, _ := loadOutcome("cluster", name); ours.Stopped != "" {
			fmt.Printf("== %s stopped: %s\n", name, ours.Stopped)
		}
		for _, d := range scriptDifferences(name) {
			if wrong++; d.Got != "(not run)\n" {
				got, want := firstDifferentLines(d.Got, d.Want)
				fmt.Printf("== %s: %.400q\n   got  %.400q\n   want %.400q\n", name, d.SQL, got, want)
			}
		}
	}
	share := float64(onUnistore-wrong) / float64(onUnistore)
	fmt.Printf("%d scripts, %d statements, %d right on unistore, of which %d (%.3f %%) are right on the cluster; left out: %v\n",
		len(names), all, onUnistore, onUnistore-wrong, 100*share, suite.LeftOut)
	if !(share >= requiredShare) {
		t.Errorf("less than %.1f %% are right", 100*requiredShare)
	}
}

// runScripts runs those scripts that have no saved outcome on the given store.
func runScripts(t *testing.T, s *suite.Suite, store string, names []string) {
	queue := make(chan string, len(names))
	for _, name := range names {
		if _, saved := loadOutcome(store, name); !saved {
			queue <- name
		}
	}
	close(queue)
	var workers sync.WaitGroup
	for range *suiteJobs {
		workers.Go(func() {
			for len(queue) > 0 && t.Run(store, func(t *testing.T) { runUntilStopped(t, s, store, queue) }) {
			}
		})
	}
	workers.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// runUntilStopped starts fresh servers, and gives them up after a script that ended early, or many statements.
func runUntilStopped(t *testing.T, s *suite.Suite, store string, queue <-chan string) {
	b := newTestbed(t)
	if store == "cluster" {
		b.startCluster(1, false)
	}
	// On a cluster, TiDB enables features by its version, which a build from source lacks.
	server := b.startTiDB("tidb", "server-version = '8.0.11-TiDB-v9.0.0'\n"+s.Config, "TZ=Asia/Shanghai")
	if b.cluster != nil {
		b.failOnCrash()
	}
	// The suite's configuration never starts this job, whose DDL events would pile up and be read every second.
	b.connect(server.Addr, "set global tidb_enable_auto_analyze = off").Close()
	go func() {
		<-b.ctx.Done()
		server.Kill()
	}()
	left := statementsPerCluster
	for name := range queue {
		began := time.Now()
		result, err := s.Run(name, server.Addr)
		check(t, err)
		if result.Stopped != "" {
			if i := slices.IndexFunc(result.Statements, func(s suite.Statement) bool { return s.Got == "(not run)\n" }); i >= 0 {
				result.Stopped += fmt.Sprintf(" at %.300q", result.Statements[i].SQL)
			}
			if crash := b.crash(); crash != nil {
				result.Stopped += "\n" + crash.Error()
			}
		}
		saveOutcome(t, store, name, result)
		fmt.Printf("%s %s: %d of %d right, %.0f s %s\n", store, name, rightStatements(result), len(result.Statements),
			time.Since(began).Seconds(), result.Stopped)
		if left -= len(result.Statements); result.Stopped != "" || left <= 0 {
			return
		}
	}
}

func rightStatements(r suite.Result) int {
	return len(slices.DeleteFunc(slices.Clone(r.Statements), func(s suite.Statement) bool { return !s.Right }))
}

// scriptDifferences returns the statements that were right on unistore and wrong on the cluster.
func scriptDifferences(name string) []suite.Statement {
	reference, _ := loadOutcome("unistore", name)
	ours, _ := loadOutcome("cluster", name)
	var list []suite.Statement
	for i, s := range ours.Statements {
		if !s.Right && i < len(reference.Statements) && reference.Statements[i].Right {
			list = append(list, s)
		}
	}
	return list
}

func firstDifferentLines(got, want string) (string, string) {
	a, b := strings.SplitAfter(got, "\n"), strings.SplitAfter(want, "\n")
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	return strings.Join(a, ""), strings.Join(b, "")
}

func outcomePath(store, name string) string { return filepath.Join(*suiteState, store, name+".json") }

func loadOutcome(store, name string) (result suite.Result, saved bool) {
	text, err := os.ReadFile(outcomePath(store, name))
	saved = err == nil && json.Unmarshal(text, &result) == nil
	return result, saved
}

func saveOutcome(t *testing.T, store, name string, result suite.Result) {
	text, err := json.MarshalIndent(result, "", " ")
	check(t, err)
	check(t, os.MkdirAll(filepath.Dir(outcomePath(store, name)), 0o755))
	check(t, os.WriteFile(outcomePath(store, name), text, 0o644))
}
