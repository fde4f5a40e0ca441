package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// Status is the outcome of a Case.
type Status int

const (
	Passed Status = iota
	Failed
	Skipped
)

// Case is the result of one test.  A suite that names no tests is one case.
type Case struct {
	Suite  string
	Name   string // Go tests begin with their package
	Status Status
	Reason string // of a skip or a failure, if known
}

// allowedSkips matches the only reasons for which CI accepts a skip: TiDB and BR cannot be installed from packages.
var allowedSkips = regexp.MustCompile(`\bset (TIDB_[A-Z]+|BR)\b`)

var (
	goSwitch     = regexp.MustCompile(`^=== (?:RUN|CONT|NAME) +(\S+)`)
	goLog        = regexp.MustCompile(`^ +\S+\.go:\d+: (.+)`)
	goAssertion  = regexp.MustCompile(`^ +\t(?:Error Trace|Error|Messages| ):? *\t+(?:/\S+/)?(.+)`)
	goResult     = regexp.MustCompile(`--- (PASS|FAIL|SKIP): (\S+) \([\d.]+s\)$`)
	gtestResult  = regexp.MustCompile(`\[ +(OK|FAILED|SKIPPED) +\] ([^\s,]+).* \(\d+ ms\)$`)
	pythonResult = regexp.MustCompile(`^\w+ \((\S+)\) \.\.\. (ok|FAIL|ERROR|skipped) ?(.*)`)
	pytestResult = regexp.MustCompile(`^(\S+\.py::.+) (PASSED|FAILED|ERROR|SKIPPED) (.*?) *\[ *\d+%\]$`)
	statusOf     = map[string]Status{
		"PASS": Passed, "PASSED": Passed, "OK": Passed, "ok": Passed,
		"FAIL": Failed, "FAILED": Failed, "ERROR": Failed,
		"SKIP": Skipped, "SKIPPED": Skipped, "skipped": Skipped,
	}
)

// parseCases reads the verbose output of Go's testing package, GoogleTest, unittest and pytest.
func parseCases(suite, output string) []Case {
	var cases []Case
	add := func(name, word, reason string) {
		c := Case{Suite: suite, Name: name, Status: statusOf[word]}
		if c.Status == Skipped {
			c.Reason = cmp.Or(reason, "no reason given")
		}
		cases = append(cases, c)
	}
	var pkg, running, previous string
	lastLog, assertions := map[string]string{}, map[string][]string{}
	for line := range strings.SplitSeq(output, "\n") {
		if name, ok := strings.CutPrefix(line, packageMarker); ok {
			pkg = name + "."
			clear(lastLog)
		} else if m := goSwitch.FindStringSubmatch(line); m != nil {
			running = m[1]
		} else if m := goLog.FindStringSubmatch(line); m != nil {
			lastLog[running] = m[1]
			if strings.HasPrefix(m[1], "not within ") { // From cluster.Await.
				assertions[pkg+running] = append(assertions[pkg+running], m[1])
			}
		} else if m := goAssertion.FindStringSubmatch(line); m != nil {
			assertions[pkg+running] = append(assertions[pkg+running], m[1])
		} else if m := goResult.FindStringSubmatch(line); m != nil {
			add(pkg+m[2], m[1], lastLog[m[2]])
			if c := &cases[len(cases)-1]; c.Status == Failed {
				c.Reason = fmt.Sprintf("%.600s", cmp.Or(strings.Join(assertions[c.Name], " "), lastLog[m[2]]))
			}
		} else if m := gtestResult.FindStringSubmatch(line); m != nil {
			add(m[2], m[1], previous)
		} else if m := pythonResult.FindStringSubmatch(line); m != nil {
			add(m[1], m[2], m[3])
		} else if m := pytestResult.FindStringSubmatch(line); m != nil {
			add(m[1], m[2], m[3])
		}
		previous = cmp.Or(strings.TrimSpace(line), previous)
	}
	return cases
}

// judge turns a suite's output and exit code into cases.  A suite cannot pass by running nothing.
func judge(s Suite, output string, exitCode int) []Case {
	cases := parseCases(s.Name, output)
	plus := func(status Status, reason string) []Case { return append(cases, Case{s.Name, s.Name, status, reason}) }
	switch {
	case exitCode == exitSkipped:
		return plus(Skipped, lastLines(output, 1))
	case exitCode != 0 && count(cases, Failed) == 0:
		return plus(Failed, fmt.Sprintf("exit code %d", exitCode))
	case strings.Contains(output, "] 0 tests from 0 test suites ran"), strings.Contains(output, "\nRan 0 tests"):
		return plus(Failed, "ran no test")
	}
	for _, pkg := range s.packages() {
		if !slices.ContainsFunc(cases, func(c Case) bool { return strings.HasPrefix(c.Name, pkg+".") }) {
			return plus(Failed, "ran no test of "+pkg)
		}
	}
	if len(cases) == 0 {
		return plus(Passed, "")
	}
	return cases
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

func count(cases []Case, status Status) (n int) {
	for _, c := range cases {
		if c.Status == status {
			n++
		}
	}
	return n
}

// counts is the line that ends a run.
func counts(cases []Case) string {
	return fmt.Sprintf("%d passed, %d failed, %d skipped", count(cases, Passed), count(cases, Failed), count(cases, Skipped))
}

// dropInapplicable removes the skips of tests that another suite ran.  One package runs against several kinds
// of cluster, and a test of TTLs, say, applies to only some of them.
func dropInapplicable(cases []Case) []Case {
	ran := map[string]bool{}
	for _, c := range cases {
		ran[c.Name] = ran[c.Name] || c.Status != Skipped
	}
	return slices.DeleteFunc(cases, func(c Case) bool { return c.Status == Skipped && ran[c.Name] })
}

// failUnexpectedSkips applies CI's rule.
func failUnexpectedSkips(cases []Case) {
	for i, c := range cases {
		if c.Status == Skipped && !allowedSkips.MatchString(c.Reason) {
			cases[i].Status, cases[i].Reason = Failed, "skipped, which CI does not allow: "+c.Reason
		}
	}
}

// printCases lists the cases of one status under a title.
func printCases(out io.Writer, title string, cases []Case, status Status) {
	if count(cases, status) > 0 {
		fmt.Fprintf(out, "\n%s:\n", title)
	}
	for _, c := range cases {
		if c.Status == status {
			parts := slices.Compact([]string{c.Suite, c.Name, cmp.Or(c.Reason, c.Name)})
			fmt.Fprintf(out, "  %s\n", strings.Join(parts, ": "))
		}
	}
}
