// Package relay passes gRPC calls on to a store and shows the coprocessor calls among them.
package relay

import (
	"context"
	"errors"
	"io"
	"math"
	"net"
	"strings"
	"sync"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

// Exchange is a coprocessor request with its reply.
type Exchange struct {
	Request  *coprocessor.Request
	Response *coprocessor.Response
}

// Relay is a running relay.  Thread-safe.
type Relay struct {
	Addr   string
	server *grpc.Server
	store  *grpc.ClientConn

	mu      sync.Mutex
	watched map[uint64][]Exchange // By SQL connection; guarded by mu.
}

// Start listens on addr.  The store need not run yet.
func Start(addr, store string) (*Relay, error) {
	conn, err := grpc.NewClient("passthrough:///"+store, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(frameCodec{}), grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		conn.Close()
		return nil, err
	}
	r := &Relay{Addr: addr, store: conn, watched: map[uint64][]Exchange{}}
	r.server = grpc.NewServer(grpc.ForceServerCodec(frameCodec{}), grpc.UnknownServiceHandler(r.forward),
		grpc.MaxRecvMsgSize(math.MaxInt32))
	go r.server.Serve(listener)
	return r, nil
}

// Stop closes all connections.
func (r *Relay) Stop() {
	r.server.Stop()
	r.store.Close()
}

// Take returns the exchanges of a SQL connection since the last call.  The first call starts to
// collect them.  An exchange is here before TiDB sees its reply.
func (r *Relay) Take(connection uint64) []Exchange {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := r.watched[connection]
	r.watched[connection] = nil
	return taken
}

func (r *Relay) record(e Exchange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if list, ok := r.watched[e.Request.ConnectionId]; ok {
		r.watched[e.Request.ConnectionId] = append(list, e)
	}
}

func (r *Relay) forward(_ any, client grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(client)
	headers, _ := metadata.FromIncomingContext(client.Context())
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(client.Context(), headers))
	defer cancel()
	store, err := r.store.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	c := &call{relay: r, method: method[strings.LastIndex(method, "/")+1:]}
	go func() {
		defer store.CloseSend()
		for {
			var frame []byte
			if client.RecvMsg(&frame) != nil {
				return
			}
			c.onRequest(frame)
			if store.SendMsg(&frame) != nil {
				return
			}
		}
	}()
	for {
		var frame []byte
		if err := store.RecvMsg(&frame); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		c.onResponse(frame)
		if err := client.SendMsg(&frame); err != nil {
			return err
		}
	}
}

// call pairs the coprocessor requests and replies of one gRPC call.
type call struct {
	relay   *Relay
	method  string
	pending sync.Map // Request id (0 in a unary call) to *coprocessor.Request.
}

func (c *call) onRequest(frame []byte) {
	switch c.method {
	case "Coprocessor":
		if request := new(coprocessor.Request); request.Unmarshal(frame) == nil {
			c.pending.Store(uint64(0), request)
		}
	case "BatchCommands":
		if batch := new(tikvpb.BatchCommandsRequest); batch.Unmarshal(frame) == nil {
			for i, request := range batch.Requests {
				if request.GetCoprocessor() != nil {
					c.pending.Store(batch.RequestIds[i], request.GetCoprocessor())
				}
			}
		}
	}
}

func (c *call) onResponse(frame []byte) {
	switch c.method {
	case "Coprocessor":
		if response := new(coprocessor.Response); response.Unmarshal(frame) == nil {
			c.finish(0, response)
		}
	case "BatchCommands":
		if batch := new(tikvpb.BatchCommandsResponse); batch.Unmarshal(frame) == nil {
			for i, response := range batch.Responses {
				c.finish(batch.RequestIds[i], response.GetCoprocessor())
			}
		}
	}
}

func (c *call) finish(id uint64, response *coprocessor.Response) {
	if request, ok := c.pending.LoadAndDelete(id); ok && response != nil {
		c.relay.record(Exchange{request.(*coprocessor.Request), response})
	}
}

// frameCodec leaves messages as the bytes that they are, so that unknown fields pass too.
type frameCodec struct{}

func (frameCodec) Name() string                  { return "proto" }
func (frameCodec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }
func (frameCodec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = append([]byte(nil), data...)
	return nil
}
