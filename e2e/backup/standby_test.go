package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/oracle"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

const standbyRunbook = "recover/standby.md"

// awaitStandby waits until new transactions see all commits up to ts.
func (s *site) awaitStandby(applier *daemon, ts uint64) {
	s.t.Helper()
	calls := s.storeCalls()
	s.awaitWhile(applier, "the standby", func() bool { return calls.timestamp() > ts && s.positions().Standby.Readable })
}

// audit adds the balances up, on leaders and followers, until stop is called.
func (s *site) audit() (stop func()) {
	client, result := s.txn(), make(chan error, 1)
	running, cancel := context.WithCancel(s.ctx)
	var audits int
	var lag time.Duration
	once := func() error {
		ts, err := client.KV.GetTimestamp(s.ctx)
		if err != nil {
			return err
		}
		lag = max(lag, time.Since(oracle.GetTimeFromTS(ts)))
		snapshot, total := client.KV.GetSnapshot(ts), 0
		snapshot.SetReplicaRead([]kv.ReplicaReadType{kv.ReplicaReadLeader, kv.ReplicaReadFollower, kv.ReplicaReadMixed}[audits%3])
		snapshot.SetIsStalenessReadOnly(audits%3 == 2)
		var keys [][]byte
		for n := range accounts {
			keys = append(keys, account(n))
		}
		entries, err := snapshot.BatchGet(s.ctx, keys)
		for _, entry := range entries {
			total += balanceOf(string(entry.Value))
		}
		if err == nil && total != accounts*openingBalance {
			return fmt.Errorf("the total at %d is %d", ts, total)
		}
		return err
	}
	go func() {
		var err error
		for ; err == nil && running.Err() == nil; audits++ {
			err = once()
		}
		result <- err
	}()
	return func() {
		cancel()
		must(s.t, <-result)
		require.Greater(s.t, audits, 3)
		s.t.Logf("%d audits, at most %v behind", audits, lag)
	}
}

func TestStandbyRunbook(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary := single(t, allow(url))
	standby := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url)})
	variables := []string{"URL=" + url, "PRIMARY=" + primary.PDAddrs(), "STANDBY=" + standby.PDAddrs(), "PATH=" + *bin + ":" + os.Getenv("PATH")}
	service := func(heading string, block int) *daemon {
		blocks, err := cluster.Commands("../../docs/"+standbyRunbook, heading)
		must(t, err)
		cmd := exec.CommandContext(primary.ctx, "bash", "-euc", "exec "+strings.TrimSpace(blocks[block]))
		cmd.Env = variables
		return primary.launch(cmd)
	}
	primary.followInto(url).kill()
	b := openBank(primary)
	writer, applier := service("Set it up", 0), service("Set it up", 1)
	standby.awaitStandby(applier, primary.awaitLog(writer))
	contains(t, standby.followSection(standbyRunbook, "Read from it", variables...), "It serves reads")
	require.ErrorContains(t, standby.txn().Put(standby.ctx, [][]byte{account(0)}, [][]byte{[]byte("1000")}), "standby")

	stop := standby.audit()
	must(t, cmp.Or(standby.Split(standby.ctx, boundary(account(50))), standby.Split(standby.ctx, boundary(account(120)))))
	table := primary.fill(primary.txn(), 300)
	standby.awaitStandby(applier, primary.awaitLog(writer))
	must(t, cmp.Or(table.DeleteRange(primary.ctx, 100, 200), table.Put(primary.ctx, dataset.Span(150, 160))))
	primary.backUp(url, "--new-chain", "--keep-last=1")
	standby.Stores[0].Kill()
	standby.PDs[0].Kill()
	must(t, standby.StartStopped(standby.ctx))
	standby.awaitStandby(applier, primary.awaitLog(writer))
	applier.kill()
	applier = service("Set it up", 1)
	standby.awaitStandby(applier, primary.awaitLog(writer))
	promised := primary.positions().Log.Timestamp
	primary.Kill()
	stop()

	begin := time.Now()
	contains(t, standby.followSection(standbyRunbook, "Promote it", variables...), "are lost")
	t.Logf("promoted in %v", time.Since(begin))
	contains(t, applier.output(), "A promotion has taken over")
	var promoted summary
	standby.decode(&promoted, "standby", "promote", url)
	require.GreaterOrEqual(t, promoted.Timestamp, promised)
	require.Greater(t, standby.storeCalls().timestamp(), oracle.GoTimeToTS(begin), "timestamps follow the clock again")

	// The old primary returns, with its clients.
	must(t, primary.StartStopped(primary.ctx))
	contains(t, writer.output(), "was promoted")
	b.close()
	primary.refuses("read-only", "txn", "put", "a", "1")
	primary.refuses("was promoted", "backup", "follow", url)
	primary.refuses("was promoted", "backup", "create", url, "--keep-last=1")
	b.check(standby, promoted.Timestamp)
	standby.holds(table, standby.txn())

	// The way back needs no cluster id, and a planned switchover loses nothing.
	writer = standby.followInto(url)
	third := single(t, allow(url))
	third.awaitStandby(third.launch(third.command("standby", "follow", url)), standby.awaitLog(writer))
	rival := single(t, allow(url))
	applier = rival.launch(rival.command("standby", "follow", url))
	rival.awaitStandby(applier, standby.awaitLog(writer))
	must(t, table.Put(standby.ctx, dataset.Span(0, 120)))
	require.NotContains(t, third.ctl("standby", "promote", url), "warning")
	rival.refuses("was promoted", "standby", "promote", url)

	// The other standby follows the winner, and so does the lost primary once it is loaded anew.
	now := third.awaitLog(third.followInto(url))
	rival.awaitStandby(applier, now)
	primary.awaitStandby(service("Bring the old primary back", 0), now)
	for _, s := range []*site{third, rival, primary} {
		b.check(s, promoted.Timestamp)
		s.holds(table, s.txn())
	}
}

