package process

import (
	"bytes"
	"crypto/sha512"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/tikv/client-go/v2/txnkv"
)

const (
	damagedFiles     = "tikv_rocksdb_damaged_files"
	damagedFilesGone = "tikv_rocksdb_damaged_files_deleted"
	tableRows        = 600
	damagedRow       = 300
)

func tableKey(i int) []byte { return fmt.Appendf(nil, "row%04d", i) }

// tableValue does not compress, so that it can be found in a table file.
func tableValue(i int) (value []byte) {
	for part := range 8 {
		sum := sha512.Sum512(fmt.Append(nil, i, part))
		value = append(value, sum[:]...)
	}
	return value
}

func startForDamage(t *testing.T, stores int, settings ...string) *cluster.Cluster {
	t.Parallel()
	return startWith(t, cluster.Options{PDs: 1, Stores: stores,
		StoreConfig: cluster.NoLoadSplit + "rocksdb.defaultcf.write-buffer-size = '256KiB'\n" + strings.Join(settings, "\n"),
		PDConfig:    "schedule.leader-schedule-limit = 0\nschedule.hot-region-schedule-limit = 0\nschedule.merge-schedule-limit = 0\n"})
}

// writeRows returns a function that gets and scans all rows, and checks that writes work.
func writeRows(t *testing.T, c *cluster.Cluster) (check func()) {
	ctx, client := testContext(t), rawClient(t, c)
	for i := range tableRows {
		succeed(t, client.Put(ctx, tableKey(i), tableValue(i)))
	}
	return func() {
		t.Helper()
		_, scanned, err := client.Scan(ctx, tableKey(0), tableKey(tableRows), 2*tableRows)
		if err != nil || len(scanned) != tableRows {
			t.Fatalf("scanned %d rows: %v", len(scanned), err)
		}
		for i := range tableRows {
			got, err := client.Get(ctx, tableKey(i))
			if want := tableValue(i); err != nil || !bytes.Equal(got, want) || !bytes.Equal(scanned[i], want) {
				t.Fatalf("row %d is wrong: %v", i, err)
			}
		}
		succeed(t, client.Put(ctx, tableKey(damagedRow+1), tableValue(damagedRow+1)))
	}
}

// damageRow overwrites part of one value in a table or blob file of a running store, and returns the path.
func damageRow(t *testing.T, store *cluster.Process) (path string) {
	var offset int
	await(t, "a table file with the row", func() bool {
		for _, path = range store.DataFiles() {
			data, _ := os.ReadFile(path)
			if offset = bytes.Index(data, tableValue(damagedRow)[100:132]); offset >= 0 {
				return true
			}
		}
		return false
	})
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	succeed(t, err)
	defer file.Close()
	_, err = file.WriteAt([]byte("damaged!"), int64(offset))
	succeed(t, err)
	return path
}

func metricIs(c *cluster.Cluster, store *cluster.Process, series string, want float64) bool {
	got, err := c.Metric(store, series)
	return err == nil && got == want
}

// awaitRefill runs check until the file is gone and the store has all regions again, and then with
// the store as their leader.
func awaitRefill(t *testing.T, c *cluster.Cluster, store *cluster.Process, path string, check func()) {
	t.Helper()
	await(t, "the damaged file to go", func() bool {
		check()
		_, err := os.Stat(path)
		return os.IsNotExist(err) && metricIs(c, store, damagedFilesGone, 1) && metricIs(c, store, damagedFiles, 0)
	})
	succeed(t, c.WaitReplicated(testContext(t), c.Stores))
	succeed(t, c.LeadAll(testContext(t), store))
	check()
	if !metricIs(c, store, damagedFiles, 0) {
		t.Error("the store is down or still damaged")
	}
}

// The file is in level 0 and has keys of three regions. Only the one with the damaged block pays.
func TestDamagedTableOfALeader(t *testing.T) {
	c := startForDamage(t, 3)
	ctx, store := testContext(t), c.Stores[0]
	for _, row := range []int{damagedRow - 50, damagedRow + 50} {
		succeed(t, c.Split(ctx, string(tableKey(row))))
	}
	succeed(t, c.LeadAll(ctx, store))
	check := writeRows(t, c)
	snapshots, _ := c.Metric(store, cluster.SnapshotsApplied)
	awaitRefill(t, c, store, damageRow(t, store), check)
	if !metricIs(c, store, cluster.SnapshotsApplied, snapshots+1) {
		t.Error("the repair did not take exactly one snapshot")
	}
}

