package sql

import (
	"flag"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/sql/tidb"
)

var (
	tpccTime       = flag.Duration("tpcc-time", 30*time.Second, "length of the TPC-C run")
	tpccWarehouses = flag.Int("tpcc-warehouses", 1, "TPC-C warehouses")
	sysbenchTime   = flag.Duration("sysbench-time", 5*time.Second, "length of the sysbench run")
	sysbenchRows   = flag.Int("sysbench-rows", 2000, "rows in each of sysbench's two tables")
)

// runTPC runs go-tpc, which tells of failures only in its output.
func (b *testbed) runTPC(server *tidb.Server, args ...string) string {
	b.t.Helper()
	output := b.runProgram(program(b.t, "GO_TPC"), append(args, "-H", "127.0.0.1", "-P", tidb.Port(server.Addr), "-D", args[0])...)
	if strings.Contains(output, "failed") {
		b.t.Fatalf("go-tpc %v:\n%s", args, output)
	}
	return output
}

// TPC-C's consistency conditions hold after a run in which a store was killed and restarted.
func TestTPCC(t *testing.T) {
	program(t, "TIDB_SERVER")
	tpc := program(t, "GO_TPC")
	b := newTestbed(t)
	b.startCluster(3, false)
	server := b.startTiDB("tidb", "")
	warehouses := fmt.Sprint("--warehouses=", *tpccWarehouses)
	b.runTPC(server, "tpcc", "prepare", warehouses, "--threads=2", "--no-check", "--retry-count=0")
	b.check(b.cluster.WaitReplicated(b.ctx, b.cluster.Stores))

	load := cluster.Command("go-tpc", b.dir+"/go-tpc", tpc, "tpcc", "run", warehouses, "--threads=4", "--ignore-error",
		"-H", "127.0.0.1", "-P", tidb.Port(server.Addr), "-D", "tpcc")
	b.check(load.Start())
	defer load.Kill()
	session := b.connect(server.Addr, "use tpcc")
	orders := func() int {
		n, err := strconv.Atoi(b.row(session, "select sum(d_next_o_id) from district"))
		b.check(err)
		return n
	}
	// Each phase lasts a third of the time, and until it has seen new orders.
	phase := func(name string) {
		before := orders()
		for end := time.Now().Add(*tpccTime / 3); time.Now().Before(end) || orders() == before; time.Sleep(time.Second) {
			if !load.Running() || time.Since(end) > startTimeout {
				t.Fatalf("no new orders %s: %s", name, load.Tail())
			}
		}
		fmt.Printf("%d new orders %s\n", orders()-before, name)
	}
	phase("with all stores")
	victim := b.storeWithMostLeaders()
	victim.Kill()
	phase("without " + victim.Name)
	b.check(b.cluster.StartStopped(b.ctx))
	phase("after its restart")
	b.check(load.Stop(time.Minute))
	fmt.Printf("%d transactions failed\n", strings.Count(load.Read("stdout.log"), "execute run failed"))

	// The check then reads what the restarted store has caught up on.
	b.check(b.cluster.WaitReplicated(b.ctx, b.cluster.Stores))
	b.check(b.cluster.LeadAll(b.ctx, victim))
	output := b.runTPC(server, "tpcc", "check", warehouses)
	if checks := strings.Count(output, "begin to check"); checks < 11**tpccWarehouses {
		t.Errorf("only %d conditions were checked:\n%s", checks, output)
	}
	b.check(session.Exec("admin check table orders", "admin check table customer"))
}

func (b *testbed) storeWithMostLeaders() *cluster.Process {
	states, err := b.cluster.StoreStates()
	b.check(err)
	most := b.cluster.Stores[0]
	for _, store := range b.cluster.Stores {
		if states[store.Addrs[0]].Leaders > states[most.Addrs[0]].Leaders {
			most = store
		}
	}
	return most
}

// sysbench's oltp_read_write runs without errors, and leaves tables that match their indexes.
func TestSysbench(t *testing.T) {
	program(t, "TIDB_SERVER")
	sysbench := program(t, "SYSBENCH")
	b := newTestbed(t)
	b.startCluster(3, false)
	server := b.startTiDB("tidb", "")
	run := func(step string) string {
		// sysbench ends at the first error, except for deadlocks, which its own transactions cause.
		return b.runProgram(sysbench, "oltp_read_write", "--mysql-host=127.0.0.1", "--mysql-port="+tidb.Port(server.Addr),
			"--mysql-user=root", "--mysql-db=test", "--mysql-ignore-errors=1213", "--rand-type=uniform", "--tables=2", "--threads=4",
			fmt.Sprint("--table-size=", *sysbenchRows), fmt.Sprintf("--time=%.0f", sysbenchTime.Seconds()), step)
	}
	run("prepare")
	output := run("run")
	summary := regexp.MustCompile(`(?s)transactions: +[1-9].*ignored errors:[^\n]*`).FindString(output)
	if summary == "" {
		t.Fatalf("no transactions:\n%s", output)
	}
	fmt.Println(strings.Join(strings.Fields(summary), " "))
	b.check(b.connect(server.Addr, "use test").Exec("admin check table sbtest1", "admin check table sbtest2"))
}
