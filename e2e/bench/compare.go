package main

import (
	"fmt"
	"html"
	"os"
	"os/exec"
	"slices"
	"strings"
	"text/tabwriter"
)

// release was measured side by side with TiKV.  A build's gain over it in one run, times its ratio
// to TiKV, compares that build with TiKV on any machine.
type release struct {
	version, commit string
	figures         []referenceFigure
	optimized       bool // TiKV was compared with its optimized build, whereas --versus runs its release build.
}

var releases = []release{{"0.1.0", "f95588e", firstFigures, false}, {"0.2.0", "e77e8b5e", secondFigures, true}}

const cpuWithPD = "cpu_with_pd_us_per_op"

// referenceFigure is one result of that measurement, with its target.
type referenceFigure struct {
	title, line, metric string
	// CPU: how many times cheaper than TiKV the release was, and a build should be (0: no slower).
	ratio, atLeast float64
	// Bytes do not depend on the machine's speed: TiKV's own figure, and our limit.
	tikv, atMost float64
}

func cpuFigure(title, line, metric string, ratio, atLeast float64) referenceFigure {
	return referenceFigure{title: title, line: line, metric: metric, ratio: ratio, atLeast: atLeast}
}

var firstFigures = []referenceFigure{
	cpuFigure("Transactional load", "large/txn/load", cpuWithPD, 0.7, 3),
	{line: "large/txn/load", metric: "times_written", tikv: 7.4, atMost: 5},
	{line: "large/txn/load", metric: "peak_rss_mib", tikv: 454, atMost: 454},
	cpuFigure("Transactional get", "large/txn/get", cpuWithPD, 1.7, 3),
	cpuFigure("Get of an absent key", "large/txn/absent", cpuWithPD, 0.9, 3),
	cpuFigure("Batch get", "large/txn/batch-get", cpuWithPD, 1.5, 3),
	cpuFigure("Transactional scan", "large/txn/scan", cpuWithPD, 4.8, 5),
	cpuFigure("One-phase insert", "large/txn/insert", cpuWithPD, 1.2, 3),
	cpuFigure("Raw load", "large/raw/load", cpuWithPD, 1.6, 3),
	{line: "large/raw/load", metric: "times_written", tikv: 3.8, atMost: 2.5},
	{line: "large/raw/load", metric: "peak_rss_mib", tikv: 306, atMost: 306},
	cpuFigure("Raw get", "large/raw/get", cpuWithPD, 1.5, 3),

	cpuFigure("Raw get, one client", "3stores/raw-get/1", cpuWithPD, 2.3, 0),
	cpuFigure("Raw get", "3stores/raw-get/64", cpuWithPD, 3.2, 4),
	cpuFigure("Raw put, one client", "3stores/raw-put/1", cpuWithPD, 3.6, 0),
	cpuFigure("Raw put", "3stores/raw-put/64", cpuWithPD, 3.5, 4),
	cpuFigure("Raw scan", "3stores/raw-scan/16", cpuWithPD, 2.6, 0),
	cpuFigure("Transactional scan", "3stores/txn/scan/16", cpuWithPD, 13, 0),
	cpuFigure("Transactional get", "3stores/txn/get/64", cpuWithPD, 2.6, 4),
	cpuFigure("One-phase commit, one client", "3stores/txn/1pc/1", cpuWithPD, 2.4, 0),
	cpuFigure("One-phase commit", "3stores/txn/1pc/64", cpuWithPD, 2.3, 4),
	cpuFigure("Two-phase commit", "3stores/txn/2pc/64", cpuWithPD, 2.7, 4),
	cpuFigure("Pessimistic transaction", "3stores/txn/pessimistic/64", cpuWithPD, 2.1, 4),
	cpuFigure("One hot key", "3stores/txn/hot-key/16", cpuWithPD, 3.0, 0),

	cpuFigure("Count", "sql/count", "cpu_ns_per_row", 2.9, 5),
	cpuFigure("Filter and sum", "sql/filter-sum", "cpu_ns_per_row", 3.9, 5),
	cpuFigure("Group by", "sql/group-by", "cpu_ns_per_row", 2.5, 5),
	cpuFigure("Top 10", "sql/top-n", "cpu_ns_per_row", 3.2, 5),
	cpuFigure("Like", "sql/like", "cpu_ns_per_row", 4.2, 5),
	cpuFigure("sysbench read-write", "sql/sysbench", "cpu_us_per_transaction", 1.9, 3),
}

