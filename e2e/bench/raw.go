package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/tikv/client-go/v2/rawkv"
)

// rawPointLines get and put uniformly drawn keys through client-go, each on a new cluster.
func rawPointLines() (groups []group) {
	for _, verb := range []string{"get", "put"} {
		for _, clients := range []int{1, 64} {
			measure := func(ctx context.Context, e *env) (Values, error) { return rawPoints(ctx, e, clients, verb == "put") }
			groups = append(groups, group{pds: 1, stores: 3, lines: []line{{fmt.Sprintf("3stores/raw-%s/%d", verb, clients), measure}}})
		}
	}
	return groups
}

func rawPoints(ctx context.Context, e *env, clients int, put bool) (Values, error) {
	rows := min(tableRows, e.keys)
	client, err := loadRawTable(ctx, e, rows, func(n int) []byte { return randomValue(uint64(n)) })
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return loadedWithPD(ctx, e, clients, rawPoint(client, rows, put))
}

// rawPoint returns a get or a put of any row.
func rawPoint(client *rawkv.Client, rows int, put bool) operation {
	return func(ctx context.Context, random *rand.Rand) error {
		key := []byte(benchKey(random.IntN(rows)))
		if put {
			return client.Put(ctx, key, randomValue(random.Uint64()))
		}
		value, err := client.Get(ctx, key)
		if err == nil && len(value) != valueBytes {
			err = errors.New("a value is missing")
		}
		return err
	}
}

// loadRawTable writes the rows and returns a client, which the caller closes.
func loadRawTable(ctx context.Context, e *env, rows int, value func(n int) []byte) (*rawkv.Client, error) {
	r, err := newRouter(ctx, e.cluster.PDAddrs())
	if err != nil {
		return nil, err
	}
	defer r.close()
	if err := r.fill(ctx, rows, value); err != nil {
		return nil, err
	}
	e.settle()
	return rawkv.NewClientWithOpts(ctx, strings.Split(e.cluster.PDAddrs(), ","))
}

func rawScan(ctx context.Context, e *env) (Values, error) {
	rows := min(tableRows, e.keys)
	client, err := loadRawTable(ctx, e, rows, func(n int) []byte { return rowValue(rand.New(rand.NewPCG(uint64(n), 3))) })
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return loadedWithPD(ctx, e, 16, func(ctx context.Context, random *rand.Rand) error {
		keys, _, err := client.Scan(ctx, []byte(benchKey(random.IntN(rows-rawScanRows))), nil, rawScanRows)
		if err == nil && len(keys) != rawScanRows {
			err = fmt.Errorf("the scan returned %d of %d rows", len(keys), rawScanRows)
		}
		return err
	})
}
