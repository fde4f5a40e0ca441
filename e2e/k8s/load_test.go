package k8s

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pingcap/log"
	"github.com/tikv/client-go/v2/rawkv"
	"go.uber.org/zap"
)

func TestMain(m *testing.M) {
	logger, props, _ := log.InitLogger(&log.Config{Level: "fatal"}, zap.AddStacktrace(zap.FatalLevel))
	log.ReplaceGlobals(logger, props)
	os.Exit(m.Run())
}

var loadPause = flag.Duration("pause", 50*time.Millisecond, "pause of each of the load's eight clients between keys; 0 saturates the machine")

// load writes and reads all the time, as an application would, and remembers what failed.
type load struct {
	client   *rawkv.Client
	deadline time.Duration // An application waits so long.
	cancel   context.CancelFunc
	done     sync.WaitGroup
	count    atomic.Int64
	slow     atomic.Int64 // Took longer than `slow`.

	mu      sync.Mutex
	longest time.Duration
	failed  []string
}

const slow = 300 * time.Millisecond

func startLoad(t *testing.T, pd string, deadline time.Duration, options ...rawkv.ClientOpt) *load {
	t.Helper()
	client, err := rawkv.NewClientWithOpts(context.Background(), []string{pd}, options...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{client: client, deadline: deadline, cancel: cancel}
	t.Cleanup(func() { cancel(); l.done.Wait() })
	for worker := range 8 {
		l.done.Add(1)
		go func() {
			defer l.done.Done()
			for i := 0; ctx.Err() == nil; i++ {
				l.one([]byte(fmt.Sprintf("load/%d/%d", worker, i%1000)), []byte(fmt.Sprint(i)))
				time.Sleep(*loadPause)
			}
		}()
	}
	return l
}

// one writes a key and reads it back, each within the deadline.
func (l *load) one(key, value []byte) {
	l.try("put", key, func(ctx context.Context) error { return l.client.Put(ctx, key, value) })
	l.try("get", key, func(ctx context.Context) error {
		got, err := l.client.Get(ctx, key)
		if err == nil && string(got) != string(value) {
			err = fmt.Errorf("%q, not %q", got, value)
		}
		return err
	})
}

func (l *load) try(what string, key []byte, f func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), l.deadline)
	defer cancel()
	begin := time.Now()
	err := f(ctx)
	took := time.Since(begin)
	l.count.Add(1)
	if took > slow {
		l.slow.Add(1)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.longest = max(l.longest, took)
	if err != nil {
		l.failed = append(l.failed, fmt.Sprintf("%s %s %s after %s: %v", begin.Format("15:04:05.000"), what, key, took, err))
	}
}

// progress waits until a hundred more operations have been done.
func (l *load) progress(t *testing.T) {
	t.Helper()
	target, tick := l.count.Load()+100, time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); l.count.Load() < target; <-tick.C {
		if time.Now().After(end) {
			t.Fatal("the cluster does not serve a hundred operations within a minute")
		}
	}
}

// stop ends the load; any failed operation fails the test.
func (l *load) stop(t *testing.T) {
	t.Helper()
	l.cancel()
	l.done.Wait()
	l.client.Close()
	t.Logf("%d operations, %d of them took longer than %s, the longest %s", l.count.Load(), l.slow.Load(), slow,
		l.longest.Round(time.Millisecond))
	if len(l.failed) > 0 {
		t.Errorf("%d operations failed; the first:\n%s", len(l.failed), strings.Join(l.failed[:min(20, len(l.failed))], "\n"))
	}
}
