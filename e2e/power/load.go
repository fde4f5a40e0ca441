package power

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"sync"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/tikv/client-go/v2/rawkv"
	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/opt"
	"github.com/tikv/pd/client/pkg/caller"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// clients of one run; they know nothing of the run before.
type clients struct {
	end   context.CancelFunc
	raw   *rawkv.Client // nil without stores.
	pd    pd.Client
	etcd  *clientv3.Client
	conns []*grpc.ClientConn // Of each PD member.
}

func connect(ctx context.Context, pdAddrs string, stores bool) (*clients, error) {
	// ctx bounds connecting only.  The PD client keeps its context, and finds no region once that has ended.
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, end)()
	ctx = life
	c := &clients{end: end}
	addrs := strings.Split(pdAddrs, ",")
	var err error
	if stores {
		if c.raw, err = rawkv.NewClientWithOpts(ctx, addrs, rawkv.WithPDOptions(opt.WithMaxErrorRetry(3))); err != nil {
			return c, err
		}
		c.pd = c.raw.GetPDClient()
	} else if c.pd, err = pd.NewClientWithContext(ctx, caller.TestComponent, addrs, pd.SecurityOption{}); err != nil {
		return c, err
	}
	if c.etcd, err = clientv3.New(clientv3.Config{Endpoints: addrs, Context: ctx, Logger: zap.NewNop()}); err != nil {
		return c, err
	}
	for _, addr := range addrs {
		conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return c, err
		}
		c.conns = append(c.conns, conn)
	}
	return c, nil
}

func (c *clients) close() {
	defer c.end()
	if c.raw != nil {
		c.raw.Close()
	} else if c.pd != nil {
		c.pd.Close()
	}
	if c.etcd != nil {
		c.etcd.Close()
	}
	for _, conn := range c.conns {
		conn.Close()
	}
}

func (c *clients) timestamp(ctx context.Context) (uint64, error) {
	return cluster.Timestamp(ctx, c.pd)
}

