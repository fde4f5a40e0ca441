package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// memoryWatch samples the anonymous memory of some programs once a second.
type memoryWatch struct {
	samples map[string][]int // MiB, since the program's last start.
	stopped atomic.Bool
	sampler sync.WaitGroup
}

// startMemoryWatch takes the function that gives each program's process id.
func startMemoryWatch(programs map[string]func() int) *memoryWatch {
	m := &memoryWatch{samples: map[string][]int{}}
	m.sampler.Go(func() {
		for pids := map[string]int{}; !m.stopped.Load(); time.Sleep(time.Second) {
			for name, pid := range programs {
				if now := pid(); now != pids[name] {
					pids[name], m.samples[name] = now, nil
				}
				status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pids[name]))
				_, rest, _ := strings.Cut(string(status), "RssAnon:")
				var kib int
				if _, err := fmt.Sscan(rest, &kib); err == nil {
					m.samples[name] = append(m.samples[name], kib>>10)
				}
			}
		}
	})
	return m
}

// finish returns a line for each program.  Caches fill during the first minutes, so a short run is not judged.
func (m *memoryWatch) finish(record *recorder) (lines []string) {
	m.stopped.Store(true)
	m.sampler.Wait()
	judged := record.now() > 15*time.Minute
	for _, name := range slices.Sorted(maps.Keys(m.samples)) {
		samples := m.samples[name]
		medians := quarterMedians(samples)
		line := fmt.Sprintf("memory of %s in the quarters of %d s: %v MiB", name, len(samples), medians)
		if judged && (len(samples) < 600 || grows(medians)) {
			record.violate("not shown to be flat: %s", line)
		}
		lines = append(lines, line)
	}
	return lines
}

func quarterMedians(samples []int) (medians [4]int) {
	for i := range medians {
		if quarter := slices.Sorted(slices.Values(samples[i*len(samples)/4 : (i+1)*len(samples)/4])); len(quarter) > 0 {
			medians[i] = quarter[len(quarter)/2]
		}
	}
	return medians
}

// grows allows a tenth and 8 MiB above the first half.
func grows(medians [4]int) bool { return medians[3] > max(medians[0], medians[1])*11/10+8 }
