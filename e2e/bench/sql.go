package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/pingcap/tipb/go-tipb"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
)

var firstDay = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// sales is (id bigint primary key, qty int, price decimal(12,2), flag char(1), day date, note varchar(64)).
type sales struct {
	table
	rows int
}

// sqlLines share one table, which the first of them loads.
func sqlLines() group {
	var t *sales
	g := group{pds: 1, stores: 1}
	add := func(name string, measure func(context.Context, *env) (Values, error)) {
		g.lines = append(g.lines, line{"sql/" + name, func(ctx context.Context, e *env) (v Values, err error) {
			if t == nil || e.salesCluster != e.cluster {
				if t != nil {
					t.client.Close()
				}
				if t, err = loadSales(ctx, e); err != nil {
					return nil, err
				}
				e.salesCluster = e.cluster
			}
			return measure(ctx, e)
		}})
	}
	for _, name := range []string{"count", "filter-sum", "group-by", "top-n", "like"} {
		add(name, func(ctx context.Context, e *env) (Values, error) { return t.scan(ctx, e, name, t.rows) })
	}
	add("ten-times-the-rows", func(ctx context.Context, e *env) (Values, error) { return t.scaling(ctx, e) })
	add("gets-beside-a-scan", func(ctx context.Context, e *env) (Values, error) { return t.getsBesideScan(ctx, e) })
	add("sysbench", func(ctx context.Context, e *env) (Values, error) { return sysbench(ctx, e, t.client) })
	return g
}

