// The runner is behind `make test` and every `make test-NAME`.  It installs and builds what a group of tests
// needs, runs the group's suites side by side, and reports every test as passed, failed or skipped.
// groups.go lists the groups.  Start it through e2e/run.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

var (
	list    = flag.Bool("list", false, "list the groups")
	orphans = flag.Bool("orphans", false, "look for tests that no group runs")
	only    = flag.String("only", "", "run only the suites whose names match this regular expression")
	until   = flag.Int64("until", 0, "after the named groups, run others for as long as they end before this Unix time")
)

// errReported ends a run whose output has already said what failed.
var errReported = errors.New("failed")

func main() {
	flag.Parse()
	var err error
	switch {
	case *list:
		printGroups()
	case *orphans:
		err = checkOrphans()
	default:
		err = runGroups(flag.Args())
	}
	if err != nil {
		if err != errReported {
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(1)
	}
}

func printGroups() {
	for _, set := range []string{"all", "long"} {
		fmt.Printf("%-27s estimated minutes on two cores (+ the first time)\n", "make test-"+set+":")
		members, _ := resolve([]string{set})
		for _, g := range members {
			fmt.Printf("  test-%-20s %3d +%-3d %s\n", g.Name, g.Minutes, g.ColdMinutes, g.About)
		}
	}
}

func checkOrphans() error {
	files, err := outputLines("git", "ls-files", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return err
	}
	if findings := findOrphans(os.DirFS("."), files, allGroups()); len(findings) > 0 {
		return fmt.Errorf("%s\nevery test must belong to a group in e2e/runner/groups.go", strings.Join(findings, "\n"))
	}
	return nil
}

// resolve looks up groups by name; "all" and "long" name the two sets.
func resolve(names []string) (found []Group, err error) {
	for _, name := range names {
		matches := slices.DeleteFunc(allGroups(), func(g Group) bool {
			return !(name == g.Name || name == "all" && !g.Long || name == "long" && g.Long)
		})
		if len(matches) == 0 {
			return nil, fmt.Errorf("there is no test group %q; `make test-list` shows them", name)
		}
		found = append(found, matches...)
	}
	if len(found) == 0 {
		return nil, errors.New("name a test group; `make test-list` shows them")
	}
	return found, nil
}

func newRunner() (r *Runner, err error) {
	r = &Runner{cores: runtime.GOMAXPROCS(0), strict: os.Getenv("CI") != "", out: os.Stdout,
		history: History(filepath.Join(os.Getenv("TIKV_CACHE_DIR"), "test-groups"))}
	if jobs := os.Getenv("JOBS"); jobs != "" {
		if r.cores, err = strconv.Atoi(jobs); err != nil || r.cores < 1 {
			return nil, fmt.Errorf("JOBS is %q, which is not a positive number", jobs)
		}
	}
	if r.only, err = regexp.Compile(*only); err != nil {
		return nil, err
	}
	if head, err := outputLines("git", "rev-parse", "HEAD"); err == nil { // A source archive has no commit.
		r.commit = head[0]
	}
	r.root, err = os.Getwd()
	return r, err
}

func runGroups(names []string) error {
	named, err := resolve(names)
	if err != nil {
		return err
	}
	r, err := newRunner()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	for _, g := range named {
		if ctx.Err() == nil {
			r.Run(ctx, g, time.Time{})
		}
	}
	if *until != 0 {
		others, err := r.history.candidates(slices.DeleteFunc(allGroups(), func(g Group) bool {
			return g.Long || slices.Contains(makeTest, g.Name) || slices.Contains(names, g.Name)
		}))
		if err != nil {
			return err
		}
		if leftOut := r.RunUntil(ctx, others, time.Unix(*until, 0)); len(leftOut) > 0 {
			fmt.Printf("\nLeft out for lack of time: %s\n", strings.Join(leftOut, ", "))
		}
	}
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	if !r.Summarize() {
		return errReported
	}
	return nil
}
