package cluster

import (
	"context"

	"github.com/pingcap/kvproto/pkg/debugpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// Compact flushes and compacts one column family of a store without TLS, and waits for the end.
func (p *Process) Compact(ctx context.Context, family string) error {
	conn, err := grpc.NewClient(p.Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = debugpb.NewDebugClient(conn).Compact(ctx, &debugpb.CompactRequest{Db: debugpb.DB_KV, Cf: family})
	return err
}
