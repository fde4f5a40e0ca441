package sql

import (
	"fmt"
	"testing"

	"e2e/sql/tidb"
)

func TestBR(t *testing.T) {
	br, folder := program(t, "BR"), t.TempDir()
	start := func(stores int) (*testbed, *tidb.Session) {
		b := newTestbed(t)
		b.storeConfig = fmt.Sprintf("backup.allowed-locations = [%q]", folder)
		b.startCluster(stores, false)
		return b, b.connect(b.startTiDB("tidb", "").Addr)
	}
	run := func(b *testbed, name string, args ...string) string {
		return b.runProgram(br, append(args, "--pd", b.cluster.PDAddrs(), "-s", "local://"+folder+"/"+name, "--checksum", "--log-file", b.dir+"/br.log")...)
	}
	source, s := start(1)
	source.check(s.Exec("create database shop", "use shop",
		"create table t (id int primary key auto_increment, v int, note text) partition by hash (id) partitions 3", "insert into t (v) values (1)"))
	for range 17 {
		source.check(s.Exec("insert into t (v, note) select id, repeat(md5(rand()), id % 20) from t"))
	}
	source.check(s.Exec("alter table t add index (v)"))
	if n, err := source.cluster.Metric(source.cluster.Stores[0], `tikv_raftstore_admin_cmd_total{type="ingest_sst",status="success"}`); n == 0 {
		t.Errorf("ADD INDEX has ingested no table file (%v)", err)
	}
	source.check(s.Exec("begin"))
	ts := source.row(s, "select @@tidb_current_ts")
	run(source, "full", "backup", "full", "--backupts", ts)
	source.check(s.Exec("delete from t where id % 70 = 0", "update t set v = 0, note = repeat('x', 300) where id % 110 = 0", "commit"))
	run(source, "increment", "backup", "full", "--lastbackupts", ts)
	const summary = "select count(*), sum(v), sum(crc32(note)) from shop.t"
	want := source.row(s, summary)

	target, s := start(3)
	run(target, "full", "restore", "full")
	run(target, "increment", "restore", "full")
	target.cluster.Kill()
	target.check(target.cluster.StartStopped(target.ctx))
	target.expect(s, summary, want)
	target.check(s.Exec("backup database shop to 'local://"+folder+"/sql'", "drop database shop",
		"restore database shop from 'local://"+folder+"/sql'", "admin check table shop.t"))
	target.expect(s, summary, want)
}
