package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"e2e/process/cluster"
)

// encryptedPuts alternates between new stores with and without encryption, and compares the medians.
func encryptedPuts(ctx context.Context, e *env) (Values, error) {
	key := filepath.Join(e.tmp, "master.key")
	if err := cluster.NewKeyFile(key); err != nil {
		return nil, err
	}
	configs := []string{"", strings.Replace(cluster.Encryption(key), `"1s"`, `"168h"`, 1)}
	var cpu [2][]float64
	for turn := range 6 {
		e.stop()
		if err := e.startWith(ctx, 1, 1, configs[turn%2]); err != nil {
			return nil, err
		}
		v, err := loaded(e, func() (Values, error) { return e.batched(ctx, "put", 64) })
		if err != nil {
			return nil, err
		}
		cpu[turn%2] = append(cpu[turn%2], v["cpu_us_per_op"])
	}
	e.notes = append(e.notes, fmt.Sprintf("us of CPU: %.1f plain, %.1f encrypted", cpu[0], cpu[1]))
	median := func(values []float64) float64 { return quantile(slices.Sorted(slices.Values(values)), .5) }
	return Values{"more_cpu_percent": 100 * (median(cpu[1])/median(cpu[0]) - 1)}, nil
}