var secondFigures = []referenceFigure{
	cpuFigure("Transactional load", "large/txn/load", cpuWithPD, 2.6, 2.5),
	cpuFigure("Transactional get", "large/txn/get", cpuWithPD, 5.4, 2.5),
	cpuFigure("Get of an absent key", "large/txn/absent", cpuWithPD, 3.5, 2.5),
	cpuFigure("Batch get", "large/txn/batch-get", cpuWithPD, 5.3, 2.5),
	cpuFigure("Transactional scan", "large/txn/scan", cpuWithPD, 17, 2.5),
	cpuFigure("One-phase insert", "large/txn/insert", cpuWithPD, 3.1, 2.5),
	cpuFigure("Raw load", "large/raw/load", cpuWithPD, 2.9, 2.5),
	cpuFigure("Raw get", "large/raw/get", cpuWithPD, 3.7, 2.5),
	cpuFigure("JSON load, 700 B", "large/json-700/load", cpuWithPD, 2.7, 2.5),
	{line: "large/json-700/load", metric: "space_percent", tikv: 43, atMost: 30},
	{line: "large/json-700/load", metric: "times_written", tikv: 3.1, atMost: 2.5},
	cpuFigure("JSON load, 3,500 B", "large/json-3500/load", cpuWithPD, 2.5, 2.5),
	{line: "large/json-3500/load", metric: "space_percent", tikv: 32, atMost: 30},
	{line: "large/json-3500/load", metric: "times_written", tikv: 2.5, atMost: 2.5},
	cpuFigure("Raw get, one client", "3stores/raw-get/1", cpuWithPD, 4.8, 2.5),
	cpuFigure("Raw get", "3stores/raw-get/64", cpuWithPD, 5.7, 2.5),
	cpuFigure("Raw put, one client", "3stores/raw-put/1", cpuWithPD, 3.3, 2.5),
	cpuFigure("Raw put", "3stores/raw-put/64", cpuWithPD, 3.2, 2.5),
	cpuFigure("Raw scan", "3stores/raw-scan/16", cpuWithPD, 3.2, 2.5),
	cpuFigure("Transactional scan", "3stores/txn/scan/16", cpuWithPD, 38, 2.5),
	cpuFigure("Transactional get", "3stores/txn/get/64", cpuWithPD, 4.4, 2.5),
	cpuFigure("One-phase commit, one client", "3stores/txn/1pc/1", cpuWithPD, 4.1, 2.5),
	cpuFigure("One-phase commit", "3stores/txn/1pc/64", cpuWithPD, 3.3, 2.5),
	cpuFigure("Two-phase commit", "3stores/txn/2pc/64", cpuWithPD, 3.3, 2.5),
	cpuFigure("Pessimistic transaction", "3stores/txn/pessimistic/64", cpuWithPD, 3.2, 2.5),
	cpuFigure("One hot key", "3stores/txn/hot-key/16", cpuWithPD, 4.2, 2.5),
}

func isCompared(line string) bool {
	return slices.ContainsFunc(slices.Concat(firstFigures, secondFigures), func(f referenceFigure) bool { return f.line == line })
}

// programsOf returns the folder that --versus stands for.  A release is built on first use.
func programsOf(versus string) (string, error) {
	at := slices.IndexFunc(releases, func(r release) bool { return versus == r.version || versus == r.commit })
	if at < 0 {
		return versus, nil
	}
	cmd := exec.Command("e2e/setup/release", releases[at].commit)
	cmd.Stderr = os.Stderr
	folder, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("--versus %s, which works from the repository's root: %w", versus, err)
	}
	return strings.TrimSpace(string(folder)), nil
}

// releaseIn knows a release by its folder in the cache, because its programs do not print their commit.
func releaseIn(build string) release {
	for _, r := range releases {
		if strings.HasPrefix(buildName(build), "release-"+r.commit) {
			return r
		}
	}
	return release{}
}

func isReference(build string) bool { return releaseIn(build).commit != "" }

// Comparison holds one figure of a build against the reference release and TiKV.
type Comparison struct {
	Title        string  `json:"title,omitempty"` // of its bar; only CPU has one
	Line         string  `json:"line"`
	Metric       string  `json:"metric"`
	Ours         float64 `json:"ours"`
	Reference    float64 `json:"reference"`
	Gain         float64 `json:"gain"`
	TimesCheaper float64 `json:"times_cheaper_than_tikv"`
	Wanted       string  `json:"wanted"`
	Grade        string  `json:"grade"`
	Disturbed    bool    `json:"disturbed,omitempty"` // by other programs, or a change in the machine's speed
}

// compare returns the figures that both the reference release and the first other build have.
func compare(rows []*row) (out []Comparison) {
	first := slices.IndexFunc(rows, func(r *row) bool { return !isReference(r.Build) })
	base := slices.IndexFunc(rows, func(r *row) bool { return isReference(r.Build) })
	if first < 0 || base < 0 {
		return nil
	}
	for _, f := range releaseIn(rows[base].Build).figures {
		var ours, reference *row
		for _, r := range rows {
			switch {
			case r.Line != f.line || r.Values[f.metric] == 0:
			case r.Build == rows[base].Build:
				reference = r
			case r.Build == rows[first].Build:
				ours = r
			}
		}
		if ours != nil && reference != nil {
			out = append(out, f.compare(ours, reference))
		}
	}
	return out
}

