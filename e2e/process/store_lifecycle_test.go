package process

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/require"
)

// TestStoreSignals sends what "systemctl reload" and requests for statistics send.
func TestStoreSignals(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: "# nothing yet"})
	store := c.Stores[0]
	reload := func(toml, logged string) {
		if err := os.WriteFile(filepath.Join(store.Dir(), "config.toml"), []byte(toml), 0o644); err != nil {
			t.Fatal(err)
		}
		store.Signal(syscall.SIGHUP)
		awaitStoreLog(t, store, logged)
	}
	store.Signal(syscall.SIGUSR2)
	store.Signal(syscall.SIGUSR1)
	awaitStoreLog(t, store, "[statistics]")
	reload("not TOML", "configuration not reloaded")
	reload("raftstore.raft-log-gc-threshold = 77", "configuration file reloaded")
	wants(t, storeSetting(t, store, "raftstore", "raft-log-gc-threshold"), "77")
	mustServe(t, rawClient(t, c), "signals")
	if err := store.Stop(time.Minute); err != nil {
		t.Fatal(err)
	}
}

const (
	oneReplica     = "[replication]\nmax-replicas = 1\n"
	fastHeartbeats = "[raftstore]\npd-store-heartbeat-tick-interval = \"200ms\"\n"
)

// TestStoreRemoved: a Tombstone exits when it learns of it, and again whenever it is started.
func TestStoreRemoved(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, PDConfig: oneReplica, StoreConfig: fastHeartbeats})
	store, err := c.AddStore(2)
	if err != nil {
		t.Fatal(err)
	}
	removeStoreAt(t, c.PDAddrs(), store.Addrs[0])
	for run := 1; run <= 2; run++ {
		if !store.Wait(time.Minute) || !store.Removed() {
			t.Fatalf("run %d: running: %v, %v: %s", run, store.Running(), store.Exit(), store.Tail())
		}
		if said := strings.Count(store.Tail(), "was removed from the cluster"); said != run {
			t.Fatalf("run %d: %s", run, store.Tail())
		}
		if err := store.Start(); err != nil {
			t.Fatal(err)
		}
	}
	mustServe(t, rawClient(t, c), "removed")
	for path, section := range map[string]string{"stores": "bytes-write-rate", "regions/write": "as_peer"} {
		var hot map[string]map[string]any
		require.NoError(t, c.Admin("GET", "/pd/api/v1/hotspot/"+path, "", &hot))
		require.Len(t, hot[section], 1, "the stores in hotspot/%s", path)
	}
}

// TestPlaygroundWithRemovedStore: the playground neither restarts such a store nor waits for it.
func TestPlaygroundWithRemovedStore(t *testing.T) {
	dir, port := t.TempDir(), freePorts(t, 30)
	flags := []string{"--stores=2"}
	for flag, toml := range map[string]string{"pd-config": oneReplica, "store-config": fastHeartbeats} {
		path := filepath.Join(t.TempDir(), flag)
		if err := os.WriteFile(path, []byte(toml), 0o644); err != nil {
			t.Fatal(err)
		}
		flags = append(flags, "--"+flag+"="+path)
	}
	p := runPlayground(t, dir, port, flags...)
	p.await(t, "^The cluster is up")
	removeStoreAt(t, p.pd(), fmt.Sprintf("127.0.0.1:%d", port+11))
	if line := p.await(t, "^store-2 .*was removed"); strings.Contains(line, "starting it again") {
		t.Fatal(line)
	}
	p.interrupt(t)

	p = runPlayground(t, dir, port, flags...)
	p.await(t, "^The cluster is up")
	p.interrupt(t)
}

// removeStoreAt has PD decommission the store with this address, as soon as it is known there.
func removeStoreAt(t *testing.T, pd, address string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := cluster.Poll(ctx, "the removal of "+address, func() error {
		var list struct {
			Stores []struct {
				Store struct {
					ID      uint64
					Address string
				}
			}
		}
		if err := cluster.Call("GET", pd, "/pd/api/v1/stores", "", &list); err != nil {
			return err
		}
		for _, s := range list.Stores {
			if s.Store.Address == address {
				return cluster.Call("DELETE", pd, fmt.Sprintf("/pd/api/v1/store/%d", s.Store.ID), "", nil)
			}
		}
		return fmt.Errorf("PD knows only %v", list.Stores)
	})
	if err != nil {
		t.Fatal(err)
	}
}
