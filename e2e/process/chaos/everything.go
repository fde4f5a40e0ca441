package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/oracle"
)

// gcLifetime outlasts every fault, so no reader may fall behind the safe point.
const gcLifetime = 3 * time.Minute

// The caches are small, so that they are full long before memory is compared.
const everythingStoreConfig = `memory-usage-limit = "512MiB"
storage.block-cache.capacity = "16MiB"
rocksdb.defaultcf.write-buffer-size = "8MiB"
rocksdb.writecf.write-buffer-size = "2MiB"
rocksdb.lockcf.write-buffer-size = "2MiB"
`

// everything is what -everything adds to a transactional run: mutual TLS, encryption, access control, GC, a second
// tenant with large values, and a standby.
type everything struct {
	cluster *cluster.Cluster
	record  *recorder
	large   *dataset.Table
	standby *standby
	memory  *memoryWatch
	stopped atomic.Bool
	writer  sync.WaitGroup
	notes   []string // For the summary.
}

func withEverything(o cluster.Options) (cluster.Options, error) {
	key := filepath.Join(o.Dir, "master.key")
	if err := cluster.NewKeyFile(key); err != nil {
		return o, err
	}
	// A [security] table follows, which dotted keys must not have defined.
	encryption := fmt.Sprintf(`[security.encryption]
data-encryption-method = "aes256-ctr"
data-key-rotation-period = "1m"
master-key = {type = "file", path = %q}
`, key)
	o.StoreConfig = everythingStoreConfig + fmt.Sprintf("backup.allowed-locations = [%q]\n", filepath.Join(o.Dir, "bucket")) + encryption
	o.PDConfig = fmt.Sprintf("gc = {lifetime = %[1]q, min-lifetime = %[1]q, run-interval = '20s'}\n", gcLifetime) + encryption
	return o.WithMembers(o.Dir)
}

// actAs gives an identity to the clients and to each tikv-ctl that are started from now on.
func actAs(who cluster.Identity) error {
	config.UpdateGlobal(func(c *config.Config) { c.Security = config.NewSecurity(who.CA, who.Cert, who.Key, nil) })
	return errors.Join(os.Setenv("TIKV_CTL_CACERT", who.CA), os.Setenv("TIKV_CTL_CERT", who.Cert), os.Setenv("TIKV_CTL_KEY", who.Key))
}

func becomeTenant(ctx context.Context, c *cluster.Cluster, name, prefixes string) error {
	who, err := c.Grant(ctx, name, fmt.Sprintf(`{"role": "tenant", "prefixes": [%s], "rate": 100000, "quota_bytes": %d}`, prefixes, 10<<30))
	if err != nil {
		return err
	}
	return actAs(who)
}

// startEverything leaves the process acting as the tenant of the other loads.
func startEverything(ctx context.Context, c *cluster.Cluster, record *recorder) (*everything, error) {
	if err := errors.Join(becomeTenant(ctx, c, "media", `"large/"`), c.SetAccessMode(ctx, "enforce")); err != nil {
		return nil, err
	}
	client, err := dataset.NewTxn(c.PDAddrs(), kvrpcpb.APIVersion_V1)
	if err != nil {
		return nil, err
	}
	e := &everything{cluster: c, record: record, large: dataset.NewTable("large", client, 8000, dataset.Mixed)}
	if err := e.large.Put(ctx, dataset.Span(0, e.large.Len())); err != nil {
		return nil, err
	}
	if e.standby, err = startStandby(ctx, c, record); err != nil {
		return nil, err
	}
	e.writer.Go(e.rewriteLargeValues)
	return e, becomeTenant(ctx, c, "shop", `"chaos/", "lists/"`)
}

func (e *everything) rewriteLargeValues() {
	for ctx := context.Background(); !e.stopped.Load(); time.Sleep(200 * time.Millisecond) {
		rows := rand.Perm(e.large.Len())
		if err := errors.Join(e.large.Put(ctx, rows[:16]), e.large.Delete(ctx, rows[16:18])); err != nil {
			e.record.violate("large values: %v", err)
			return
		}
		// Any other error may be due to a fault.
		if wrong := new(dataset.WrongValue); errors.As(e.large.CheckBatchGets(ctx, rows[12:30]), &wrong) {
			e.record.violate("large values: %v", wrong)
		}
	}
}

// watchMemory begins to sample the programs that no fault ends from now on.
func (e *everything) watchMemory(watch *watcher) {
	e.memory = startMemoryWatch(map[string]func() int{
		"PD": e.cluster.PDs[0].Pid, "store": e.cluster.Stores[0].Pid,
		"standby's PD": e.standby.cluster.PDs[0].Pid, "standby's store": e.standby.cluster.Stores[0].Pid,
		"backup follow": e.standby.writer.Pid, "standby follow": e.standby.follower.Pid,
		"watch": func() int { return watch.watch.Pid },
	})
}

// spares tells whether a server must go on running, because a restart would hide a leak.  e may be nil.
func (e *everything) spares(p *cluster.Process) bool {
	return e != nil && e.memory != nil && (p == e.cluster.PDs[0] || p == e.cluster.Stores[0])
}

func (e *everything) stopLoad() {
	if e.memory != nil {
		e.notes = e.memory.finish(e.record)
	}
	e.stopped.Store(true)
	e.writer.Wait()
}

// finish checks that each feature was at work.  The faults and all loads have ended.
func (e *everything) finish() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if err := errors.Join(e.large.CheckScans(ctx, false), e.checkGC(ctx)); err != nil {
		e.record.violate("%v", err)
	}
	trespass := exec.CommandContext(ctx, filepath.Join(e.cluster.Opts.Bin, "tikv-ctl"), "--pd", e.cluster.PDAddrs(), "txn", "get", string(e.large.Key(0)))
	if out, _ := trespass.CombinedOutput(); !strings.Contains(string(out), "permission denied") {
		e.record.violate("a tenant's read of another's key gives %.100q", out)
	}
	if len(e.cluster.Stores[0].BlobFiles()) == 0 {
		e.record.violate("no large value has reached a blob file")
	}
	e.large.Client.Close()
	keys, err := e.standby.finish(ctx)
	if err != nil {
		e.record.violate("standby: %v", err)
	}
	e.notes = append(e.notes, fmt.Sprintf("large values: %d rows written", e.large.Written.Load()),
		fmt.Sprintf("standby: %d keys compared after a switchover", keys))
}

func (e *everything) checkGC(ctx context.Context) error {
	goal := time.Now().Add(-2 * gcLifetime)
	return cluster.Poll(ctx, "GC to keep up", func() error {
		var state struct {
			SafePoint uint64 `json:"gc_safe_point"`
		}
		err := e.cluster.Admin("GET", "/pd/api/v1/gc/safepoint", "", &state)
		if at := oracle.GetTimeFromTS(state.SafePoint); err == nil && at.Before(goal) {
			return fmt.Errorf("the safe point is at %v", at)
		}
		return err
	})
}
