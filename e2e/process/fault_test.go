package process

import (
	"context"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/rawkv"
)

// TestFaults shows that each kind of fault of libtikv_fault.so reaches a store: others build on it.
func TestFaults(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, Faults: true})
	store := c.Stores[0]
	fault := func(command string) string {
		t.Helper()
		answer, err := store.Fault("%s", command)
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
	client, err := rawkv.NewClientWithOpts(context.Background(), strings.Split(c.PDAddrs(), ","))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	put := func(patience time.Duration) error {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		return client.Put(ctx, []byte("k"), []byte("v"))
	}
	if err := put(cluster.HangGuard); err != nil {
		t.Fatal(err)
	}

	fault("delay sync */raft-engine/* 300")
	start := time.Now()
	if err := put(cluster.HangGuard); err != nil || time.Since(start) < 300*time.Millisecond {
		t.Errorf("a put with slow syncs took %s (%v)", time.Since(start), err)
	}
	fault("clear")

	// The monotonic clock stays, so leases, deadlines and heartbeats do: nothing stops.
	for _, step := range []string{"clock 3600", "clock -3600", "clock 0"} {
		fault(step)
		if err := put(cluster.HangGuard); err != nil {
			t.Errorf("a put after %q: %v", step, err)
		}
	}

	fault("hang sync */raft-engine/*")
	if err := put(time.Second); err == nil {
		t.Error("a put was acknowledged without a sync")
	}
	await(t, "a sync hangs", func() bool { return strings.Contains(fault("report"), "hanging=1") })
	fault("clear")
	if err := put(cluster.HangGuard); err != nil {
		t.Errorf("after the disk came back: %v", err)
	}

	fault("fail sync */raft-engine/* EIO times=1")
	await(t, "the store ends after a failed sync", func() bool { put(time.Second); return !store.Running() })
	if text := store.Tail(); !strings.Contains(text, "Input/output error") {
		t.Errorf("last words: %s", text)
	}
	if err := store.Start(); err != nil {
		t.Fatal(err)
	}
	if err := put(cluster.HangGuard); err != nil {
		t.Errorf("after a start: %v", err)
	}
}
