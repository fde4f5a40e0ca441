package dashboards

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	dto "github.com/prometheus/client_model/go"
)

// metric is what the original registers under a name that we serve too.
type metric struct {
	name   string
	kind   dto.MetricType
	labels []string  // sorted
	bounds []float64 // of a histogram's buckets, the last (infinite) one left out
	seldom bool      // Exported, but a run need not move it, so it does not count as live.
}

// row is one row of a dashboard, or the alerts or records of a rules file.
type row struct {
	dashboard, name string
	uses            []string // metric names, without the suffixes of histograms
}

// facts is the content of metrics.txt.
type facts struct {
	have     map[string]metric
	rows     []row
	used     map[string]bool // By any row.
	excluded []string        // Names, or prefixes with a star.
}

func readFacts(path string) (*facts, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	f := &facts{have: map[string]metric{}, used: map[string]bool{}}
	scan := bufio.NewScanner(file)
	scan.Buffer(nil, 1<<20)
	for scan.Scan() {
		line := scan.Text()
		word, rest, _ := strings.Cut(line, " ")
		switch word {
		case "have", "seldom":
			m, err := parseMetric(strings.Fields(rest))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", line, err)
			}
			m.seldom = word == "seldom"
			f.have[m.name] = m
		case "row":
			title, uses, _ := strings.Cut(rest, ": ")
			dashboard, name, _ := strings.Cut(title, " / ")
			f.rows = append(f.rows, row{dashboard, name, strings.Fields(uses)})
			for _, name := range strings.Fields(uses) {
				f.used[name] = true
			}
		case "exclude":
			_, patterns, hasReason := strings.Cut(rest, ": ")
			if !hasReason {
				return nil, fmt.Errorf("%s: no reason", line)
			}
			f.excluded = append(f.excluded, strings.Fields(patterns)...)
		}
	}
	return f, errors.Join(scan.Err(), f.checkExclusions())
}

func parseMetric(words []string) (metric, error) {
	if len(words) != 4 {
		return metric{}, fmt.Errorf("%d words, not 4", len(words))
	}
	kind, known := dto.MetricType_value[strings.ToUpper(words[1])]
	if !known {
		return metric{}, fmt.Errorf("no such type")
	}
	m := metric{name: words[0], kind: dto.MetricType(kind)}
	if words[2] != "-" {
		m.labels = strings.Split(words[2], ",")
		slices.Sort(m.labels)
	}
	var err error
	m.bounds, err = parseBounds(words[3])
	return m, err
}

// parseBounds reads "-", "1,2,5", "exp(first,factor,count)" or "lin(first,step,count)".
func parseBounds(text string) ([]float64, error) {
	if text == "-" {
		return nil, nil
	}
	kind, list, isSeries := strings.Cut(strings.TrimSuffix(text, ")"), "(")
	if !isSeries {
		list = text
	}
	var v []float64
	for _, word := range strings.Split(list, ",") {
		number, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return nil, err
		}
		v = append(v, number)
	}
	if !isSeries {
		return v, nil
	}
	if len(v) != 3 {
		return nil, fmt.Errorf("%s takes three numbers", kind)
	}
	var bounds []float64
	for at := v[0]; len(bounds) < int(v[2]); {
		bounds = append(bounds, at)
		if kind == "exp" {
			at *= v[1]
		} else {
			at += v[1]
		}
	}
	return bounds, nil
}

// differs says how a family that a process shows is not what the original has; "" if it is.
func (m metric) differs(family *dto.MetricFamily) string {
	if family.GetType() != m.kind {
		return fmt.Sprintf("is a %v, not a %v", family.GetType(), m.kind)
	}
	for _, sample := range family.GetMetric() {
		var labels []string
		for _, pair := range sample.GetLabel() {
			labels = append(labels, pair.GetName())
		}
		slices.Sort(labels)
		if !slices.Equal(labels, m.labels) {
			return fmt.Sprintf("has labels %v, not %v", labels, m.labels)
		}
		if m.kind == dto.MetricType_HISTOGRAM {
			if text := differentBounds(sample.GetHistogram(), m.bounds); text != "" {
				return text
			}
		}
	}
	return ""
}

func differentBounds(histogram *dto.Histogram, want []float64) string {
	var got []float64
	for _, bucket := range histogram.GetBucket() {
		if !math.IsInf(bucket.GetUpperBound(), 1) {
			got = append(got, bucket.GetUpperBound())
		}
	}
	near := func(a, b float64) bool { return math.Abs(a-b) <= 1e-4*math.Abs(b) }
	if !slices.EqualFunc(got, want, near) {
		return fmt.Sprintf("has buckets up to %v, not %v", got, want)
	}
	return ""
}

func matches(pattern, name string) bool {
	prefix, open := strings.CutSuffix(pattern, "*")
	return name == pattern || open && strings.HasPrefix(name, prefix)
}

// excludes tells whether the name belongs to another program or to a feature that we lack.
func (f *facts) excludes(name string) bool {
	return slices.ContainsFunc(f.excluded, func(pattern string) bool { return matches(pattern, name) })
}

// checkExclusions refuses a pattern that excludes nothing, or something that we export.
func (f *facts) checkExclusions() error {
	used := slices.Collect(maps.Keys(f.used))
	for _, pattern := range f.excluded {
		if !slices.ContainsFunc(used, func(name string) bool { return matches(pattern, name) }) {
			return fmt.Errorf("%s is excluded, but no dashboard uses it", pattern)
		}
	}
	for name := range f.have {
		if f.excludes(name) {
			return fmt.Errorf("%s is both exported and excluded", name)
		}
	}
	return nil
}
