package sql

import (
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/pingcap/tipb/go-tipb"

	"e2e/sql/random"
	"e2e/sql/relay"
	"e2e/sql/tidb"
)

var (
	seed  = flag.Int64("seed", 1, "seed of the table and of the expressions")
	texts = flag.Bool("texts", false, "also compare the texts of errors, and the codes and texts of warnings")
)

const unknownError = 1105

// differ runs statements with and without push-down, in a database of its own.
type differ struct {
	*testbed
	families *random.Families
	table    *random.Table
	session  *tidb.Session
	settings string          // The last SET statement.
	reached  map[string]bool // The features of the requests that the relay saw.
	report   report
}

func newDiffer(t *testing.T, rows int) *differ {
	families, err := random.Load("families")
	check(t, err)
	addr := *running
	if addr == "" {
		program(t, "TIDB_SERVER")
	}
	d := &differ{testbed: newTestbed(t), families: families, reached: map[string]bool{}}
	d.table, d.report.known = random.NewTable(families, *seed, rows), families.Known
	if addr == "" {
		if !*unistore {
			d.startCluster(1, true)
			d.failOnCrash()
		}
		addr = d.startTiDB("tidb", "[tikv-client.copr-cache]\ncapacity-mb = 0\n[performance]\nrun-auto-analyze = false\n").Addr
	}
	database := fmt.Sprint("differential_", os.Getpid())
	d.session = d.connect(addr, "create database "+database, "use "+database,
		"set tidb_enable_non_prepared_plan_cache = 0, tidb_executor_concurrency = 1",
		"create table sink (n int)")
	d.load("t", d.table.Columns)
	if d.relay != nil {
		d.relay.Take(d.session.ID)
	}
	return d
}

// close drops the database from a TiDB that outlives the test, and prints the differences.
func (d *differ) close() {
	d.report.print(d.t)
	if *running != "" {
		d.check(d.session.Exec(fmt.Sprint("drop database differential_", os.Getpid())))
	}
}

// load creates a table with the given columns of d.table.  Runs of rows alternate between the row formats.
func (d *differ) load(name string, columns []*random.Column, keys ...string) {
	d.set(random.LoadSettings)
	d.check(d.session.Exec(random.Create(name, columns, keys...)))
	step := min(50, d.table.Rows/4)
	for from := 0; from < d.table.Rows; from += step {
		d.check(d.session.Exec(fmt.Sprint("set tidb_row_format_version = ", 1+from/step%2),
			random.Insert(name, columns, from, min(from+step, d.table.Rows))))
	}
}

func (d *differ) set(settings string) {
	if settings != d.settings {
		d.check(d.session.Exec(settings))
		d.settings = settings
	}
}

// outcome is what a statement returned.
type outcome struct {
	rows      []tidb.Row
	code      uint16 // Of the error; 0 for none.
	message   string
	warnings  []string
	exchanges []relay.Exchange
}

// run returns the rows sorted, unless the statement orders them.
func (d *differ) run(statement string) outcome {
	var o outcome
	rows, err := d.session.Query(statement)
	if sent := tidb.SQLError(err); sent != nil {
		o.code, o.message = sent.Number, sent.Message
	} else if err != nil {
		d.check(fmt.Errorf("%s; %s: %w", d.settings, statement, err))
	} else {
		if o.rows = rows; !strings.Contains(statement, " order by ") {
			slices.SortFunc(o.rows, slices.Compare)
		}
		warnings, err := d.session.Query("show warnings")
		d.check(err)
		for _, w := range warnings {
			o.warnings = append(o.warnings, w[1]+" "+w[2])
		}
		slices.Sort(o.warnings)
	}
	if d.relay != nil {
		o.exchanges = d.relay.Take(d.session.ID)
	}
	for _, e := range o.exchanges {
		for _, feature := range relay.Features(e.Request) {
			d.reached[feature] = true
		}
		// TiDB shows most of the codes that a store sends as 1105, so take the code from the reply.
		if reply := new(tipb.SelectResponse); o.code == unknownError && reply.Unmarshal(e.Response.Data) == nil && reply.Error != nil {
			o.code = uint16(reply.Error.Code)
		}
	}
	return o
}

// runRowByRow runs a statement with TiDB's other evaluator, which does not always agree with the first.
func (d *differ) runRowByRow(statement string) outcome {
	d.check(d.session.Exec("set tidb_enable_vectorized_expression = 0"))
	o := d.run(statement)
	d.check(d.session.Exec("set tidb_enable_vectorized_expression = 1"))
	return o
}

// storeOperators returns the kinds of operators that EXPLAIN places in the store; false if TiDB
// rejects the statement.
func (d *differ) storeOperators(statement string) ([]string, bool) {
	rows, err := d.session.Query("explain format = 'brief' " + statement)
	if tidb.SQLError(err) != nil {
		return nil, false
	}
	d.check(err)
	var operators []string
	for _, row := range rows {
		if strings.HasPrefix(row[2], "cop") {
			name, _, _ := strings.Cut(strings.TrimLeft(row[0], " │├└─"), "(")
			operators = append(operators, name)
		}
	}
	return operators, true
}

// panicked tells whether TiDB failed with a bug of its own, which leaves nothing to compare with.
func (o outcome) panicked() bool {
	return strings.Contains(o.message, "runtime error") || strings.Contains(o.message, "should never be called")
}

// difference names the first aspect in which two outcomes differ; "" if they agree.
func difference(want, got outcome, inexact bool) string {
	equalRows := func(a, b tidb.Row) bool {
		return slices.EqualFunc(a, b, func(x, y string) bool { return x == y || (inexact && almostEqual(x, y)) })
	}
	switch {
	case want.code != got.code:
		return "error"
	case !slices.EqualFunc(want.rows, got.rows, equalRows):
		return "value"
	case len(want.warnings) != len(got.warnings):
		return "warnings"
	case *texts && (want.message != got.message || !slices.Equal(want.warnings, got.warnings)):
		return "text"
	}
	return ""
}

func almostEqual(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	return errX == nil && errY == nil && math.Abs(x-y) <= 1e-14*math.Abs(x)
}

func (o outcome) String() string {
	if o.code != 0 {
		return fmt.Sprintf("error %d %.150q", o.code, o.message)
	}
	text := strings.ReplaceAll(fmt.Sprintf("%.200q", o.rows[:min(len(o.rows), 3)]), strconv.Quote(tidb.Null), "NULL")
	if len(o.rows) > 3 {
		text += fmt.Sprintf(" of %d rows", len(o.rows))
	}
	if len(o.warnings) > 0 {
		text += fmt.Sprintf(" %d warnings %.150q", len(o.warnings), o.warnings[:min(len(o.warnings), 2)])
	}
	return text
}
