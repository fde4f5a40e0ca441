package sql

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"e2e/process/cluster"
	"e2e/sql/tidb"
)

// A placement policy, follower and stale reads through the coprocessor, and a flashback.
func TestZones(t *testing.T) {
	program(t, "TIDB_SERVER")
	b := newTestbed(t)
	b.startCluster(4, false)
	var stores []uint64
	for i, store := range b.cluster.Stores {
		id, err := b.cluster.StoreID(store)
		b.check(err)
		stores = append(stores, id)
		b.check(b.cluster.Admin("POST", fmt.Sprintf("/pd/api/v1/store/%d/label", id), fmt.Sprintf(`{"region": "r%d", "zone": "z%d"}`, i, i), nil))
	}
	s := b.connect(b.startTiDB("tidb", `labels = {zone = "z1"}`).Addr, "use test",
		`create placement policy p primary_region="r3" regions="r1,r2,r3"`,
		"create table t (id int primary key auto_increment, v int) placement policy p", "insert into t (v) values (1)")
	for range 14 {
		b.check(s.Exec("insert into t (v) select v from t"))
	}
	const replicas = "select %s from information_schema.tikv_region_status join information_schema.tikv_region_peers " +
		"using (region_id) where db_name = 'test' and table_name = 't'"
	b.await(s, "show placement for table t", " SCHEDULED")
	b.await(s, fmt.Sprintf(replicas, "group_concat(distinct store_id)")+" and is_leader", fmt.Sprint(stores[3]))
	b.check(s.Exec(`alter placement policy p leader_constraints="[+zone=z2]" follower_constraints='{"+zone=z0": 1, "+zone=z3": 1}' ` +
		`learners=1 learner_constraints="[+zone=z1]"`))
	b.await(s, fmt.Sprintf(replicas, "group_concat(distinct store_id)")+" and is_learner", fmt.Sprint(stores[1]))
	b.await(s, fmt.Sprintf(replicas, "group_concat(distinct store_id)")+" and is_leader", fmt.Sprint(stores[2]))

	b.await(s, "select count(*) from mysql.tidb where variable_name = 'tikv_gc_safe_point'", "1") // A flashback needs it.
	past := b.row(s, "select now(3)")
	b.await(s, fmt.Sprintf("select tidb_bounded_staleness('2000-01-01', now(3)) > '%s'", past), "1")
	b.check(s.Exec("update t set v = 2", "set tidb_replica_read = 'closest-replicas'"))
	b.expectOnReplica(s, "follower", "select sum(v) from t", "32768")
	b.expectOnReplica(s, "stale", fmt.Sprintf("select sum(v) from t as of timestamp '%s'", past), "16384")
	b.check(s.Exec("set tidb_replica_read = 'leader'", fmt.Sprintf("flashback cluster to timestamp '%s'", past), "admin check table t"))
	b.expect(s, "select sum(v) from t", "16384")
	b.check(s.Exec("alter table t placement policy default", "drop placement policy p"))
	b.await(s, fmt.Sprintf(replicas, "max(is_learner)"), "0")
}

// await repeats a query until its only row ends as given.
func (b *testbed) await(s *tidb.Session, statement, suffix string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, startTimeout/2)
	defer cancel()
	b.check(cluster.Poll(ctx, statement, func() error {
		if got := b.row(s, statement); !strings.HasSuffix(got, suffix) {
			return fmt.Errorf("got %q, want %q", got, suffix)
		}
		return nil
	}))
}

// expectOnReplica also checks that the store in TiDB's zone served a read of that kind.
func (b *testbed) expectOnReplica(s *tidb.Session, kind, statement, want string) {
	b.t.Helper()
	served := func() float64 {
		count, err := b.cluster.Metric(b.cluster.Stores[1], "tikv_raftstore_local_read_executed_"+kind+"_read_requests")
		b.check(err)
		return count
	}
	before := served()
	b.expect(s, statement, want)
	if served() == before {
		b.t.Errorf("%s was no %s read in TiDB's zone", statement, kind)
	}
}
