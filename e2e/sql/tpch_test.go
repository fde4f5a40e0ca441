package sql

import (
	"flag"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"e2e/sql/tidb"
)

var tpchOrders = flag.Int("tpch-orders", 2000, "rows of TPC-H's orders table; scale factor 1 has 1,500,000")

// The 22 TPC-H queries give the same answers on our cluster as on TiDB's built-in store.
func TestTPCH(t *testing.T) {
	program(t, "TIDB_SERVER")
	program(t, "GO_TPC")
	builtIn, b := newTestbed(t), newTestbed(t)
	b.startCluster(1, false)
	b.failOnCrash()
	servers := []*tidb.Server{builtIn.startTiDB("tidb", ""), b.startTiDB("tidb", "")}
	data := tpchData(rand.New(rand.NewSource(*seed)), *tpchOrders)
	var sessions []*tidb.Session
	for _, server := range servers {
		// Scale factor 0 creates the tables, the nations and the regions.  The next one is too large.
		b.runTPC(server, "tpch", "prepare", "--sf=0")
		session := b.connect(server.Addr, append([]string{"use tpch"}, data...)...)
		b.check(session.Exec("analyze table nation, region, part, supplier, partsupp, customer, orders, lineitem"))
		sessions = append(sessions, session)
	}

	queries := 0
	for _, statement := range b.tpchStatements(servers[0]) {
		var answers [2][]tidb.Row
		for i, session := range sessions {
			var err error
			answers[i], err = session.Query(statement)
			b.check(err)
			// The queries' ORDER BY clauses leave ties.
			slices.SortFunc(answers[i], slices.Compare)
		}
		if strings.Contains(statement, " view ") {
			continue
		}
		if queries++; !slices.EqualFunc(answers[0], answers[1], slices.Equal) {
			t.Errorf("query %d: %s\nbuilt-in store: %.2000s\ncluster: %.2000s", queries, statement, fmt.Sprint(answers[0]), fmt.Sprint(answers[1]))
		} else if len(answers[0]) == 0 || answers[0][0][0] == tidb.Null {
			t.Errorf("query %d selects nothing; raise -tpch-orders", queries)
		}
	}
	if queries != 22 {
		t.Errorf("go-tpc sent %d queries", queries)
	}
}

// tpchStatements has go-tpc run its queries, and reads them from the slow log: it prints no answers.
func (b *testbed) tpchStatements(server *tidb.Server) []string {
	session := b.connect(server.Addr, "set global tidb_slow_log_threshold = 0")
	b.runTPC(server, "tpch", "run", "--count=22")
	rows, err := session.Query("select query from information_schema.slow_query where db = 'tpch' and not is_internal " +
		"and query regexp 'lineitem|partsupp|orders|revenue0' and query not regexp '^(insert|analyze)' " +
		"and query not like '%CREATE TABLE%' order by time")
	b.check(err)
	var statements []string
	for _, row := range rows {
		statements = append(statements, strings.Join(strings.Fields(row[0]), " "))
	}
	return statements
}

// tpchData returns INSERT statements for TPC-H's tables.  The domains are narrower than the
// specification's, so that each query finds rows in a small database.
func tpchData(r *rand.Rand, orders int) []string {
	parts, suppliers, customers := orders/4, orders/10, orders/5
	rows := map[string][]string{}
	add := func(table string, cells ...any) {
		var texts []string
		for _, cell := range cells {
			texts = append(texts, fmt.Sprintf("'%v'", cell))
		}
		rows[table] = append(rows[table], "("+strings.Join(texts, ",")+")")
	}
	oneOf := func(list string) string { all := strings.Split(list, "|"); return all[r.Intn(len(all))] }
	money := func(from, to int) string { return fmt.Sprintf("%d.%02d", from+r.Intn(to-from), r.Intn(100)) }
	day := func(n int) string { return time.Date(1992, 1, 1+n, 0, 0, 0, 0, time.UTC).Format(time.DateOnly) }
	phone := func() string { return fmt.Sprintf("%d-555-%04d", 18+r.Intn(15), r.Intn(10000)) }
	const nations = "0|4|8|12|16|20" // Algeria, Egypt, India, Japan, Mozambique and Saudi Arabia.
	supplierOf := func(part, i int) int { return 1 + (part+i*suppliers/4)%suppliers }

	for id := 1; id <= suppliers; id++ {
		add("supplier", id, fmt.Sprint("Supplier#", id), "street", oneOf(nations), phone(), money(-999, 9999), oneOf("fine|good|Customer has Complaints"))
	}
	for id := 1; id <= customers; id++ {
		add("customer", id, fmt.Sprint("Customer#", id), "road", oneOf(nations), phone(), money(-999, 9999), oneOf("AUTOMOBILE|BUILDING|MACHINERY"), "none")
	}
	for id := 1; id <= parts; id++ {
		add("part", id, oneOf("green|dim|red")+" "+oneOf("linen|dim|navy"), "Manufacturer#1", "Brand#"+oneOf("11|34|44|51|52"),
			oneOf("SMALL PLATED COPPER|PROMO BRUSHED STEEL|LARGE BRUSHED TIN|MEDIUM PLATED STEEL"), oneOf("1|4|7|12|30|30|48"),
			oneOf("SM CASE|MED BAG|LG BOX|WRAP PKG"), money(900, 2000), "none")
		for i := range 4 {
			add("partsupp", id, supplierOf(id, i), 1+r.Intn(9999), money(1, 1000), "none")
		}
	}
	for id := 1; id <= orders; id++ {
		// A third of the customers have no orders.
		placed, large := r.Intn(2400), r.Intn(100) == 0
		add("orders", id, 1+r.Intn(customers*2/3), oneOf("F|O|P"), money(1000, 400000), day(placed), oneOf("1-URGENT|2-HIGH|3-MEDIUM|5-LOW"),
			"Clerk#1", 0, oneOf("none|quick|pending bold deposits"))
		lines, least := 1+r.Intn(7), 1
		if large {
			lines, least = 7, 45
		}
		for line := range lines {
			part, shipped := 1+r.Intn(parts), placed+1+r.Intn(120)
			add("lineitem", id, part, supplierOf(part, r.Intn(4)), line+1, least+r.Intn(51-least), money(900, 100000),
				fmt.Sprintf("0.%02d", r.Intn(11)), fmt.Sprintf("0.%02d", r.Intn(9)), oneOf("A|N|R"), oneOf("F|O"), day(shipped),
				day(placed+30+r.Intn(60)), day(shipped+1+r.Intn(30)), oneOf("DELIVER IN PERSON|NONE"), oneOf("AIR|RAIL|FOB|SHIP"), "none")
		}
	}
	var statements []string
	for table, list := range rows {
		for batch := range slices.Chunk(list, 500) {
			statements = append(statements, "insert into "+table+" values "+strings.Join(batch, ","))
		}
	}
	return statements
}
