package process

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/util/codec"
)

var mergeRows = flag.Int("merge-rows", 2000, "rows of 1 KiB in TestMergeUnderLoad")

// TestMergeUnderLoad merges pairs of a table's regions under transactions, and kills a store among them.
// Once the load has ended, PD merges the rest by itself. After a restart every store must have every row.
func TestMergeUnderLoad(t *testing.T) {
	t.Parallel()
	const parts = 16
	ctx := testContext(t)
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3,
		PDConfig: leadersStay + "\nschedule.max-merge-region-size = 500\n",
		StoreConfig: "raftstore.split-region-check-tick-interval = \"200ms\"\nraftstore.pd-heartbeat-tick-interval = \"1s\"\n" +
			"raftstore.pd-store-heartbeat-tick-interval = \"1s\"\n"})
	client, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V1)
	succeed(t, err)
	defer client.Close()
	table := dataset.NewTable("merge", client, *mergeRows, dataset.Fixed(1024))
	border := func(part int) string { return string(codec.EncodeBytes(nil, table.Key(part*table.Len()/parts))) }
	for part := 1; part < parts; part++ {
		succeed(t, c.Split(ctx, border(part)))
		succeed(t, c.TransferLeader(ctx, border(part), c.Stores[part%len(c.Stores)]))
	}
	succeed(t, table.Put(ctx, dataset.Span(0, table.Len())))

	for part := 0; part < parts; part += 2 {
		merged := make(chan error, 1)
		go func() { merged <- c.Merge(ctx, border(part), border(part+1)) }()
		for round := 0; round == 0 || len(merged) == 0; round++ {
			rows := rand.Perm(table.Len())
			succeed(t, table.Put(ctx, rows[:2*parts]))
			if part == parts/2 && round == 0 {
				c.Stores[0].Kill()
				succeed(t, c.StartStopped(ctx))
			}
			succeed(t, table.CheckBatchGets(ctx, rows[:4*parts]))
		}
		succeed(t, <-merged)
	}
	succeed(t, c.Admin("POST", "/pd/api/v1/config", `{"split-merge-interval":"1s"}`, nil))
	succeed(t, cluster.Poll(ctx, "one region", func() error {
		regions, err := c.Regions()
		if len(regions) > 1 {
			return fmt.Errorf("%d regions are left", len(regions))
		}
		return err
	}))

	succeed(t, c.Stop())
	succeed(t, c.StartStopped(ctx))
	for _, store := range c.Stores {
		succeed(t, c.LeadAll(ctx, store))
		succeed(t, table.CheckScans(ctx, true))
	}
}