func loadSales(ctx context.Context, e *env) (*sales, error) {
	client, err := txnkv.NewClient(strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	t := &sales{table{client, 100, []*tipb.FieldType{fieldType(typeBigint, 20, 0), fieldType(typeInt, 11, 0),
		fieldType(typeDecimal, 12, 2), fieldType(typeChar, 1, 0), fieldType(typeDate, 10, 0), fieldType(typeVarchar, 64, 0)}}, 524_288}
	if e.quick {
		t.rows = max(10_000, e.rows/6)
	}
	random := rand.New(rand.NewPCG(1, 2))
	err = t.load(ctx, t.rows, func(int) []byte {
		// Precision and scale, then the sign with one digit, nine digits, and two after the point.
		price := append(binary.BigEndian.AppendUint32([]byte{12, 2, 0x80}, random.Uint32N(100_000)), byte(random.IntN(100)))
		day := binary.LittleEndian.AppendUint64(nil, packedDate(firstDay.AddDate(0, 0, random.IntN(2000))))
		return encodeRow([]byte{byte(1 + random.IntN(50))}, price, []byte{"ANR"[random.IntN(3)]}, day,
			fmt.Appendf(nil, "%016x%016x", random.Uint64(), random.Uint64()))
	})
	if err == nil { // Also waits for the last commit.
		_, err = t.queryNow(ctx, t.planOf("count"), t.rows)
	}
	e.settle()
	return t, err
}

// planOf gives the plans that TiDB sends for the queries in README.md.
func (t *sales) planOf(name string) []byte {
	const id, qty, price, flag, day, note = 0, 1, 2, 3, 4, 5
	ref := func(position, column int) *tipb.Expr { return columnRef(position, t.columns[column]) }
	bigint, sum := fieldType(typeBigint, 21, 0), fieldType(typeDecimal, 44, 2)
	count := aggregate(tipb.ExprType_Count, bigint, intLiteral(1))
	switch name {
	case "filter-sum":
		year := func(n int) *tipb.Expr {
			return &tipb.Expr{Tp: tipb.ExprType_MysqlTime, FieldType: fieldType(12, 26, 6),
				Val: binary.BigEndian.AppendUint64(nil, packedDate(firstDay.AddDate(n, 0, 0)))}
		}
		amount := function(tipb.ScalarFuncSig_MultiplyDecimal, fieldType(typeDecimal, 22, 2), ref(1, price),
			function(tipb.ScalarFuncSig_CastIntAsDecimal, fieldType(typeDecimal, 10, 0), ref(0, qty)))
		return t.plan([]int{qty, price, day}, 1,
			where(function(tipb.ScalarFuncSig_GETime, bigint, ref(2, day), year(1)),
				function(tipb.ScalarFuncSig_LTTime, bigint, ref(2, day), year(2)),
				function(tipb.ScalarFuncSig_LTInt, bigint, ref(0, qty), intLiteral(24))),
			groupBy(nil, aggregate(tipb.ExprType_Sum, sum, amount)))
	case "group-by":
		total := aggregate(tipb.ExprType_Sum, sum, ref(1, price))
		return t.plan([]int{qty, price, flag}, 6, groupBy([]*tipb.Expr{ref(2, flag), ref(0, qty)},
			count, total, aggregate(tipb.ExprType_Count, bigint, ref(1, price)), total))
	case "top-n":
		return t.plan([]int{id, qty, price, flag, day, note}, 6, &tipb.Executor{Tp: tipb.ExecType_TypeTopN,
			TopN: &tipb.TopN{Limit: 10, OrderBy: []*tipb.ByItem{{Expr: ref(2, price), Desc: true}, {Expr: ref(0, id)}}}})
	case "like":
		pattern := &tipb.Expr{Tp: tipb.ExprType_String, Val: []byte("%abc%"), FieldType: t.columns[note]}
		result := &tipb.FieldType{Tp: typeBigint, Flen: 1, Collate: utf8mb4Bin}
		return t.plan([]int{note}, 1, where(function(tipb.ScalarFuncSig_LikeSig, result, ref(0, note), pattern, intLiteral('\\'))),
			groupBy(nil, count))
	}
	return t.plan([]int{id}, 1, groupBy(nil, count))
}

func (t *sales) queryNow(ctx context.Context, plan []byte, rows int) (int, error) {
	ts, err := t.client.GetTimestamp(ctx)
	if err != nil {
		return 0, err
	}
	return t.query(ctx, plan, 0, rows, ts)
}

// repeat runs a query on the first rows of the table for the length of a line.
func (t *sales) repeat(ctx context.Context, e *env, name string, rows int) (Values, error) {
	plan := t.planOf(name)
	return closedLoop(ctx, 1, e.seconds, func(ctx context.Context, _ *rand.Rand) error {
		read, err := t.queryNow(ctx, plan, rows)
		if err == nil && read != rows {
			err = fmt.Errorf("the store read %d of %d rows", read, rows)
		}
		return err
	})
}

func (t *sales) scan(ctx context.Context, e *env, name string, rows int) (Values, error) {
	v, err := loaded(e, func() (Values, error) { return t.repeat(ctx, e, name, rows) })
	if err == nil {
		v["cpu_ns_per_row"] = v["cpu_us_per_op"] * 1000 / float64(rows)
	}
	return v, err
}

func (t *sales) scaling(ctx context.Context, e *env) (Values, error) {
	few, err := t.scan(ctx, e, "group-by", t.rows/10)
	if err != nil {
		return nil, err
	}
	all, err := t.scan(ctx, e, "group-by", t.rows)
	return Values{"times_the_cpu": all["cpu_us_per_op"] / few["cpu_us_per_op"], "more_rss_mb": all["rss_mb"] - few["rss_mb"]}, err
}

func (t *sales) getsBesideScan(ctx context.Context, e *env) (Values, error) {
	ts, err := t.client.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	gets := func() (Values, error) {
		return closedLoop(ctx, 4, e.seconds, func(ctx context.Context, random *rand.Rand) error {
			_, err := t.client.GetSnapshot(ts).Get(ctx, t.key(random.IntN(t.rows)))
			return err
		})
	}
	alone, err := gets()
	if err != nil {
		return nil, err
	}
	scanned := make(chan error)
	go func() {
		_, err := t.repeat(ctx, e, "group-by", t.rows)
		scanned <- err
	}()
	v, err := gets()
	if err := errors.Join(err, <-scanned); err != nil {
		return nil, err
	}
	v["times_the_p99"] = v["p99_us"] / alone["p99_us"]
	return v, nil
}

// sysbench sends the requests that TiDB sends for oltp_read_write: ten gets, four range queries of 100 rows,
// two updates, a delete and an insert, in a pessimistic transaction.
func sysbench(ctx context.Context, e *env, client *txnkv.Client) (Values, error) {
	const rows = 10_000
	t := &table{client, 101, []*tipb.FieldType{fieldType(typeInt, 11, 0), fieldType(typeInt, 11, 0),
		fieldType(typeChar, 120, 0), fieldType(typeChar, 60, 0)}}
	row := func(k int, random *rand.Rand) []byte {
		var digits []byte
		for range 15 {
			digits = fmt.Appendf(digits, "%011d-", random.Int64N(1e11))
		}
		return encodeRow(binary.LittleEndian.AppendUint16(nil, uint16(k)), digits[:119], digits[120:179])
	}
	random := rand.New(rand.NewPCG(3, 4))
	if err := t.load(ctx, rows, func(id int) []byte { return row(id, random) }); err != nil {
		return nil, err
	}
	text, decimal := t.plan([]int{2}, 1), fieldType(typeDecimal, 32, 0)
	plans := [][]byte{text, t.plan([]int{1}, 1, groupBy(nil, aggregate(tipb.ExprType_Sum, decimal, columnRef(0, t.columns[1])))),
		text, t.plan([]int{2}, 1, groupBy([]*tipb.Expr{columnRef(0, t.columns[2])}))}
	transaction := func(ctx context.Context, random *rand.Rand) error {
		txn, err := client.Begin()
		if err != nil {
			return err
		}
		txn.SetPessimistic(true)
		txn.SetEnableAsyncCommit(true)
		for range 10 {
			_, failure := txn.Get(ctx, t.key(random.IntN(rows)))
			err = errors.Join(err, failure)
		}
		for _, plan := range plans {
			from := random.IntN(rows - 100)
			_, failure := t.query(ctx, plan, from, from+100, txn.StartTS())
			err = errors.Join(err, failure)
		}
		for statement := range 3 {
			id, k := random.IntN(rows), random.IntN(rows)
			ts, failure := client.GetTimestamp(ctx)
			lock := kv.NewLockCtx(ts, kv.LockAlwaysWait, time.Now())
			lock.InitReturnValues(1)
			err = errors.Join(err, failure, txn.LockKeys(ctx, lock, t.key(id)), txn.Set(t.key(id), row(k, random)))
			if statement != 1 { // The second leaves the indexed column alone.
				err = errors.Join(err, txn.Delete(t.indexKey(id, id)), txn.Set(t.indexKey(k, id), []byte("0")))
			}
		}
		if err != nil {
			return errors.Join(err, txn.Rollback())
		}
		return txn.Commit(ctx)
	}
	v, err := loaded(e, func() (Values, error) { return closedLoop(ctx, 8, e.seconds, transaction) })
	if err == nil {
		v["cpu_us_per_transaction"] = v["cpu_us_per_op"]
	}
	return v, err
}
