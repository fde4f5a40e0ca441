package backup

import (
	"bufio"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/oracle"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

// follow runs the commands in a runbook's part for plain machines, and returns what they print.
func (s *site) follow(runbook string, variables ...string) string {
	s.t.Helper()
	return s.followSection(runbook, "Without Kubernetes", append(variables, "PD="+s.PDAddrs())...)
}

func (s *site) followSection(page, heading string, variables ...string) (printed string) {
	s.t.Helper()
	blocks, err := cluster.Commands("../../docs/"+page, heading)
	must(s.t, err)
	for _, block := range blocks {
		if flags, ok := strings.CutPrefix(block, "pd-server $USUAL_FLAGS"); ok {
			for _, pd := range s.PDs {
				pd.AddFlags(strings.Fields(flags)...)
				must(s.t, pd.Start())
			}
			continue
		}
		cmd := exec.CommandContext(s.ctx, "bash", "-euc", block)
		cmd.Env = append(variables, "PATH="+*bin+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if err != nil {
			s.t.Fatalf("%s: %v\n%s", block, err, out)
		}
		printed += string(out)
	}
	return printed
}

func (s *site) idsOf(stores ...*cluster.Process) string {
	var ids []string
	for _, store := range stores {
		id, err := s.StoreID(store)
		must(s.t, err)
		ids = append(ids, fmt.Sprint(id))
	}
	return strings.Join(ids, ",")
}

// place moves the region at key onto these stores.
func (s *site) place(key string, stores ...*cluster.Process) {
	want := strings.Split(s.idsOf(stores...), ",")
	s.await("the move of a region", func() bool {
		region, _ := s.RegionAt(key)
		misplaced := func(p cluster.Peer) bool {
			return !slices.Contains(want, fmt.Sprint(p.StoreID)) || p.RoleName != "Voter"
		}
		if len(region.Peers) == len(want) && len(region.PendingPeers) == 0 && !slices.ContainsFunc(region.Peers, misplaced) {
			return true
		}
		order := fmt.Sprintf(`{"name": "transfer-region", "region_id": %d, "to_store_ids": [%s], "peer_roles": ["voter", "voter", "voter"]}`, region.ID, strings.Join(want, ","))
		s.Admin("POST", "/pd/api/v1/operators", order, nil)
		return false
	})
}

// Of three ranges, one keeps its quorum, one keeps a single replica, and one keeps none.
func TestLostQuorum(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 5, PDConfig: "schedule.region-schedule-limit = 0\nschedule.hot-region-schedule-limit = 0"})
	table := dataset.NewTable("rows", s.raw(), 900, dataset.Mixed)
	key := func(row int) string { return string(table.Key(row)) }
	must(t, s.Split(s.ctx, key(300)))
	must(t, s.Split(s.ctx, key(600)))
	for i := range 3 {
		s.place(key(300*i), s.Stores[i:i+3]...)
	}
	lost, ids := slices.Clone(s.Stores[2:]), s.idsOf(s.Stores[2:]...)
	s.refuses("is up and connected", "recover-quorum", "--lost", ids, "--yes", "--wait", "1")
	s.refuses("--yes", "recover-quorum", "--lost", ids)
	must(t, table.Put(s.ctx, dataset.Span(0, 900)))

	// The last writes need the survivor, which may not hear that they are committed.
	must(t, s.TransferLeader(s.ctx, key(300), lost[0]))
	lost[1].Kill()
	must(t, table.Put(s.ctx, dataset.Span(300, 320)))
	lost[0].Kill()
	lost[2].Kill()
	s.Stores = s.Stores[:2]

	printed := s.follow("recover/lost-quorum.md", "LOST="+ids)
	contains(t, printed, "Dry run: nothing was changed. Ranges that may lose writes: 1; that would lose all data: 1.")
	contains(t, printed, fmt.Sprintf("%s  %s  writes that did not reach store %s", key(300), key(600), s.idsOf(s.Stores[1])))
	contains(t, printed, "Every region has a leader again")
	table.Forget(dataset.Span(600, 900))
	s.holds(table, table.Client)
	must(t, table.Put(s.ctx, dataset.Span(500, 700)))

	must(t, lost[0].Start())
	s.await("a lost store that returns to stop", lost[0].Removed)
	_, err := s.AddStore(6)
	must(t, err)
	must(t, s.WaitReplicated(s.ctx, s.Stores))
	s.crash()
	s.holds(table, s.raw())
}