// id asks the members until the leader answers.
func (c *clients) id(ctx context.Context) (uint64, error) {
	for n := 0; ; n++ {
		reply, err := pdpb.NewPDClient(c.conns[n%len(c.conns)]).AllocID(ctx, &pdpb.AllocIDRequest{
			Header: &pdpb.RequestHeader{ClusterId: c.pd.GetClusterID(ctx)}})
		if err == nil && reply.GetHeader().GetError() == nil {
			return reply.Id, nil
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("no id: %w %v", err, reply.GetHeader().GetError())
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// getEach reads raw keys one by one, and returns those that exist.
func (c *clients) getEach(ctx context.Context, keys []string) (map[string]string, error) {
	found := map[string]string{}
	for _, key := range keys {
		value, err := c.raw.Get(ctx, []byte(key))
		if err != nil {
			return nil, fmt.Errorf("get: %w", err)
		}
		if value != nil {
			found[key] = string(value)
		}
	}
	return found, nil
}

// readAll returns everything that the load has written.
func (c *clients) readAll(ctx context.Context) (raw, etcd map[string]string, err error) {
	raw, etcd = map[string]string{}, map[string]string{}
	if c.raw != nil {
		const page = 1000
		for from := []byte(keyPrefix); ; {
			keys, values, err := c.raw.Scan(ctx, from, []byte("power0"), page)
			if err != nil {
				return nil, nil, fmt.Errorf("scan: %w", err)
			}
			for i, key := range keys {
				raw[string(key)] = string(values[i])
			}
			if len(keys) < page {
				break
			}
			from = append(keys[len(keys)-1], 0)
		}
	}
	reply, err := c.etcd.Get(ctx, keyPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, nil, fmt.Errorf("range: %w", err)
	}
	for _, kv := range reply.Kvs {
		etcd[string(kv.Key)] = string(kv.Value)
	}
	return raw, etcd, nil
}

const (
	keyPrefix     = "power/"
	keysPerWriter = 120
)

// load writes until ctx ends and records in l what was acknowledged.
func (c *clients) load(ctx context.Context, l *ledger, writers int, seed int64) {
	var done sync.WaitGroup
	run := func(f func(*rand.Rand) bool, n int64) {
		done.Add(1)
		go func() {
			defer done.Done()
			random := rand.New(rand.NewSource(seed + n))
			for ctx.Err() == nil && f(random) {
			}
		}()
	}
	if c.raw != nil {
		for w := range writers {
			keys := &owner{ctx: ctx, clients: c, ledger: l, name: fmt.Sprintf("%s%d/", keyPrefix, w), next: firstNumber()}
			run(keys.once, int64(w))
		}
	}
	n, usable := firstNumber(), rand.New(rand.NewSource(seed)).Perm(50)
	run(func(random *rand.Rand) bool {
		n++
		at := random.Intn(len(usable))
		key := fmt.Sprintf("%setcd/%d", keyPrefix, usable[at])
		remove := random.Intn(5) == 0
		l.begin(l.etcd, key, n, remove)
		var err error
		if remove {
			_, err = c.etcd.Delete(ctx, key)
		} else {
			_, err = c.etcd.Put(ctx, key, value(key, n))
		}
		if err == nil {
			l.end(l.etcd, key)
			return true
		}
		// It may still arrive, and two writes of a key would be in no order.  An election is enough for this.
		usable = slices.Delete(usable, at, at+1)
		time.Sleep(50 * time.Millisecond)
		return len(usable) > 0
	}, 100)
	run(func(*rand.Rand) bool {
		if ts, err := c.timestamp(ctx); err == nil {
			l.stamp(&l.ts, ts)
		}
		if id, err := c.id(ctx); err == nil {
			l.stamp(&l.ids, id)
		}
		time.Sleep(2 * time.Millisecond)
		return true
	}, 101)
	done.Wait()
}

// fill writes keys that nobody changes later, until enough says so.
func (c *clients) fill(ctx context.Context, l *ledger, enough func() bool) error {
	const batch = 20
	w := &owner{ctx: ctx, clients: c, ledger: l, next: firstNumber()}
	for n := 0; !enough(); n += batch {
		var keys []string
		for i := range batch {
			keys = append(keys, fmt.Sprintf("%sfill/%06d", keyPrefix, n+i))
		}
		if err := w.write(keys, false); err != nil {
			return fmt.Errorf("fill: %w", err)
		}
	}
	return nil
}

// firstNumber numbers writes so that no number comes twice in a chain of runs.
func firstNumber() int { return int(now() / 1000) }

// owner owns the keys below a name.
type owner struct {
	ctx     context.Context
	clients *clients
	ledger  *ledger
	name    string
	next    int
}

// once makes one write of a random kind.  After one of unknown outcome it retires: a retry of the
// client could still arrive.
func (w *owner) once(random *rand.Rand) bool {
	var picked []string
	count := 1
	if random.Intn(3) == 0 {
		count = 1 + random.Intn(20)
	}
	for _, k := range random.Perm(keysPerWriter)[:count] {
		picked = append(picked, fmt.Sprintf("%s%03d", w.name, k))
	}
	return w.write(picked, random.Intn(8) == 0) == nil
}

// write puts or deletes keys in one call.
func (w *owner) write(picked []string, remove bool) error {
	count := len(picked)
	w.next++
	var keys, values [][]byte
	for _, key := range picked {
		w.ledger.begin(w.ledger.raw, key, w.next, remove)
		keys = append(keys, []byte(key))
		values = append(values, []byte(value(key, w.next)))
	}
	var err error
	switch raw := w.clients.raw; {
	case remove && count == 1:
		err = raw.Delete(w.ctx, keys[0])
	case remove:
		err = raw.BatchDelete(w.ctx, keys)
	case count == 1:
		err = raw.Put(w.ctx, keys[0], values[0])
	default:
		err = raw.BatchPut(w.ctx, keys, values)
	}
	if err != nil {
		return err
	}
	for _, key := range picked {
		w.ledger.end(w.ledger.raw, key)
	}
	return nil
}
