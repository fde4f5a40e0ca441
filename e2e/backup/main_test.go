// Package backup tests what keeps a cluster from being lost, as a user of tikv-ctl meets it:
// backups, restores, migrations, recoveries and encryption at rest.
package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/util/codec"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

var (
	bin  = flag.String("bin", "../../build/release/bin", "folder of the programs")
	rows = flag.Int("rows", 4000, "rows of about 4 KB in a table")
)

var apiConfig = map[kvrpcpb.APIVersion]string{
	kvrpcpb.APIVersion_V1:    "",
	kvrpcpb.APIVersion_V1TTL: "storage.enable-ttl = true\n",
	kvrpcpb.APIVersion_V2:    "storage.enable-ttl = true\nstorage.api-version = 2\n",
}

func TestMain(m *testing.M) {
	flag.Parse()
	*bin, _ = filepath.Abs(*bin)
	dataset.SilenceClientLogs()
	// The programs must not find the credentials of whoever runs the tests.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	os.Setenv("AWS_CONFIG_FILE", os.DevNull)
	os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	os.Setenv("no_proxy", "127.0.0.0/8,127.0.0.1,localhost,"+os.Getenv("no_proxy")+","+os.Getenv("NO_PROXY"))
	os.Exit(m.Run())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a cluster and the shell of its administrator.
type site struct {
	*cluster.Cluster
	t   *testing.T
	ctx context.Context
	api kvrpcpb.APIVersion
	env []string // of tikv-ctl
}

func allow(url string) string { return fmt.Sprintf("backup.allowed-locations = [%q]\n", url) }

func start(t *testing.T, api kvrpcpb.APIVersion, o cluster.Options) *site {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	o.Bin, o.Dir, o.PDs, o.Stores = *bin, t.TempDir(), max(o.PDs, 1), max(o.Stores, 1)
	o.StoreConfig += apiConfig[api] + "raftstore.pd-store-heartbeat-tick-interval = \"1s\"\n"
	o.PDConfig = "gc.client-wait-time = \"0s\"\n" + o.PDConfig
	c, err := cluster.Start(ctx, o)
	must(t, err)
	t.Cleanup(func() {
		for _, p := range append(c.PDs, c.Stores...) {
			if t.Failed() {
				t.Logf("%s: %s", p.Name, p.Tail())
			}
		}
		c.Kill()
	})
	return &site{Cluster: c, t: t, ctx: ctx, api: api}
}

// single starts one store with API V1.
func single(t *testing.T, storeConfig string) *site {
	t.Helper()
	return start(t, kvrpcpb.APIVersion_V1, cluster.Options{StoreConfig: storeConfig})
}

func (s *site) command(args ...string) *exec.Cmd {
	// With a limit, it would give way to the other tests.
	if (args[0] == "migrate" || slices.Contains(args, "create") && args[0] != "keyspace") && !slices.Contains(args, "--rate-limit") {
		args = append(slices.Clone(args), "--rate-limit=0")
	}
	cmd := exec.CommandContext(s.ctx, filepath.Join(*bin, "tikv-ctl"), args...)
	cmd.Env = append(append(os.Environ(), "TIKV_CTL_PD="+s.PDAddrs()), s.env...)
	return cmd
}

// ctl returns all that a successful command has printed.
func (s *site) ctl(args ...string) string {
	s.t.Helper()
	out, err := s.command(args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("tikv-ctl %q: %v\n%s", args, err, out)
	}
	return string(out)
}

func (s *site) decode(into any, args ...string) {
	s.t.Helper()
	var progress bytes.Buffer
	cmd := s.command(append(args, "-o", "json")...)
	cmd.Stderr = &progress
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("tikv-ctl %q: %v\n%s", args, err, &progress)
	}
	must(s.t, json.Unmarshal(out, into))
}

func (s *site) refuses(want string, args ...string) string {
	s.t.Helper()
	out, err := s.command(args...).CombinedOutput()
	if exit, ok := err.(*exec.ExitError); !ok || exit.ExitCode() < 1 {
		s.t.Fatalf("tikv-ctl %q must fail with an error, but: %v\n%s", args, err, out)
	}
	contains(s.t, string(out), want)
	return string(out)
}

func contains(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Fatalf("%q is missing from:\n%s", want, text)
	}
}

type summary struct {
	Name, Type, State, Time string
	Cluster                 string `json:"cluster_id"`
	Timestamp               uint64 `json:",string"`
	Size, Keys              int64
}

func (s *site) backUp(url string, flags ...string) (made summary) {
	s.t.Helper()
	s.decode(&made, append([]string{"backup", "create", url}, flags...)...)
	return made
}

func (s *site) list(url string) []summary {
	s.t.Helper()
	var listing struct{ Backups []summary }
	s.decode(&listing, "backup", "list", url)
	return listing.Backups
}

func (s *site) txn() *dataset.Txn {
	client, err := dataset.NewTxn(s.PDAddrs(), s.api)
	must(s.t, err)
	s.t.Cleanup(func() { client.Close() })
	return client
}

func (s *site) raw() *dataset.Raw {
	client, err := dataset.NewRaw(s.PDAddrs(), s.api)
	must(s.t, err)
	s.t.Cleanup(func() { client.Close() })
	return client
}

func (s *site) fill(client dataset.Client, n int) *dataset.Table {
	s.t.Helper()
	table := dataset.NewTable("rows", client, n, dataset.Mixed)
	must(s.t, table.Put(s.ctx, dataset.Span(0, n)))
	return table
}

func (s *site) holds(table *dataset.Table, client dataset.Client) {
	s.t.Helper()
	table.Client = client
	must(s.t, table.CheckScans(s.ctx, false))
}

func (s *site) crash() {
	s.t.Helper()
	s.Kill()
	must(s.t, s.StartStopped(s.ctx))
}

func (s *site) await(what string, happened func() bool) {
	s.t.Helper()
	must(s.t, cluster.Poll(s.ctx, what, func() error {
		if !happened() {
			return fmt.Errorf("not yet")
		}
		return nil
	}))
}

func (s *site) metric(store int, series string) float64 {
	value, _ := s.Metric(s.Stores[store], series)
	return value
}

func (s *site) safePoint() uint64 {
	s.t.Helper()
	var gc struct {
		SafePoint uint64 `json:"gc_safe_point"`
	}
	must(s.t, s.Admin("GET", "/pd/api/v1/gc/safepoint", "", &gc))
	return gc.SafePoint
}

// boundary is a transactional key as regions have it.
func boundary(key []byte) string { return string(codec.EncodeBytes(nil, key)) }

// filesWith lists the files below dir that contain text.
func filesWith(t *testing.T, dir, text string) (paths []string) {
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(text)) {
				paths = append(paths, path)
			}
		}
		return nil
	}))
	return paths
}
