package overload

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
)

// Numbers of fields.
const (
	commandsField = 1  // Of both messages of BatchCommands: requests, or responses.
	idsField      = 2  // Of both.
	rawGetField   = 13 // Of a response.
	valueField    = 3  // Of a RawGetResponse.
)

// stream is one BatchCommands stream on a connection of its own.  It works on bytes and keeps book of
// messages, not of requests: generated code and a map cost more than the store's answer to a get, and
// the loader has to offer four times as many.
type stream struct {
	deck   *deck
	client grpc.ClientStream
	conn   *grpc.ClientConn
	broken atomic.Bool

	mu     sync.Mutex
	nextID uint64
	sent   []batch // By id, from the oldest that is still waited for.
}

// batch is the requests of one message, whose ids follow each other.
type batch struct {
	firstID uint64
	open    int
	due     time.Time
	tally   *tally
}

// wireCodec sends and receives *[]byte; what is received takes the room of what was there.
type wireCodec struct{}

func (wireCodec) Name() string { return "proto" }

func (wireCodec) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(*v.(*[]byte))}, nil
}

func (wireCodec) Unmarshal(data mem.BufferSlice, v any) error {
	into := v.(*[]byte)
	*into = slices.Grow((*into)[:0], data.Len())[:data.Len()]
	data.CopyTo(*into)
	return nil
}

func openStream(ctx context.Context, address string) (*stream, error) {
	conn, err := dial(address)
	if err != nil {
		return nil, err
	}
	client, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true},
		"/tikvpb.Tikv/BatchCommands", grpc.ForceCodecV2(wireCodec{}))
	if err != nil {
		return nil, err
	}
	s := &stream{client: client, conn: conn}
	go s.receive()
	return s, nil
}

func (s *stream) send(t *tally, due time.Time, n int) {
	s.expire()
	const most = 128 // As client-go batches.
	for ; n > 0; n -= most {
		m := min(n, most)
		if !s.broken.Load() {
			message := s.compose(t, due, m)
			if s.client.SendMsg(&message) == nil {
				continue
			}
			s.broken.Store(true)
		}
		t.answer(due, m, "the stream broke")
	}
}

// compose makes a message of n requests, which are waited for from now on.
func (s *stream) compose(t *tally, due time.Time, n int) []byte {
	s.mu.Lock()
	first := s.nextID + 1
	s.nextID += uint64(n)
	s.sent = append(s.sent, batch{first, n, due, t})
	s.mu.Unlock()
	parts := make([][]byte, 0, n+1)
	ids := make([]byte, 0, 5*n)
	for i := range n {
		parts = append(parts, s.deck.wire[s.deck.turn()])
		ids = protowire.AppendVarint(ids, first+uint64(i))
	}
	parts = append(parts, protowire.AppendBytes(protowire.AppendTag(nil, idsField, protowire.BytesType), ids))
	return bytes.Join(parts, nil)
}

// expire gives up on what is older than a user waits.
func (s *stream) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.sent) > 0 && (s.sent[0].open == 0 || time.Since(s.sent[0].due) >= patience) {
		if b := s.sent[0]; b.open > 0 {
			b.tally.answer(b.due, b.open, "no answer in time")
		}
		s.sent = s.sent[1:]
	}
}

// waits tells whether any request has no answer yet.
func (s *stream) waits() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.sent, func(b batch) bool { return b.open > 0 })
}

func (s *stream) receive() {
	var message []byte
	for {
		err := s.client.RecvMsg(&message)
		if err == nil {
			err = s.take(message)
		}
		if err != nil {
			s.broken.Store(true)
			if err != io.EOF && status.Code(err) != codes.Canceled {
				fmt.Println("  a stream broke:", err)
			}
			return
		}
	}
}

// take tells the tallies of the answers in a message; neighbours of one batch and one fate together.
func (s *stream) take(message []byte) error {
	failures, ids, err := outcomes(message)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, n := 0, 1; i < len(ids); i, n = i+n, 1 {
		after := sort.Search(len(s.sent), func(b int) bool { return s.sent[b].firstID > ids[i] })
		if after == 0 {
			continue // Given up.
		}
		end := s.nextID + 1
		if after < len(s.sent) {
			end = s.sent[after].firstID
		}
		b := &s.sent[after-1]
		for i+n < len(ids) && ids[i+n] >= b.firstID && ids[i+n] < end && failures[i+n] == failures[i] {
			n++
		}
		if b.open -= n; b.open < 0 || ids[i] >= end {
			return fmt.Errorf("more answers than requests, about id %d", ids[i])
		}
		b.tally.answer(b.due, n, failures[i])
	}
	return nil
}

// outcomes reads a BatchCommandsResponse: for each id its failure, "" for none.
func outcomes(message []byte) (failures []string, ids []uint64, err error) {
	var last []byte // Refusals are all alike.
	for len(message) > 0 {
		number, content, size := field(message)
		if size < 0 {
			return nil, nil, protowire.ParseError(size)
		}
		message = message[size:]
		switch {
		case number == idsField:
			for id, n := protowire.ConsumeVarint(content); n > 0; id, n = protowire.ConsumeVarint(content) {
				ids, content = append(ids, id), content[n:]
			}
		case number != commandsField:
		case last != nil && bytes.Equal(content, last):
			failures = append(failures, failures[len(failures)-1])
		default:
			failures, last = append(failures, failureIn(content)), content
		}
	}
	if len(failures) != len(ids) {
		return nil, nil, fmt.Errorf("%d answers for %d ids", len(failures), len(ids))
	}
	return failures, ids, nil
}

func failureIn(encoded []byte) string {
	if number, get, _ := field(encoded); number == rawGetField {
		if number, _, size := field(get); number == valueField && size == len(get) {
			return "" // A value and nothing else.
		}
	}
	var r response
	if err := r.Unmarshal(encoded); err != nil {
		return err.Error()
	}
	return failureOf(&r)
}

// field is the first one of a message, with its content if that is bytes; size < 0: there is none.
func field(message []byte) (number protowire.Number, content []byte, size int) {
	number, kind, size := protowire.ConsumeField(message)
	if size > 0 && kind == protowire.BytesType {
		content, _ = protowire.ConsumeBytes(message[protowire.SizeTag(number):])
	}
	return number, content, size
}
