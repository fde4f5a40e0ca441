package recording

import (
	"fmt"
	"maps"
	"slices"

	"e2e/sql/random"
	"e2e/sql/relay"
)

// required lists what a recording must cover, in the words of relay.Features.
func required(families *random.Families) []string {
	list := slices.AppendSeq(random.Signatures(families.Templates), maps.Keys(families.Unreachable))
	add := func(prefix string, names ...any) {
		for _, name := range names {
			list = append(list, fmt.Sprint(prefix, name))
		}
	}
	add("executor ", "TableScan", "IndexScan", "Selection", "Projection", "Aggregation", "StreamAgg", "TopN", "Limit")
	// TiDB sends AVG as a count and a sum.
	add("aggregate ", "Count", "Sum", "SumInt", "Min", "Max", "First", "Agg_BitAnd", "Agg_BitOr", "Agg_BitXor")
	add("collation ", 28, 33, 45, 46, 47, 63, 65, 83, 87, 192, 224, 248, 249, 255, 309)
	add("encoding ", "TypeDefault", "TypeChunk")
	add("row format ", 1, 2)
	add("table scan with ", "integer handle", "common handle", "row id")
	add("index scan with ", "integer handle", "common handle", "partition id")
	add("", "descending table scan", "descending index scan", "unique index scan")
	return list
}

// Missing returns what the recording should cover and does not.  Only requests that return rows count.
func (r *Recording) Missing(families *random.Families) ([]string, error) {
	covered := map[string]bool{}
	for _, p := range r.Data {
		// A row's key is 't', the table id and "_r".  In format 2 its value starts with 128.
		if len(p.Key) > 11 && string(p.Key[9:11]) == "_r" {
			covered["row format 1"] = covered["row format 1"] || p.Value[0] != 128
			covered["row format 2"] = covered["row format 2"] || p.Value[0] == 128
		}
	}
	for _, c := range r.Cases {
		request, err := c.Decode()
		if err != nil {
			return nil, err
		}
		answer, err := DecodeReply(relay.Plan(request), c.Reply)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.SQL, err)
		}
		for _, feature := range relay.Features(request) {
			covered[feature] = covered[feature] || len(answer.Rows) > 0
		}
	}
	return slices.DeleteFunc(required(families), func(feature string) bool { return covered[feature] }), nil
}
