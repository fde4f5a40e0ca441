package cluster

import (
	"context"

	"github.com/tikv/client-go/v2/oracle"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A TimestampSource is PD's Go client.
type TimestampSource interface {
	GetTS(ctx context.Context) (physical, logical int64, err error)
}

// Timestamp asks again if the client has cancelled its own request.  A new client may open two
// streams at once, and then closes the first.
func Timestamp(ctx context.Context, client TimestampSource) (uint64, error) {
	for {
		physical, logical, err := client.GetTS(ctx)
		if status.Code(err) != codes.Canceled || ctx.Err() != nil {
			return oracle.ComposeTS(physical, logical), err
		}
	}
}
