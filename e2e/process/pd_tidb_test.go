package process

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/diagnosticspb"
	"github.com/pingcap/kvproto/pkg/meta_storagepb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/tikv/client-go/v2/util/codec"
)

func TestPDRegionsSplitAndScatter(t *testing.T) {
	// Without balancing, only the scatter can move anything.
	c := startWith(t, cluster.Options{PDs: 1, Stores: 4,
		PDConfig: "[schedule]\nleader-schedule-limit = 0\nregion-schedule-limit = 0\n"})
	ctx, cancel := context.WithTimeout(context.Background(), pdTestLimit)
	defer cancel()
	conn, header := dialOnlyPD(t, c)
	pd := pdpb.NewPDClient(conn)
	var keys [][]byte
	for i := range 8 {
		keys = append(keys, codec.EncodeBytes(nil, fmt.Appendf(nil, "k%d", i)))
	}
	reply, err := pd.SplitAndScatterRegions(ctx, &pdpb.SplitAndScatterRegionsRequest{
		Header: header, SplitKeys: keys, Group: "table", RetryLimit: 5})
	if err != nil || reply.SplitFinishedPercentage != 100 || reply.ScatterFinishedPercentage != 100 || len(reply.RegionsId) != 8 {
		t.Fatalf("got %v, %v", reply, err)
	}
	peers, leaders := map[uint64]int{}, map[uint64]int{}
	for _, id := range reply.RegionsId {
		await(t, "the scatter operator", func() bool {
			op, err := pd.GetOperator(ctx, &pdpb.GetOperatorRequest{Header: header, RegionId: id})
			return err == nil && op.Status == pdpb.OperatorStatus_SUCCESS
		})
		region := pdAnswer[cluster.Region](t, c, "GET", fmt.Sprintf("v1/region/id/%d", id), "")
		leaders[region.Leader.StoreID]++
		for _, peer := range region.Peers {
			peers[peer.StoreID]++
		}
	}
	for store, count := range peers {
		if count != 6 || leaders[store] == 0 {
			t.Fatalf("replicas by store: %v, leaders: %v", peers, leaders)
		}
	}

	again, err := pd.SplitRegions(ctx, &pdpb.SplitRegionsRequest{Header: header, SplitKeys: keys[:1]})
	if err != nil || again.FinishedPercentage != 100 || len(again.RegionsId) != 1 || !slices.Contains(reply.RegionsId, again.RegionsId[0]) {
		t.Fatalf("splitting at an existing boundary: %v, %v", again, err)
	}
}

func TestPDRegionsOfLabelRules(t *testing.T) {
	c := start(t, 1, 1)
	pdAnswer[string](t, c, "POST", "v1/config/region-label/rule", fmt.Sprintf(
		`{"id": "r", "labels": [{"key": "schedule", "value": "deny", "ttl": "1h"}], "rule_type": "key-range",
		  "data": [{"start_key": "%x", "end_key": "%x"}]}`, codec.EncodeBytes(nil, []byte("a")), codec.EncodeBytes(nil, []byte("b"))))
	restartOnlyPD(t, c)
	await(t, "splits at the rule's boundaries", func() bool {
		return slices.Equal(regionPrefixes(t, c, "v1/regions"), []string{"", "61000000", "62000000"})
	})
	regions, err := c.Regions()
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"", "deny", ""} {
		if got := pdAnswer[string](t, c, "GET", fmt.Sprintf("v1/region/id/%d/label/schedule", regions[i].ID), ""); got != want {
			t.Errorf("region %d has schedule=%q, want %q", i, got, want)
		}
	}
}

func TestPDDiagnostics(t *testing.T) {
	c := start(t, 1, 1)
	ctx, cancel := context.WithTimeout(context.Background(), pdTestLimit)
	defer cancel()
	conn, _ := dialOnlyPD(t, c)
	client := diagnosticspb.NewDiagnosticsClient(conn)
	info, err := client.ServerInfo(ctx, &diagnosticspb.ServerInfoRequest{Tp: diagnosticspb.ServerInfoType_HardwareInfo})
	if err != nil || !slices.ContainsFunc(info.Items, func(item *diagnosticspb.ServerInfoItem) bool { return item.Tp == "disk" }) {
		t.Fatalf("got %v, %v", info, err)
	}
	await(t, "the first line of the log", func() bool {
		stream, err := client.SearchLog(ctx, &diagnosticspb.SearchLogRequest{Patterns: []string{"starting pd-s.*r"}})
		if err != nil {
			t.Fatal(err)
		}
		found, err := stream.Recv()
		if err != nil && err != io.EOF {
			t.Fatal(err)
		}
		return len(found.GetMessages()) == 1
	})
}

func TestPDSettingsOfResourceControllersExist(t *testing.T) {
	c := start(t, 1, 1)
	ctx, cancel := context.WithTimeout(context.Background(), pdTestLimit)
	defer cancel()
	conn, _ := dialOnlyPD(t, c)
	expect := func(want string) {
		t.Helper()
		reply, err := meta_storagepb.NewMetaStorageClient(conn).Get(ctx, &meta_storagepb.GetRequest{Key: []byte("resource_group/controller")})
		if err != nil || len(reply.Kvs) != 1 || !strings.Contains(string(reply.Kvs[0].Value), want) {
			t.Fatalf("want settings with %s, got %v, %v", want, reply, err)
		}
	}
	expect(`"30s"`)
	if err := c.Admin("POST", "/resource-manager/api/v1/config/controller", `{"ltb-max-wait-duration": "7s"}`, nil); err != nil {
		t.Fatal(err)
	}
	expect(`"7s"`)
}
