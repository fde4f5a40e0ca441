package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

const accounts, openingBalance = 200, 10

func account(n int) []byte { return fmt.Appendf(nil, "bank/%03d", n) }

// A transfer is what one transaction wrote; "" is a deletion.
type transfer struct {
	writes   map[string]string
	receipt  string // A key that no other transaction writes.
	commitTS uint64 // 0: the client does not know the outcome.
}

// bank moves money with every commit protocol, and records its history.  Empty accounts are deleted.
type bank struct {
	site    *site
	client  *dataset.Txn
	stop    func()
	mu      sync.Mutex
	history []transfer
}

func openBank(s *site) *bank {
	b := &bank{site: s, client: s.txn()}
	opening := transfer{writes: map[string]string{}, commitTS: 1}
	var keys, values [][]byte
	for n := range accounts {
		opening.writes[string(account(n))] = strconv.Itoa(openingBalance)
		keys, values = append(keys, account(n)), append(values, []byte(strconv.Itoa(openingBalance)))
	}
	must(s.t, b.client.Put(s.ctx, keys, values))
	b.history = []transfer{opening}
	b.openAt(s)
	return b
}

// openAt starts the tellers of a bank that is closed.
func (b *bank) openAt(s *site) {
	if s != b.site {
		b.site, b.client = s, s.txn()
	}
	running, cancel := context.WithCancel(s.ctx)
	var tellers sync.WaitGroup
	for range 3 {
		tellers.Go(func() {
			for running.Err() == nil {
				b.transfer()
			}
		})
	}
	b.stop = func() { cancel(); tellers.Wait() }
	s.t.Cleanup(b.stop)
}

func balanceOf(value string) int {
	balance, _ := strconv.Atoi(strings.TrimSpace(value))
	return balance
}

func (b *bank) transfer() {
	ctx := b.site.ctx
	txn, err := b.client.KV.Begin()
	if err != nil {
		return
	}
	txn.SetEnableAsyncCommit(rand.N(2) == 0)
	txn.SetEnable1PC(rand.N(2) == 0)
	pair := rand.Perm(accounts)[:2]
	var balances [2]int
	for i, n := range pair {
		entry, err := txn.Get(ctx, account(n))
		if err != nil && !tikverr.IsErrNotFound(err) {
			return
		}
		balances[i] = balanceOf(string(entry.Value))
	}
	amount := rand.N(balances[0] + 1)
	done := transfer{receipt: fmt.Sprintf("bank/receipt/%d", txn.StartTS())}
	done.writes = map[string]string{done.receipt: "0"}
	txn.Set([]byte(done.receipt), []byte("0"))
	for i, balance := range []int{balances[0] - amount, balances[1] + amount} {
		key, value := account(pair[i]), ""
		if balance == 0 {
			txn.Delete(key)
		} else {
			value = strconv.Itoa(balance) + strings.Repeat(" ", rand.N(500)) // Short and long values.
			txn.Set(key, []byte(value))
		}
		done.writes[string(key)] = value
	}
	var info struct {
		CommitTS uint64 `json:"commit_ts"`
	}
	txn.SetCommitCallback(func(text string, _ error) { json.Unmarshal([]byte(text), &info) })
	if txn.Commit(ctx) == nil {
		done.commitTS = info.CommitTS
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history = append(b.history, done)
}

func (b *bank) awaitTransfers(more int) {
	count := func() int {
		b.mu.Lock()
		defer b.mu.Unlock()
		return len(b.history)
	}
	want := count() + more
	b.site.await("transfers", func() bool { return count() >= want })
}

// close leaves the committed transfers, in order.
func (b *bank) close() {
	b.stop()
	txn, err := b.client.KV.Begin()
	must(b.site.t, err)
	for i, doubtful := range b.history {
		if doubtful.commitTS != 0 {
			continue
		}
		entry, err := txn.Get(b.site.ctx, []byte(doubtful.receipt), kv.WithReturnCommitTS())
		if !tikverr.IsErrNotFound(err) {
			must(b.site.t, err)
			b.history[i].commitTS = entry.CommitTS
		}
	}
	b.history = slices.DeleteFunc(b.history, func(t transfer) bool { return t.commitTS == 0 })
	slices.SortFunc(b.history, func(x, y transfer) int { return cmp.Compare(x.commitTS, y.commitTS) })
}

// check compares all that a cluster holds with the history up to ts.
func (b *bank) check(s *site, ts uint64) {
	s.t.Helper()
	want, got, total := map[string]string{}, map[string]string{}, 0
	for _, t := range b.history {
		if t.commitTS <= ts {
			maps.Copy(want, t.writes)
		}
	}
	maps.DeleteFunc(want, func(_, value string) bool { return value == "" })
	must(s.t, s.txn().Scan(s.ctx, []byte("bank/"), []byte("bank0"), false, func(key, value []byte) error {
		got[string(key)] = string(value)
		total += balanceOf(string(value))
		return nil
	}))
	if total != accounts*openingBalance || !maps.Equal(got, want) {
		s.t.Fatalf("as of %d the cluster has %d keys and a total of %d, which differs from the history's %d keys", ts, len(got), total, len(want))
	}
}

func TestRestoreToAnyTime(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url) + cluster.SmallFiles})
	b := openBank(source)
	faults := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 3 && err == nil; i++ {
			left, right := boundary(account(20+60*i)), boundary(account(50+60*i))
			err = cmp.Or(source.Split(source.ctx, left), source.Split(source.ctx, right))
			source.Stores[i].Kill()
			err = cmp.Or(err, source.StartStopped(source.ctx), source.Merge(source.ctx, left, right))
			source.command("gc", "run", "--to", "0s", "--force").Run()
		}
		faults <- err
	}()
	backups := []summary{source.backUp(url, "--incremental")}
	for len(faults) == 0 || len(backups) < 6 {
		b.awaitTransfers(100)
		kind := "--incremental"
		if len(backups) == 3 {
			kind = "--new-chain"
		}
		backups = append(backups, source.backUp(url, kind))
	}
	must(t, <-faults)
	b.close()
	source.Kill()

	first, last := backups[0].Timestamp, backups[len(backups)-1].Timestamp
	covered := slices.DeleteFunc(slices.Clone(b.history), func(t transfer) bool { return t.commitTS <= first || t.commitTS > last })
	t.Logf("%d transfers in %d backups", len(covered), len(backups))
	moments := []uint64{first, backups[3].Timestamp - 1, last}
	for range *rows / 2000 {
		commit := covered[rand.N(len(covered))].commitTS
		moments = append(moments, commit-1, commit)
	}
	for _, ts := range moments {
		t.Run(fmt.Sprint(ts), func(t *testing.T) {
			target := single(t, allow(url))
			target.refuses("do not cover", "restore", url, "--time", fmt.Sprint(last+1))
			target.ctl("restore", url, "--time", fmt.Sprint(ts))
			b.check(target, ts)
		})
	}
}
