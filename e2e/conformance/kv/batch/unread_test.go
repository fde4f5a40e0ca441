package batch

import (
	"strings"
	"testing"

	"e2e/conformance/internal/kvtest"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
)

// HTTP/2 has flow control per stream, so a stream that is not read must not stall the other calls of
// its connection.
func TestUnreadStreamLeavesItsConnectionUsable(t *testing.T) {
	s := kvtest.NewRaw(t)
	large, small := s.Key("large"), s.Key("small")
	s.MustRawPut(large, strings.Repeat("v", 256<<10))
	s.MustRawPut(small, "1")
	store, rc := s.At(large)
	stream, err := store.BatchCommands(t.Context()) // No deadline: the stream must outlast the call below.
	s.NoError(err)
	gets := &tikvpb.BatchCommandsRequest{}
	for id := range uint64(200) {
		gets.RequestIds = append(gets.RequestIds, id)
		gets.Requests = append(gets.Requests, &tikvpb.BatchCommandsRequest_Request{
			Cmd: &tikvpb.BatchCommandsRequest_Request_RawGet{RawGet: &kvrpcpb.RawGetRequest{Context: rc, Key: large}},
		})
	}
	s.NoError(stream.Send(gets))
	_, err = stream.Header() // The store has begun to answer.
	s.NoError(err)
	reply, err := store.RawGet(s.Context(), &kvrpcpb.RawGetRequest{Context: rc, Key: small})
	s.NoError(err)
	s.Equal("1", string(reply.Value))
}