func (f referenceFigure) compare(ours, reference *row) Comparison {
	c := Comparison{Title: f.title, Line: f.line, Metric: f.metric, Ours: ours.Values[f.metric], Reference: reference.Values[f.metric]}
	c.Gain = c.Reference / c.Ours
	if f.tikv > 0 {
		c.TimesCheaper = f.tikv / c.Ours
		c.Wanted, c.Grade = fmt.Sprintf("at most %g", f.atMost), grade(c.Ours <= f.atMost, false, false)
		return c
	}
	c.TimesCheaper = c.Gain * f.ratio
	c.Wanted, c.Grade = "no slower", grade(c.Gain >= 1, false, false)
	if f.atLeast > 0 {
		c.Wanted, c.Grade = fmt.Sprintf("%gx", f.atLeast), grade(c.TimesCheaper >= f.atLeast, false, false)
	}
	c.Disturbed = ours.Busy() || reference.Busy() || max(ours.Drift, reference.Drift) > 0.1
	return c
}

// caveat says why the ratios to TiKV do not hold for these runs; "" if they do.
func caveat(runs []Run) string {
	for _, run := range runs {
		switch {
		case run.Quick || run.Profiled:
			return "Not comparable with TiKV: a quick or profiled run."
		case run.Rows != largeRows:
			return fmt.Sprintf("The large lines had %d rows, and TiKV's had %d.", run.Rows, largeRows)
		case run.StoreConfig != "":
			return "Not the default configuration."
		case countsOptimizationTwice(run.Results):
			return "Too high: both the gain and the release's ratio include the optimized build's lead.  Use BUILD=release."
		}
	}
	return ""
}

func countsOptimizationTwice(results []Result) bool {
	return slices.ContainsFunc(results, func(r Result) bool { return buildName(r.Build) == "optimized" }) &&
		slices.ContainsFunc(results, func(r Result) bool { return releaseIn(r.Build).optimized })
}

func printComparisons(all []Comparison, caveat string) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, "\nline\trelease\tours\tgain\tcheaper than TiKV\twanted\n")
	for _, c := range all {
		name, verdict := c.Line, strings.ToUpper(c.Grade)
		if c.Title == "" {
			name = "  " + c.Metric
		}
		if c.Disturbed {
			verdict += " (disturbed)"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%.2f\t%.2fx\t%s: %s\n", name, number(c.Reference), number(c.Ours), c.Gain, c.TimesCheaper, c.Wanted, verdict)
	}
	w.Flush()
	fmt.Println(caveat)
}

var chartHeadings = map[string]string{"large": "Beyond the cache, one store", "3stores": "In memory, three stores", "sql": "SQL in memory, one store"}

// drawComparisons returns an SVG file with a bar for each CPU figure.  Its own background keeps it readable on a dark page.
func drawComparisons(all []Comparison, caveat string) []byte {
	const left, width, top, step = 220.0, 440.0, 50, 18
	all = slices.DeleteFunc(slices.Clone(all), func(c Comparison) bool { return c.Title == "" })
	longest := 1.0
	for _, c := range all {
		longest = max(longest, c.TimesCheaper)
	}
	var bars strings.Builder
	y, previous := top-step, ""
	for _, c := range all {
		if family, _, _ := strings.Cut(c.Line, "/"); family != previous {
			y, previous = y+step+6, family
			fmt.Fprintf(&bars, `<text x="12" y="%d" font-weight="bold">%s</text>`+"\n", y, chartHeadings[family])
		}
		y += step
		length := c.TimesCheaper / longest * width
		fmt.Fprintf(&bars, `<text x="24" y="%d">%s</text><rect x="%g" y="%d" width="%.1f" height="13" fill="%s"/><text x="%.1f" y="%d">%.1f</text>`+"\n",
			y, html.EscapeString(c.Title), left, y-11, length, fairBar, left+length+5, y, c.TimesCheaper)
	}
	return fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="720" viewBox="0 0 720 %d" role="img" font-family="sans-serif" font-size="12" fill="#222">
<rect width="100%%" height="100%%" fill="#fff"/>
<text x="12" y="24" font-size="14" font-weight="bold">TiKV's CPU per operation divided by ours (more is better)</text>
%s<path d="M%.1f %dV%d" stroke="%s" stroke-dasharray="4 3"/><text x="%.1[3]f" y="%[7]d" text-anchor="middle">TiKV</text>
<text x="12" y="%d" fill="%s">%s</text>
</svg>
`, y+30, bars.String(), left+width/longest, top+10, y+6, grayBar, top+6, y+22, poorBar, html.EscapeString(caveat))
}
