package dataset

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
)

// With cluster.SmallFiles the ballast fills about 300 table files.
const (
	ballastRows       = 3000
	ballastValueBytes = 2000
)

// Ballast gives a suite that writes little the conditions of a large store.  It fills the stores with
// raw rows under "ballast/".  While the suite runs it reads them at random, which evicts the suite's
// blocks and open files from the caches, and rewrites them, which flushes the suite's own writes into
// table files.  A rewrite stores the same value, so every read has one right answer under any fault.
type Ballast struct {
	pdAddrs string
	api     kvrpcpb.APIVersion
	table   *Table
	tables  func() cluster.TableCount
	cancel  context.CancelFunc
	running sync.WaitGroup

	// Owned by the reader until it has stopped.
	reads int
	wrong error
}

// StartBallast fills the stores of a cluster that runs with cluster.SmallFiles, and starts the
// background reads and writes.
func StartBallast(ctx context.Context, c *cluster.Cluster, api kvrpcpb.APIVersion) (*Ballast, error) {
	client, err := NewRaw(c.PDAddrs(), api)
	if err != nil {
		return nil, err
	}
	table := NewTable("ballast", client, ballastRows, Fixed(ballastValueBytes))
	if err := table.Put(ctx, Span(0, ballastRows)); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	background, cancel := context.WithCancel(context.Background())
	b := &Ballast{pdAddrs: c.PDAddrs(), api: api, table: table, tables: cluster.CountTables(c.Stores), cancel: cancel}
	b.every(background, 10*time.Millisecond, b.read)
	b.every(background, 100*time.Millisecond, b.rewrite)
	err = cluster.Poll(ctx, "compactions to cut the ballast into small files", func() error {
		return cluster.TableCount{Peak: len(c.Stores[0].TableFiles())}.Check()
	})
	if err != nil {
		b.stop()
		return nil, err
	}
	return b, nil
}

func (b *Ballast) every(ctx context.Context, pause time.Duration, step func(context.Context)) {
	b.running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(pause) {
			attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
			step(attempt)
			cancel()
		}
	})
}

func (b *Ballast) read(ctx context.Context) {
	row := rand.IntN(ballastRows)
	got, err := b.table.Client.Get(ctx, b.table.Key(row))
	if err != nil { // The suite may be injecting a fault.
		return
	}
	b.reads++
	if b.wrong == nil {
		b.wrong = b.table.compare("get", row, got)
	}
}

func (b *Ballast) rewrite(ctx context.Context) {
	first := rand.IntN(ballastRows - 1)
	values := [][]byte{b.table.want(first), b.table.want(first + 1)}
	_ = b.table.Client.Put(ctx, b.table.keys([]int{first, first + 1}), values) // Either outcome is fine.
}

// Finish stops the background work and reads all rows from a cluster that is healthy again.  It
// returns a summary, and an error if a read was wrong or the stores had too few table files.
func (b *Ballast) Finish() (summary string, err error) {
	count := b.stop()
	err = errors.Join(b.wrong, b.readAll())
	return fmt.Sprintf("%v; %d background reads checked", count, b.reads), errors.Join(err, count.Check())
}

func (b *Ballast) stop() cluster.TableCount {
	b.cancel()
	b.running.Wait()
	b.table.Client.Close()
	return b.tables()
}

// readAll uses a new client, which does not avoid the stores that failed earlier.
func (b *Ballast) readAll() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client, err := NewRaw(b.pdAddrs, b.api)
	if err != nil {
		return err
	}
	defer client.Close()
	b.table.Client = client
	return errors.Join(b.table.CheckGets(ctx, rand.Perm(ballastRows)[:ballastRows/10]), b.table.CheckScans(ctx, false))
}