func TestStandbyRefusalsGCAndDrill(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	primary, standby := single(t, allow(url)+quickFeed), single(t, allow(url))
	primary.ctl("txn", "put", "a", "1")
	primary.backUp(url)
	standby.refuses("backup follow", "standby", "follow", url)
	standby.refuses("not a standby", "standby", "promote", url)
	standby.refuses("not a standby", "standby", "status")
	writer := primary.followInto(url)
	primary.refuses("own backups", "standby", "follow", url)
	applier := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(applier, primary.awaitLog(writer))

	for _, args := range [][]string{{"txn", "put", "a", "x"}, {"raw", "put", "a", "x"}, {"watch", "--prefix=a"}, {"backup", "create", url},
		{"restore", url}, {"restore", url, "--prefix=a", "--to-prefix=b"}, {"restore", "--abort"}} {
		standby.refuses("is a standby", args...)
	}
	calls := standby.storeCalls()
	contains(t, standby.pairs(), "a 1")
	destroyed, err := tikvpb.NewTikvClient(calls.onlyStore()).UnsafeDestroyRange(standby.ctx,
		&kvrpcpb.UnsafeDestroyRangeRequest{StartKey: []byte("a"), EndKey: []byte("b")})
	must(t, err)
	contains(t, destroyed.Error, "is a standby")
	// None of these may end the run that is following.
	standby.refuses("has no log", "standby", "follow", t.TempDir())
	standby.refuses("has no log", "standby", "promote", t.TempDir())
	standby.refuses("wrong key", "standby", "promote", url, "--encryption-key-file", newKey(t))

	primary.ctl("txn", "put", "a", "2")
	standby.awaitStandby(applier, primary.awaitLog(writer))
	standby.ctl("gc", "run", "--to", "0s", "--force")
	standby.await("GC", func() bool { return standby.metric(0, "tikv_gcworker_written_bytes_total") > 0 })

	// Reads go on without the log, also after a restart, but not beyond the position.
	applier.kill()
	standby.crash()
	contains(t, standby.pairs(), "a 2")
	contains(t, calls.get("a", standby.positions().Standby.Timestamp+1).GetError().GetAbort(), "has not reached")

	standby.ctl("standby", "promote", url+"/lost", "--detach")
	standby.ctl("txn", "put", "b", "3")
	contains(t, standby.pairs(), "a 2 b 3")
	contains(t, standby.ctl("standby", "follow", url), "A promotion has taken over")
	primary.awaitLog(writer)
	primary.backUp(url, "--incremental")
}

func TestStandbyFollowsDeletedSettings(t *testing.T) {
	t.Parallel()
	const config = "/pd/api/v1/config/"
	url := t.TempDir()
	primary, standby := single(t, allow(url)+quickFeed), single(t, allow(url))
	add := func(s *site, name string) {
		rule := `{"group_id": %q, "id": %q, "role": "learner", "count": 1}`
		must(t, cmp.Or(
			s.Admin("POST", groupRoute, `{"name": "`+name+`", "mode": 1, "r_u_settings": {"r_u": {"settings": {"fill_rate": 9}}}}`, nil),
			s.Admin("POST", config+"rule", fmt.Sprintf(rule, name, "learner"), nil),
			s.Admin("POST", config+"region-label/rule", `{"id": "`+name+`", "labels": [{"key": "a", "value": "b"}],
				"rule_type": "key-range", "data": [{"start_key": "", "end_key": ""}]}`, nil)))
		if s == primary {
			must(t, s.Admin("POST", config+"rule", fmt.Sprintf(rule, "pd", name), nil))
		}
	}
	mentions := func(name string) (count int) {
		for _, route := range []string{groupRoute + "s", config + "rules", config + "region-label/rules"} {
			var items any
			must(t, standby.Admin("GET", route, "", &items))
			count += strings.Count(fmt.Sprint(items), name)
		}
		return count
	}
	primary.ctl("txn", "put", "a", "1")
	add(primary, "followed")
	writer := primary.followInto(url)
	applier := standby.launch(standby.command("standby", "follow", url))
	standby.awaitStandby(applier, primary.awaitLog(writer))
	require.Equal(t, 4, mentions("followed"))
	add(standby, "local")

	applier.kill()
	// PD's record of what came from the primary, as format 9 stores it.
	record, _, err := standby.txn().KV.GetPDClient().LoadGlobalConfig(standby.ctx, []string{"standby-settings"}, backupItemsPath)
	must(t, err)
	require.JSONEq(t, `{"label_rules": ["followed"], "placement_rules": ["followed", "pd"], "resource_groups": ["default", "followed"]}`,
		string(record[0].PayLoad))
	for _, route := range []string{groupRoute, config + "placement-rule", config + "rule/pd", config + "region-label/rule"} {
		must(t, primary.Admin("DELETE", route+"/followed", "", nil))
	}
	applier = standby.launch(standby.command("standby", "follow", url))
	standby.awaitWhile(applier, "the deletions", func() bool { return mentions("followed") == 0 })
	require.Equal(t, 3, mentions("local"))
}