func TestDamagedBlobOfALeader(t *testing.T) {
	c := startForDamage(t, 3, "rocksdb.defaultcf.titan.min-blob-size = '512B'", "raftstore.region-compact-check-interval = '1s'\n")
	store := c.Stores[0]
	succeed(t, c.LeadAll(testContext(t), store))
	check := writeRows(t, c)
	path := damageRow(t, store)
	if !strings.HasSuffix(path, ".blob") {
		t.Fatalf("the value is in %s", path)
	}
	awaitRefill(t, c, store, path, check)
}

func TestDamagedTableUnderTransactions(t *testing.T) {
	c := startForDamage(t, 3)
	ctx, store := testContext(t), c.Stores[0]
	succeed(t, c.LeadAll(ctx, store))
	client, err := txnkv.NewClient(strings.Split(c.PDAddrs(), ","))
	succeed(t, err)
	defer client.Close()
	var keys [][]byte
	for i := range tableRows {
		keys = append(keys, tableKey(i))
		txn, err := client.Begin()
		succeed(t, err)
		succeed(t, txn.Set(tableKey(i), tableValue(i)))
		succeed(t, txn.Commit(ctx))
	}
	awaitRefill(t, c, store, damageRow(t, store), func() {
		txn, err := client.Begin()
		succeed(t, err)
		rows, err := txn.BatchGet(ctx, keys)
		succeed(t, err)
		for i, key := range keys {
			if !bytes.Equal(rows[string(key)].Value, tableValue(i)) {
				t.Fatalf("row %d is wrong", i)
			}
		}
		succeed(t, txn.Rollback())
	})
}

// A compaction on a follower finds the damage, and the store is killed before PD acts.
func TestDamagedTableAcrossARestart(t *testing.T) {
	c := startForDamage(t, 3)
	ctx, store := testContext(t), c.Stores[1]
	succeed(t, c.LeadAll(ctx, c.Stores[0]))
	check := writeRows(t, c)
	succeed(t, c.Admin("POST", "/pd/api/v1/checker/replica", `{"delay": 600}`, nil))
	path := damageRow(t, store)
	if err := store.Compact(ctx, "default"); err == nil || !strings.Contains(err.Error(), "checksum mismatch") {
		t.Fatalf("compaction: %v", err)
	}
	check()
	await(t, "the damage to show", func() bool { return metricIs(c, store, damagedFiles, 1) })
	store.Kill()
	succeed(t, store.Start())
	await(t, "the damage to show again", func() bool { return metricIs(c, store, damagedFiles, 1) })
	succeed(t, c.Admin("POST", "/pd/api/v1/checker/replica", `{"delay": 0}`, nil))
	awaitRefill(t, c, store, path, check)
}

func TestDamagedTableThatIsMissingAtStartup(t *testing.T) {
	c := startForDamage(t, 3)
	store, check := c.Stores[0], writeRows(t, c)
	succeed(t, c.LeadAll(testContext(t), store))
	succeed(t, store.Stop(time.Minute))
	path := damageRow(t, store)
	succeed(t, os.Remove(path))
	succeed(t, store.Start())
	awaitRefill(t, c, store, path, check)
}

func TestDamagedTableThatIsEmptiedInLevel0(t *testing.T) {
	c := startForDamage(t, 3)
	store := c.Stores[0]
	succeed(t, c.LeadAll(testContext(t), store))
	check, path := writeRows(t, c), damageRow(t, store)
	succeed(t, os.Truncate(path, 0))
	check()
	if !store.Wait(time.Minute) {
		t.Fatal("the store goes on with a file that it cannot drop")
	}
	succeed(t, store.Start())
	awaitRefill(t, c, store, path, check)
}

func TestDamagedTableOfTheOnlyReplica(t *testing.T) {
	c := startForDamage(t, 1)
	writeRows(t, c)
	path, client := damageRow(t, c.Stores[0]), rawClient(t, c)
	if _, err := client.Get(testContext(t), tableKey(damagedRow)); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("the error does not name the file: %v", err)
	}
	if got, err := client.Get(testContext(t), tableKey(0)); err != nil || !bytes.Equal(got, tableValue(0)) {
		t.Errorf("another row of the file is wrong: %v", err)
	}
	mustServe(t, client, "other")
	if !metricIs(c, c.Stores[0], damagedFiles, 1) {
		t.Error("the damage does not show")
	}
}
