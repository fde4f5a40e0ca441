package sql

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"e2e/sql/tidb"
)

// Two TiDB servers with default settings do everyday work, before and after the stores restart.
func TestSmoke(t *testing.T) {
	program(t, "TIDB_SERVER")
	b := newTestbed(t)
	// TiDB retries a DDL statement for ever if the cluster lacks something that it needs.
	defer time.AfterFunc(3*startTimeout, func() { b.cancel(errors.New("a statement hangs")) }).Stop()
	b.startCluster(3, false)
	servers := []*tidb.Server{b.startTiDB("tidb-1", ""), b.startTiDB("tidb-2", "")}
	first, second := b.connect(servers[0].Addr), b.connect(servers[1].Addr)
	round := func(database string) {
		b.check(first.Exec("create database "+database, "use "+database))
		b.check(second.Exec("use " + database))
		b.useClientProgram(servers[0], database)
		b.changeSchemaSideBySide(first, second)
		b.maintainTable(first, second)
	}
	round("before_restart")
	checksum := b.row(first, "admin checksum table before_restart.big")

	for _, store := range b.cluster.Stores {
		store.Kill()
	}
	b.check(b.cluster.StartStopped(b.ctx))
	b.expect(second, "admin checksum table before_restart.big", checksum)
	b.check(second.Exec("admin check table before_restart.big"))
	round("after_restart")
	b.check(first.Exec("rename table before_restart.big to after_restart.moved", "drop database before_restart"))
	b.expect(second, "select count(*) from moved", "2000")
}

// row returns the only row of a result, its cells joined by spaces.
func (b *testbed) row(s *tidb.Session, statement string) string {
	b.t.Helper()
	rows, err := s.Query(statement)
	if err == nil && len(rows) != 1 {
		err = fmt.Errorf("%d rows", len(rows))
	}
	if err != nil {
		b.check(fmt.Errorf("%s: %w", statement, err))
	}
	return strings.Join(rows[0], " ")
}

func (b *testbed) expect(s *tidb.Session, statement, want string) {
	b.t.Helper()
	if got := b.row(s, statement); got != want {
		b.t.Errorf("%s: got %q, want %q", statement, got, want)
	}
}

func (b *testbed) useClientProgram(server *tidb.Server, database string) {
	client, err := exec.LookPath("mysql")
	if err != nil {
		b.t.Run("mysql", func(t *testing.T) { t.Skip("the mysql client is not installed") })
		return
	}
	output := b.runProgram(client, "--no-defaults", "-h127.0.0.1", "-P"+tidb.Port(server.Addr), "-uroot", "-N", database, "-e",
		"create table fruit (name varchar(20) primary key, price decimal(5,2));"+
			"insert into fruit values ('apple', 1.20), ('apricot', 2.35), ('pear', 0.99);"+
			"select count(*), sum(price) from fruit where name like 'ap%'")
	if output != "2\t3.55\n" {
		b.t.Errorf("the mysql client printed %q", output)
	}
}

// changeSchemaSideBySide has each server alter a table of its own and a shared one, at the same time.
func (b *testbed) changeSchemaSideBySide(sessions ...*tidb.Session) {
	b.check(sessions[0].Exec("create table shared (id int primary key)"))
	errs := make(chan error, len(sessions))
	for i, s := range sessions {
		go func() {
			errs <- s.Exec(strings.Split(strings.ReplaceAll("create table own# (a int); insert into own# values (#); "+
				"alter table shared add column c# int default #; insert into shared (id) values (#); "+
				"alter table own# add column b int default 7", "#", fmt.Sprint(i)), "; ")...)
		}()
	}
	for range sessions {
		b.check(<-errs)
	}
	for i, s := range sessions {
		b.expect(s, fmt.Sprint("select a, b from own", 1-i), fmt.Sprint(1-i, " 7"))
		b.expect(s, "select count(*), sum(c0), sum(c1) from shared", "2 0 2")
	}
}

// maintainTable indexes, analyzes and checks a table of several regions.
func (b *testbed) maintainTable(writer, reader *tidb.Session) {
	var rows []string
	for i := range 2000 {
		rows = append(rows, fmt.Sprintf("(%d, %d, 'name %d')", i, i%50, i))
	}
	b.check(writer.Exec("create table big (id int primary key, k int, name varchar(20))", "split table big by (500), (1500)",
		"insert into big values "+strings.Join(rows, ","), "alter table big add index by_k (k)"))
	b.check(reader.Exec("alter table big add unique index by_name (name)", "admin check table big", "analyze table big all columns"))
	b.expect(reader, "select count(*), sum(id) from big use index (by_k) where k = 7", "40 39280")
	b.expect(reader, "select distinct_count, null_count from mysql.stats_histograms h join information_schema.tables t on "+
		"h.table_id = t.tidb_table_id where table_schema = database() and table_name = 'big' and is_index = 0 and hist_id = 2", "50 0")
	if err := writer.Exec("alter table big add unique index (k)"); tidb.SQLError(err) == nil || tidb.SQLError(err).Number != 1062 {
		b.t.Errorf("a unique index over duplicates: %v", err)
	}

	// The cells are the database, the table, the checksum, and the numbers of keys and bytes.
	before := strings.Fields(b.row(reader, "admin checksum table big"))
	b.check(writer.Exec("update big set k = 51 where id = 0"))
	after := strings.Fields(b.row(reader, "admin checksum table big"))
	if before[3] != "6000" || before[2] == after[2] || after[3] != "6000" {
		b.t.Errorf("checksums before and after an update: %v, %v", before, after)
	}
}
