// Package feed consumes the stores' ChangeData service as TiCDC does, and checks what arrives.  It uses
// only kvproto's messages and client-go, and shares no code with the product's own consumer.
// Watch runs that one, as a program.
package feed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
	pd "github.com/tikv/pd/client"
)

// Row is a committed put or delete.  Its key has no keyspace prefix.
type Row = cdcpb.Event_Row

// Options say what to follow.
type Options struct {
	Start, End []byte // Keys as the client names them.  End must not be empty.
	From       uint64 // Rows that commit above it.
	Version1   bool   // EventFeed instead of EventFeedV2 with multiplexing.
	OldValues  bool
	FilterLoop bool
	// ResolveLocks resolves the expired locks of a region that has made no progress for stuckAfter.
	ResolveLocks bool
	// OnRow gets each row at least once.  OnResolved gets each new lowest resolved timestamp of all
	// regions.  Either may be nil.  They run one at a time, and nothing is read meanwhile.
	OnRow      func(*Row)
	OnResolved func(uint64)
}

// Counts are what a consumer has seen so far.
type Counts struct {
	Rows        int
	Initialized int            // Subscriptions that have caught up.
	Retried     map[string]int // Errors after which it subscribed again, by kind.
}

// Consumer follows a range of keys through splits, merges and failures.  It stops at the first event
// that breaks a rule of the protocol or that would end TiCDC.
type Consumer struct {
	options Options
	client  *txnkv.Client
	pd      pd.Client // Takes and returns keys as they are on the wire.
	codec   tikv.Codec
	whole   span

	ctx      context.Context
	cancel   context.CancelCauseFunc
	workers  sync.WaitGroup
	resolved atomic.Uint64

	// Each key of whole is in a subscription of a stream, in idle, or with the goroutine that subscribes.
	mu         sync.Mutex
	streams    map[uint64]*stream // By store.
	idle       []span
	locatingTS uint64 // The lowest timestamp of what that goroutine holds.
	counts     Counts
}

// subscription is the part of the range that lies in one region.
type subscription struct {
	span
	initialized bool
	advancedAt  time.Time
}

var errClosed = errors.New("the consumer is closed")

// Start begins to follow.  The client must outlive the consumer, which must be closed.
func Start(client *txnkv.Client, options Options) *Consumer {
	coded := client.GetPDClient().(*tikv.CodecPDClient)
	c := &Consumer{options: options, client: client, pd: coded.Client, codec: coded.GetCodec(),
		streams: map[uint64]*stream{}, locatingTS: math.MaxUint64, counts: Counts{Retried: map[string]int{}}}
	start, end := c.codec.EncodeRegionRange(options.Start, options.End)
	c.whole = span{string(start), string(end), options.From}
	c.idle = []span{c.whole}
	c.resolved.Store(options.From)
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	c.repeat(20*time.Millisecond, c.subscribeIdle)
	if options.ResolveLocks {
		c.repeat(stuckAfter/4, c.resolveStuckLocks)
	}
	return c
}

func (c *Consumer) repeat(pause time.Duration, step func()) {
	c.workers.Go(func() {
		for c.ctx.Err() == nil {
			step()
			select {
			case <-c.ctx.Done():
			case <-time.After(pause):
			}
		}
	})
}

// Resolved is the timestamp up to which all rows have arrived.
func (c *Consumer) Resolved() uint64 { return c.resolved.Load() }

// Await waits until Resolved has reached ts, or the consumer has stopped.
func (c *Consumer) Await(ctx context.Context, ts uint64) error {
	return awaitProgress(ctx, c.ctx, ts, c.Resolved)
}

func awaitProgress(ctx, running context.Context, ts uint64, progress func() uint64) error {
	err := cluster.Poll(ctx, fmt.Sprint("the feed to reach ", ts), func() error {
		if at := progress(); at < ts && running.Err() == nil {
			return fmt.Errorf("it is at %d", at)
		}
		return nil
	})
	return errors.Join(err, context.Cause(running))
}

// Counts returns a copy.
func (c *Consumer) Counts() Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Counts{c.counts.Rows, c.counts.Initialized, maps.Clone(c.counts.Retried)}
}

// Err says what has stopped the consumer, unless that was Close.
func (c *Consumer) Err() error {
	if err := context.Cause(c.ctx); !errors.Is(err, errClosed) {
		return err
	}
	return nil
}

// Close ends all streams and returns Err.
func (c *Consumer) Close() error {
	c.cancel(errClosed)
	c.workers.Wait()
	return c.Err()
}

