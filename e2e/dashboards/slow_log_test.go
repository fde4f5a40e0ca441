package dashboards

import (
	"bytes"
	"context"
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

	"github.com/tikv/client-go/v2/rawkv"
)

// startOne starts one member and one store whose slow log has a file of its own.
func startOne(t *testing.T, config string) (*cluster.Cluster, *rawkv.Client, string) {
	slow := filepath.Join(t.TempDir(), "slow.log")
	c, err := cluster.Start(timeout(t, time.Minute), cluster.Options{
		Bin: *bin, Dir: t.TempDir(), PDs: 1, Stores: 1,
		StoreConfig: fmt.Sprintf("slow-log-file = %q\n%s", slow, config),
	})
	if c != nil {
		t.Cleanup(c.Kill)
	}
	if err != nil {
		t.Fatal(err)
	}
	client, err := rawkv.NewClientWithOpts(timeout(t, time.Minute), []string{c.PDAddrs()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return c, client, slow
}

// The log is written by a thread of its own: a line may take a moment.
func lines(t *testing.T, path string, enough func(text string) bool) string {
	var text []byte
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		text, _ = os.ReadFile(path)
		if enough(string(text)) {
			return string(text)
		}
	}
	t.Fatalf("%s stays without what is expected:\n%s", path, text)
	return ""
}

func TestSlowLog(t *testing.T) {
	c, client, path := startOne(t, "slow-log-threshold = \"1us\"\n")
	ctx := context.Background()
	if err := client.Put(ctx, []byte("slow-key"), []byte("v")); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Get(ctx, []byte("slow-key")); err != nil {
		t.Fatal(err)
	}
	key := fmt.Sprintf("[key=%X]", "slow-key")
	text := lines(t, path, func(text string) bool {
		return strings.Contains(text, "[type=raw_put]") && strings.Contains(text, "[type=raw_get]")
	})
	for _, line := range strings.Split(strings.TrimSpace(text), "\n") {
		for _, part := range []string{"[\"slow request\"]", "[took=", "[log=", "[replicate=", "[region_id=", "[client=", key} {
			if !strings.Contains(line, part) {
				t.Errorf("a line without %s: %s", part, line)
			}
		}
	}
	// Changed while it runs: nothing is slow any more.
	status := "http://" + c.Stores[0].Addrs[1]
	reply, err := http.Post(status+"/config", "application/json", strings.NewReader(`{"slow-log-threshold":"1h"}`))
	if err != nil || reply.StatusCode != http.StatusOK {
		t.Fatal(err, reply)
	}
	reply.Body.Close()
	before, _ := os.ReadFile(path)
	for range 20 {
		_ = client.Put(ctx, []byte("fast"), []byte("v"))
	}
	if after, _ := os.ReadFile(path); bytes.Contains(after[len(before):], fmt.Appendf(nil, "%X", "fast")) {
		t.Errorf("logged although nothing is slow: %s", after[len(before):])
	}
}

func TestSlowLogHidesKeys(t *testing.T) {
	_, client, path := startOne(t, "slow-log-threshold = \"1us\"\n[security]\nredact-info-log = true\n")
	if err := client.Put(context.Background(), []byte("secret"), []byte("v")); err != nil {
		t.Fatal(err)
	}
	text := lines(t, path, func(text string) bool { return strings.Contains(text, "raw_put") })
	if strings.Contains(text, fmt.Sprintf("%X", "secret")) || !strings.Contains(text, "[key=?]") {
		t.Errorf("the key is shown: %s", text)
	}
}

// A trace on demand, asked by the tool, of requests that come while it waits.
func TestTrace(t *testing.T) {
	c, client, _ := startOne(t, "")
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			_ = client.Put(ctx, []byte("traced"), []byte("v"))
			_, _ = client.Get(ctx, []byte("traced"))
		}
	}()
	ctl := exec.Command(filepath.Join(*bin, "tikv-ctl"), "--pd", c.PDAddrs(), "-o", "json",
		"trace", "--type", "raw_put", "--count", "20", "--seconds", "20")
	out, err := ctl.Output()
	if err != nil {
		t.Fatal(err)
	}
	var calls []struct {
		Type, Key string
		Total     int64            `json:"total_us"`
		Stages    map[string]int64 `json:"stages_us"`
	}
	if err := json.Unmarshal(out, &calls); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if len(calls) != 20 {
		t.Fatalf("%d calls, not 20: %s", len(calls), out)
	}
	for _, call := range calls {
		sum := int64(0)
		for _, us := range call.Stages {
			sum += us
		}
		// Each stage is rounded down to a microsecond.
		if call.Type != "raw_put" || sum > call.Total || call.Total-sum > 10 || call.Stages["log"] == 0 {
			t.Errorf("stages that do not add up: %+v", call)
		}
	}
	reply, err := http.Post("http://"+c.Stores[0].Addrs[1]+"/debug/trace?type=nonsense", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	if text, _ := io.ReadAll(reply.Body); reply.StatusCode != http.StatusBadRequest {
		t.Errorf("%d %s", reply.StatusCode, text)
	}
}

// What is read of a region reaches PD, which moves the leaders of hot regions by it.
func TestReadFlowReachesPD(t *testing.T) {
	c, client, _ := startOne(t, "[raftstore]\npd-heartbeat-tick-interval = \"1s\"\n")
	ctx := timeout(t, time.Minute)
	if err := client.Put(ctx, []byte("read"), bytes.Repeat([]byte("v"), 1000)); err != nil {
		t.Fatal(err)
	}
	for {
		for range 100 {
			_, _ = client.Get(ctx, []byte("read"))
		}
		var region struct {
			ReadBytes int64 `json:"read_bytes"`
			ReadKeys  int64 `json:"read_keys"`
		}
		reply, err := http.Get("http://" + c.PDs[0].Addrs[0] + "/pd/api/v1/region/key/read")
		if err != nil {
			t.Fatal(err)
		}
		err = json.NewDecoder(reply.Body).Decode(&region)
		reply.Body.Close()
		if err == nil && region.ReadKeys > 0 && region.ReadBytes > 1000*region.ReadKeys {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("PD knows of no reads: %+v", region)
		}
	}
}
