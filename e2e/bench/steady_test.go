package main

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSteadinessFindsAStallAndGrowth(t *testing.T) {
	seconds := make([]secondOfLoad, 3)
	for i, commits := range []int64{120, 30, 150} {
		seconds[i].commits.Store(commits)
		seconds[i].rssBytes = float64(i+1) * 1e6
	}
	seconds[1].disk.tableBytes = 5e6
	require.Subset(t, steadiness(seconds),
		Values{"slow_seconds": 1, "worst_second": 2, "worst_of_mean": 0.3, "rss_times_the_middle": 1.5, "tables_mb": 5})
}

func TestLongLinesRunOnlyOnRequest(t *testing.T) {
	require.NotContains(t, namesOf(selection{pattern: regexp.MustCompile("")}), "steady")
	require.Contains(t, namesOf(selection{pattern: regexp.MustCompile("."), long: true}), "steady")
}