// handle applies the rules to one message.  The caller holds mu, as for all methods below.
func (c *Consumer) handle(s *stream, message *cdcpb.ChangeDataEvent) error {
	if message.ResolvedTs != nil {
		if len(message.Events) > 0 {
			return errors.New("a message has both events and a resolved timestamp")
		}
		return c.handleResolved(s, message.ResolvedTs)
	}
	for _, event := range message.Events {
		if err := c.handleEvent(s, event); err != nil {
			return fmt.Errorf("region %d: %w", event.RegionId, err)
		}
	}
	return nil
}

func (c *Consumer) handleEvent(s *stream, event *cdcpb.Event) error {
	sub := s.subscriptions[event.RegionId]
	if sub == nil || event.RequestId != requestID {
		return fmt.Errorf("an event of request %d has no subscription", event.RequestId)
	}
	if failure := event.GetError(); failure != nil {
		kind := retryableKind(failure)
		if kind == "" {
			return fmt.Errorf("the store refuses: %v", failure)
		}
		c.counts.Retried[kind]++
		delete(s.subscriptions, event.RegionId)
		c.idle = append(c.idle, sub.span)
		return nil
	}
	if event.GetEntries() == nil {
		return fmt.Errorf("unexpected event %v", event)
	}
	for _, row := range event.GetEntries().Entries {
		if err := c.handleRow(sub, row); err != nil {
			return fmt.Errorf("%v of %q at %d: %w", row.Type, row.Key, row.CommitTs, err)
		}
	}
	return nil
}

// retryableKind is "" for the errors that end TiCDC, and for those that it would not understand.
func retryableKind(failure *cdcpb.Error) string {
	switch {
	case failure.NotLeader != nil:
		return "not_leader"
	case failure.EpochNotMatch != nil:
		return "epoch_not_match"
	case failure.RegionNotFound != nil:
		return "region_not_found"
	case failure.Congested != nil:
		return "congested"
	case failure.ServerIsBusy != nil:
		return "server_is_busy"
	}
	return ""
}

func (c *Consumer) handleRow(sub *subscription, row *Row) (err error) {
	switch {
	case row.Type == cdcpb.Event_INITIALIZED && !sub.initialized:
		sub.initialized, sub.advancedAt = true, time.Now()
		c.counts.Initialized++
		return nil
	case row.Type != cdcpb.Event_COMMITTED:
		return errors.New("only COMMITTED rows and one INITIALIZED are expected")
	case row.CommitTs <= sub.resolved:
		return fmt.Errorf("it follows the resolved timestamp %d", sub.resolved)
	case row.StartTs == 0 || row.StartTs > row.CommitTs:
		return fmt.Errorf("it has the start timestamp %d", row.StartTs)
	case row.OpType != cdcpb.Event_Row_PUT && (row.OpType != cdcpb.Event_Row_DELETE || len(row.Value) > 0):
		return errors.New("it is neither a put nor a delete")
	case !sub.contains(row.Key):
		return errors.New("it is outside the subscription")
	}
	if row.Key, err = c.codec.DecodeKey(row.Key); err != nil {
		return err
	}
	c.counts.Rows++
	if c.options.OnRow != nil {
		c.options.OnRow(row)
	}
	return nil
}

func (c *Consumer) handleResolved(s *stream, resolved *cdcpb.ResolvedTs) error {
	if !c.options.Version1 && resolved.RequestId != requestID {
		return fmt.Errorf("a resolved timestamp names request %d", resolved.RequestId)
	}
	now, wasLowest := time.Now(), false
	for _, region := range resolved.Regions {
		switch sub := s.subscriptions[region]; {
		case sub == nil || !sub.initialized:
			return fmt.Errorf("region %d: a resolved timestamp before INITIALIZED or after an error", region)
		case resolved.Ts < sub.resolved:
			return fmt.Errorf("region %d: the resolved timestamp falls from %d to %d", region, sub.resolved, resolved.Ts)
		case resolved.Ts > sub.resolved:
			wasLowest = wasLowest || sub.resolved == c.Resolved()
			sub.resolved, sub.advancedAt = resolved.Ts, now
		}
	}
	if wasLowest {
		c.advance()
	}
	return nil
}

func (c *Consumer) advance() {
	lowest := min(c.locatingTS, lowestTS(c.idle))
	for _, s := range c.streams {
		for _, sub := range s.subscriptions {
			lowest = min(lowest, sub.resolved)
		}
	}
	if lowest <= c.Resolved() {
		return
	}
	if c.options.OnResolved != nil {
		c.options.OnResolved(lowest)
	}
	c.resolved.Store(lowest)
}
