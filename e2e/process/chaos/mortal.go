package main

import (
	"context"
	"math/rand"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
)

// mortalClient is a client-go client that can die in the middle of a commit.  To the stores that looks like
// a killed process: no further commit, rollback or heartbeat arrives.
type mortalClient struct {
	*txnkv.Client
	life *lifeline
}

func newMortalClient(pdAddrs string, record *recorder) (*mortalClient, error) {
	client, err := txnkv.NewClient(strings.Split(pdAddrs, ","))
	if err != nil {
		return nil, err
	}
	life := &lifeline{Client: &witness{Client: client.GetTiKVClient(), record: record}}
	client.SetTiKVClient(life)
	return &mortalClient{client, life}, nil
}

// lifeline carries a client's requests to the stores until it dies.
type lifeline struct {
	tikv.Client
	doomed atomic.Bool // Each request of a commit may now be the last.
	dead   atomic.Bool
}

func (l *lifeline) SendRequest(ctx context.Context, addr string, request *tikvrpc.Request, timeout time.Duration) (*tikvrpc.Response, error) {
	commits := request.Type == tikvrpc.CmdPrewrite || request.Type == tikvrpc.CmdCommit || request.Type == tikvrpc.CmdFlush
	mayDie := func() bool {
		if commits && l.doomed.Load() && rand.Intn(5) == 0 {
			l.dead.Store(true)
		}
		return l.dead.Load()
	}
	if mayDie() {
		return nil, context.Canceled // client-go does not retry this one.
	}
	reply, err := l.Client.SendRequest(ctx, addr, request, timeout)
	if mayDie() {
		return nil, context.Canceled
	}
	return reply, err
}
