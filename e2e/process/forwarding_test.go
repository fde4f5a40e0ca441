package process

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/network"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/txnkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
)

// TestForwarding: client-go with EnableForwarding reads and writes, under TLS, while it cannot reach
// the leader's store.
func TestForwarding(t *testing.T) {
	certificates, err := cluster.NewTLS(t.TempDir(), "tikv-member")
	succeed(t, err)
	certificates.AllowedCN, certificates.MemberCN = "app", "tikv-member"
	app := tlsCaller{ca: certificates.CA}
	app.cert, app.key, err = certificates.Sign("app")
	succeed(t, err)
	wire := network.New(1)
	t.Cleanup(wire.Close)
	c := startWith(t, cluster.Options{PDs: 1, Stores: 3, TLS: certificates, Network: wire,
		PDConfig: "schedule.leader-schedule-limit = 0"})
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	leader, proxy := c.Stores[0], c.Stores[1]
	succeed(t, c.LeadAll(ctx, leader))
	wire.Set(network.Client, leader.Name, network.Rule{Cut: true})
	defer config.UpdateGlobal(func(conf *config.Config) {
		conf.EnableForwarding = true
		conf.Security = config.NewSecurity(app.ca, app.cert, app.key, nil)
	})()

	// Put travels in BatchCommands, and CompareAndSwap is a unary call.
	raw := app.rawClient(t, c).SetAtomicForCAS(true)
	succeed(t, cluster.Poll(ctx, "a forwarded put", func() error { return raw.Put(ctx, []byte("raw"), []byte("old")) }))
	_, _, err = raw.CompareAndSwap(ctx, []byte("raw"), []byte("old"), []byte("new"))
	succeed(t, err)
	value, err := raw.Get(ctx, []byte("raw"))
	succeed(t, err)
	wants(t, string(value), "new")

	client, err := txnkv.NewClient([]string{c.PDAddrs()})
	succeed(t, err)
	defer client.Close()
	succeed(t, cluster.Poll(ctx, "a forwarded commit", func() error {
		txn, err := client.Begin()
		succeed(t, err)
		succeed(t, txn.Set([]byte("txn"), []byte("committed")))
		return txn.Commit(ctx)
	}))
	txn, err := client.Begin()
	succeed(t, err)
	entry, err := txn.Get(ctx, []byte("txn"))
	succeed(t, err)
	wants(t, string(entry.Value), "committed")

	checkForwardingRefusals(t, tlsCaller{certificates.CA, certificates.Cert, certificates.Key}, proxy, leader)
	// One of these has forwarded streams open.
	for _, store := range c.Stores[1:] {
		succeed(t, store.Stop(time.Minute))
	}
}

func checkForwardingRefusals(t *testing.T, who tlsCaller, proxy, target *cluster.Process) {
	conn, err := grpc.NewClient(proxy.Addrs[0], grpc.WithTransportCredentials(credentials.NewTLS(who.transport().TLSClientConfig)))
	succeed(t, err)
	defer conn.Close()
	forward := func(method, host string) error {
		ctx := metadata.AppendToOutgoingContext(testContext(t), "tikv-forwarded-host", host)
		return conn.Invoke(ctx, "/tikvpb.Tikv/"+method, &kvrpcpb.RawGetRequest{}, &kvrpcpb.RawGetResponse{})
	}
	succeed(t, forward("RawGet", target.Addrs[0]))
	for _, method := range []string{"Raft", "BatchRaft", "Snapshot", "CheckLeader"} {
		wants(t, fmt.Sprint(forward(method, target.Addrs[0])), "PermissionDenied", "cannot be forwarded")
	}

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	succeed(t, err)
	defer listener.Close()
	var dialed atomic.Bool
	go func() {
		if accepted, err := listener.Accept(); err == nil {
			dialed.Store(true)
			accepted.Close()
		}
	}()
	for _, method := range []string{"RawGet", "BatchCommands"} {
		wants(t, fmt.Sprint(forward(method, listener.Addr().String())), "not the address of a store")
	}
	if dialed.Load() {
		t.Error("the store connected to an address that PD does not know")
	}
}
