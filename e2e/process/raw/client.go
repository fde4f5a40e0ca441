// Package raw is a raw client that sends every request once.
//
// What clients of TiKV do to be helpful, sending a request again after its answer was lost, makes one
// call of theirs happen twice, at times of its own choosing; no history of such calls can be checked
// strictly.  Here a call either happened, or did not, or its outcome is unknown, and the caller learns
// which.  Only what certainly did not happen is tried again.
package raw

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pingcap/kvproto/pkg/errorpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/metapb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/tikv/client-go/v2/config"
	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/opt"
	"github.com/tikv/pd/client/pkg/caller"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
)

// alive finds out about connections whose other end is gone without a word.
var alive = grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second,
	PermitWithoutStream: true})

// Client is safe for concurrent use.
type Client struct {
	pd      pd.Client
	attempt time.Duration
	observe func(kind string)

	mu      sync.Mutex
	regions []*region // By start key.
	stores  map[uint64]*grpc.ClientConn
	shunned map[uint64]time.Time // Stores that did not answer, and until when other replicas are preferred.
}

type region struct {
	meta   *metapb.Region
	leader *metapb.Peer
}

func (r *region) holds(key []byte) bool {
	return bytes.Compare(key, r.meta.StartKey) >= 0 &&
		(len(r.meta.EndKey) == 0 || bytes.Compare(key, r.meta.EndKey) < 0)
}

// New connects to PD.  An attempt at a store waits for an answer so long; observe is told the kind of
// every error met on the way, those that a retry got over included.
func New(pdAddrs string, attempt time.Duration, observe func(kind string)) (*Client, error) {
	security := config.GetGlobalConfig().Security // Only the client of PD speaks TLS.
	client, err := pd.NewClient(caller.TestComponent, strings.Split(pdAddrs, ","),
		pd.SecurityOption{CAPath: security.ClusterSSLCA, CertPath: security.ClusterSSLCert, KeyPath: security.ClusterSSLKey},
		opt.WithMaxErrorRetry(10), opt.WithGRPCDialOptions(alive))
	if err != nil {
		return nil, err
	}
	return &Client{pd: client, attempt: attempt, observe: observe, stores: map[uint64]*grpc.ClientConn{},
		shunned: map[uint64]time.Time{}}, nil
}

// PD is the client of PD that belongs to it.
func (c *Client) PD() pd.Client { return c.pd }

// Close ends all connections.
func (c *Client) Close() {
	c.pd.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.stores {
		conn.Close()
	}
}

// Unknown is the error of a call that may have happened, or may happen yet.
type Unknown struct{ Cause error }

func (u Unknown) Error() string { return "unknown outcome: " + u.Cause.Error() }

// IsUnknown tells whether the call that ended so may have happened.
func IsUnknown(err error) bool { return errors.As(err, &Unknown{}) }

// locate returns the region that holds key, or for backward scans the one that ends at or after it.
func (c *Client) locate(ctx context.Context, key []byte) (*region, error) {
	c.mu.Lock()
	at, _ := slices.BinarySearchFunc(c.regions, key, func(r *region, key []byte) int {
		if bytes.Compare(r.meta.StartKey, key) <= 0 {
			return -1
		}
		return 1
	})
	if at > 0 && c.regions[at-1].holds(key) {
		defer c.mu.Unlock()
		return c.regions[at-1], nil
	}
	c.mu.Unlock()
	asked, cancel := context.WithTimeout(ctx, c.attempt)
	defer cancel()
	found, err := c.pd.GetRegion(asked, key)
	if err != nil {
		return nil, err
	}
	if found == nil || found.Meta == nil || len(found.Meta.Peers) == 0 {
		return nil, errors.New("PD knows no such region")
	}
	r := &region{meta: found.Meta, leader: found.Leader}
	if r.leader == nil || r.leader.Id == 0 {
		r.leader = found.Meta.Peers[0]
	}
	c.insert(r)
	return r, nil
}

func (c *Client) insert(r *region) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := c.regions[:0:0]
	for _, other := range c.regions {
		before := len(other.meta.EndKey) > 0 && bytes.Compare(other.meta.EndKey, r.meta.StartKey) <= 0
		after := len(r.meta.EndKey) > 0 && bytes.Compare(r.meta.EndKey, other.meta.StartKey) <= 0
		if before || after {
			kept = append(kept, other)
		}
	}
	kept = append(kept, r)
	slices.SortFunc(kept, func(a, b *region) int { return bytes.Compare(a.meta.StartKey, b.meta.StartKey) })
	c.regions = kept
}

func (c *Client) forget(r *region) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.regions = slices.DeleteFunc(c.regions, func(other *region) bool { return other == r })
}

