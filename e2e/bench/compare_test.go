package main

import (
	"encoding/xml"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func loadsOf(other string) []*row {
	return []*row{
		{Line: "large/raw/load", Build: "/new/bin", Values: Values{cpuWithPD: 20, "times_written": 3.8}},
		{Line: "large/raw/load", Build: other, Values: Values{cpuWithPD: 50, "times_written": 7.6}},
		{Line: "large/raw/get", Build: other, Values: Values{cpuWithPD: 120}},
	}
}

func TestCPUIsComparedThroughTheReferenceAndBytesDirectly(t *testing.T) {
	all := compare(loadsOf("/cache/release-f95588e7f478/bin"))
	require.Len(t, all, 2)
	require.InDelta(t, 2.5*1.6, all[0].TimesCheaper, 1e-9)
	require.Equal(t, "made", all[0].Grade)
	require.InDelta(t, 1, all[1].TimesCheaper, 1e-9)
	require.Equal(t, "missed", all[1].Grade)

	var chart struct {
		Texts []string `xml:"text"`
	}
	svg := drawComparisons(all, "a < b")
	require.NoError(t, xml.Unmarshal(svg, &chart))
	require.Subset(t, chart.Texts, []string{"Raw load", "4.0", "a < b"})
	require.NotContains(t, string(svg), "%!")
}

func TestEachReleaseHasItsOwnRatios(t *testing.T) {
	require.InDelta(t, 2.5*2.9, compare(loadsOf("/cache/release-e77e8b5e0000/bin"))[0].TimesCheaper, 1e-9)
}

func TestOptimizationCountsOnce(t *testing.T) {
	caveatOf := func(ours, reference string) string {
		return caveat([]Run{{Rows: largeRows, Results: []Result{{Build: ours}, {Build: reference}}}})
	}
	require.Contains(t, caveatOf("/new/build/optimized/bin", "/cache/release-e77e8b5e0000/bin"), "BUILD=release")
	require.Empty(t, caveatOf("/new/build/release/bin", "/cache/release-e77e8b5e0000/bin"))
	require.Empty(t, caveatOf("/new/build/optimized/bin", "/cache/release-f95588e7f478/bin"))
}

func TestOtherBuildsSayNothingAboutTiKV(t *testing.T) {
	require.Empty(t, compare(loadsOf("/old/bin")))
}

func namesOf(s selection) (names []string) {
	for _, g := range picked(s) {
		for _, l := range g.lines {
			names = append(names, l.name)
		}
	}
	return names
}

func TestEveryReferenceFigureHasALine(t *testing.T) {
	names := namesOf(selection{pattern: regexp.MustCompile(""), compared: true})
	for _, r := range releases {
		for _, f := range r.figures {
			require.Contains(t, names, f.line)
		}
	}
	require.NotContains(t, names, "backup")
}

func TestExtraSettingsReplaceThoseOfALine(t *testing.T) {
	require.Equal(t, "a.b=3\na.bc = 2\n", overridden("a.b = 1\na.bc = 2\n", "a.b=3\n"))
}
