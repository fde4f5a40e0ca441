package process

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/keyspacepb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/tikv/client-go/v2/rawkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// pdTestLimit only ends tests that hang.
const pdTestLimit = 2 * time.Minute

func dialOnlyPD(t *testing.T, c *cluster.Cluster) (*grpc.ClientConn, *pdpb.RequestHeader) {
	t.Helper()
	conn, err := grpc.NewClient(c.PDAddrs(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn, &pdpb.RequestHeader{ClusterId: pdAnswer[struct{ ID uint64 }](t, c, "GET", "v1/cluster", "").ID}
}

// regionPrefixes returns the first four bytes of the start keys of the listed regions, in hex.
func regionPrefixes(t *testing.T, c *cluster.Cluster, path string) []string {
	t.Helper()
	var starts []string
	for _, region := range pdAnswer[struct{ Regions []cluster.Region }](t, c, "GET", path, "").Regions {
		starts = append(starts, region.StartKey[:min(8, len(region.StartKey))])
	}
	slices.Sort(starts)
	return starts
}

func TestPDRegionsOfKeyspaces(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, PDConfig: `keyspace.pre-alloc = ["first"]`,
		StoreConfig: "[storage]\napi-version = 2\nenable-ttl = true\n"})
	ctx, cancel := context.WithTimeout(context.Background(), pdTestLimit)
	defer cancel()
	await(t, "the splits of DEFAULT and first", func() bool {
		return slices.Equal(regionPrefixes(t, c, "v1/regions"),
			[]string{"", "72000000", "72000001", "72000002", "78000000", "78000001", "78000002"})
	})

	conn, header := dialOnlyPD(t, c)
	watch, err := keyspacepb.NewKeyspaceClient(conn).WatchKeyspaces(ctx, &keyspacepb.WatchKeyspacesRequest{Header: header})
	if err != nil {
		t.Fatal(err)
	}
	if all, err := watch.Recv(); err != nil || len(all.Keyspaces) != 2 {
		t.Fatalf("the watch starts with %v, %v", all, err)
	}
	type keyspace struct {
		ID          uint32
		Name, State string
		Config      map[string]string
	}
	if made := pdAnswer[keyspace](t, c, "POST", "v2/keyspaces", `{"name": "second"}`); made.ID != 2 {
		t.Fatalf("created %+v", made)
	}
	if got := regionPrefixes(t, c, "v1/regions/keyspace/id/2"); !slices.Equal(got, []string{"72000002", "78000002"}) {
		t.Errorf("its regions start at %v", got)
	}
	if change, err := watch.Recv(); err != nil || change.Keyspaces[0].Name != "second" {
		t.Errorf("the watch shows %v, %v", change, err)
	}
	pdRefuses(t, c, "POST", "v2/keyspaces", `{"name": "second"}`, "already exists")
	pdRefuses(t, c, "POST", "v2/keyspaces", `{"name": "third", "config": {"a": 1}}`, "400")

	for _, name := range []string{"DEFAULT", "first", "second"} {
		client, err := rawkv.NewClientWithOpts(ctx, strings.Split(c.PDAddrs(), ","),
			rawkv.WithAPIVersion(kvrpcpb.APIVersion_V2), rawkv.WithKeyspace(name))
		if err != nil {
			t.Fatal(err)
		}
		if err := client.Put(ctx, []byte(name), []byte("v")); err != nil {
			t.Fatal(err)
		}
		if keys, _, err := client.Scan(ctx, nil, nil, 10); err != nil || len(keys) != 1 || string(keys[0]) != name {
			t.Errorf("%s holds %q, %v", name, keys, err)
		}
		client.Close()
	}

	pdAnswer[keyspace](t, c, "PATCH", "v2/keyspaces/second/config", `{"config": {"owner": "me"}}`)
	pdAnswer[keyspace](t, c, "PUT", "v2/keyspaces/second/state", `{"state": "disabled"}`)
	restartOnlyPD(t, c)
	page := pdAnswer[struct{ Keyspaces []keyspace }](t, c, "GET", "v2/keyspaces?page_token=2", "").Keyspaces
	if len(page) != 1 || page[0].State != "DISABLED" || page[0].Config["owner"] != "me" {
		t.Errorf("after a restart: %+v", page)
	}
}

func TestPDRegionsOfAPIV1IgnoreKeyspaces(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1})
	// With API V2 this is answered only after the splits.
	pdAnswer[any](t, c, "POST", "v2/keyspaces", `{"name": "first"}`)
	if got := regionPrefixes(t, c, "v1/regions"); len(got) != 1 {
		t.Errorf("regions start at %q", got)
	}
}

// client-rust fails at once when PD knows no region for a key.
func TestPDRegionsCoverEveryKeyDuringSplits(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3})
	ctx, cancel := context.WithTimeout(context.Background(), pdTestLimit)
	defer cancel()
	conn, header := dialOnlyPD(t, c)
	covered := func() (int, error) {
		//lint:ignore SA1019 Clients still call it.
		reply, err := pdpb.NewPDClient(conn).ScanRegions(ctx, &pdpb.ScanRegionsRequest{Header: header})
		if err != nil {
			return 0, err
		}
		next := ""
		for _, region := range reply.Regions {
			if string(region.Region.StartKey) != next || region.Leader.GetId() == 0 {
				return 0, fmt.Errorf("after %q comes %v", next, region)
			}
			next = string(region.Region.EndKey)
		}
		if next != "" {
			return 0, fmt.Errorf("no region after %q", next)
		}
		return len(reply.Regions), nil
	}

	const regions = 64
	var splitter sync.WaitGroup
	defer splitter.Wait()
	defer cancel()
	splitter.Add(1)
	go func() {
		defer splitter.Done()
		// Each round halves all regions at once.
		for step := regions / 2; step > 0; step /= 2 {
			var keys []string
			for key := step; key < regions; key += step {
				keys = append(keys, fmt.Sprintf(`"%02x"`, key))
			}
			_ = cluster.Poll(ctx, "splits", func() error {
				if n, _ := covered(); n > len(keys) {
					return nil
				}
				body := `{"split_keys": [` + strings.Join(keys, ",") + `]}`
				return fmt.Errorf("ordered: %v", c.Admin("POST", "/pd/api/v1/regions/split", body, nil))
			})
		}
	}()
	for n := 0; n < regions; {
		var err error
		if n, err = covered(); err != nil {
			t.Fatal(err)
		}
	}
}