func (c *Client) store(ctx context.Context, id uint64) (tikvpb.TikvClient, error) {
	c.mu.Lock()
	conn := c.stores[id]
	c.mu.Unlock()
	if conn == nil {
		asked, cancel := context.WithTimeout(ctx, c.attempt)
		defer cancel()
		store, err := c.pd.GetStore(asked, id)
		if err != nil {
			return nil, err
		}
		if store == nil { // So says PD's client of one that was removed.
			return nil, fmt.Errorf("store %d is gone", id)
		}
		conn, err = grpc.NewClient(store.Address, alive, grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Second,
				Backoff: backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.5, MaxDelay: 300 * time.Millisecond}}))
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		if other := c.stores[id]; other != nil {
			conn.Close()
			conn = other
		}
		c.stores[id] = conn
		c.mu.Unlock()
	}
	return tikvpb.NewTikvClient(conn), nil
}

// redial gives up a connection on which an answer did not come: it may be half-open, which keepalive
// would find out much later.  Calls that still wait on it may go on doing so.
func (c *Client) redial(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shunned[id] = time.Now().Add(5 * time.Second)
	if conn := c.stores[id]; conn != nil {
		delete(c.stores, id)
		time.AfterFunc(2*c.attempt, func() { conn.Close() })
	}
}

// call is one request to one store; it returns what a reply says beside its result.
type call func(ctx context.Context, store tikvpb.TikvClient, header *kvrpcpb.Context) (*errorpb.Error, string, error)

// where picks the replica to ask.
type where func(r *region) *metapb.Peer

// send repeats `do` until it happened, its outcome is unknown, or ctx ends.
func (c *Client) send(ctx context.Context, key []byte, to where, repeat bool, do call) error {
	last := errors.New("no time")
	for wait := 2 * time.Millisecond; ; wait = min(2*wait, 25*time.Millisecond) {
		again, err := c.once(ctx, key, to, do)
		if err == nil {
			return nil
		}
		last = err
		if !again && !repeat {
			return Unknown{err}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("out of time: %w", last)
		case <-time.After(wait):
		}
	}
}

// once makes one attempt; again: it certainly did not happen.
func (c *Client) once(ctx context.Context, key []byte, to where, do call) (again bool, err error) {
	if err := ctx.Err(); err != nil {
		return true, err
	}
	r, err := c.locate(ctx, key)
	if err != nil {
		c.observe("PD: " + kindOf(err))
		return true, fmt.Errorf("PD: %w", err)
	}
	peer := r.leader
	header := &kvrpcpb.Context{RegionId: r.meta.Id, RegionEpoch: r.meta.RegionEpoch}
	if to != nil {
		peer = to(r)
		header.ReplicaRead = peer.Id != r.leader.Id
	}
	header.Peer = peer
	store, err := c.store(ctx, peer.StoreId)
	if err != nil {
		c.forget(r)
		c.observe("PD: " + kindOf(err))
		return true, fmt.Errorf("PD: %w", err)
	}
	attempt, cancel := context.WithTimeout(ctx, c.attempt)
	defer cancel()
	regionError, text, err := do(attempt, store, header)
	switch {
	case err != nil:
		c.forget(r)
		c.observe(kindOf(err))
		if kindOf(err) == "DeadlineExceeded" {
			c.redial(peer.StoreId)
		}
		return neverSent(err), err
	case regionError != nil:
		kind := c.learn(r, regionError)
		c.observe(kind)
		return kind != "StaleCommand" && kind != "UndeterminedResult", errors.New(kind + ": " + regionError.Message)
	case text != "":
		c.observe("error text")
		return false, errors.New(text)
	}
	return true, nil
}

// learn makes use of a region error and names it.
func (c *Client) learn(r *region, e *errorpb.Error) string {
	switch {
	case e.NotLeader != nil:
		if leader := e.NotLeader.Leader; leader != nil && leader.Id != 0 {
			c.insert(&region{meta: r.meta, leader: leader})
		} else {
			c.forget(r)
		}
		return "NotLeader"
	case e.EpochNotMatch != nil:
		c.forget(r)
		return "EpochNotMatch"
	case e.RegionNotFound != nil:
		c.forget(r)
		return "RegionNotFound"
	case e.ServerIsBusy != nil:
		return "ServerIsBusy"
	case e.StaleCommand != nil:
		c.forget(r)
		return "StaleCommand"
	case e.UndeterminedResult != nil:
		c.forget(r)
		return "UndeterminedResult"
	case e.DiskFull != nil:
		return "DiskFull"
	case e.StoreNotMatch != nil:
		c.forget(r)
		return "StoreNotMatch"
	case e.KeyNotInRegion != nil:
		c.forget(r)
		return "KeyNotInRegion"
	}
	c.forget(r)
	return "other: " + e.Message
}

// kindOf classifies errors of the transport.
func kindOf(err error) string {
	s, ok := status.FromError(err)
	switch {
	case errors.Is(err, context.DeadlineExceeded), status.Code(err) == codes.DeadlineExceeded:
		return "DeadlineExceeded"
	case !ok:
		return "other"
	case neverSent(err):
		return "no connection"
	}
	return s.Code().String()
}

// neverSent: the request did not leave this process.
func neverSent(err error) bool {
	s, ok := status.FromError(err)
	return ok && s.Code() == codes.Unavailable && strings.Contains(s.Message(), "dialing")
}
