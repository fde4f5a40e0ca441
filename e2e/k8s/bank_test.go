package k8s

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"e2e/process/dataset"
)

// All accounts start at 0, so they always add up to 0.  The key after them counts the transfers.
const accounts = 50

func account(n int) []byte { return fmt.Appendf(nil, "bank/%02d", n) }

func transfer(ctx context.Context, client *dataset.Txn) (count int, err error) {
	txn, err := client.KV.Begin()
	if err != nil {
		return 0, err
	}
	txn.SetEnableAsyncCommit(rand.N(2) == 0)
	txn.SetEnable1PC(rand.N(2) == 0)
	pair, amount := rand.Perm(accounts), 1+rand.N(1000)
	keys := [][]byte{account(pair[0]), account(pair[1]), account(accounts)}
	old, err := txn.BatchGet(ctx, keys)
	if err != nil {
		return 0, err
	}
	for i, change := range []int{-amount, amount, 1} {
		count, _ = strconv.Atoi(string(old[string(keys[i])].Value)) // 0 if it is missing.
		count += change
		if err := txn.Set(keys[i], fmt.Append(nil, count)); err != nil {
			return 0, err
		}
	}
	return count, txn.Commit(ctx)
}

// audit checks the sum in one snapshot, and returns the number of transfers in it.
func (k *kubernetes) audit(client *dataset.Txn) (count int) {
	k.Helper()
	sum := 0
	k.check(client.Scan(k.ctx, account(0), account(accounts+1), false, func(_, value []byte) (err error) {
		sum += count // All but the last.
		count, err = strconv.Atoi(string(value))
		return err
	}))
	require.Zero(k, sum, "the sum of all accounts after %d transfers", count)
	return count
}

// bank makes one transfer after another, whatever fails.
type bank struct {
	stop  func()
	mu    sync.Mutex
	acked []time.Time // When each transfer was known to be committed.
}

func (k *kubernetes) startBank(client *dataset.Txn) *bank {
	_, err := client.KV.SplitRegions(k.ctx, [][]byte{account(accounts / 3), account(2 * accounts / 3)}, false, nil)
	k.check(err)
	ctx, cancel := context.WithCancel(k.ctx)
	var teller sync.WaitGroup
	b := &bank{stop: func() { cancel(); teller.Wait() }}
	k.Cleanup(b.stop)
	teller.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(*loadPause) {
			count, err := transfer(ctx, client)
			b.mu.Lock()
			for err == nil && len(b.acked) < count {
				b.acked = append(b.acked, time.Now())
			}
			b.mu.Unlock()
		}
	})
	return b
}

// beyond tells how many acknowledged transfers follow the first `count`, and over how much time.
func (b *bank) beyond(count int) (int, time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if count >= len(b.acked) {
		return 0, 0
	}
	return len(b.acked) - count, b.acked[len(b.acked)-1].Sub(b.acked[count]).Round(time.Millisecond)
}
