package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
)

// jsonBytesPerRow scales the JSON lines with --rows, to 1.4 GB by default.
const jsonBytesPerRow = 350

var productWords = strings.Fields("oak pine steel glass linen wool red small table chair lamp shelf sofa desk rug mirror")

// jsonOrder returns an order that is cut to the size.
func jsonOrder(random *rand.Rand, id, size int) []byte {
	word := func() string { return productWords[random.IntN(len(productWords))] }
	order := fmt.Appendf(make([]byte, 0, size+100), `{"order":%d,"customer":"%08x","date":"2026-%02d-%02d","items":[`,
		id, random.Uint32(), 1+random.IntN(12), 1+random.IntN(28))
	for len(order) < size {
		order = fmt.Appendf(order, `{"sku":%d,"name":"%s %s","quantity":%d,"price":%d.%02d,"currency":"EUR"},`,
			random.IntN(50_000), word(), word(), 1+random.IntN(9), random.IntN(300), random.IntN(100))
	}
	return order[:size]
}

func jsonGroup(valueBytes int) group {
	load := func(ctx context.Context, e *env) (Values, error) {
		return e.loadJSON(ctx, e.rows*jsonBytesPerRow, valueBytes, "")
	}
	return largeGroup(fmt.Sprintf("large/json-%d/", valueBytes), load, line{"get", largeGets}, line{"compact", compactTable})
}

// loadJSON is loadLarge for a transactional table of orders.
func (e *env) loadJSON(ctx context.Context, bytes, valueBytes int, config string, storeEnv ...string) (Values, error) {
	t, err := e.startLargeTable(ctx, bytes/valueBytes, false, config, "", storeEnv...)
	if err != nil {
		return nil, err
	}
	t.json, t.valueBytes = true, valueBytes
	return e.measureShuffledLoad(ctx, t)
}

func compactTable(ctx context.Context, e *env) (Values, error) {
	t := e.table
	v, err := loaded(e, func() (Values, error) { return Values{"operations": float64(t.rows)}, e.ctl(ctx, "compact") })
	if err != nil {
		return nil, err
	}
	v["space_percent"] = 100 * diskUsageOf(e.cluster.Stores[0]).tableBytes / float64(t.rows*t.valueBytes)
	return v, t.get(ctx)
}

// ctl runs a command of tikv-ctl on the env's cluster.
func (e *env) ctl(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, e.bin("tikv-ctl"), append([]string{"--pd", e.cluster.PDAddrs()}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("tikv-ctl %s: %w: %s", args[0], err, out)
	}
	return nil
}
