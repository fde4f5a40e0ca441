package process

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/pingcap/kvproto/pkg/debugpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// checkStoreConfig runs tikv-server --config-check on a file with this text.
func checkStoreConfig(t *testing.T, toml string, flags ...string) (string, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "tikv.toml")
	if err := os.WriteFile(path, []byte(toml), 0o644); err != nil {
		t.Fatal(err)
	}
	args := append([]string{"--config-check", "--config=" + path}, flags...)
	out, err := exec.Command(filepath.Join(*bin, "tikv-server"), args...).CombinedOutput()
	return string(out), err
}

// changeStoreConfig returns the status and the text of POST /config.
func changeStoreConfig(t *testing.T, store *cluster.Process, change string) string {
	t.Helper()
	reply, err := http.Post("http://"+store.Addrs[1]+"/config", "application/json", strings.NewReader(change))
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	return fmt.Sprintf("%d %s%s", reply.StatusCode, text, reply.Header.Get("Tikv-Reason"))
}

// storeSetting is a value of GET /config, as text.
func storeSetting(t *testing.T, store *cluster.Process, section, key string) string {
	t.Helper()
	var shown map[string]any
	if err := cluster.Call("GET", store.Addrs[1], "/config", "", &shown); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(shown[section].(map[string]any)[key])
}

// awaitStoreLog waits until the store's log holds the text.
func awaitStoreLog(t *testing.T, store *cluster.Process, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := cluster.Poll(ctx, text, func() error {
		if log := store.Read("tikv.log"); !strings.Contains(log, text) {
			return fmt.Errorf("the log has only:\n%s", log)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestConfigReferenceIsCurrent(t *testing.T) {
	want, err := exec.Command(filepath.Join(*bin, "tikv-server"), "--config-info", "markdown").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, want)
	}
	if got, _ := os.ReadFile("../../docs/reference/configuration-store.md"); string(got) != string(want) {
		t.Error("docs/reference/configuration-store.md is out of date; run `make generate-docs`")
	}
}

func TestConfigCheckOfStore(t *testing.T) {
	sample, err := exec.Command(filepath.Join(*bin, "tikv-server"), "--print-sample-config").Output()
	if err != nil {
		t.Fatal(err)
	}
	const valid = "the configuration is valid\n"
	for _, toml := range []string{
		string(sample),
		`log.level = "WARN"`,
		`log-level = "warn"`,
		`memory-usage-limit = "75%"`,
		`storage.block-cache.capacity = "10%"`,
		`rocksdb.max-open-files = -1`,
		`security.redact-info-log = "marker"`,
		`security.encryption.data-encryption-method = "plaintext"`,
		`coprocessor.region-split-size = "512MiB"`,
		`server.grpc-compression-type = "none"`,
		"[raftstore]\nstore-pool-size = 2\napply-pool-size = 4\nhibernate-regions = true",
		"[raftdb]\n[raftdb.defaultcf]\n[rocksdb.titan]\n[backup.hadoop]",
	} {
		// Only this machine's limit of open files may earn a warning.
		if out, err := checkStoreConfig(t, toml); err != nil || out != valid && !strings.Contains(out, "ulimit") {
			t.Errorf("%s: %v: %s", toml, err, out)
		}
	}
	for toml, want := range map[string]string{
		`server.grpc-gzip-compression-level = 9`:          "server.grpc-gzip-compression-level has no effect",
		`raftdb.defaultcf.write-buffer-size = "128MB"`:    "raftdb.defaultcf.write-buffer-size has no effect",
		`raftdb.defaultcf.compression-per-level = ["no"]`: "compression-per-level has no effect",
		`raftstore.apply-max-batch-size = 256`:            "raftstore.apply-max-batch-size has no effect",
		`raftstore.raft-store-max-leader-lease = "9s"`:    "is lowered to 895ms",
		`security.encryption.master-key.key-id = "a"`:     "cannot come from a KMS",
	} {
		if out, err := checkStoreConfig(t, toml); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: want a warning %q, got %v: %s", toml, want, err, out)
		}
	}
	for toml, want := range map[string]string{
		`storage.max-keysize = 1`:            "did you mean storage.max-key-size?",
		`raftdb.max-opn-files = 1`:           "did you mean raftdb.max-open-files?",
		"[rockdb]\nmax-background-jobs = 1":  "did you mean rocksdb.max-background-jobs?",
		"[server]\ndata-dir = 'x'":           "did you mean storage.data-dir?",
		`server.advertise-addr = "10.0.0.1"`: "expected host:port",
	} {
		if out, err := checkStoreConfig(t, toml); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: want an error %q, got %v: %s", toml, want, err, out)
		}
	}
	flags := strings.Fields("--pd-endpoint a:1 --pd-endpoint b:1 --label zone=a --label host=b --log WARN")
	if out, err := checkStoreConfig(t, "", flags...); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	wants(t, refused(t, "tikv-server", "--config-check", "--advertise-addr=127.0.0.1"), "expected host:port")
	wants(t, refused(t, "tikv-server", "--config-check", "--log-level=loud"), "--log-level")
}

