package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"os"
	"slices"
	"sort"
	"strings"
	"time"
)

//go:embed page.html
var pageText string

// count is a line of a table.
type count struct {
	Name string
	N    int
}

// byFault sums up all faults of one kind.
type byFault struct {
	Kind                   string
	N                      int
	Writes, Median, Stamps time.Duration
}

type page struct {
	Title                      string
	Length                     time.Duration
	OK, NotDone, Unknown       int
	Histories, Undecided       int
	Violations                 []string
	Results                    []result
	Operations, Failed, Errors []count
	Groups                     []count // Longest gap per group, ms.
	Faults                     []byFault
	Timeline                   template.HTML
	Events                     []*event
	ListAppend                 string // Its summary, under the transactional load.
	ListModes                  []modeCounts
}

func (r *run) report(path, title string) error {
	t, err := template.New("page").Funcs(template.FuncMap{"ms": round}).Parse(pageText)
	if err != nil {
		return err
	}
	p := r.page()
	p.Title = title
	var out bytes.Buffer
	if err := t.Execute(&out, p); err != nil {
		return err
	}
	return os.WriteFile(path, out.Bytes(), 0o644)
}

func round(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

func (r *run) page() *page {
	c := r.record
	for _, e := range c.Events {
		e.Longest, e.LongestT = c.longest(e.Begin, e.End)
	}
	p := &page{Length: c.now().Round(time.Second), Violations: c.Violations, Results: r.results, Histories: c.Histories, Undecided: c.Undecided,
		Operations: counts(c.Operations), Failed: counts(c.Failed), Errors: counts(c.Errors), Events: c.Events,
		Faults: perFault(c.Events), Timeline: drawTimeline(c)}
	p.OK, p.NotDone, p.Unknown, _ = c.totals()
	if r.transactional {
		p.ListAppend, p.ListModes = r.lists.history.summary(), r.lists.history.modes
	}
	longest := map[string]int{}
	for _, g := range c.Gaps {
		longest[g.What] = max(longest[g.What], int((g.End-g.Begin)/time.Millisecond))
	}
	p.Groups = counts(longest)
	return p
}

func counts(m map[string]int) (out []count) {
	for name, n := range m {
		out = append(out, count{name, n})
	}
	sort.Slice(out, func(i, j int) bool { return out[i].N > out[j].N || out[i].N == out[j].N && out[i].Name < out[j].Name })
	return out
}

func perFault(events []*event) (out []byFault) {
	gaps := map[string][]time.Duration{}
	stamps := map[string]time.Duration{}
	for _, e := range events {
		kind := e.Kind
		if name, _, _ := strings.Cut(e.Target, "-"); name != "" {
			kind += " (" + name + ")"
		}
		gaps[kind] = append(gaps[kind], e.Longest)
		stamps[kind] = max(stamps[kind], e.LongestT)
	}
	for kind, all := range gaps {
		slices.Sort(all)
		out = append(out, byFault{kind, len(all), all[len(all)-1], all[len(all)/2], stamps[kind]})
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Writes > out[j].Writes })
	return out
}

// summary prints the end of a run and tells whether it was bad.
func (r *run) summary() bool {
	p := r.page()
	fmt.Printf("%s: %d operations, %d out of time, %d of unknown outcome, %d of %d histories undecided, %d faults\n",
		p.Length, p.OK, p.NotDone, p.Unknown, p.Undecided, p.Histories, len(p.Events))
	if r.transactional {
		fmt.Println(r.txns.summary())
		fmt.Println("change feed:", r.watcher.checker)
		fmt.Println("tikv-ctl watch:", r.watcher.watch.Rows, "rows")
		fmt.Println(p.ListAppend)
	}
	for _, m := range p.ListModes {
		fmt.Printf("  %-26s %6d committed, %5d read-only or by another protocol, %5d failed, %4d unknown; %4d clients died\n",
			m.Mode, m.Committed, m.CommittedOtherwise, m.Failed, m.Unknown, m.Deaths)
	}
	if r.extras != nil {
		for _, note := range r.extras.notes {
			fmt.Println(note)
		}
	}
	if r.tables != "" {
		fmt.Println(r.tables)
	}
	for _, f := range p.Faults {
		fmt.Printf("  %-34s %3d  longest write gap %8s, median %8s; timestamps %8s\n", f.Kind, f.N, round(f.Writes), round(f.Median), round(f.Stamps))
	}
	for _, g := range r.record.worst(3) {
		fmt.Printf("  %s without success from %s for %s\n", g.What, r.record.start.Add(g.Begin).Format("15:04:05.000"), round(g.End-g.Begin))
	}
	bad := false
	for _, one := range p.Results {
		fmt.Println(one)
		bad = bad || one.Missed
	}
	for _, v := range p.Violations {
		fmt.Println("VIOLATION", v)
	}
	if p.OK < int(p.Length/time.Second) {
		fmt.Println("VIOLATION less than one operation a second succeeded")
		bad = true
	}
	if p.Undecided > max(1, p.Histories/50) {
		fmt.Println("VIOLATION too many histories could not be judged in time")
		bad = true
	}
	return bad || len(p.Violations) > 0
}