func TestLostPD(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{PDs: 3, Stores: 3})
	future := oracle.GoTimeToTS(time.Now().Add(3 * time.Hour))
	must(t, s.Admin("POST", "/pd/api/v1/admin/reset-ts", fmt.Sprintf(`{"tso": "%d"}`, future), nil))
	table := s.fill(s.txn(), 600)
	var addresses []string
	for _, store := range s.Stores {
		addresses = append(addresses, store.Addrs[1])
	}
	stores := strings.Join(addresses, ",")
	contains(t, s.ctl("rebuild-pd", "--stores", stores, "--yes"), "nothing was changed")
	s.refuses("no store can have", "rebuild-pd", "--stores", stores, "--dry-run", "--lost", "200000000")
	single(t, "").refuses("not the stores' cluster", "rebuild-pd", "--stores", stores, "--yes")

	// First the stores keep running.  Then they restart too, and know only what is on their disks.
	for round, restarted := range [][]*cluster.Process{nil, s.Stores} {
		before, err := s.Regions()
		must(t, err)
		for _, pd := range s.PDs {
			pd.Kill()
			pd.DropFlags("--await-recovery")
			must(t, os.RemoveAll(pd.DataDir()))
		}
		for _, store := range restarted {
			must(t, store.Compact(s.ctx, "write"))
			store.Kill()
			must(t, store.Start())
		}
		s.refuses("share regions with others", "rebuild-pd", "--stores", addresses[0], "--dry-run")
		contains(t, s.follow("recover/lost-pd.md", "STORES="+stores), "Rebuilt cluster")

		s.holds(table, table.Client) // The client has not been restarted.
		s.awaitKinds("txn")
		must(t, table.Put(s.ctx, dataset.Span(0, 100)))
		must(t, s.Split(s.ctx, boundary(table.Key(300-100*round))))
		child, err := s.RegionAt(boundary(table.Key(0)))
		if err != nil || slices.ContainsFunc(before, func(old cluster.Region) bool { return old.ID >= child.ID }) {
			t.Fatalf("new region %d after %v: %v", child.ID, before, err)
		}
	}
	s.crash()
	s.holds(table, s.txn())
}

// With two data centers in the state sync, the DR site alone has every acknowledged write.
func TestLostPrimarySite(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{PDs: 3, Stores: 5})
	for i, zone := range []string{"east", "east", "east", "west", "west"} {
		must(t, s.Admin("POST", "/pd/api/v1/store/"+s.idsOf(s.Stores[i])+"/label", fmt.Sprintf(`{"zone": %q}`, zone), nil))
	}
	s.followSection("operate/zones.md", "Two data centers", "PD=http://"+s.PDs[0].Addrs[0])
	must(t, s.Split(s.ctx, boundary(account(100))))
	s.await("the state sync", func() bool {
		var status any
		return s.Admin("GET", "/pd/api/v1/replication_mode/status", "", &status) == nil && strings.Contains(fmt.Sprint(status), "state:sync ")
	})
	b := openBank(s)
	b.awaitTransfers(200)

	lost := s.idsOf(s.Stores[:3]...)
	for _, p := range slices.Concat(s.Stores[:3], s.PDs) {
		p.Kill()
	}
	s.Stores, s.PDs = s.Stores[3:], s.PDs[2:]
	s.PDs[0].AddFlags("--force-new-cluster")
	must(t, s.PDs[0].Start())
	s.await("PD", func() bool { return s.command("store", "list").Run() == nil })
	s.refuses("set replication-mode to majority", "recover-quorum", "--lost", lost, "--yes")
	s.followSection("operate/zones.md", "Losing the primary site", "PD=http://"+s.PDs[0].Addrs[0], "LOST="+lost)
	b.awaitTransfers(100)
	b.close()
	must(t, s.WaitReplicated(s.ctx, s.Stores))
	s.crash()
	b.check(s, math.MaxUint64)
}

// One store is lost with PD, and a second one while PD is being rebuilt.
func TestLostPDAndQuorum(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3})
	client := s.txn()
	table := s.fill(client, 100)
	must(t, s.LeadAll(s.ctx, s.Stores[0]))
	s.ctl("gc", "run", "--to", "0s", "--force")
	safePoint := s.safePoint()
	s.await("the store to learn the safe point", func() bool {
		var info struct {
			SafePoint uint64 `json:"gc_safe_point"`
		}
		return cluster.Call("GET", s.Stores[0].Addrs[1], "/recovery-info", "", &info) == nil && info.SafePoint == safePoint
	})
	pd, first, second := s.PDs[0], s.idsOf(s.Stores[2]), s.idsOf(s.Stores[1])
	pd.Kill()
	s.Stores[2].Kill()
	must(t, os.RemoveAll(pd.DataDir()))

	rebuild := s.command("rebuild-pd", "--yes", "--lost", first, "--stores", s.Stores[0].Addrs[1]+","+s.Stores[1].Addrs[1])
	progress, err := rebuild.StderrPipe()
	must(t, err)
	must(t, rebuild.Start())
	defer rebuild.Wait()
	defer rebuild.Process.Kill()
	line, _ := bufio.NewReader(progress).ReadString('\n')
	contains(t, line, "waiting for an empty PD")
	s.Stores[1].Kill()
	s.Stores = s.Stores[:1]
	pd.AddFlags("--await-recovery")
	must(t, pd.Start())
	s.await("the last store to register", func() bool {
		_, err := s.StoreID(s.Stores[0])
		return err == nil
	})
	if rebuilt := s.safePoint(); rebuilt != safePoint || rebuilt == 0 {
		t.Errorf("the safe point was %d, and is %d", safePoint, rebuilt)
	}

	// The client looks its stores up four times a minute, and gives up for good on one that is "not found".
	id, err := strconv.ParseUint(second, 10, 64)
	must(t, err)
	s.await("the answer about a store that is late", func() bool {
		_, err := client.KV.GetPDClient().GetStore(s.ctx, id)
		require.NotContains(t, fmt.Sprint(err), "invalid store ID")
		return strings.Contains(fmt.Sprint(err), "has not registered")
	})
	s.refuses("store "+second+" has not registered", "recover-quorum", "--yes", "--lost", first)
	contains(t, s.ctl("recover-quorum", "--yes", "--lost", first+","+second), "that lost all data: 0")
	s.holds(table, s.txn())
}
