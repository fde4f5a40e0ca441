package sql

import (
	"flag"
	"fmt"
	"maps"
	"math/rand"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pingcap/tipb/go-tipb"

	"e2e/sql/random"
)

var (
	count      = flag.Int("expressions", 4, "expressions for each signature")
	signatures = flag.String("signatures", "", "only the signatures that this regular expression matches")
	family     = flag.String("family", "", "only these families, separated by commas")
	nesting    = flag.Int("nesting", 2, "levels of calls below a signature; a third of the expressions have any")
)

const (
	sendableSignatures = 387
	tableRows          = 800
	rowsPerStatement   = 200
	// Statements that one expression may spend on narrowing down errors and differences.
	narrowingBudget = 30
)

// The family files name each signature that TiDB can send, and nothing else.
func TestFamilies(t *testing.T) {
	families, err := random.Load("families")
	check(t, err)
	names := slices.AppendSeq(random.Signatures(families.Templates), maps.Keys(families.Unreachable))
	for _, name := range names {
		if _, ok := tipb.ScalarFuncSig_value[name]; !ok {
			t.Errorf("%s is not a signature", name)
		}
	}
	if len(names) != sendableSignatures {
		t.Errorf("the families name %d signatures, not %d", len(names), sendableSignatures)
	}
}

// Expressions have the same values, errors and warning counts in the store as in TiDB.
func TestExpressions(t *testing.T) {
	d := &expressionDiffer{differ: newDiffer(t, tableRows)}
	defer d.close()
	templates := selectedTemplates(t, d.families)
	generator := random.NewGenerator(d.families, d.table, templates)
	names := random.Signatures(templates)
	for _, signature := range names {
		r := rand.New(rand.NewSource(*seed<<16 + int64(tipb.ScalarFuncSig_value[signature])))
		for i := range *count {
			depth := 0
			if i%3 == 2 {
				depth = *nesting
			}
			// Try again if TiDB keeps the expression to itself, or has not sent this signature yet.
			for attempt := 0; attempt < 10; attempt++ {
				// Only the chunk encoding keeps a value's own precision where it differs from its type's.
				p := probe{generator.Generate(r, signature, depth), valueForm, randomSettings(r, true)}
				if i > 0 {
					p.form = []form{valueForm, valueForm, valueForm, valueForm, filterForm, insertForm}[r.Intn(6)]
				}
				if d.compare(p, r) && (d.relay == nil || d.reached[signature]) {
					break
				}
			}
		}
	}
	fmt.Printf("%d expressions, %d row comparisons (%d of errors); TiDB's two evaluators disagreed %d times; "+
		"it skipped arguments after a NULL %d times; %d expressions were rejected or not pushed down\n",
		d.expressions, d.rows, d.errors, d.ambiguous, d.skippedAfterNull, d.skipped)
	if d.relay == nil {
		t.Run("coverage", func(t *testing.T) { t.Skip("measured only on a cluster that the test starts") })
		return
	}
	missed := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return d.reached[name] })
	fmt.Printf("the store received %d of %d signatures; no SQL reaches %v\n", len(names)-len(missed), len(names),
		slices.Sorted(maps.Keys(d.families.Unreachable)))
	if len(missed) > 0 {
		t.Errorf("never reached: %v", missed)
	}
}

func selectedTemplates(t *testing.T, families *random.Families) []random.Template {
	pattern, err := regexp.Compile(*signatures)
	check(t, err)
	templates := slices.DeleteFunc(slices.Clone(families.Templates), func(t random.Template) bool {
		return !pattern.MatchString(t.Signature) || (*family != "" && !slices.Contains(strings.Split(*family, ","), t.Family))
	})
	if len(templates) == 0 {
		t.Fatal("-signatures and -family select nothing")
	}
	return templates
}

// randomSettings varies what a request carries.  This TiDB does not send sql_mode, so that stays.
func randomSettings(r *rand.Rand, chunkEncoding bool) string {
	zones := []string{"UTC", "+05:45", "-08:00", "Asia/Shanghai", "America/New_York", "Australia/Lord_Howe"}
	return fmt.Sprintf("set sql_mode = default, time_zone = '%s', div_precision_increment = %d, tidb_enable_chunk_rpc = %t",
		zones[r.Intn(len(zones))], []int{4, 4, 4, 0, 9, 30}[r.Intn(6)], chunkEncoding)
}

// form is a statement around an expression: %[1]s is the expression, %[2]s the rows, %[3]s the hint.
type form struct {
	text     string
	operator string // Evaluates the expression.
}

var (
	// Every group is one row, so MAX returns the value.
	valueForm  = form{"select /*+ hash_agg()%[3]s */ n, max(%[1]s) from %[2]s group by n", "HashAgg"}
	filterForm = form{"select n from %[2]s where %[1]s", "Selection"}
	// Inserts nothing, but evaluates with the flags of an INSERT, which turn many warnings into errors.
	insertForm = form{"insert into sink select /*+ hash_agg()%[3]s */ n from %[2]s group by n " +
		"having (max(%[1]s) is null) + n < 0", "HashAgg"}
)

// probe is an expression with the statement and the session in which it is evaluated.
type probe struct {
	*random.Expression
	form     form
	settings string
}

func (p probe) inStore(table string, from, to int) string {
	rows := fmt.Sprintf("(select * from %s where %s) x", table, random.Range(from, to))
	return fmt.Sprintf(p.form.text, p.SQL, rows, " agg_to_cop()")
}

