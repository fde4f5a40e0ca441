// Package upstream makes one of our clusters look like the original TiKV and PD to a client.  It hides our
// extensions, and is strict where TiKV 8e964719 was seen to be stricter than our store.
package upstream

import (
	"context"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"e2e/process/cluster"
)

// Options describe the original cluster.
type Options struct {
	API kvrpcpb.APIVersion
	// Missing lists gRPC methods that the servers lack, without their service.
	Missing []string
	// OtherUser: the stores can write only to folders that everybody can write to.
	OtherUser bool
	// FatalKey, if set, kills each store that backs up this transactional key.
	FatalKey []byte
}

// Proxy stands before every port of a cluster until the test ends.  A request that would crash the
// original, or that it would misread, fails the test.
type Proxy struct {
	t        *testing.T
	cluster  *cluster.Cluster
	options  Options
	disguise *strings.Replacer // for PD's answers; keeps lengths, so it works on encoded messages
}

// Start needs a cluster without TLS.  Its servers and other clients go on talking to each other directly.
func Start(t *testing.T, c *cluster.Cluster, options Options) *Proxy {
	p := &Proxy{t: t, cluster: c, options: options}
	servers := slices.Concat(c.PDs, c.Stores)
	replacements := []string{"format-", "8e96471"} // Our stores' git hash gives them away.
	for _, server := range servers {
		for _, address := range server.Addrs {
			front, err := cluster.FreeAddr()
			if err != nil || len(front) != len(address) {
				t.Fatalf("%q cannot stand for %q: %v", front, address, err)
			}
			replacements = append(replacements, address, front)
		}
	}
	p.disguise = strings.NewReplacer(replacements...)
	for _, server := range servers {
		for _, address := range server.Addrs {
			if err := p.serve(server, address); err != nil {
				t.Fatal(err)
			}
		}
	}
	return p
}

// PDAddrs are the addresses for a client that is to see the original.
func (p *Proxy) PDAddrs() string { return p.disguise.Replace(p.cluster.PDAddrs()) }

// port forwards gRPC and HTTP to one address of a server.
type port struct {
	*Proxy
	server *cluster.Process
	conn   *grpc.ClientConn
	front  *http.Server
	calls  *grpc.Server
	pages  http.Handler
}

func (p *Proxy) serve(server *cluster.Process, address string) error {
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(frameCodec{}), grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return err
	}
	p.t.Cleanup(func() { conn.Close() })
	listener, err := net.Listen("tcp", p.disguise.Replace(address))
	if err != nil {
		return err
	}
	o := &port{Proxy: p, server: server, conn: conn, pages: httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})}
	o.calls = grpc.NewServer(grpc.ForceServerCodec(frameCodec{}), grpc.UnknownServiceHandler(o.forward))
	o.front = &http.Server{Handler: o, Protocols: new(http.Protocols)}
	o.front.Protocols.SetHTTP1(true)
	o.front.Protocols.SetUnencryptedHTTP2(true)
	go o.front.Serve(listener)
	p.t.Cleanup(func() { o.front.Close() })
	return nil
}

func (o *port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc"):
		o.calls.ServeHTTP(w, r)
	case ownRoutes.MatchString(r.URL.Path):
		http.NotFound(w, r)
	default:
		o.pages.ServeHTTP(w, r)
	}
}

// forward drops the call's metadata, which is where our additions to the protocol are.
func (o *port) forward(_ any, client grpc.ServerStream) error {
	fullMethod, _ := grpc.MethodFromServerStream(client)
	method := path.Base(fullMethod)
	if slices.Contains(o.options.Missing, method) {
		return status.Error(codes.Unimplemented, "unknown method "+method)
	}
	var first []byte
	if err := client.RecvMsg(&first); err != nil {
		return err
	}
	if refusal := o.refusal(method, first); refusal != nil {
		return client.SendMsg(&refusal)
	}
	ctx, cancel := context.WithCancel(client.Context())
	defer cancel()
	server, err := o.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, fullMethod)
	if err != nil {
		return err
	}
	go func() {
		defer server.CloseSend()
		for request := first; ; {
			o.checkScans(method, request)
			if server.SendMsg(&request) != nil || client.RecvMsg(&request) != nil {
				return
			}
		}
	}()
	for {
		var response []byte
		if err := server.RecvMsg(&response); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if o.isFatal(method, first, response) {
			o.server.Kill()
			return o.front.Close()
		}
		response = o.rewrite(method, response)
		if err := client.SendMsg(&response); err != nil {
			return err
		}
	}
}

// frameCodec leaves messages encoded, so that unknown fields pass too.
type frameCodec struct{}

func (frameCodec) Name() string                  { return "proto" }
func (frameCodec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }
func (frameCodec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = slices.Clone(data)
	return nil
}
