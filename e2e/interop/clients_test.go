// Package interop runs the Rust, Python and Java clients from their registries against real
// clusters. The test programs in rust/, python/ and java/ check what their client reads; the tests
// here start the clusters, split regions under the programs, and check the outcome with client-go.
package interop

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/log"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/txnkv"
	"go.uber.org/zap/zapcore"
)

var (
	bin   = flag.String("bin", "../../build/release/bin", "folder of pd-server and tikv-server")
	goBin = flag.String("go-bin", "../../build/go", "folder of the Go programs that `make test-tenant-clients` builds")
)

const apiV2 = "storage.enable-ttl = true\nstorage.api-version = 2\n"

// The modes of the transactional workload that each program has.
var (
	rustModes   = []string{"optimistic", "optimistic-async", "optimistic-1pc", "pessimistic", "pessimistic-async", "pessimistic-1pc"}
	pythonModes = []string{"optimistic", "pessimistic"}
	javaModes   = []string{"optimistic", "pessimistic", "follower-reads"}
)

// hangLimit only ends a step that hangs.
const hangLimit = 5 * time.Minute

func TestMain(m *testing.M) {
	log.SetLevel(zapcore.ErrorLevel)
	os.Exit(m.Run())
}

// program is a test program's command line, to which `TEST PD_ADDRESS [ARGUMENT...]` is appended.
type program []string

// install builds the test program in the folder, unless it is cached.
func install(t *testing.T, folder string, args ...string) program {
	t.Helper()
	cmd := exec.Command("./install", folder)
	cmd.Stderr = os.Stderr
	path, err := cmd.Output()
	require.NoError(t, err, "install %s", folder)
	return append(program{strings.TrimSpace(string(path))}, args...)
}

func rust(t *testing.T) program   { return install(t, "rust") }
func python(t *testing.T) program { return install(t, "python", "python/client.py") }
func java(t *testing.T) program   { return install(t, "java", "org.tikv.interop.Main") }

func goProgram(name string, args ...string) program {
	return append(program{filepath.Join(*goBin, name)}, args...)
}

// as makes the program show a certificate.
func (p program) as(who cluster.Identity) program {
	return append(program{"env", "TIKV_TLS=" + tlsFiles(who)}, p...)
}

func tlsFiles(who cluster.Identity) string { return who.CA + "," + who.Cert + "," + who.Key }

// in makes the Go or Rust program use a keyspace other than the default one.
func (p program) in(keyspace string) program {
	return append(program{"env", "TIKV_KEYSPACE=" + keyspace}, p...)
}

func (p program) command(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(limited(t), p[0], p[1:]...)
	cmd.Args = append(cmd.Args, args...)
	return cmd
}

func (p program) run(t *testing.T, args ...string) {
	t.Helper()
	output, err := p.command(t, args...).CombinedOutput()
	require.NoError(t, err, "%s", output)
}

func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), hangLimit)
	t.Cleanup(cancel)
	return ctx
}

// start starts a cluster for the rest of the test. Its folder is kept if the test fails.
func start(t *testing.T, stores int, storeConfig string) *cluster.Cluster {
	t.Helper()
	return startWith(t, cluster.Options{PDs: 1, Stores: stores, StoreConfig: storeConfig})
}

func startWith(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	var err error
	o.Bin, err = filepath.Abs(*bin)
	require.NoError(t, err)
	o.Dir, err = os.MkdirTemp("", "interop-")
	require.NoError(t, err)
	c, err := cluster.Start(limited(t), o)
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("data and logs are in %s", o.Dir)
		} else {
			os.RemoveAll(o.Dir)
		}
	})
	require.NoError(t, err)
	return c
}

// Each program ends with a range delete that has no end key and spans the last two regions.
func TestRaw(t *testing.T) {
	c := start(t, 3, "")
	// client-rust's scan starts over when it reaches a region without an end key, so there must be
	// a region boundary after the keys that it scans.
	require.NoError(t, c.Split(limited(t), "z"))
	t.Run("rust", func(t *testing.T) { rust(t).run(t, "raw", c.PDAddrs(), "v1") })
	t.Run("python", func(t *testing.T) { python(t).run(t, "raw", c.PDAddrs(), "v1") })
	t.Run("java", func(t *testing.T) { java(t).run(t, "raw", c.PDAddrs(), "v1") })
	t.Run("java/ingest", func(t *testing.T) { java(t).run(t, "raw-ingest", c.PDAddrs(), "v1") })
}

// A result may take a sixteenth of the store's memory.
func TestRawResultTooLarge(t *testing.T) {
	c := start(t, 1, "memory-usage-limit = '512MiB'\n"+cluster.NoLoadSplit)
	python(t).run(t, "raw-too-large", c.PDAddrs(), "v1")
}

func TestTransactions(t *testing.T) {
	rust, python, java := rust(t), python(t), java(t)
	c := start(t, 3, "")
	t.Run("java/ingest", func(t *testing.T) { java.run(t, "txn-ingest", c.PDAddrs(), "v1") })
	w := newWorkload(t, c, "v1")
	w.run(t, "rust", rust, rustModes...)
	w.run(t, "python", python, pythonModes...)
	w.run(t, "java", java, javaModes...)
}

// The Python client does not know API V2.
func TestAPIV2(t *testing.T) {
	rust, java := rust(t), java(t)
	c := start(t, 1, apiV2)
	// No split here: client-rust's scans rely on the cluster to end a region where a keyspace ends.
	t.Run("rust/raw", func(t *testing.T) { rust.run(t, "raw", c.PDAddrs(), "v2") })
	t.Run("java/raw", func(t *testing.T) { java.run(t, "raw", c.PDAddrs(), "v2") })
	w := newWorkload(t, c, "v2", txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace("DEFAULT"))
	w.run(t, "rust", rust, "optimistic-async", "pessimistic")
}