// TestConfigOfRunningStore looks at what one store makes of its file and of online changes.
func TestConfigOfRunningStore(t *testing.T) {
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: `
log.level = "ERROR"
log.format = "json"
storage.max-key-size = 16384
coprocessor.region-split-size = "96MiB"
resolved-ts.advance-ts-interval = "1h"
cdc.min-ts-interval = "1s"
raftstore.prevot = true
`})
	store, client := c.Stores[0], rawClient(t, c)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	t.Run("WarningsIgnoreTheLogLevel", func(t *testing.T) {
		awaitStoreLog(t, store, "cdc.min-ts-interval has no effect")
		awaitStoreLog(t, store, "did you mean raftstore.prevote?")
	})
	t.Run("MaxKeySize", func(t *testing.T) {
		mustServe(t, client, strings.Repeat("k", 16384))
		wants(t, fmt.Sprint(client.Put(ctx, make([]byte, 16385), []byte("v"))), "16384")
	})
	t.Run("DerivedRegionSize", func(t *testing.T) {
		wants(t, storeSetting(t, store, "coprocessor", "region-max-size"), "144MiB")
		wants(t, changeStoreConfig(t, store, `{"coprocessor.region-split-size":"512MiB"}`), "200")
		wants(t, storeSetting(t, store, "coprocessor", "region-max-size"), "768MiB")
	})
	t.Run("OnlineChangesSayWhatTheyDo", func(t *testing.T) {
		wants(t, changeStoreConfig(t, store, `{"backup.batch-size":2}`), "400", "backup.batch-size has no effect")
		wants(t, changeStoreConfig(t, store, `{"security.encryption.data-encryption-method":"aes256-ctr"}`),
			"400", "data-encryption-method", "NEEDS_RESTART")
		wants(t, changeStoreConfig(t, store, `{"cannot be changed":1}`), "400", "OTHER")
	})
	t.Run("ALowerIntervalEndsTheWait", func(t *testing.T) {
		safeTS := func() uint64 {
			var status safeTSStatus
			succeed(t, cluster.Call("GET", store.Addrs[1], "/safe-ts", "", &status))
			return status.SafeTS
		}
		wants(t, changeStoreConfig(t, store, `{"resolved-ts.advance-ts-interval":"100ms"}`), "200")
		for range 2 { // One change may come from the round at startup.
			before := safeTS()
			await(t, "the safe timestamp to advance", func() bool { return safeTS() > before })
		}
	})
	t.Run("ModifyTikvConfig", func(t *testing.T) {
		conn, err := grpc.NewClient(store.Addrs[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		modify := func(name, value string) string {
			_, err := debugpb.NewDebugClient(conn).ModifyTikvConfig(ctx,
				&debugpb.ModifyTikvConfigRequest{ConfigName: name, ConfigValue: value})
			return fmt.Sprint(err)
		}
		wants(t, modify("raftstore.raft_log_gc_threshold", "77"), "<nil>")
		wants(t, storeSetting(t, store, "raftstore", "raft-log-gc-threshold"), "77")
		wants(t, store.Read("config.toml"), "raft-log-gc-threshold = 77")
		wants(t, modify("split.key-threshold", "5"), "FailedPrecondition", "has no effect")
		wants(t, modify("storage.data-dir", "x"), "InvalidArgument", "cannot be changed")
	})
	// A slow machine only adds to these times.
	t.Run("Quotas", func(t *testing.T) {
		key, value := []byte("quota"), make([]byte, 100<<10)
		heldBack := func(change string, call func() error) {
			wants(t, changeStoreConfig(t, store, change), "200")
			begin := time.Now()
			if err := call(); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(begin); took < 500*time.Millisecond {
				t.Errorf("%s: the reply came after %s", change, took)
			}
		}
		heldBack(`{"quota.foreground-write-bandwidth":"1KB"}`, func() error { return client.Put(ctx, key, value) })
		heldBack(`{"quota.foreground-read-bandwidth":"1KB"}`, func() error {
			_, err := client.Get(ctx, key)
			return err
		})
	})
	t.Run("EveryLineIsJSON", func(t *testing.T) {
		wants(t, changeStoreConfig(t, store, `{"log.level":"debug"}`), "200")
		if err := store.Stop(time.Minute); err != nil {
			t.Fatal(err)
		}
		log := store.Read("tikv.log")
		// A start that fails, and logs to standard error.
		args := []string{"--config=" + filepath.Join(store.Dir(), "config.toml"), "--data-dir=" + os.DevNull}
		out, _ := exec.Command(filepath.Join(*bin, "tikv-server"), args...).CombinedOutput()
		wants(t, log+string(out), "has no effect", "cannot create the data directory")
		for line := range strings.Lines(log + store.Read("stdout.log") + string(out)) {
			var parsed struct{ Time, Level, Message string }
			if err := json.Unmarshal([]byte(line), &parsed); err != nil || parsed.Time == "" || parsed.Message == "" {
				t.Errorf("%v: %s", err, line)
			}
		}
	})
}

// TestConfigOfOpenFiles gives a store more table files than it may have open.
func TestConfigOfOpenFiles(t *testing.T) {
	const hardLimit = 300
	c := startWith(t, cluster.Options{PDs: 1, Stores: 1, StoreConfig: `
[rocksdb]
max-open-files = -1
[rocksdb.defaultcf]
write-buffer-size = "1MiB"
target-file-size-base = "16KiB"
level0-file-num-compaction-trigger = 1
`})
	first := c.Stores[0]
	if err := first.Stop(time.Minute); err != nil {
		t.Fatal(err)
	}
	limited := func(hard int) *cluster.Process {
		p := cluster.Command("store", first.Dir(), "sh", "-c",
			fmt.Sprintf(`ulimit -Sn 64 && ulimit -Hn %d && exec "$@"`, hard), "sh",
			filepath.Join(c.Opts.Bin, "tikv-server"), "--addr="+first.Addrs[0], "--status-addr="+first.Addrs[1],
			"--pd="+c.PDAddrs(), "--data-dir="+first.DataDir(), "--config="+filepath.Join(first.Dir(), "config.toml"))
		if err := p.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		return p
	}
	if tooFew := limited(128); !tooFew.Wait(time.Minute) || !strings.Contains(tooFew.Tail(), "limit of open files is 128") {
		t.Fatalf("want a refusal, got: %s", tooFew.Tail())
	}

	store, client := limited(hardLimit), rawClient(t, c)
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	written := map[string]string{}
	for tables := []string{}; len(tables) <= 2*hardLimit; {
		var keys, values [][]byte
		for i := range 50 {
			key, value := rand.Text(), make([]byte, 2000+i%2*2000) // Half go to blob files.
			rand.Read(value)
			written[key] = string(value)
			keys, values = append(keys, []byte(key)), append(values, value)
		}
		if err := client.BatchPut(ctx, keys, values); err != nil {
			t.Fatalf("with %d table files: %v: %s", len(tables), err, store.Tail())
		}
		tables = first.DataFiles()
	}
	for key, want := range written {
		if got, err := client.Get(ctx, []byte(key)); err != nil || string(got) != want {
			t.Fatalf("%s: %d bytes, %v: %s", key, len(got), err, store.Tail())
		}
	}
}
