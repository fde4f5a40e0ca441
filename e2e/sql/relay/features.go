package relay

import (
	"fmt"
	"slices"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/tipb/go-tipb"
)

// The types of coprocessor requests.
const (
	DAG      = 103
	Analyze  = 104
	Checksum = 105
)

// Plan decodes a DAG request; nil for any other.
func Plan(request *coprocessor.Request) *tipb.DAGRequest {
	plan := new(tipb.DAGRequest)
	if request.Tp != DAG || plan.Unmarshal(request.Data) != nil {
		return nil
	}
	return plan
}

// Walk visits every expression of a plan, parents first.
func Walk(plan *tipb.DAGRequest, visit func(*tipb.Expr)) {
	var walk func(...*tipb.Expr)
	walk = func(list ...*tipb.Expr) {
		for _, e := range list {
			visit(e)
			walk(e.Children...)
		}
	}
	for _, e := range plan.Executors {
		walk(e.Selection.GetConditions()...)
		walk(e.Projection.GetExprs()...)
		walk(e.Aggregation.GetAggFunc()...)
		walk(e.Aggregation.GetGroupBy()...)
		for _, item := range slices.Concat(e.TopN.GetOrderBy(), e.TopN.GetPartitionBy(), e.Limit.GetPartitionBy()) {
			walk(item.Expr)
		}
	}
}

// Features names what a request makes the store do, once each: signatures by their bare names, and
// the rest like "executor TopN", "aggregate Sum" or "collation 45".
func Features(request *coprocessor.Request) []string {
	plan := Plan(request)
	if plan == nil {
		return []string{fmt.Sprint("request ", request.Tp)}
	}
	features := []string{"encoding " + plan.EncodeType.String()}
	add := func(present bool, feature ...any) {
		if present {
			features = append(features, fmt.Sprint(feature...))
		}
	}
	add(request.PagingSize > 0, "paging")
	for _, e := range plan.Executors {
		add(true, "executor ", e.Tp.String()[len("Type"):])
		add(e.TblScan.GetDesc(), "descending table scan")
		add(e.IdxScan.GetDesc(), "descending index scan")
		add(e.IdxScan.GetUnique(), "unique index scan")
		add(len(e.TblScan.GetPrimaryColumnIds()) > 0, "table scan with common handle")
		add(len(e.IdxScan.GetPrimaryColumnIds()) > 0, "index scan with common handle")
		for _, c := range e.TblScan.GetColumns() {
			add(c.PkHandle && c.ColumnId > 0, "table scan with integer handle")
			add(c.ColumnId == -1, "table scan with row id")
			add(true, "column type ", c.Tp)
		}
		for _, c := range e.IdxScan.GetColumns() {
			add(c.PkHandle, "index scan with integer handle")
			add(c.ColumnId == -3, "index scan with partition id")
		}
	}
	Walk(plan, func(e *tipb.Expr) {
		add(e.Tp == tipb.ExprType_ScalarFunc, e.Sig)
		add(e.Tp >= tipb.ExprType_Count && e.Tp < tipb.ExprType_ScalarFunc, "aggregate ", e.Tp)
		add(e.FieldType.GetCollate() < 0, "collation ", -e.FieldType.GetCollate())
	})
	slices.Sort(features)
	return slices.Compact(features)
}
