package process

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"e2e/process/cluster"
)

// ctlCase is a command, its exit code, and a part of its output ("=" in front: all of it).
type ctlCase struct {
	args string
	code int
	want string
}

func checkCtl(t *testing.T, c *cluster.Cluster, cases []ctlCase) {
	t.Helper()
	for _, test := range cases {
		out, code := asked(t, append(strings.Fields(test.args), "--pd", c.PDAddrs())...)
		want, exact := strings.CutPrefix(test.want, "=")
		if code != test.code || (exact && out != want) || !strings.Contains(out, want) {
			t.Errorf("%.60s: want code %d and %q, got %d and\n%s", test.args, test.code, test.want, code, out)
		}
	}
}

func TestCtlTxn(t *testing.T) {
	c := txnTarget{Cluster: start(t, 1, 1)}
	long := strings.Repeat("v", 300)
	checkCtl(t, c.Cluster, []ctlCase{
		{"txn put alice " + long + " bob 2", 0, "=ok\n"},
		{"txn put alice 1 -o json", 0, `={"ok":true}` + "\n"},
		{"txn get alice", 0, "=1\n"},
		{"txn get bob -o json", 0, `={"key":"bob","value":"2"}` + "\n"},
		{"txn put --hex 0001ff 00", 0, "=ok\n"},
		{"txn put list [a,b]", 0, "=ok\n"},
		{"txn get list", 0, "=[a,b]\n"},
		{"txn scan a c", 0, "=alice\t1\nbob\t2\n"},
		{"txn scan --reverse --keys-only --limit 2", 0, "=list\nbob\n"},
		{"txn scan --hex 00 01 -o json", 0, `={"key":"0001FF","value":"00"}` + "\n"},
		{"txn delete alice bob", 0, "=ok\n"},
		{"txn get alice", 1, `key "alice" does not exist`},
		{"mvcc alice", 0, long},
		{"mvcc absent", 1, "no lock and no versions"},
		{"locks", 0, "=no locks\n"},
		{"bench update --txn --seconds 0.2 --clients 4 --keys 5 --keys-per-txn 2 --pessimistic", 0, "update by 4 clients"},
		{"bench mixed --txn --seconds 0.2 --clients 4 --commit 2pc -o json", 0, `"errors":0`},

		{"txn put a 1 b", 1, `key "b" has no value`},
		{"txn put --hex zz 00", 1, "not hex"},
		{"txn put " + strings.Repeat("k", 9000) + " v", 1, "max key size exceeded"},
		{"txn get a --at 9000000000000000000", 1, "between 1 and the present"},
		{"txn get a --at -1", 2, "--at"},
		{"txn get a --keyspace absent", 1, `cannot open keyspace "absent"`},
		{"txn get a --api-version v2", 1, "API version"},
		{"txn get a --api-version v1ttl", 1, "no transactions"},
		{"txn get a --timeout -1", 1, "timeout must be"},
		{"txn scan --limit 0", 2, "--limit"},
		{"txn delete", 2, "keys is required"},
		{"raw get a --keyspace absent", 1, `cannot open keyspace "absent"`},
		{"bench update", 1, "update with --txn"},
		{"bench --pessimistic", 2, "--txn"},
		{"bench --txn --clients 100000 --keys-per-txn 10000", 1, "4 GiB"},
	})

	var history struct {
		Versions []struct {
			Type, Value string
			CommitTS    uint64 `json:"commit_ts"`
		}
	}
	require.NoError(t, json.Unmarshal([]byte(c.ctl(t, "mvcc", "alice", "-o", "json")), &history))
	require.Len(t, history.Versions, 3)
	require.Equal(t, "delete", history.Versions[0].Type)
	for _, version := range history.Versions[1:] {
		require.Equal(t, version.Value+"\n", c.ctl(t, "txn", "get", "alice", "--at", fmt.Sprint(version.CommitTS)))
	}

	c.runDriver(t, "prewritten", "p", "q", "r")
	checkCtl(t, c.Cluster, []ctlCase{
		{"locks q --limit 1 -o json", 0, `"key":"q","primary":"p"`},
		{"locks a p", 0, "=no locks\n"},
		{"mvcc r -o json", 0, `"type":"put","value":"abandoned"}`},
	})
}

