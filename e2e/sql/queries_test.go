package sql

import (
	"flag"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"

	"e2e/sql/random"
)

var queryRounds = flag.Int("query-rounds", 1, "times to run every kind of query on every column type")

// query is a pair of statements with equal outcomes, of which the first makes the store work.
type query struct {
	kind      string
	operator  string // What EXPLAIN must show in the store.
	inStore   string
	reference string
	column    *random.Column
	inexact   bool
}

// Scans, aggregates, GROUP BY and TopN give the same results in the store as in TiDB.
func TestQueries(t *testing.T) {
	d := newDiffer(t, 200)
	defer d.close()
	d.createIndexedTables()
	r := rand.New(rand.NewSource(*seed))
	compared := map[string]int{}
	for range *queryRounds {
		for _, q := range d.queries(r) {
			d.set(randomSettings(r, r.Intn(2) == 0))
			n := compared[q.kind]
			if _, pushed := d.compareQuery(q); pushed {
				n++
			}
			compared[q.kind] = n
		}
	}
	fmt.Println("queries compared:", compared)
	for kind, n := range compared {
		if n == 0 {
			t.Errorf("TiDB pushed down no query of the kind %q", kind)
		}
	}
}

// compareQuery returns the store's outcome if it is right, and whether TiDB pushed the query down.
func (d *differ) compareQuery(q query) (*outcome, bool) {
	if operators, _ := d.storeOperators(q.inStore); !slices.ContainsFunc(operators, func(name string) bool {
		return strings.HasPrefix(name, q.operator)
	}) {
		return nil, false
	}
	want, got := d.run(q.reference), d.run(q.inStore)
	aspect := difference(want, got, q.inexact)
	if want.panicked() {
		return nil, true
	} else if aspect == "" || difference(d.runRowByRow(q.reference), got, q.inexact) == "" {
		return &got, true
	}
	for len(want.rows) > 0 && len(got.rows) > 0 && slices.Equal(want.rows[0], got.rows[0]) {
		want.rows, got.rows = want.rows[1:], got.rows[1:]
	}
	d.report.add(finding{q.kind, aspect, q.column.Type + ", " + q.inStore, want, got, d.settings + "; " + q.reference + ";", false})
	return nil, true
}

// typedColumns returns one column for each SQL type.
func (d *differ) typedColumns() []*random.Column {
	return slices.DeleteFunc(slices.Clone(d.table.Columns), func(c *random.Column) bool {
		return c.Pool.Family != "values" || strings.HasSuffix(c.Name, "b") || c.Pool.Name == "small" || c.Pool.Name == "numtext"
	})
}

func indexable(c *random.Column) bool { return c.Pool.Name != "json" && c.Pool.Name != "vec" }

// keyPart is how a column appears in an index.
func keyPart(c *random.Column) string {
	if c.Type == "text" || c.Type == "blob" {
		return c.Name + "(3)"
	}
	return c.Name
}

// indexedTables gives, for each kind of handle, what follows the columns in CREATE TABLE.
var indexedTables = []struct{ name, ending, indexOption string }{
	{"by_int", ", primary key (id) clustered)", ""},
	{"by_row_id", ")", ""},
	{"by_common", ", primary key (word, id) clustered)", ""},
	{"by_partition", ") partition by hash (n) partitions 3", " global"},
}

// createIndexedTables copies t into tables with an index on every column.
func (d *differ) createIndexedTables() {
	d.set(random.LoadSettings)
	for i, table := range indexedTables {
		parts := []string{"id int", "n int", "word varchar(12) collate utf8mb4_general_ci", "unique key k_id (id)" + table.indexOption}
		values := []string{"id", "n", "concat(elt(1 + n % 4, 'a', 'B', 'á', 'b'), space(n % 3))"}
		for _, c := range d.indexedColumns(i) {
			parts = append(parts, c.Name+" "+c.Type, fmt.Sprintf("key k_%s (%s)%s", c.Name, keyPart(c), table.indexOption))
			values = append(values, c.Name)
		}
		d.check(d.session.Exec(fmt.Sprintf("create table %s (%s%s", table.name, strings.Join(parts, ", "), table.ending)))
		for format := range 2 {
			d.check(d.session.Exec(fmt.Sprint("set tidb_row_format_version = ", format+1), fmt.Sprintf(
				"insert ignore into %s select %s from t where n %% 2 = %d", table.name, strings.Join(values, ", "), format)))
		}
	}
	// Rows that were written before have no value for this column.
	d.check(d.session.Exec("alter table by_int add column added decimal(6,2) default 1.5", "analyze table by_partition"))
}

// indexedColumns are those of indexedTables[table]: all types for two tables, a sample for the others.
func (d *differ) indexedColumns(table int) []*random.Column {
	var columns []*random.Column
	for i, c := range d.typedColumns() {
		if indexable(c) && (table%2 == 0 || i%5 == table) {
			columns = append(columns, c)
		}
	}
	return columns
}

func (d *differ) queries(r *rand.Rand) []query {
	var list []query
	for _, c := range d.typedColumns() {
		list = append(list, d.tableQueries(r, c)...)
	}
	for i, table := range indexedTables {
		for _, c := range d.indexedColumns(i) {
			list = append(list, indexQueries(r, table.name, c)...)
		}
	}
	return append(list, d.handleQueries()...)
}

