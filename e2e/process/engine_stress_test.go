package process

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"

	"e2e/process/cluster"
)

var engineKills = flag.Int("engine-kills", 4, "how often TestEngineStress kills its store")

// rangeModel is one client, and what the keys with its prefix must hold.
type rangeModel struct {
	client *rawkv.Client
	prefix string
	random *rand.Rand
	rows   map[string][]byte
}

// Keys differ in length, share long prefixes, and are prefixes of each other.
func (m *rangeModel) key() string {
	return m.prefix + strings.Repeat("\x00", []int{0, 1, 7, 8, 300}[m.random.IntN(5)]) + fmt.Sprint(m.random.IntN(400))
}

// Values lie on both sides of the sizes from which the WAL refers to the Raft log, and blob files take them.
func (m *rangeModel) value() []byte {
	most := []int{1, 20, 20, 600, 600, 5_000}[m.random.IntN(6)]
	if m.random.IntN(300) == 0 {
		most = 320_000
	}
	return bytes.Repeat(fmt.Appendf(nil, "%016x", m.random.Uint64()), most/16+1)[:1+m.random.IntN(most)]
}

// untilAnswered repeats a call that a kill has interrupted, so that the model is never in doubt.
func untilAnswered(ctx context.Context, call func() error) error {
	return cluster.Poll(ctx, "the store", call)
}

func (m *rangeModel) step(ctx context.Context) error {
	key := m.key()
	switch n := m.random.IntN(100); {
	case n < 50:
		var keys, values [][]byte
		for i := range 1 + m.random.IntN(30) {
			name := m.key() + strings.Repeat("~", i%2)
			if !slices.ContainsFunc(keys, func(k []byte) bool { return string(k) == name }) {
				m.rows[name] = m.value()
				keys, values = append(keys, []byte(name)), append(values, m.rows[name])
			}
		}
		return untilAnswered(ctx, func() error { return m.client.BatchPut(ctx, keys, values) })
	case n < 70:
		delete(m.rows, key)
		return untilAnswered(ctx, func() error { return m.client.Delete(ctx, []byte(key)) })
	case n < 72:
		maps.DeleteFunc(m.rows, func(k string, _ []byte) bool { return strings.HasPrefix(k, key) })
		return untilAnswered(ctx, func() error { return m.client.DeleteRange(ctx, []byte(key), []byte(key+"\xff")) })
	case n < 80:
		return m.checkScan(ctx, key, 100, n%2 == 0)
	}
	var got []byte
	err := untilAnswered(ctx, func() (err error) { got, err = m.client.Get(ctx, []byte(key)); return err })
	if err == nil && !bytes.Equal(got, m.rows[key]) {
		return fmt.Errorf("%q holds %.20q, not %.20q", key, got, m.rows[key])
	}
	return err
}

func (m *rangeModel) checkScan(ctx context.Context, from string, limit int, reverse bool) error {
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(m.rows)), func(k string) bool { return (k < from) != reverse })
	scan, to := m.client.Scan, m.prefix+"\xff"
	if reverse {
		slices.Reverse(want)
		scan, to = m.client.ReverseScan, m.prefix
	}
	want = want[:min(limit, len(want))]
	var keys, values [][]byte
	err := untilAnswered(ctx, func() (err error) { keys, values, err = scan(ctx, []byte(from), []byte(to), limit); return err })
	right := slices.EqualFunc(want, keys, func(w string, k []byte) bool { return w == string(k) }) &&
		slices.EqualFunc(want, values, func(w string, v []byte) bool { return bytes.Equal(m.rows[w], v) })
	if err == nil && !right {
		return fmt.Errorf("a scan from %q (reverse: %t) differs from the model: %d rows for %d", from, reverse, len(keys), len(want))
	}
	return err
}

// One store, so that no replica can make up for a loss.  Several workers write to its memtables at once.
func TestEngineStress(t *testing.T) {
	for memtable, factory := range map[string]string{"btree": "tikv.", "skiplist": "SkipListFactory"} {
		t.Run(memtable, func(t *testing.T) {
			c := startWith(t, cluster.Options{PDs: 1, Stores: 1, PDConfig: "schedule.merge-schedule-limit = 0\n",
				StoreConfig: fmt.Sprintf("rocksdb.memtable = %q\nrocksdb.defaultcf.write-buffer-size = '4MiB'\n", memtable) +
					"raft-engine.target-file-size = '1MiB'\nraftstore.store-pool-size = 2\nraftstore.apply-pool-size = 4\n"})
			options, _ := filepath.Glob(filepath.Join(c.Stores[0].EngineDir(), "OPTIONS-*[0-9]"))
			text, err := os.ReadFile(options[len(options)-1])
			require.NoError(t, err)
			require.Regexp(t, "memtable_factory=.*"+factory, string(text))
			stressWithKills(t, c)
		})
	}
}

func stressWithKills(t *testing.T, c *cluster.Cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute+time.Duration(*engineKills)*20*time.Second)
	var steps, kills atomic.Int64
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for i := range uint64(6) {
		m := rangeModel{rawClient(t, c), fmt.Sprintf("range-%d/", i), rand.New(rand.NewPCG(i, 0)), map[string][]byte{}}
		succeed(t, c.Split(ctx, m.prefix))
		clients.Go(func() {
			var err error
			for checked := int64(0); err == nil && checked < int64(*engineKills); steps.Add(1) {
				if killed := kills.Load(); killed > checked {
					checked, err = killed, m.checkScan(ctx, m.prefix, 10_000, false)
				} else {
					err = m.step(ctx)
				}
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	for kill := 0; kill < *engineKills && !t.Failed(); kill++ {
		goal := steps.Load() + 500 + rand.Int64N(2_000)
		await(t, "more requests", func() bool { return steps.Load() >= goal || t.Failed() })
		c.Stores[0].Kill()
		kills.Add(1)
		succeed(t, c.StartStopped(ctx))
	}
	clients.Wait()
	t.Logf("%d requests, %d kills", steps.Load(), kills.Load())
}

func TestEngineEncryptsOldFilesWhenCompacted(t *testing.T) {
	c := startForDamage(t, 1, "rocksdb.defaultcf.titan.min-blob-size = '512B'", "# encryption\n")
	ctx, store, check := testContext(t), c.Stores[0], writeRows(t, c)
	hasPlaintext := func() bool {
		return slices.ContainsFunc(store.DataFiles(), func(path string) bool {
			data, _ := os.ReadFile(path) // A compaction may just have removed it.
			return bytes.Contains(data, []byte("row0"))
		})
	}
	succeed(t, store.Stop(time.Minute))
	require.True(t, hasPlaintext() && len(store.BlobFiles()) > 0)
	key := filepath.Join(t.TempDir(), "key")
	succeed(t, cluster.NewKeyFile(key))
	succeed(t, store.EditConfig("# encryption\n", cluster.Encryption(key)))
	succeed(t, c.StartStopped(ctx))
	for _, family := range []string{"default", "blobs"} {
		succeed(t, store.Compact(ctx, family))
	}
	await(t, "the plain files to go", func() bool { return !hasPlaintext() })
	check()
}
