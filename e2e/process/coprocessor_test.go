package process

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/tipb/go-tipb"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"

	"e2e/process/cluster"
)

// Numbers of TiDB's protocol.
const (
	queryRequest, analyzeRequest   = 103, 104
	sqlBigInt, sqlDate, sqlVarchar = 8, 10, 15
	flagsOfSelect                  = 482
)

// textTable is an SQL table with one VARCHAR column.
type textTable struct {
	*gcCluster
	id uint64
}

var textColumns = []*tipb.ColumnInfo{{ColumnId: 1, Tp: sqlVarchar, Collation: -46}}

func (table textTable) key(row uint64) []byte {
	key := binary.BigEndian.AppendUint64([]byte("t"), table.id^1<<63)
	return binary.BigEndian.AppendUint64(append(key, "_r"...), row^1<<63)
}

// insert uses row format 1.
func (table textTable) insert(row uint64, text string) {
	table.put(string(binary.AppendVarint([]byte{8, 2, 2}, int64(len(text))))+text, string(table.key(row)))
}

// run returns the reply of each region. As TiDB does, it looks a region up again after a region error.
func (table textTable) run(kind int64, plan interface{ Marshal() ([]byte, error) }) (replies [][]byte) {
	data, err := plan.Marshal()
	table.NoError(err)
	from, end := table.key(0), table.key(1<<40)
	await(table.t, "every region to answer", func() bool {
		backoff := tikv.NewBackofferWithVars(table.t.Context(), 60_000, nil)
		place, err := table.client.GetRegionCache().LocateKey(backoff, from)
		table.NoError(err)
		to := place.EndKey
		if place.Contains(end) {
			to = end
		}
		request := &coprocessor.Request{Tp: kind, Data: data, StartTs: table.now(), Ranges: []*coprocessor.KeyRange{{Start: from, End: to}}}
		sent, err := table.client.SendReq(backoff, tikvrpc.NewRequest(tikvrpc.CmdCop, request), place.Region, cluster.HangGuard)
		table.NoError(err)
		if reply := sent.Resp.(*coprocessor.Response); reply.RegionError == nil {
			table.Empty(reply.OtherError)
			replies, from = append(replies, reply.Data), to
		}
		return bytes.Equal(from, end)
	})
	return replies
}

// query returns the datums of an expression over all rows.
func (table textTable) query(expr *tipb.Expr) (datums []byte) {
	plan := &tipb.DAGRequest{Flags: flagsOfSelect, OutputOffsets: []uint32{0}, Executors: []*tipb.Executor{
		{Tp: tipb.ExecType_TypeTableScan, TblScan: &tipb.TableScan{Columns: textColumns}},
		{Tp: tipb.ExecType_TypeProjection, Projection: &tipb.Projection{Exprs: []*tipb.Expr{expr}}},
	}}
	for _, data := range table.run(queryRequest, plan) {
		var reply tipb.SelectResponse
		table.NoError(reply.Unmarshal(data))
		table.Nil(reply.Error)
		for _, chunk := range reply.Chunks {
			datums = append(datums, chunk.RowsData...)
		}
	}
	return datums
}

var textColumnRef = &tipb.Expr{Tp: tipb.ExprType_ColumnRef, Val: binary.BigEndian.AppendUint64(nil, 1<<63)}

func sqlCall(signature tipb.ScalarFuncSig, result int32, arg *tipb.Expr) *tipb.Expr {
	return &tipb.Expr{Tp: tipb.ExprType_ScalarFunc, Sig: signature, FieldType: &tipb.FieldType{Tp: result}, Children: []*tipb.Expr{arg}}
}

func TestConfigOfSQLSessions(t *testing.T) {
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: "coprocessor.default-week-format = 3"})
	zero, newYear := textTable{g, 1}, textTable{g, 2}
	zero.insert(0, "0000-00-00")
	newYear.insert(0, "2021-01-01")
	date := sqlCall(tipb.ScalarFuncSig_CastStringAsTime, sqlDate, textColumnRef)
	isNull, week := sqlCall(tipb.ScalarFuncSig_TimeIsNull, sqlBigInt, date), sqlCall(tipb.ScalarFuncSig_WeekWithoutMode, sqlBigInt, date)
	number := func(n int64) []byte { return binary.AppendVarint([]byte{8}, n) }

	g.Equal(number(1), zero.query(isNull))
	g.Equal(number(53), newYear.query(week))
	wants(t, changeStoreConfig(t, g.c.Stores[0], `{"coprocessor.sql-mode":"","coprocessor.default-week-format":0}`), "200")
	g.Equal(number(0), zero.query(isNull))
	g.Equal(number(0), newYear.query(week))
}

func TestConfigWithRepliesSmallerThanRegions(t *testing.T) {
	const rows, rowBytes = 550, 256 << 10 // More than a quarter of 512 MiB.
	g := startGC(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: "memory-usage-limit = '512MiB'\n" + cluster.NoLoadSplit})
	analyzed, scanned := textTable{g, 1}, textTable{g, 2}
	for row := range uint64(rows) {
		analyzed.insert(row, strings.Repeat("x", rowBytes))
		scanned.insert(row, strings.Repeat("x", rowBytes))
	}
	analyze := func() (regions int) {
		all, sampled := 1.0, 0
		replies := analyzed.run(analyzeRequest, &tipb.AnalyzeReq{Tp: tipb.AnalyzeType_TypeFullSampling,
			ColReq: &tipb.AnalyzeColumnsReq{ColumnsInfo: textColumns, SketchSize: 100, SampleRate: &all}})
		for _, data := range replies {
			var reply tipb.AnalyzeColumnsResp
			g.NoError(reply.Unmarshal(data))
			sampled += len(reply.RowCollector.Samples)
		}
		g.Equal(rows, sampled)
		return len(replies)
	}

	wants(t, changeStoreConfig(t, g.c.Stores[0], `{"memory-usage-limit":"1GiB"}`), "200")
	g.Equal(1, analyze())
	wants(t, changeStoreConfig(t, g.c.Stores[0], `{"memory-usage-limit":"512MiB"}`), "200")
	g.Equal(2, analyze())
	g.Equal(rows*rowBytes, bytes.Count(scanned.query(textColumnRef), []byte("x")))
}
