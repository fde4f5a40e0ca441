package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// History is a folder with the last result of each group on this machine.  It only orders the groups in CI;
// no test is ever reported as passed because of it.
type History string

// LastRun is zero for a group that has never run.
type LastRun struct {
	Time   time.Time
	Commit string
	Failed bool
}

func (h History) last(group string) (run LastRun) {
	text, err := os.ReadFile(filepath.Join(string(h), group))
	if err != nil || json.Unmarshal(text, &run) != nil {
		return LastRun{}
	}
	return run
}

func (h History) record(group string, run LastRun) error {
	text, err := json.Marshal(run)
	return errors.Join(err, os.MkdirAll(string(h), 0o755), os.WriteFile(filepath.Join(string(h), group), text, 0o644))
}

// candidate is a group that CI runs if it has the time.
type candidate struct {
	Group
	last    LastRun
	touched bool
}

// estimate includes the build if the group is new to this machine.
func (c candidate) estimate() time.Duration {
	if c.last.Time.IsZero() {
		return time.Duration(c.Minutes+c.ColdMinutes) * time.Minute
	}
	return time.Duration(c.Minutes) * time.Minute
}

// prioritize puts first the groups that failed last time, then those that the change touches, then the rest;
// and within each, those that passed longest ago.  Ties rotate with turn, so that machines without a history
// reach every group as well.
func prioritize(candidates []candidate, turn int) []candidate {
	turn %= len(candidates)
	ordered := slices.Concat(candidates[turn:], candidates[:turn])
	urgency := func(c candidate) int { return slices.Index([]bool{c.last.Failed, c.touched, true}, true) }
	slices.SortStableFunc(ordered, func(a, b candidate) int {
		return cmp.Or(urgency(a)-urgency(b), a.last.Time.Compare(b.last.Time))
	})
	return ordered
}

// candidates compares each group with the commit at which it last ran, or else with the base of the change.
func (h History) candidates(groups []Group) ([]candidate, error) {
	base, err := outputLines("e2e/tidy/change-base")
	if err != nil {
		return nil, err
	}
	graph, err := loadGraph(".", Group{}.preset())
	if err != nil {
		return nil, err
	}
	var all []candidate
	for _, g := range groups {
		last := h.last(g.Name)
		files, err := outputLines("git", "diff", "--name-only", last.Commit, "--")
		if err != nil {
			if files, err = outputLines("git", "diff", "--name-only", base[0], "--"); err != nil {
				return nil, err
			}
		}
		in, err := graph.inputsOf(g)
		if err != nil {
			return nil, err
		}
		all = append(all, candidate{g, last, slices.ContainsFunc(files, in.include)})
	}
	commits, err := outputLines("git", "rev-list", "HEAD")
	return prioritize(all, len(commits)), err
}

// RunUntil runs, in order, the candidates that fit before the deadline, and returns the names of the others.
// One that failed last time always runs, so that trying again cannot turn CI green.
func (r *Runner) RunUntil(ctx context.Context, candidates []candidate, deadline time.Time) (leftOut []string) {
	for _, c := range candidates {
		buildBy := deadline.Add(-time.Duration(c.Minutes) * time.Minute)
		fits := c.estimate() <= time.Until(deadline)
		if c.last.Failed {
			fits, buildBy = true, time.Time{}
		}
		if ctx.Err() != nil || !fits || !r.Run(ctx, c.Group, buildBy) {
			leftOut = append(leftOut, c.Name)
		}
	}
	return leftOut
}

// remember records a whole run of a group.  One with an unexpected skip does not count as a pass.
func (r *Runner) remember(g Group, cases []Case) {
	cases = slices.Clone(cases)
	failUnexpectedSkips(cases)
	if err := r.history.record(g.Name, LastRun{time.Now(), r.commit, count(cases, Failed) > 0}); err != nil {
		fmt.Fprintln(r.out, "warning:", err)
	}
}

func outputLines(command ...string) ([]string, error) {
	out, err := exec.Command(command[0], command[1:]...).Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", strings.Join(command, " "), err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n"), nil
}