func TestCtlRegionsAndStores(t *testing.T) {
	c := txnTarget{Cluster: start(t, 1, 4)}
	// From here on only these commands move anything.
	require.NoError(t, c.Admin("POST", "/pd/api/v1/config",
		`{"replica-schedule-limit":0,"region-schedule-limit":0,"leader-schedule-limit":0}`, nil))
	type peer struct {
		Store uint64 `json:"store_id"`
	}
	var region struct {
		ID     uint64
		Leader peer
		Peers  []peer
	}
	await(t, "three replicas and no operator", func() bool {
		idle := c.ctl(t, "region", "operators", "-o", "json") == "[]\n"
		require.NoError(t, json.Unmarshal([]byte(c.ctl(t, "region", "key", "k", "-o", "json")), &region))
		return idle && len(region.Peers) == 3
	})
	var follower, spare uint64
	for _, p := range c.Stores {
		id, err := c.StoreID(p)
		require.NoError(t, err)
		if !slices.Contains(region.Peers, peer{id}) {
			spare = id
		} else if id != region.Leader.Store {
			follower = id
		}
	}
	ids := strings.NewReplacer("$R", fmt.Sprint(region.ID), "$L", fmt.Sprint(region.Leader.Store),
		"$F", fmt.Sprint(follower), "$S", fmt.Sprint(spare))
	check := func(cases ...ctlCase) {
		t.Helper()
		for i := range cases {
			cases[i].args, cases[i].want = ids.Replace(cases[i].args), ids.Replace(cases[i].want)
		}
		checkCtl(t, c.Cluster, cases)
	}
	// until waits for a command's output, with its runs of blanks squeezed, to contain `want`.
	until := func(args, want string) {
		t.Helper()
		await(t, ids.Replace(args+" to say "+want), func() bool {
			out := c.ctl(t, strings.Fields(ids.Replace(args))...)
			return strings.Contains(strings.Join(strings.Fields(out), " "), ids.Replace(want))
		})
	}
	operate := func(args string) {
		t.Helper()
		check(ctlCase{args, 0, "=The operator is created.\n"})
		until("region operators $R", "status: SUCCESS")
	}

	check(
		ctlCase{"store list", 0, c.Stores[3].Addrs[0]},
		ctlCase{"store label $S zone=a host=n1 -o json", 0, `={"ok":true}` + "\n"},
		ctlCase{"store unlabel $S host", 0, "deleted"},
		ctlCase{"store weight $S 2 0.5", 0, "updated"},
		ctlCase{"store limit 70", 0, "updated"},
		ctlCase{"store limit 90 --store $S --type add-peer", 0, "updated"},
		ctlCase{"store delete $F", 0, "Offline"},
		ctlCase{"region list --check offline-peer -o json", 0, `"count": 1`},
		ctlCase{"store cancel-delete $F", 0, "updated"},
		ctlCase{"store show $F -o json", 0, `"state_name": "Up"`},

		ctlCase{"store show 999", 1, "not found"},
		ctlCase{"store show -1", 2, "store"},
		ctlCase{"store label $S zone", 1, "KEY=VALUE"},
		ctlCase{"store weight $S 1 x", 2, "region"},
		ctlCase{"store limit --type add-peer", 2, "rate"},
		ctlCase{"region show 999", 1, "not found"},
		ctlCase{"region list --store 999", 1, "not found"},
		ctlCase{"region list --check odd", 2, "miss-peer"},
		ctlCase{"region split-at k", 1, "--txn or --raw"},
		ctlCase{"region merge $R", 2, "target"},
		ctlCase{"region merge $R $R", 1, "not adjacent"},
		ctlCase{"region merge $R 999", 1, "region 999 not found"},
		ctlCase{"region key --hex zz", 1, "not hex"},
		ctlCase{"region key k --txn --keyspace ../x", 1, "not a keyspace name"},
		ctlCase{"region transfer-leader $R $S", 1, "PD answered"},
	)
	until("store show $S", "2/0.5 zone=a")
	until("store limit", "$S 90")
	check(ctlCase{"store reset-limit", 0, "updated"})
	until("store limit", "100MiB/s")

	operate("region transfer-leader $R $F")
	until("region show $R", "END $R $F ")
	operate("region transfer-peer $R $L $S")
	until("region list --store $L -o json", `"count": 0`)
	operate("region add-peer $R $L")
	operate("region remove-peer $R $L")
	check(ctlCase{"region cancel $R", 1, "not found"}, ctlCase{"store delete $L", 0, "Offline"})
	until("store list --all", "$L Tombstone")
	check(ctlCase{"store remove-tombstones", 0, "success"}, ctlCase{"store show $L", 1, "not found"})

	c.ctl(t, "bench", "put", "--txn", "--seconds", "0.2", "--clients", "1", "--keys-per-txn", "2000")
	check(ctlCase{"region split $R", 0, "created"})
	until("region list -o json", `"count": 2`)
	c.splitAt(t, "k")
	check(ctlCase{"region split-at k --txn", 1, "already starts at this key"})
}
