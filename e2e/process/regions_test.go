package process

import (
	"context"
	"fmt"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
)

// leadersStay keeps PD from balancing leaders, so that only the test and the stores move them.
const leadersStay = "schedule.leader-schedule-limit = 0"

// keyedRegions is a cluster with one key in each region, and remembers what the keys must hold.
type keyedRegions struct {
	*cluster.Cluster
	t      *testing.T
	ctx    context.Context
	client *rawkv.Client
	values []string // By region.
	writes int
}

// startKeyedRegions starts three stores, which take turns at leading the regions.
func startKeyedRegions(t *testing.T, regions int, o cluster.Options) *keyedRegions {
	t.Helper()
	o.PDs, o.Stores = 1, 3
	c := startWith(t, o)
	r := &keyedRegions{Cluster: c, t: t, ctx: testContext(t), client: rawClient(t, c), values: make([]string, regions)}
	for n := 1; n < regions; n++ {
		succeed(t, c.Split(r.ctx, regionKey(n)))
	}
	for n := range regions {
		succeed(t, c.TransferLeader(r.ctx, regionKey(n), c.Stores[n%len(c.Stores)]))
	}
	r.writeAll()
	return r
}

func regionKey(region int) string { return fmt.Sprintf("keyed/%03d", region) }

// tryWrite stores a new value. After an error the key may hold either, until the next write succeeds.
func (r *keyedRegions) tryWrite(ctx context.Context, region int) error {
	r.writes++
	r.values[region] = fmt.Sprint(r.writes)
	return r.client.Put(ctx, []byte(regionKey(region)), []byte(r.values[region]))
}

func (r *keyedRegions) write(region int) {
	r.t.Helper()
	require.NoError(r.t, r.tryWrite(r.ctx, region), "a write to %s", regionKey(region))
}

func (r *keyedRegions) check(region int) {
	r.t.Helper()
	ctx, cancel := bounded()
	defer cancel()
	got, err := r.client.Get(ctx, []byte(regionKey(region)))
	require.NoError(r.t, err, "a read of %s", regionKey(region))
	require.Equal(r.t, r.values[region], string(got), regionKey(region))
}

func (r *keyedRegions) writeAll() {
	r.t.Helper()
	for region := range r.values {
		r.write(region)
	}
}

func (r *keyedRegions) checkAll() {
	r.t.Helper()
	for region := range r.values {
		r.check(region)
	}
}

// checkCopyOf reads every key from one store's replicas.
func (r *keyedRegions) checkCopyOf(store *cluster.Process) {
	r.t.Helper()
	succeed(r.t, r.LeadAll(r.ctx, store))
	r.checkAll()
}

// awaitLeadersLeave waits until PD knows a leader on another store for every region.
func (r *keyedRegions) awaitLeadersLeave(store *cluster.Process) {
	r.t.Helper()
	id, err := r.StoreID(store)
	succeed(r.t, err)
	succeed(r.t, cluster.Poll(r.ctx, "the leaders to leave "+store.Name, func() error {
		regions, err := r.Regions()
		for _, region := range regions {
			if leader := region.Leader.StoreID; leader == id || leader == 0 {
				return fmt.Errorf("store %d leads region %d", leader, region.ID)
			}
		}
		return err
	}))
}

// sum adds up a series over all stores.
func (r *keyedRegions) sum(series string) (total int) {
	r.t.Helper()
	for _, store := range r.Stores {
		value, err := r.Metric(store, series)
		succeed(r.t, err)
		total += int(value)
	}
	return total
}
