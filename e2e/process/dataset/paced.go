package dataset

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tikv/client-go/v2/rawkv"
)

const (
	pacedRowBytes = 64 << 10
	pacedWriters  = 32
	// PacedRanges is the number of key prefixes, from k0000 on, over which a Paced spreads its rows.
	PacedRanges = 32
)

// Paced checks and overwrites large raw rows at a fixed rate.  Unlike Table it repeats nothing, so it sees every
// error that an application would.  The first one ends its work.
type Paced struct {
	client   *rawkv.Client
	ctx      context.Context
	fail     context.CancelCauseFunc
	versions []uint32 // By row.  Each row belongs to one writer.
	written  atomic.Int64
	mutex    sync.Mutex
	slowest  time.Duration
}

// FillPaced writes so many megabytes of rows.
func FillPaced(ctx context.Context, client *rawkv.Client, megabytes int) (*Paced, error) {
	p := &Paced{client: client, versions: make([]uint32, megabytes*1e6/pacedRowBytes)}
	p.ctx, p.fail = context.WithCancelCause(ctx)
	return p, p.forEach(p.write)
}

// Start runs the load until stop is called.
func (p *Paced) Start(megabytesPerSecond float64) (stop func()) {
	var writers sync.WaitGroup
	var stopped atomic.Bool
	pause := time.Duration(pacedRowBytes * pacedWriters * 1000 / megabytesPerSecond)
	for first := range pacedWriters {
		writers.Go(func() {
			for next := time.Now().Add(rand.N(pause)); !stopped.Load() && p.ctx.Err() == nil; next = next.Add(pause) {
				time.Sleep(time.Until(next))
				row := first + pacedWriters*rand.N(len(p.versions)/pacedWriters)
				p.check(row)
				p.write(row)
			}
		})
	}
	return func() { stopped.Store(true); writers.Wait() }
}

// CheckAll reads every row once the load has stopped.  It also reports an error of the load.
func (p *Paced) CheckAll() error { return p.forEach(p.check) }

// Written is in bytes.
func (p *Paced) Written() int64 { return p.written.Load() }

// TakeSlowest returns the duration of the slowest request since its last call.
func (p *Paced) TakeSlowest() (slowest time.Duration) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	slowest, p.slowest = p.slowest, 0
	return slowest
}

func (p *Paced) request(row int, send func(key, value []byte) error) {
	key := fmt.Appendf(nil, "k%04d-%08d", row*PacedRanges/len(p.versions), row)
	value := Value(key, p.versions[row], Fixed(pacedRowBytes))
	start := time.Now()
	if err := send(key, value); err != nil {
		p.fail(fmt.Errorf("%s at %s: %w", key, start.Format(time.TimeOnly), err))
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.slowest = max(p.slowest, time.Since(start))
}

func (p *Paced) write(row int) {
	p.versions[row]++
	p.request(row, func(key, value []byte) error { return p.client.Put(p.ctx, key, value) })
	p.written.Add(pacedRowBytes)
}

func (p *Paced) check(row int) {
	p.request(row, func(key, want []byte) error {
		got, err := p.client.Get(p.ctx, key)
		if err != nil {
			return err
		}
		return compare("get", key, got, want, Fixed(pacedRowBytes))
	})
}

func (p *Paced) forEach(do func(row int)) error {
	var writers sync.WaitGroup
	for first := range pacedWriters {
		writers.Go(func() {
			for row := first; row < len(p.versions) && p.ctx.Err() == nil; row += pacedWriters {
				do(row)
			}
		})
	}
	writers.Wait()
	return context.Cause(p.ctx)
}
