package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"e2e/process/cluster"
	"e2e/process/history"
	"e2e/process/raw"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

const txnWorkers = 8

// txnLoad runs transactions of an unmodified client on a few keys and judges what they saw.
type txnLoad struct {
	client   *txnkv.Client
	record   *recorder
	ledger   *history.Ledger
	patience time.Duration // For the fate of an undetermined transaction.
	keys     []string      // In order.
	next     atomic.Int64
	cancel   context.CancelFunc
	workers  sync.WaitGroup

	committed, conflicted, deadlocked, undetermined, failed, snapshots atomic.Int64
}

func startTxnLoad(pdAddrs string, record *recorder, seed int64, think, patience time.Duration) (*txnLoad, error) {
	atomic.StoreUint64(&transaction.ManagedLockTTL, 3000) // Pessimistic locks of 20 s would outlast every fault.
	client, err := txnkv.NewClient(strings.Split(pdAddrs, ","))
	if err != nil {
		return nil, err
	}
	client.SetTiKVClient(&witness{Client: client.GetTiKVClient(), record: record})
	ctx, cancel := context.WithCancel(context.Background())
	l := &txnLoad{client: client, record: record, ledger: history.NewLedger(), patience: patience, cancel: cancel}
	for g := range groups {
		for k := range registersPerGroup {
			l.keys = append(l.keys, innerKey(g, k*innerKeys/registersPerGroup))
		}
		l.workers.Go(func() { probe(ctx, record, g, l.put) })
	}
	for w := range txnWorkers {
		random := rand.New(rand.NewSource(seed + int64(w)))
		l.workers.Go(func() {
			for ; ctx.Err() == nil; rest(random, think) {
				_ = l.transact(random, modes[random.Intn(len(modes))]) // There may be a fault.
			}
		})
	}
	l.workers.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			l.judge()
		}
	})
	return l, nil
}

// stop ends the clients, reads everything a last time and judges what is left.  There are no faults any more.
func (l *txnLoad) stop() {
	// The history must hold a commit for each second of the run; a slow machine may catch up now.
	enough := int64(l.record.now() / time.Second)
	catchUp, done := context.WithTimeout(context.Background(), cluster.HangGuard)
	defer done()
	if err := cluster.Poll(catchUp, "enough commits", func() error {
		if n := l.committed.Load(); n < enough {
			return fmt.Errorf("%d of %d", n, enough)
		}
		return nil
	}); err != nil {
		l.record.violate("%v", err)
	}
	l.cancel()
	l.workers.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), lastChance)
	defer cancel()
	random := rand.New(rand.NewSource(0))
	if err := cluster.Poll(ctx, "a last snapshot", func() error { return l.transact(random, snapshot) }); err != nil {
		l.record.violate("after all faults: %v", err)
	}
	l.judge()
	l.client.Close()
}

func (l *txnLoad) summary() string {
	return fmt.Sprintf("transactions: %d committed, %d conflicted, %d deadlocked, %d undetermined, %d failed otherwise; %d snapshots",
		l.committed.Load(), l.conflicted.Load(), l.deadlocked.Load(), l.undetermined.Load(), l.failed.Load(), l.snapshots.Load())
}

func (l *txnLoad) judge() {
	for _, anomaly := range l.ledger.Check() {
		l.record.violate("%v", anomaly)
	}
	l.record.judged(false)
}

// put commits in one phase: a lock left behind would make a gap longer than the store did.
func (l *txnLoad) put(ctx context.Context, key, value []byte) error {
	kv, err := beginTxn(ctx, l.client, mode{onePhase: true})
	if err != nil {
		return err
	}
	if err := kv.Set(key, value); err != nil {
		return err
	}
	return kv.Commit(ctx)
}

func beginTxn(ctx context.Context, client *txnkv.Client, m mode) (*txnkv.KVTxn, error) {
	ts, err := client.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	options := []tikv.TxnOption{tikv.WithStartTS(ts)}
	if m.pipelined {
		options = append(options, tikv.WithDefaultPipelinedTxn())
	}
	kv, err := client.Begin(options...)
	if err != nil {
		return nil, err
	}
	if m.pessimistic { // Any call of it panics in a pipelined transaction.
		kv.SetPessimistic(true)
	}
	kv.SetEnableAsyncCommit(m.async)
	kv.SetEnable1PC(m.onePhase)
	return kv, nil
}

// transact runs one transaction and enters it into the ledger.
func (l *txnLoad) transact(random *rand.Rand, m mode) error {
	t := &txn{Txn: l.ledger.Begin(m.name), load: l, mode: m, random: random, group: random.Intn(groups)}
	err := t.run()
	l.count(t, err)
	if t.Outcome == history.Undetermined {
		if err := t.settle(); err != nil {
			l.record.violate("%v: %v", t.Txn, err)
			return err // It stays open: what came after it cannot be judged.
		}
	}
	l.ledger.End(t.Txn)
	return err
}

// count takes a conflict or a deadlock for an operation that was served.
func (l *txnLoad) count(t *txn, err error) {
	counter, kind := &l.committed, t.Mode
	switch {
	case t.Outcome == history.Undetermined:
		counter, err = &l.undetermined, raw.Unknown{Cause: err}
	case tikverr.IsErrWriteConflict(err):
		counter, kind, err = &l.conflicted, kind+", conflict", nil
	case errors.As(err, new(*tikverr.ErrDeadlock)):
		counter, kind, err = &l.deadlocked, kind+", deadlock", nil
	case err != nil:
		counter = &l.failed
		l.record.met("transaction: " + numbers.ReplaceAllString(shorten(err), "N"))
	case t.mode == snapshot:
		counter = &l.snapshots
	}
	counter.Add(1)
	l.record.operation(t.group, kind, err)
}

var (
	numbers = regexp.MustCompile(`\d+`)
	// forbidden is what no fault makes a correct store say.
	forbidden = regexp.MustCompile(`(?i)default.?not.?found|not supported|unsupported|unimplemented`)
)

// witness looks at every answer and changes none: the client keeps quiet about errors that it retries or
// meets in the background.
type witness struct {
	tikv.Client
	record *recorder
	first  sync.Once // Retries repeat an error by the thousand.
}

func (w *witness) SendRequest(ctx context.Context, addr string, request *tikvrpc.Request, timeout time.Duration) (*tikvrpc.Response, error) {
	reply, err := w.Client.SendRequest(ctx, addr, request, timeout)
	if text := errorsOf(reply, err); forbidden.MatchString(text) {
		w.first.Do(func() { w.record.violate("%s answered %s with %s", addr, request.Type, text) })
	}
	return reply, err
}

func errorsOf(reply *tikvrpc.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	if regionError, _ := reply.GetRegionError(); regionError != nil {
		return regionError.String()
	}
	var all []*kvrpcpb.KeyError
	if r, ok := reply.Resp.(interface{ GetError() *kvrpcpb.KeyError }); ok {
		all = append(all, r.GetError())
	}
	if r, ok := reply.Resp.(interface{ GetErrors() []*kvrpcpb.KeyError }); ok {
		all = append(all, r.GetErrors()...)
	}
	if r, ok := reply.Resp.(interface{ GetPairs() []*kvrpcpb.KvPair }); ok {
		for _, pair := range r.GetPairs() {
			all = append(all, pair.Error)
		}
	}
	text := ""
	for _, e := range all {
		text += e.GetAbort() + e.GetRetryable()
	}
	return text
}
