package feed

import (
	"math"
	"testing"

	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/tikv"
)

func put(key, old, value string, commitTS uint64) *Row {
	return &Row{Type: cdcpb.Event_COMMITTED, OpType: cdcpb.Event_Row_PUT, Key: []byte(key), OldValue: []byte(old), Value: []byte(value),
		StartTs: 1, CommitTs: commitTS}
}

func TestEachRuleStopsTheConsumer(t *testing.T) {
	type message = *cdcpb.ChangeDataEvent
	rows := func(rows ...*Row) message {
		entries := &cdcpb.Event_Entries_{Entries: &cdcpb.Event_Entries{Entries: rows}}
		return &cdcpb.ChangeDataEvent{Events: []*cdcpb.Event{{RegionId: 1, RequestId: requestID, Event: entries}}}
	}
	failure := func(e *cdcpb.Error) message {
		return &cdcpb.ChangeDataEvent{Events: []*cdcpb.Event{{RegionId: 1, RequestId: requestID, Event: &cdcpb.Event_Error{Error: e}}}}
	}
	resolved := func(ts uint64) message {
		return &cdcpb.ChangeDataEvent{ResolvedTs: &cdcpb.ResolvedTs{Regions: []uint64{1}, RequestId: requestID, Ts: ts}}
	}
	initialized := rows(&Row{Type: cdcpb.Event_INITIALIZED})
	for text, messages := range map[string][]message{
		"follows the resolved timestamp 10": {rows(put("a", "", "1", 11)), rows(put("a", "", "1", 10))},
		"follows the resolved timestamp 20": {initialized, resolved(20), rows(put("a", "", "1", 20))},
		"before INITIALIZED":                {resolved(20)},
		"falls from 20 to 19":               {initialized, resolved(20), resolved(20), resolved(19)},
		"one INITIALIZED":                   {initialized, initialized},
		"outside the subscription":          {rows(put("b", "", "1", 11))},
		"has no subscription":               {failure(&cdcpb.Error{Congested: &cdcpb.Congested{}}), initialized},
		"duplicate_request":                 {failure(&cdcpb.Error{DuplicateRequest: &cdcpb.DuplicateRequest{}})},
	} {
		c := &Consumer{codec: tikv.NewCodecV1(tikv.ModeTxn), locatingTS: math.MaxUint64, counts: Counts{Retried: map[string]int{}}}
		start, end := c.codec.EncodeRegionRange([]byte("a"), []byte("b"))
		s := &stream{subscriptions: map[uint64]*subscription{1: {span: span{string(start), string(end), 10}}}}
		for _, allowed := range messages[:len(messages)-1] {
			require.NoError(t, c.handle(s, allowed), text)
		}
		require.ErrorContains(t, c.handle(s, messages[len(messages)-1]), text)
	}
}

func TestTheReplayFindsLostRows(t *testing.T) {
	r := replica{}
	require.NoError(t, r.apply([]*Row{put("a", "1", "2", 20), put("a", "", "1", 10)}))
	require.NoError(t, r.compare(replica{"a": []byte("2")}))
	require.ErrorContains(t, r.compare(replica{"a": []byte("2"), "b": []byte("1")}), `"b" is ""`)
	require.ErrorContains(t, r.compare(replica{}), `"a" is "2"`)
	require.ErrorContains(t, r.apply([]*Row{put("a", "3", "4", 40)}), "old value")
}

func TestTheWatchCheckerFindsRepeatedAndUnorderedRows(t *testing.T) {
	k := &WatchChecker{replayed: replica{}, last: &Row{}}
	require.NoError(t, k.onRow(put("b", "", "1", 20)))
	require.ErrorContains(t, k.onRow(put("b", "", "1", 20)), "follows")
	require.ErrorContains(t, k.onRow(put("c", "", "1", 19)), "follows")
	require.ErrorContains(t, k.onRow(put("b", "2", "3", 30)), "old value")
}
