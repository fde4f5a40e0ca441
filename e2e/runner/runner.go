package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// Runner runs groups one after another, whatever fails, and collects their results.
type Runner struct {
	root    string // the checkout
	cores   int
	only    *regexp.Regexp // selects suites by name
	strict  bool           // an unexpected skip is a failure
	out     io.Writer
	history History
	commit  string

	cases []Case
	table []string // a line for each group
}

// Run prepares and runs a group.  It returns false, having run nothing, if buildBy is set and the preparation
// lasts beyond it.  Suites that have started always finish, so that running out of time cannot hide a hang.
func (r *Runner) Run(ctx context.Context, g Group, buildBy time.Time) bool {
	fmt.Fprintf(r.out, "\n== %s: %s\n", g.Name, g.About)
	start := time.Now()
	building := ctx
	if !buildBy.IsZero() {
		var cancel func()
		building, cancel = context.WithDeadline(ctx, buildBy)
		defer cancel()
	}
	suites, err := r.prepare(building, g)
	if err != nil && errors.Is(building.Err(), context.DeadlineExceeded) {
		return false
	}
	if err == nil && len(suites) == 0 {
		err = errors.New("no suite is selected")
	}
	built := time.Now()
	cases := dropInapplicable(r.runSuites(ctx, g, suites))
	if err != nil {
		cases = append(cases, Case{g.Name, "preparation", Failed, err.Error()})
	}
	if r.strict {
		failUnexpectedSkips(cases)
	}
	r.cases = append(r.cases, cases...)
	r.table = append(r.table, fmt.Sprintf("%-20s %5.0f s %5.0f s   %s",
		g.Name, built.Sub(start).Seconds(), time.Since(built).Seconds(), counts(cases)))
	if r.only.String() == "" && ctx.Err() == nil {
		r.remember(g, cases)
	}
	return true
}

// runSuites starts the suites in order, each as soon as the machine has room for it.
func (r *Runner) runSuites(ctx context.Context, g Group, suites []Suite) (all []Case) {
	type result struct {
		suite  Suite
		cases  []Case
		output string
		took   time.Duration
	}
	results := make(chan result)
	free, next := Alone.slots(r.cores), 0
	for finished := range suites {
		for ; next < len(suites) && suites[next].Load.slots(r.cores) <= free; next++ {
			s := suites[next]
			free -= s.Load.slots(r.cores)
			go func() {
				start := time.Now()
				cases, output := r.runSuite(ctx, g, s)
				results <- result{s, cases, output, time.Since(start)}
			}()
		}
		done := <-results
		free += done.suite.Load.slots(r.cores)
		all = append(all, done.cases...)
		if ctx.Err() != nil {
			continue
		}
		fmt.Fprintf(r.out, "[%2d/%d] %-7s %-34s %4.0f s\n", finished+1, len(suites), verdict(done.cases), done.suite.Name, done.took.Seconds())
		if count(done.cases, Failed) > 0 {
			fmt.Fprintf(r.out, "%s\nThe whole log: %s\n", excerpt(done.output), r.logPath(g, done.suite))
		}
	}
	return all
}

func verdict(cases []Case) string {
	switch {
	case count(cases, Failed) > 0:
		return "FAILED"
	case count(cases, Passed) == 0:
		return "skipped"
	}
	return "ok"
}

var routineLine = regexp.MustCompile(`(?m)^(=== (RUN|PAUSE|CONT)| *--- PASS|\[ +OK \]|\[-+\]|$).*\n`)

// excerpt shortens a failed suite's output to its two ends, without the lines about tests that passed.
func excerpt(output string) string {
	const half = 100
	output = regexp.MustCompile(`\[ RUN +\].*\n\[ +OK \].*`).ReplaceAllString(output, "")
	lines := strings.Split(strings.TrimSpace(routineLine.ReplaceAllString(output, "")), "\n")
	if len(lines) > 2*half {
		lines = append(append(lines[:half:half], "..."), lines[len(lines)-half:]...)
	}
	for i, line := range lines {
		lines[i] = fmt.Sprintf("  | %.400s", line)
	}
	return strings.Join(lines, "\n")
}

func (r *Runner) logPath(g Group, s Suite) string {
	return filepath.Join(r.root, "build/test-logs", g.Name, s.Name+".log")
}

func (r *Runner) runSuite(ctx context.Context, g Group, s Suite) (cases []Case, output string) {
	timeout := cmp.Or(s.Timeout, defaultTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %s", timeout))
	defer cancel()
	exitCode, err := r.execute(ctx, g, s)
	text, readErr := os.ReadFile(r.logPath(g, s))
	if err := cmp.Or(context.Cause(ctx), err, readErr); err != nil {
		return []Case{{s.Name, s.Name, Failed, err.Error()}}, string(text)
	}
	return judge(s, string(text), exitCode), string(text)
}

// execute runs a suite with its output in its log, and leaves no process of its group behind.
func (r *Runner) execute(ctx context.Context, g Group, s Suite) (exitCode int, err error) {
	if err := os.MkdirAll(filepath.Dir(r.logPath(g, s)), 0o755); err != nil {
		return 0, err
	}
	log, err := os.Create(r.logPath(g, s))
	if err != nil {
		return 0, err
	}
	defer log.Close()
	cmd := r.shell(ctx, g, s.script())
	cmd.Dir = filepath.Join(r.root, "e2e")
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = 20 * time.Second
	cmd.Cancel = func() error {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return syscall.Kill(-cmd.Process.Pid, syscall.SIGQUIT) // Go prints its stacks.
		}
		return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
	}
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, err
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // Fails if none is left.
	return cmd.ProcessState.ExitCode(), nil
}

// Summarize prints what ran, every skip and failure, and the counts.  It reports whether the run passed.
func (r *Runner) Summarize() bool {
	fmt.Fprintf(r.out, "\n%-20s %7s %7s\n%s\n", "Group", "build", "run", strings.Join(r.table, "\n"))
	printCases(r.out, "Skipped", r.cases, Skipped)
	printCases(r.out, "Failed", r.cases, Failed)
	fmt.Fprintf(r.out, "\n%s\n", counts(r.cases))
	return count(r.cases, Failed) == 0
}
