package interop

import (
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
)

// startSidecar adds TLS for the Python client, which has none. It gives each server a plain-text port that relays
// calls under the certificate, and returns PD's.
func startSidecar(t *testing.T, c *cluster.Cluster, who cluster.Identity) string {
	var addresses []string // Each server's, followed by its relay's.
	for _, p := range slices.Concat(c.PDs, c.Stores) {
		front, err := cluster.FreeAddr()
		require.NoError(t, err)
		require.Len(t, front, len(p.Addrs[0]), "addresses are replaced within encoded messages")
		addresses = append(addresses, p.Addrs[0], front)
	}
	for pair := range slices.Chunk(addresses, 2) {
		conn, err := who.Dial(pair[0])
		require.NoError(t, err)
		listener, err := net.Listen("tcp", pair[1])
		require.NoError(t, err)
		server := grpc.NewServer(grpc.UnknownServiceHandler(relay{conn, strings.NewReplacer(addresses...)}.serve))
		go server.Serve(listener)
		t.Cleanup(func() { server.Stop(); conn.Close() })
	}
	return addresses[1]
}

// relay passes on messages, as the unknown fields of an empty one, and statuses. It changes only the servers'
// addresses in replies, so that the client keeps to the sidecar.
type relay struct {
	conn      *grpc.ClientConn
	addresses *strings.Replacer
}

func (r relay) serve(_ any, client grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(client)
	server, err := r.conn.NewStream(client.Context(), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true},
		method, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	go func() {
		defer server.CloseSend()
		for {
			if request := new(emptypb.Empty); client.RecvMsg(request) != nil || server.SendMsg(request) != nil {
				return
			}
		}
	}()
	for err == nil {
		reply := new(emptypb.Empty)
		if err = server.RecvMsg(reply); err == nil {
			fields := reply.ProtoReflect()
			fields.SetUnknown([]byte(r.addresses.Replace(string(fields.GetUnknown()))))
			err = client.SendMsg(reply)
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}
