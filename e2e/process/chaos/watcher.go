package main

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"e2e/process/feed"

	"github.com/tikv/client-go/v2/txnkv"
)

// watcher follows the lists with a consumer of TiKV's protocol and with tikv-ctl watch, and compares both with snapshots.
type watcher struct {
	client  *txnkv.Client
	checker *feed.Checker
	watch   *feed.WatchChecker
	record  *recorder
}

func startWatcher(ctx context.Context, bin, pdAddrs string, record *recorder) (*watcher, error) {
	client, err := txnkv.NewClient(strings.Split(pdAddrs, ","))
	if err != nil {
		return nil, err
	}
	from, err := client.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	options := feed.Options{Start: []byte(listRegionKey(0)), End: []byte(listRegionKey(listRegions)), From: from}
	watch, err := feed.CheckWatch(filepath.Join(bin, "tikv-ctl"), pdAddrs, options.Start, options.End, from)
	if err != nil {
		return nil, err
	}
	return &watcher{client, feed.Check(client, options, time.Second), watch, record}, nil
}

// stop waits for the last commit.  There are no faults any more.
func (w *watcher) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), lastChance)
	defer cancel()
	now, err := w.client.GetTimestamp(ctx)
	if err == nil {
		err = w.checker.Await(ctx, now)
	}
	if err != nil {
		w.record.violate("change feed: %v", err)
	} else if w.checker.Counts().Rows == 0 {
		w.record.violate("change feed: no row has arrived")
	}
	if err := w.watch.Finish(ctx, w.client, now); err != nil {
		w.record.violate("tikv-ctl watch: %v", err)
	}
	_ = w.checker.Close() // Await has returned its error.
	w.client.Close()
}