// inTiDB relies on TiDB pushing nothing through a LIMIT.
func (p probe) inTiDB(table string, from, to int) string {
	rows := fmt.Sprintf("(select * from %s where %s limit 9999) x", table, random.Range(from, to))
	return fmt.Sprintf(p.form.text, p.SQL, rows, "")
}

type expressionDiffer struct {
	*differ
	expressions, rows, errors, ambiguous, skipped, skippedAfterNull int
	confirmed                                                       func(statement string, o outcome) // If not nil, sees each outcome of the store that is right.
}

// isPushedDown asks EXPLAIN whether each of the two statements evaluates where it should.
func (d *differ) isPushedDown(p probe) bool {
	d.set(p.settings)
	if operators, _ := d.storeOperators(p.inStore("t", 0, 2)); !slices.Contains(operators, p.form.operator) {
		return false
	}
	operators, ok := d.storeOperators(p.inTiDB("t", 0, 2))
	if slices.Contains(operators, p.form.operator) {
		d.t.Fatalf("TiDB pushes down the reference statement %s", p.inTiDB("t", 0, 2))
	}
	return ok
}

// compare checks a probe on a random range of rows.  It returns false if TiDB does not push it down.
func (d *expressionDiffer) compare(p probe, r *rand.Rand) bool {
	if !d.isPushedDown(p) {
		d.skipped++
		return false
	}
	d.expressions++
	from := r.Intn(d.table.Rows - rowsPerStatement + 1)
	budget := narrowingBudget
	d.narrow(p, from, from+rowsPerStatement, r, &budget)
	return true
}

// narrow compares rows [from, to).  An error hides the other rows, and a difference should be shown
// on one row, so both split the range.  It returns whether it reported a difference.
func (d *expressionDiffer) narrow(p probe, from, to int, r *rand.Rand, budget *int) bool {
	*budget--
	want := d.run(p.inTiDB("t", from, to))
	var found *finding
	if want.code == 0 || to-from == 1 {
		if found = d.judge(p, from, to, want); found == nil {
			return false
		}
	}
	reported := false
	if parts := min(to-from, 6); parts > 1 {
		for _, i := range r.Perm(parts) {
			// A difference is always followed down to its row.
			if *budget > 0 || (found != nil && !reported) {
				reported = d.narrow(p, from+(to-from)*i/parts, from+(to-from)*(i+1)/parts, r, budget) || reported
			}
		}
	}
	if found != nil && !reported && !d.explainedByEvaluators(p, from, to) {
		if blamed := d.innermost(p, from, to, *found); blamed.onlySkipsAfterNull() {
			d.skippedAfterNull++
		} else {
			d.report.add(blamed)
		}
		*budget -= narrowingBudget / 4
		return true
	}
	return reported
}

// explainedByEvaluators tells whether a range differs only as a whole because the store agrees with
// one of TiDB's evaluators on some rows and with the other on the rest.
func (d *expressionDiffer) explainedByEvaluators(p probe, from, to int) bool {
	return to-from > 1 && difference(d.run(p.inTiDB("t", from, to)), d.runRowByRow(p.inTiDB("t", from, to)), false) != ""
}

// judge evaluates in the store, and returns nil if that agrees with either of TiDB's evaluators.
func (d *expressionDiffer) judge(p probe, from, to int, want outcome) *finding {
	got := d.run(p.inStore("t", from, to))
	if want.panicked() {
		return nil
	}
	inexact := d.families.Inexact[p.Signature]
	aspect := difference(want, got, inexact)
	if aspect != "" && difference(d.runRowByRow(p.inTiDB("t", from, to)), got, inexact) == "" {
		d.ambiguous++
		aspect = ""
	}
	if aspect == "" {
		if d.confirmed != nil {
			d.confirmed(p.inStore("t", from, to), got)
		}
		d.rows += to - from
		if want.code != 0 {
			d.errors++
		}
		return nil
	}
	subject := p.SQL
	if p.form != valueForm {
		subject = map[form]string{filterForm: "WHERE ", insertForm: "INSERT "}[p.form] + subject
	}
	for _, c := range p.Columns {
		subject += fmt.Sprintf(", %s %s = %s", c.Name, c.Type, strings.Join(c.Literals[from:min(to, from+3)], " "))
	}
	script := []string{"drop table if exists r", random.Create("r", p.Columns), random.LoadSettings,
		random.Insert("r", p.Columns, from, to), p.settings, p.inTiDB("r", from, to), p.inStore("r", from, to)}
	if p.form == insertForm {
		script = slices.Insert(script, 0, "create table if not exists sink (n int)")
	}
	return &finding{p.Signature, aspect, subject, want, got, strings.Join(script, "; ") + ";", len(p.Nested) > 0}
}

// innermost blames a difference on the deepest nested call that differs by itself.
func (d *expressionDiffer) innermost(p probe, from, to int, found finding) finding {
	for _, nested := range p.Nested {
		inner := probe{nested, p.form, p.settings}
		if p.form == filterForm {
			inner.form = valueForm
		}
		if d.isPushedDown(inner) {
			if f := d.judge(inner, from, to, d.run(inner.inTiDB("t", from, to))); f != nil {
				return d.innermost(inner, from, to, *f)
			}
		}
	}
	return found
}
