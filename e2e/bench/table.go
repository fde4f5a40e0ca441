package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/tipb/go-tipb"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
)

// MySQL's type codes.
const (
	typeInt      = 3
	typeBigint   = 8
	typeDate     = 10
	typeVarchar  = 15
	typeDecimal  = 246
	typeChar     = 254
	utf8mb4Bin   = -46
	binaryString = -63
)

// table stores and queries rows as TiDB does, without TiDB.  Its first column is the primary key.
type table struct {
	client  *txnkv.Client
	id      int64
	columns []*tipb.FieldType
}

func fieldType(code, length, scale int32) *tipb.FieldType {
	if code == typeVarchar || code == typeChar {
		return &tipb.FieldType{Tp: code, Flen: length, Collate: utf8mb4Bin, Charset: "utf8mb4"}
	}
	return &tipb.FieldType{Tp: code, Flen: length, Decimal: scale, Collate: binaryString, Charset: "binary"}
}

func appendComparable(to []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(to, uint64(n)^1<<63)
}

func (t *table) key(id int) []byte {
	return appendComparable(append(appendComparable([]byte("t"), t.id), "_r"...), int64(id))
}

// indexKey is that of a non-unique index on one integer.
func (t *table) indexKey(value, id int) []byte {
	key := appendComparable(append(appendComparable([]byte("t"), t.id), "_i"...), 1)
	return appendComparable(append(appendComparable(append(key, 3), int64(value)), 3), int64(id))
}

// encodeRow uses row format 2.  The cells are those of the columns after the primary key.
func encodeRow(cells ...[]byte) []byte {
	row := []byte{128, 0, byte(len(cells)), 0, 0, 0}
	for i := range cells {
		row = append(row, byte(i+2))
	}
	var data []byte
	for _, cell := range cells {
		data = append(data, cell...)
		row = binary.LittleEndian.AppendUint16(row, uint16(len(data)))
	}
	return append(row, data...)
}

func packedDate(day time.Time) uint64 {
	return uint64((day.Year()*13+int(day.Month()))<<5|day.Day()) << 41
}

// load commits rows in transactions of 8,192, in two phases, so the deleted locks are left behind.
func (t *table) load(ctx context.Context, rows int, row func(id int) []byte) error {
	for first := 0; first < rows; first += 8192 {
		txn, err := t.client.Begin()
		if err != nil {
			return err
		}
		for id := first; id < min(rows, first+8192); id++ {
			err = errors.Join(err, txn.Set(t.key(id), row(id)))
		}
		if err := errors.Join(err, txn.Commit(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// plan scans the given columns, which expressions then refer to by their position in that list.
func (t *table) plan(columns []int, outputs int, executors ...*tipb.Executor) []byte {
	scan := &tipb.TableScan{TableId: t.id}
	for _, i := range columns {
		c := t.columns[i]
		scan.Columns = append(scan.Columns, &tipb.ColumnInfo{ColumnId: int64(i + 1), Tp: c.Tp, Collation: c.Collate,
			ColumnLen: c.Flen, Decimal: c.Decimal, PkHandle: i == 0})
	}
	summaries := true
	plan := &tipb.DAGRequest{Executors: append([]*tipb.Executor{{TblScan: scan}}, executors...), Flags: 482,
		EncodeType: tipb.EncodeType_TypeChunk, CollectExecutionSummaries: &summaries, TimeZoneName: "UTC"}
	for i := range outputs {
		plan.OutputOffsets = append(plan.OutputOffsets, uint32(i))
	}
	data, _ := plan.Marshal() // Nothing in it can fail to encode.
	return data
}

// query runs a plan on rows [from, to), which one region holds, and returns how many rows it read.
func (t *table) query(ctx context.Context, plan []byte, from, to int, ts uint64) (int, error) {
	backoff := tikv.NewBackofferWithVars(ctx, 20_000, nil)
	var resolved []uint64
	for {
		region, err := t.client.GetRegionCache().LocateKey(backoff, t.key(from))
		if err != nil {
			return 0, err
		}
		request := tikvrpc.NewRequest(tikvrpc.CmdCop, &coprocessor.Request{Tp: 103, Data: plan, StartTs: ts, PagingSize: 128,
			Ranges: []*coprocessor.KeyRange{{Start: t.key(from), End: t.key(to)}}})
		request.ResolvedLocks = resolved
		response, err := t.client.SendReq(backoff, request, region.Region, time.Minute)
		if err != nil {
			return 0, err
		}
		reply := response.Resp.(*coprocessor.Response)
		if reply.Locked != nil {
			wait, pushed, _, err := t.client.GetLockResolver().ResolveLocksForRead(backoff, ts, []*txnkv.Lock{txnkv.NewLock(reply.Locked)}, true)
			if err != nil {
				return 0, err
			}
			resolved = append(resolved, pushed...)
			time.Sleep(time.Duration(min(wait, 2)) * time.Millisecond)
			continue
		}
		if reply.RegionError != nil {
			if err := backoff.Backoff(tikv.BoRegionMiss(), errors.New(reply.RegionError.String())); err != nil {
				return 0, err
			}
			continue
		}
		var result tipb.SelectResponse
		if err := result.Unmarshal(reply.Data); err != nil || reply.OtherError != "" || result.Error != nil {
			return 0, fmt.Errorf("the query failed: %v %s %v", err, reply.OtherError, result.Error)
		}
		return int(reply.ExecDetailsV2.GetScanDetailV2().GetProcessedVersions()), nil
	}
}

func columnRef(position int, ft *tipb.FieldType) *tipb.Expr {
	return &tipb.Expr{Tp: tipb.ExprType_ColumnRef, Val: appendComparable(nil, int64(position)), FieldType: ft}
}

func intLiteral(n int64) *tipb.Expr {
	return &tipb.Expr{Tp: tipb.ExprType_Int64, Val: appendComparable(nil, n), FieldType: fieldType(typeBigint, 20, 0)}
}

func function(sig tipb.ScalarFuncSig, ft *tipb.FieldType, args ...*tipb.Expr) *tipb.Expr {
	return &tipb.Expr{Tp: tipb.ExprType_ScalarFunc, Sig: sig, FieldType: ft, Children: args}
}

func aggregate(kind tipb.ExprType, ft *tipb.FieldType, arg *tipb.Expr) *tipb.Expr {
	return &tipb.Expr{Tp: kind, FieldType: ft, Children: []*tipb.Expr{arg}}
}

func where(conditions ...*tipb.Expr) *tipb.Executor {
	return &tipb.Executor{Tp: tipb.ExecType_TypeSelection, Selection: &tipb.Selection{Conditions: conditions}}
}

func groupBy(keys []*tipb.Expr, functions ...*tipb.Expr) *tipb.Executor {
	kind := tipb.ExecType_TypeAggregation
	if len(keys) == 0 {
		kind = tipb.ExecType_TypeStreamAgg
	}
	return &tipb.Executor{Tp: kind, Aggregation: &tipb.Aggregation{GroupBy: keys, AggFunc: functions}}
}