// tableQueries scan, aggregate and sort one column of t.
func (d *differ) tableQueries(r *rand.Rand, c *random.Column) []query {
	from := r.Intn(d.table.Rows / 2)
	rows := random.Range(from, from+d.table.Rows/2)
	direction := []string{"", " desc"}[r.Intn(2)]
	var list []query
	// In `text`, COLUMN is the column, ROWS the table and HINT forces aggregation into the store.
	add := func(kind, operator, text string) {
		with := func(hint, limit string) string {
			return strings.NewReplacer("COLUMN", c.Name, "HINT", hint, "ROWS", "(select * from t where "+rows+limit+") x").Replace(text)
		}
		list = append(list, query{kind, operator, with("agg_to_cop()", ""), with("", " limit 9999"), c, c.Pool.Name == "real"})
	}
	add("count", "StreamAgg", "select /*+ stream_agg() HINT */ count(COLUMN), count(*) from ROWS")
	add("group by", "HashAgg", "select /*+ hash_agg() HINT */ min(n), count(*) from ROWS group by COLUMN")
	add("group by two", "HashAgg", "select /*+ hash_agg() HINT */ min(n), count(*) from ROWS group by COLUMN, n % 2")
	add("first", "HashAgg", "select /*+ hash_agg() HINT */ n, any_value(COLUMN), count(*) from ROWS group by n")
	add("min and max", "HashAgg", "select /*+ hash_agg() HINT */ min(COLUMN), max(COLUMN) from ROWS group by n div 7")
	add("sum and avg", "HashAgg", "select /*+ hash_agg() HINT */ sum(COLUMN), avg(COLUMN) from ROWS group by n div 3")
	add("bits", "HashAgg", "select /*+ hash_agg() HINT */ bit_and(COLUMN), bit_or(COLUMN), bit_xor(COLUMN) from ROWS group by n div 3")
	add("sum_int", "HashAgg", "select /*+ hash_agg() HINT */ sum_int(COLUMN) from ROWS where n < 40 group by n div 3")
	add("filter", "Selection", "select n from ROWS where COLUMN")
	add("top n", "TopN", fmt.Sprintf("select n, COLUMN from ROWS order by COLUMN%s, n limit %d", direction, 1+r.Intn(60)))
	add("limit", "Limit", fmt.Sprintf("select n, COLUMN from ROWS order by id%s limit %d", direction, 1+r.Intn(60)))
	add("projection", "Projection", "select n, json_length(json_array(COLUMN, str_1b, json_1b)), json_valid(COLUMN) from ROWS")

	// TiDB decodes the rows of point reads itself.
	var ids []string
	for row := from; row < from+d.table.Rows/2; row++ {
		ids = append(ids, fmt.Sprint(2*row))
	}
	return append(list, query{kind: "table scan", operator: "TableRangeScan", column: c,
		inStore:   fmt.Sprintf("select n, %s from t where %s", c.Name, rows),
		reference: fmt.Sprintf("select n, %s from t where id in (%s)", c.Name, strings.Join(ids, ","))})
}

// indexQueries read one column through its index, and for reference from the rows.
func indexQueries(r *rand.Rand, table string, c *random.Column) []query {
	var list []query
	add := func(kind, operator, text string) {
		with := func(index, hint string) string {
			return strings.NewReplacer("COLUMN", c.Name, "HINT", hint, "TABLE", table+" use index ("+index+")").Replace(text)
		}
		list = append(list, query{kind: kind, operator: operator, column: c,
			inStore: with("k_"+c.Name, "agg_to_cop()"), reference: with("", "")})
	}
	handle := map[string]string{"by_int": "id", "by_common": "word, id"}[table]
	if handle == "" {
		handle = "_tidb_rowid"
	}
	add("index scan", "IndexFullScan", "select "+handle+", COLUMN from TABLE")
	add("index lookup", "IndexRangeScan", "select n, COLUMN from TABLE where COLUMN is not null and COLUMN "+
		[]string{"<", ">=", "="}[r.Intn(3)]+" (select COLUMN from t where id = "+fmt.Sprint(2*r.Intn(10))+")")
	add("stream aggregation", "StreamAgg", "select /*+ stream_agg() HINT */ count(*), count(COLUMN) from TABLE group by COLUMN")
	add("index order", "Limit", fmt.Sprintf("select COLUMN <=> (select max(COLUMN) from t) from TABLE order by COLUMN desc limit %d", 1+r.Intn(30)))
	return list
}

// handleQueries read the handles of each kind of table, and a column that was added later.
func (d *differ) handleQueries() []query {
	id := &random.Column{Type: "int"}
	list := []query{{kind: "added column", operator: "TableRangeScan", column: id,
		inStore: "select id, added from by_int use index () where id between 0 and 3", reference: "select id, added from by_int where id in (0, 2)"}}
	for _, table := range indexedTables {
		list = append(list, query{kind: "unique index", operator: "IndexRangeScan", column: id,
			inStore:   "select id, word from " + table.name + " use index (k_id) where id > 10 order by id desc",
			reference: "select id, word from " + table.name + " use index () where id > 10 order by id desc"})
	}
	return list
}
