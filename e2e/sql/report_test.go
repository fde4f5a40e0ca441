package sql

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var examples = flag.Int("examples", 2, "differences to print for each signature")

// finding is one difference.
type finding struct {
	group   string // A signature, or a kind of query.
	aspect  string
	subject string // The expression and its inputs, or the query.
	want    outcome
	got     outcome
	sql     string // Reproduces it.
	nested  bool   // The expression has calls as arguments.
}

// onlySkipsAfterNull tells whether the store merely adds a warning or an error, in nested calls that meet a NULL.
// CONV makes one from a bad base.
func (f finding) onlySkipsAfterNull() bool {
	meetsNull := strings.Contains(f.subject, "NULL") || strings.Contains(f.subject, "conv(")
	adds := (f.aspect == "error" && f.want.code == 0) || (f.aspect == "warnings" && len(f.want.warnings) < len(f.got.warnings))
	return f.nested && meetsNull && adds
}

// line is what the patterns of known differences are matched with.
func (f finding) line() string {
	return fmt.Sprintf("%s %s: %s; tidb: %v; store: %v", f.group, f.aspect, f.subject, f.want, f.got)
}

// report collects differences.
type report struct {
	known    []*regexp.Regexp
	accepted map[string]int // By pattern.
	findings map[string][]finding
}

func (r *report) add(f finding) {
	if r.findings == nil {
		r.findings, r.accepted = map[string][]finding{}, map[string]int{}
	}
	line := f.line()
	if i := slices.IndexFunc(r.known, func(p *regexp.Regexp) bool { return p.MatchString(line) }); i >= 0 {
		r.accepted[r.known[i].String()]++
	} else {
		r.findings[f.group] = append(r.findings[f.group], f)
	}
}

// print shows the shortest examples of each group, and fails the test if there are any.
func (r *report) print(t *testing.T) {
	for _, group := range slices.Sorted(maps.Keys(r.findings)) {
		list := r.findings[group]
		slices.SortStableFunc(list, func(a, b finding) int { return cmp.Compare(len(a.subject), len(b.subject)) })
		fmt.Printf("== %s: %d differences\n", group, len(list))
		// Examples of different aspects say more than several of one.
		var first, rest []finding
		for _, f := range list {
			if slices.ContainsFunc(first, func(other finding) bool { return other.aspect == f.aspect }) {
				rest = append(rest, f)
			} else {
				first = append(first, f)
			}
		}
		for _, f := range append(first, rest...)[:min(len(list), *examples)] {
			fmt.Printf("%s\n    %s\n", f.line(), f.sql)
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(r.accepted)) {
		fmt.Printf("known, %d times: %s\n", r.accepted[pattern], pattern)
	}
	if len(r.findings) > 0 {
		t.Errorf("differences with -seed=%d in %v", *seed, slices.Sorted(maps.Keys(r.findings)))
	}
}
