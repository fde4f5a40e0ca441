package backup

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/oracle"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

// follow runs the commands in a runbook's part for plain machines, and returns what they print.
func (s *site) follow(runbook string, variables ...string) (printed string) {
	s.t.Helper()
	blocks, err := cluster.Commands("../../docs/"+runbook, "Without Kubernetes")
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
		cmd.Env = append(variables, "PATH="+*bin+":"+os.Getenv("PATH"), "PD="+s.PDAddrs())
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

	printed := s.follow("lost-quorum.md", "LOST="+ids)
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
	contains(t, s.ctl("recover-pd", "--stores", stores, "--yes"), "nothing was changed")
	single(t, "").refuses("not the stores' cluster", "recover-pd", "--stores", stores, "--yes")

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
		s.refuses("share regions with others", "recover-pd", "--stores", addresses[0], "--dry-run")
		contains(t, s.follow("lost-pd.md", "STORES="+stores), "Rebuilt cluster")

		s.holds(table, table.Client) // The client has not been restarted.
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
