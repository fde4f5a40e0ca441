package sql

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/tipb/go-tipb"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"

	"e2e/process/dataset"
	"e2e/sql/random"
	"e2e/sql/recording"
	"e2e/sql/relay"
)

var record = flag.Bool("record", false, "run TestRecord, which rewrites the recording")

const (
	recordedRows        = 48 // Less than a page, so that no reply depends on where a page ends.
	recordedExpressions = 3  // For each signature.
)

// These signatures add today's date to a TIME.  Only the time of day in their result is recorded.
var readsClock = regexp.MustCompile(`^(CastDurationAsTime|(Add|Sub)DateDuration\w+Datetime)$`)

// recorder keeps the requests whose results a differ has confirmed.
type recorder struct {
	*expressionDiffer
	recording.Recording
	tables map[string]bool // Key prefixes.
}

// TestRecord writes the recording that recording.TestReplay replays.
func TestRecord(t *testing.T) {
	if !*record {
		t.Skip("runs only with -record")
	}
	d := newDiffer(t, recordedRows)
	defer d.close()
	if d.relay == nil {
		t.Fatal("recording needs a cluster that the test starts")
	}
	rec := &recorder{expressionDiffer: &expressionDiffer{differ: d}, tables: map[string]bool{}}
	r := rand.New(rand.NewSource(*seed))
	rec.recordExpressions(r)
	rec.recordUnreachable(r)
	d.createIndexedTables()
	for _, q := range d.queries(r) {
		d.set(randomSettings(r, r.Intn(2) == 0))
		if got, _ := d.compareQuery(q); got != nil {
			rec.keep(q.inStore, *got)
		}
	}
	rec.recordData()

	path := filepath.Join("recording", recording.File)
	check(t, rec.Write(path))
	info, err := os.Stat(path)
	check(t, err)
	fmt.Printf("%s: %d requests, %d keys, %d bytes\n", path, len(rec.Cases), len(rec.Data), info.Size())
	missing, err := rec.Missing(d.families)
	check(t, err)
	if len(missing) > 0 {
		t.Errorf("not covered: %q", missing)
	}
}

func (rec *recorder) recordExpressions(r *rand.Rand) {
	generator := random.NewGenerator(rec.families, rec.table, rec.families.Templates)
	for _, signature := range random.Signatures(rec.families.Templates) {
		for kept, attempt := 0, 0; kept < recordedExpressions && attempt < 10 && rec.report.findings[signature] == nil; attempt++ {
			p := probe{generator.Generate(r, signature, 0), valueForm, randomSettings(r, true)}
			if kept == recordedExpressions-1 {
				p.form = insertForm
			}
			if readsClock.MatchString(signature) {
				p.SQL, p.settings = "time_to_sec("+p.SQL+")", p.settings+", time_zone = '+05:45'"
			}
			covered := false
			rec.recordProbe(p, r, func(o outcome) bool {
				var features []string
				for _, e := range o.exchanges {
					if recording.DependsOnYear(e.Request) {
						return false
					}
					features = append(features, relay.Features(e.Request)...)
				}
				if !readsClock.MatchString(signature) && slices.ContainsFunc(features, readsClock.MatchString) {
					return false
				}
				covered = covered || (slices.Contains(features, signature) && (o.code == 0 || p.form == insertForm))
				return true
			})
			if covered {
				kept++
			}
		}
	}
}

// recordProbe keeps the confirmed outcomes that `accept` lets through, and may change.
func (rec *recorder) recordProbe(p probe, r *rand.Rand, accept func(outcome) bool) {
	rec.confirmed = func(statement string, o outcome) {
		if accept(o) {
			rec.keep(statement, o)
		}
	}
	if rec.isPushedDown(p) {
		budget := narrowingBudget / 3
		rec.narrow(p, 0, recordedRows, r, &budget)
	}
}

// recordUnreachable covers the signatures that no SQL reaches.  It records an expression with the same
// meaning, and replaces one node of its plan.
func (rec *recorder) recordUnreachable(r *rand.Rand) {
	for _, s := range []struct {
		sql      string
		from, to tipb.ScalarFuncSig // `from` is Unspecified for the only constant.
	}{
		{"not int_3a", tipb.ScalarFuncSig_UnaryNotInt, tipb.ScalarFuncSig_IntIsFalseWithNull},
		{"not real_2a", tipb.ScalarFuncSig_UnaryNotReal, tipb.ScalarFuncSig_RealIsFalseWithNull},
		{"not dec_3a", tipb.ScalarFuncSig_UnaryNotDecimal, tipb.ScalarFuncSig_DecimalIsFalseWithNull},
		{"cast(int_3a as decimal(20,0))", tipb.ScalarFuncSig_CastIntAsDecimal, tipb.ScalarFuncSig_CeilIntToDec},
		{"cast(uint_3a as decimal(20,0))", tipb.ScalarFuncSig_CastIntAsDecimal, tipb.ScalarFuncSig_FloorIntToDec},
		{"real_3a + pi()", tipb.ScalarFuncSig_Unspecified, tipb.ScalarFuncSig_PI},
	} {
		p := probe{&random.Expression{Signature: s.to.String(), SQL: s.sql}, valueForm, randomSettings(r, true)}
		rec.recordProbe(p, r, func(o outcome) bool {
			for _, e := range o.exchanges {
				plan := relay.Plan(e.Request)
				relay.Walk(plan, func(node *tipb.Expr) {
					if node.Sig == s.from && (node.Tp == tipb.ExprType_ScalarFunc || node.Tp == tipb.ExprType_Float64) {
						node.Tp, node.Sig, node.Val = tipb.ExprType_ScalarFunc, s.to, nil
					}
				})
				var err error
				e.Request.Data, err = plan.Marshal()
				check(rec.t, err)
			}
			return true
		})
	}
}

func (rec *recorder) keep(statement string, o outcome) {
	const tablePrefixSize = 9
	for _, e := range o.exchanges {
		if e.Request.Tp != relay.DAG || len(e.Request.Tasks) > 0 || len(e.Response.Data) == 0 {
			continue
		}
		request := coprocessor.Request{Tp: e.Request.Tp, Data: e.Request.Data, Ranges: e.Request.Ranges, PagingSize: e.Request.PagingSize}
		encoded, err := request.Marshal()
		check(rec.t, err)
		if !slices.ContainsFunc(rec.Cases, func(c recording.Case) bool { return bytes.Equal(c.Request, encoded) }) {
			rec.Cases = append(rec.Cases, recording.Case{SQL: statement, Request: encoded, Reply: e.Response.Data})
			rec.tables[string(request.Ranges[0].Start[:tablePrefixSize])] = true
		}
	}
}

func (rec *recorder) recordData() {
	dataset.SilenceClientLogs()
	client, err := txnkv.NewClient([]string{rec.cluster.PDAddrs()})
	check(rec.t, err)
	defer client.Close()
	for _, prefix := range slices.Sorted(maps.Keys(rec.tables)) {
		pairs, err := recording.ReadData(rec.ctx, client, []byte(prefix), kv.PrefixNextKey([]byte(prefix)))
		check(rec.t, err)
		rec.Data = append(rec.Data, pairs...)
	}
}
