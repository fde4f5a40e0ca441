// Package sql tests the cluster through a real TiDB.  See README.md.
package sql

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/sql/relay"
	"e2e/sql/tidb"
)

var (
	binDir   = flag.String("bin", "../../build/release/bin", "folder of pd-server and tikv-server")
	running  = flag.String("tidb", "", "differential tests: use the TiDB at this host:port instead of starting a cluster")
	unistore = flag.Bool("unistore", false, "differential tests: use TiDB's built-in store, to test the tests")
)

const startTimeout = 5 * time.Minute

// program returns the path that an environment variable gives, or skips the test.
func program(t *testing.T, variable string) string {
	path := os.Getenv(variable)
	if path == "" {
		t.Skipf("set %s to its path", variable)
	}
	return path
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testbed is the servers of one test.
type testbed struct {
	t       *testing.T
	ctx     context.Context
	cancel  context.CancelCauseFunc
	dir     string
	cluster *cluster.Cluster // nil: TiDB uses its built-in store.
	relay   *relay.Relay     // Before the first store, or nil.

	storeConfig string
}

// newTestbed makes a folder, which is kept if the test fails.
func newTestbed(t *testing.T) *testbed {
	dir, err := os.MkdirTemp("", "e2e-sql-")
	check(t, err)
	t.Cleanup(func() {
		if entries, _ := os.ReadDir(dir); t.Failed() && len(entries) > 0 {
			t.Logf("data and logs are in %s", dir)
		} else {
			os.RemoveAll(dir)
		}
	})
	ctx, cancel := context.WithCancelCause(t.Context())
	return &testbed{t: t, ctx: ctx, cancel: cancel, dir: dir}
}

func (b *testbed) startCluster(stores int, withRelay bool) {
	bin, err := filepath.Abs(*binDir)
	check(b.t, err)
	options := cluster.Options{Bin: bin, Dir: b.dir, PDs: 1, Stores: stores, StoreConfig: b.storeConfig}
	options.Prepare = func(p *cluster.Process) {
		if withRelay && p.Name == "store-1" {
			addr, err := cluster.FreeAddr()
			check(b.t, err)
			b.relay, err = relay.Start(addr, p.Direct())
			check(b.t, err)
			b.t.Cleanup(b.relay.Stop)
			p.Addrs[0] = addr
		}
	}
	ctx, cancel := context.WithTimeout(b.ctx, startTimeout)
	defer cancel()
	b.cluster, err = cluster.Start(ctx, options)
	b.t.Cleanup(b.cluster.Kill)
	check(b.t, err)
}

// failOnCrash ends all statements when a store exits.  TiDB would retry them for minutes.
func (b *testbed) failOnCrash() {
	go cluster.Poll(b.ctx, "a crash", func() error {
		for _, store := range b.cluster.Stores {
			if !store.Running() {
				b.cancel(fmt.Errorf("%s exited (%v): %s", store.Name, store.Exit(), store.Tail()))
			}
		}
		return os.ErrNotExist
	})
}

func (b *testbed) startTiDB(name, config string, env ...string) *tidb.Server {
	options := tidb.Options{Program: program(b.t, "TIDB_SERVER"), Dir: filepath.Join(b.dir, name), Config: config, Env: env}
	if b.cluster != nil {
		options.PD = b.cluster.PDAddrs()
	}
	ctx, cancel := context.WithTimeout(b.ctx, startTimeout)
	defer cancel()
	server, err := tidb.Start(ctx, options)
	b.check(err)
	b.t.Cleanup(server.Kill)
	return server
}

func (b *testbed) connect(addr string, statements ...string) *tidb.Session {
	session, err := tidb.Connect(b.ctx, addr)
	b.check(err)
	b.t.Cleanup(session.Close)
	b.check(session.Exec(statements...))
	return session
}

// check is like the function check, and also tells of a store's crash.
func (b *testbed) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(errors.Join(err, b.crash()))
	}
}

// crash is what failOnCrash has seen, if anything.
func (b *testbed) crash() error { return context.Cause(b.ctx) }

// runProgram returns the output of a program that must succeed.
func (b *testbed) runProgram(path string, args ...string) string {
	b.t.Helper()
	output, err := exec.CommandContext(b.ctx, path, args...).CombinedOutput()
	if err != nil {
		b.check(fmt.Errorf("%s %v: %w\n%s", path, args, err, output))
	}
	return string(output)
}
