package released

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
)

var bin = flag.String("bin", "../../build/release/bin", "folder of today's pd-server and tikv-server")

func TestMain(m *testing.M) {
	flag.Parse()
	dataset.SilenceClientLogs()
	os.Exit(m.Run())
}

// TestSamples opens every sample with today's binaries on new ports, reads all of it from each
// store, and writes to it.
func TestSamples(t *testing.T) {
	archives, err := filepath.Glob("testdata/format-*/*.tar.gz")
	require.NoError(t, err)
	require.NotEmpty(t, archives)
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(strings.TrimPrefix(archive, "testdata/"), ".tar.gz"), func(t *testing.T) {
			t.Parallel()
			s := open(t, archive)
			s.checkPD()
			s.startStores()
			s.finishFlashback()
			s.abortRestore()
			s.checkLocks()
			s.checkEveryStore()
			s.write()
			s.restart()
			s.checkEveryStore()
			s.NoError(s.c.Stop())
		})
	}
}

// sample is an opened archive.  Its Manifest follows the test's own writes.
type sample struct {
	*require.Assertions
	Manifest
	t   *testing.T
	ctx context.Context
	c   *cluster.Cluster
	raw *dataset.Raw
	txn *dataset.Txn // nil if the sample has no transactions.
}

// scratch returns a folder that is kept if the test fails.
func scratch(t *testing.T) string {
	dir, err := os.MkdirTemp("", "released-")
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("data and logs are in %s", dir)
		} else {
			os.RemoveAll(dir)
		}
	})
	return dir
}

func absolute(t *testing.T, path string) string {
	path, err := filepath.Abs(path)
	require.NoError(t, err)
	return path
}

// open starts only PD, so that what it shows cannot have come from the stores.
func open(t *testing.T, archive string) *sample {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	s, dir := &sample{Assertions: require.New(t), t: t, ctx: ctx}, scratch(t)
	s.NoError(Unpack(archive, dir))
	manifest, err := os.ReadFile(filepath.Join(dir, ManifestFile))
	s.NoError(err)
	s.NoError(json.Unmarshal(manifest, &s.Manifest))

	encryption := ""
	if s.Encrypted {
		encryption, err = Encryption(dir)
		s.NoError(err)
	}
	s.c, err = cluster.Start(ctx, cluster.Options{Bin: absolute(t, *bin), Dir: dir, PDs: 1, PDConfig: KeepLocks + encryption,
		StoreConfig: encryption + StoreConfig(s.API) + `raftstore.pd-heartbeat-tick-interval = "1s"`})
	t.Cleanup(s.c.Kill)
	s.NoError(err)
	// Clients follow the URL that PD has stored, so none may connect before it has replaced the old one.
	s.await("/pd/api/v1/leader", fmt.Appendf(nil, `{"client_urls":["http://%s"]}`, s.c.PDAddrs()))
	t.Cleanup(s.disconnect)
	return s
}

func (s *sample) await(path string, want json.RawMessage) {
	s.NoError(cluster.Poll(s.ctx, path, func() error { return CheckAnswer(s.c, path, want) }))
}

func (s *sample) startStores() {
	for n := range 3 {
		_, err := s.c.AddStore(n + 1)
		s.NoError(err)
	}
	s.NoError(s.c.WaitReady(s.ctx))
	for path, want := range s.PD.Running {
		s.await(path, want)
	}
	// It would keep leaders away from one of the stores.
	s.NoError(s.c.Admin("DELETE", "/pd/api/v1/schedulers/evict-leader-scheduler", "", nil))
	s.NoError(s.c.WaitReplicated(s.ctx, s.c.Stores))
	s.connect()
}

func (s *sample) abortRestore() {
	if !s.Restoring {
		return
	}
	_, err := s.raw.Get(s.ctx, []byte(FencedKey))
	s.ErrorContains(err, "flashback")
	out, err := exec.CommandContext(s.ctx, filepath.Join(*bin, "tikv-ctl"), "restore", "--abort", "--pd", s.c.PDAddrs()).CombinedOutput()
	s.NoError(err, "%s", out)
	_, err = s.raw.Get(s.ctx, []byte(FencedKey))
	s.NoError(err)
}

func (s *sample) finishFlashback() {
	if s.Flashback == nil {
		return
	}
	_, err := s.txn.Get(s.ctx, []byte(FlashbackKey))
	s.ErrorContains(err, "flashback")
	s.NoError(s.txn.FinishFlashback(s.ctx, s.Flashback))
	value, err := s.txn.Get(s.ctx, []byte(FlashbackKey))
	s.NoError(err)
	s.Equal(FlashbackKey, string(value))
}

func (s *sample) connect() {
	var err error
	s.raw, err = dataset.NewRaw(s.c.PDAddrs(), s.API)
	s.NoError(err)
	if s.Txn != nil {
		s.txn, err = dataset.NewTxn(s.c.PDAddrs(), s.API)
		s.NoError(err)
	}
}

func (s *sample) disconnect() {
	if s.raw != nil {
		s.raw.Close()
	}
	if s.txn != nil {
		s.txn.Close()
	}
	s.raw, s.txn = nil, nil
}

func (s *sample) checkEveryStore() {
	for _, p := range s.c.Stores {
		s.NoError(s.c.LeadAll(s.ctx, p))
		s.t.Logf("reading from %s", p.Name)
		s.checkRaw()
		s.checkTxn()
	}
}

// write changes old rows, adds new ones and splits a region.
func (s *sample) write() {
	border := "\x01\x00\x00\x00\x00\x00\x00\x00\xf8" // A valid encoded key, below all data.
	if s.API == kvrpcpb.APIVersion_V1TTL {
		border = RawPrefix + "05"
	}
	s.NoError(s.c.Split(s.ctx, border))
	s.writeRaw()
	s.writeTxn()
}

func (s *sample) restart() {
	s.disconnect()
	s.NoError(s.c.Stop())
	s.NoError(s.c.StartStopped(s.ctx))
	s.NoError(s.c.WaitReplicated(s.ctx, s.c.Stores))
	s.connect()
}
