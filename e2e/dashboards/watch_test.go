package dashboards

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

// sightings is what the scrapes of a test have shown.
type sightings struct {
	facts      *facts
	complaints map[string]bool
	first      map[string]float64 // By series, whatever the server.
	// live has the names that are no constants: counters and histograms that have counted, gauges with two
	// values for the same labels, and whatever has had the value, other than 0, that the test expected.
	live map[string]bool
}

// sampleValue is the number of observations for a histogram.
func sampleValue(sample *dto.Metric) float64 {
	return sample.GetGauge().GetValue() + sample.GetCounter().GetValue() + float64(sample.GetHistogram().GetSampleCount())
}

func labelsOf(sample *dto.Metric) (labels []string) {
	for _, pair := range sample.GetLabel() {
		labels = append(labels, pair.GetName()+"="+pair.GetValue())
	}
	return labels
}

func (s *sightings) add(family *dto.MetricFamily) {
	name := family.GetName()
	if text := s.facts.complaint(family); text != "" {
		s.complaints[name+" "+text] = true
	}
	for _, sample := range family.GetMetric() {
		series := fmt.Sprint(name, labelsOf(sample))
		if _, known := s.first[series]; !known && family.GetType() == dto.MetricType_GAUGE {
			s.first[series] = sampleValue(sample)
		}
		s.live[name] = s.live[name] || sampleValue(sample) != s.first[series]
	}
}

// watch scrapes one cluster.
type watch struct {
	t    *testing.T
	c    *cluster.Cluster
	seen *sightings
}

func startWatched(t *testing.T, seen *sightings, o cluster.Options) *watch {
	o.Bin, o.Dir = *bin, t.TempDir()
	c, err := cluster.Start(timeout(t, 2*patience), o)
	if c != nil {
		t.Cleanup(c.Kill)
	}
	require.NoError(t, err)
	w := &watch{t, c, seen}
	w.look()
	return w
}

func (w *watch) look() []*dto.MetricFamily {
	families := scrape(w.t, w.c)
	for _, family := range families {
		w.seen.add(family)
	}
	return families
}

// total adds up the series that "NAME [sum] LABEL=VALUE..." selects on all servers. With "sum", it takes
// a histogram's sum instead of its count.
func (w *watch) total(selector string) (total float64) {
	words := strings.Fields(selector)
	for _, family := range w.look() {
		if family.GetName() != words[0] {
			continue
		}
		for _, sample := range family.GetMetric() {
			labels := append(labelsOf(sample), "sum")
			switch {
			case slices.ContainsFunc(words[1:], func(word string) bool { return !slices.Contains(labels, word) }):
			case slices.Contains(words, "sum"):
				total += sample.GetHistogram().GetSampleSum()
			default:
				total += sampleValue(sample)
			}
		}
	}
	return total
}

// until waits for a total that fits. The test goes on after a failure.
func (w *watch) until(selector string, want any, fits func(float64) bool) bool {
	w.t.Helper()
	err := cluster.Poll(timeout(w.t, patience), selector, func() error {
		if got := w.total(selector); !fits(got) {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
	if err != nil {
		w.t.Error(err)
	}
	return err == nil
}

// figures are totals by selector.
type figures map[string]float64

// equal waits for each of the figures.
func (w *watch) equal(want figures) {
	w.t.Helper()
	for selector, value := range want {
		if w.until(selector, value, func(got float64) bool { return got == value }) && value != 0 {
			w.seen.live[strings.Fields(selector)[0]] = true
		}
	}
}

// positive waits until each total is above 0.
func (w *watch) positive(selectors ...string) {
	w.t.Helper()
	for _, selector := range selectors {
		w.until(selector, "more than 0", func(got float64) bool { return got > 0 })
	}
}
