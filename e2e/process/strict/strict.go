// Package strict is the load of an unmodified client whose requests have a deadline, as
// those of a user who counts on planned changes going unnoticed.
package strict

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/opentracing/opentracing-go"
	"github.com/opentracing/opentracing-go/mocktracer"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/pd/client/opt"
)

// Deadline is the latency goal of each request.
const Deadline = time.Second

// Load runs until Stop.
type Load struct {
	client *rawkv.Client
	cancel context.CancelFunc
	done   sync.WaitGroup
	once   sync.Once

	mu       sync.Mutex
	served   int
	failures []string
}

// Start lets one worker write and read below each prefix, with a pause between its requests.
func Start(pdAddrs string, prefixes []string, pause, deadline time.Duration) (*Load, error) {
	client, err := rawkv.NewClientWithOpts(context.Background(), strings.Split(pdAddrs, ","),
		rawkv.WithPDOptions(opt.WithMaxErrorRetry(10)))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &Load{client: client, cancel: cancel}
	for _, prefix := range prefixes {
		l.done.Add(1)
		go func() {
			defer l.done.Done()
			for i := 0; ctx.Err() == nil; i++ {
				l.request(fmt.Appendf(nil, "%s%d", prefix, i%100), i%2 == 0, deadline)
				time.Sleep(pause)
			}
		}()
	}
	return l, nil
}

// request writes or reads one key.
func (l *Load) request(key []byte, write bool, deadline time.Duration) {
	tracer := mocktracer.New()
	span := tracer.StartSpan("request")
	ctx, cancel := context.WithTimeout(opentracing.ContextWithSpan(context.Background(), span), deadline)
	defer cancel()
	begin := time.Now()
	var err error
	if write {
		err = l.client.Put(ctx, key, []byte("v"))
	} else {
		_, err = l.client.Get(ctx, key)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.served++
	if err != nil {
		span.Finish()
		l.failures = append(l.failures, fmt.Sprintf("%s: %s: %v after %s\n%s", begin.Format("05.000"), key, err,
			time.Since(begin), way(begin, tracer.FinishedSpans())))
	}
}

// way tells what the client did for a request, and when.
func way(begin time.Time, spans []*mocktracer.MockSpan) string {
	var out strings.Builder
	for _, span := range spans { // In the order of their ends.
		fmt.Fprintf(&out, "    +%4d to %4d ms %s\n", span.StartTime.Sub(begin).Milliseconds(),
			span.FinishTime.Sub(begin).Milliseconds(), span.OperationName)
		for _, entry := range span.Logs() {
			for _, field := range entry.Fields {
				fmt.Fprintf(&out, "      +%4d ms %s\n", entry.Timestamp.Sub(begin).Milliseconds(), field.ValueString)
			}
		}
	}
	return out.String()
}

// Served is the number of requests that have ended, one way or the other.
func (l *Load) Served() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.served
}

// Stop ends the load and returns what became of each request that failed, and how many there were.
func (l *Load) Stop() (failures []string, served int) {
	l.once.Do(func() {
		l.cancel()
		l.done.Wait()
		l.client.Close()
	})
	return l.failures, l.served
}
