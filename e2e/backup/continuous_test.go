package backup

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/oracle"

	"e2e/process/cluster"
	"e2e/process/minio"
)

const quickFeed = "resolved-ts.advance-ts-interval = \"50ms\"\n"

// daemon is a command that runs until it is stopped.
type daemon struct {
	*exec.Cmd
	out   sharedBuffer
	ended chan struct{}
}

// A sharedBuffer can be read while a command writes to it.
type sharedBuffer struct {
	mutex  sync.Mutex
	buffer bytes.Buffer
}

func (b *sharedBuffer) Write(data []byte) (int, error) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.buffer.Write(data)
}

func (b *sharedBuffer) String() string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.buffer.String()
}

func (s *site) launch(cmd *exec.Cmd) *daemon {
	d := &daemon{Cmd: cmd, ended: make(chan struct{})}
	d.Stdout, d.Stderr = &d.out, &d.out
	must(s.t, d.Start())
	go func() {
		d.Wait()
		close(d.ended)
	}()
	s.t.Cleanup(func() {
		if out := d.kill(); s.t.Failed() {
			s.t.Logf("%q:\n%s", d.Args[1:], out)
		}
	})
	return d
}

// output waits for the end.
func (d *daemon) output() string {
	<-d.ended
	return d.out.String()
}

func (d *daemon) kill() string {
	d.Process.Kill()
	return d.output()
}

func (d *daemon) hasEnded() bool {
	select {
	case <-d.ended:
		return true
	default:
		return false
	}
}

func (s *site) awaitWhile(d *daemon, what string, happened func() bool) {
	s.t.Helper()
	s.await(what, func() bool {
		if d.hasEnded() {
			s.t.Fatalf("the command has ended before %s: %v", what, d.ProcessState)
		}
		return happened()
	})
}

type position struct {
	Timestamp uint64  `json:",string"`
	Lag       float64 `json:"lag_seconds"`
	Readable  bool
}

func (s *site) positions() (p struct{ Log, Standby position }) {
	s.Admin("GET", "/pd/api/v1/backup/status", "", &p)
	return p
}

// awaitLog returns a timestamp after all commits so far, once the log has it.
func (s *site) awaitLog(writer *daemon) uint64 {
	s.t.Helper()
	ts := s.storeCalls().timestamp()
	s.awaitWhile(writer, "the log", func() bool { return s.positions().Log.Timestamp > ts })
	return ts
}

// followInto returns once the log has a new piece.
func (s *site) followInto(url string, flags ...string) *daemon {
	s.t.Helper()
	writer := s.launch(s.command(append([]string{"backup", "follow", url, "--rate-limit=0", "--interval=50ms"}, flags...)...))
	s.awaitLog(writer)
	s.awaitLog(writer) // The first position may be that of the backup.
	return writer
}

func piecesAt(url string) []string {
	files, _ := filepath.Glob(url + "/*/.log/*/*.log")
	return files
}

func TestContinuousBackupOfADestroyedCluster(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	url := s3.URL("prod")
	source := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url) + cluster.SmallFiles})
	source.env = minio.Credentials()
	b := openBank(source)
	writer := source.followInto(url, "--retry-for=1s")
	first := source.awaitLog(writer)
	left, right := boundary(account(20)), boundary(account(150))
	must(t, cmp.Or(source.Split(source.ctx, left), source.Split(source.ctx, right)))
	s3.Kill()
	source.Stores[0].Kill()
	source.PDs[0].Kill()
	must(t, cmp.Or(source.StartStopped(source.ctx), source.Merge(source.ctx, left, right)))
	s3.Serve(t)
	source.awaitLog(writer)
	writer.kill()
	b.awaitTransfers(200)
	source.command("gc", "run", "--to", "0s", "--force").Run()
	writer = source.launch(source.command("backup", "follow", url))
	source.awaitLog(writer)
	b.awaitTransfers(300)

	promised, end := source.positions().Log.Timestamp, source.storeCalls().timestamp()
	writer.kill()
	source.crash() // It returns only to tell which of the last transfers have committed.
	b.close()
	source.Kill()

	target := withEnv(t, allow(url), source.env)
	require.Equal(t, 1, target.fullBackups(url))
	require.LessOrEqual(t, len(target.list(url)), 2, "only GC has called for an increment")
	contains(t, target.ctl("backup", "verify", url), "So is the log")
	var restored summary
	target.decode(&restored, "restore", url)
	require.GreaterOrEqual(t, restored.Timestamp, promised)
	t.Logf("%d transfers; the restore is %d ms behind", len(b.history), oracle.ExtractPhysical(end)-oracle.ExtractPhysical(restored.Timestamp))
	b.check(target, restored.Timestamp)
	covered := slices.DeleteFunc(slices.Clone(b.history), func(t transfer) bool { return t.commitTS <= first || t.commitTS > promised })
	for _, ts := range []uint64{covered[len(covered)/2].commitTS - 1, covered[len(covered)/2].commitTS} {
		target := withEnv(t, allow(url), source.env)
		target.ctl("restore", url, "--time", fmt.Sprint(ts))
		b.check(target, ts)
	}
}

func TestContinuousBackupOfLargeTransactions(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)+quickFeed), single(t, allow(url))
	writer, client := source.followInto(url), source.txn()
	// It starts first and commits last, so its values are stored in another order than its versions.
	early, err := client.KV.Begin()
	must(t, err)
	early.SetPessimistic(true)
	var keys, values [][]byte
	for i := range 700 {
		keys, values = append(keys, fmt.Appendf(nil, "large/%d", i)), append(values, bytes.Repeat([]byte{byte(i)}, 100_000))
	}
	must(t, client.Put(source.ctx, keys, values))
	values[0] = []byte(longValue)
	must(t, early.LockKeysWithWaitTime(source.ctx, kv.LockAlwaysWait, keys[0]))
	must(t, cmp.Or(early.Set(keys[0], values[0]), early.Commit(source.ctx)))
	table := source.fill(client, *rows)
	source.awaitLog(writer)

	overflow, _ := filepath.Glob(url + "/*/.log/files/*")
	require.NotEmpty(t, overflow)
	must(t, os.Rename(overflow[0], url+"/aside"))
	target.refuses("is missing", "restore", url)
	must(t, os.Rename(url+"/aside", overflow[0]))

	// The log and the backups go on, but a restore that is resumed stays at its time.
	interrupted := target.launch(target.command("restore", url, "--rate-limit=16KiB"))
	target.awaitWhile(interrupted, "the fence", func() bool { return strings.Contains(target.ctl("cluster"), "incomplete") })
	interrupted.kill()
	source.ctl("txn", "put", "large/1", "later")
	source.backUp(url, "--new-chain")
	source.awaitLog(writer)
	target.ctl("restore", url)
	target.holds(table, target.txn())
	found, err := target.txn().BatchGet(target.ctx, keys)
	must(t, err)
	require.True(t, slices.EqualFunc(values, found, bytes.Equal))
}

func TestContinuousBackupEndsAtARollback(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"all": "PD has no record", "stores": "lacks its last row",
		"stores, same value": "lacks its last row", "stores, deleted again": "lacks its last row", "restarted stores": "there was a recovery"} {
		t.Run(name, func(t *testing.T) {
			url := t.TempDir()
			source, target := single(t, allow(url)+quickFeed), single(t, allow(url))
			source.muteStores()
			writer := source.followInto(url)
			source.ctl("txn", "put", "a", "1", "b", "1")
			volumes := source.Stores
			if name == "all" {
				volumes = append(volumes, source.PDs...)
			}
			rollBack := source.copyVolumes(volumes...)
			if name == "restarted stores" {
				source.crash()
			}
			switch name {
			case "stores, same value":
				source.ctl("txn", "put", "b", "1")
			case "stores, deleted again":
				source.ctl("txn", "put", "b", "spoiled", "job", "1")
				source.ctl("txn", "delete", "job")
			default:
				source.ctl("txn", "put", "b", "spoiled")
			}
			source.awaitLog(writer)
			rollBack()
			source.ctl("txn", "put", "c", "2")
			source.awaitLog(writer)
			source.awaitLog(writer)
			require.Regexp(t, want+"|there was a recovery", writer.kill())
			// A run that is killed before its first piece must not lead the next one to close the gap.
			gap := fmt.Sprint(source.list(url)[1].Timestamp)
			for _, piece := range piecesAt(url) {
				if filepath.Base(piece) > gap {
					must(t, os.Remove(piece))
				}
			}
			contains(t, source.followInto(url).kill(), "from "+source.list(url)[1].Time)
			target.ctl("restore", url)
			contains(t, target.pairs(), "a 1 b 1 c 2")
		})
	}
}

func TestContinuousBackupUpkeep(t *testing.T) {
	t.Parallel()
	url, oldKey, key := t.TempDir(), newKey(t), "--encryption-key-file="+newKey(t)
	source := single(t, allow(url)+quickFeed)
	source.refuses("no continuous backup", "backup", "status")
	source.refuses("allowed-locations", "backup", "follow", t.TempDir())
	source.refuses("--interval takes", "backup", "follow", url, "--interval=2")
	first := source.followInto(url, "--encryption-key-file", oldKey)
	source.ctl("txn", "put", "a", "confidential")
	early := source.awaitLog(first)
	require.Empty(t, filesWith(t, url, "confidential"))
	source.refuses("--allow-plain", "backup", "follow", url)
	source.refuses("another encryption key", "backup", "follow", url, key)
	source.refuses("another URL", "backup", "follow", url+"/typo")
	source.awaitWhile(first, "a merge", func() bool { return strings.Contains(fmt.Sprint(piecesAt(url)), "-1-") })

	// A new key calls for a backup, after which the pieces before it expire.
	second := source.followInto(url, key, "--previous-encryption-key-file", oldKey, "--keep-log=1s")
	contains(t, first.output(), "taken over")
	oldest, _, _ := strings.Cut(filepath.Base(piecesAt(url)[0]), "-")
	source.awaitWhile(second, "expiry", func() bool { return !strings.Contains(fmt.Sprint(piecesAt(url)), oldest) })
	source.awaitWhile(second, "a new chain", func() bool {
		return len(slices.DeleteFunc(source.list(url), func(b summary) bool { return b.State != "complete" })) == 3
	})
	source.ctl("txn", "put", "a", "2")
	source.awaitLog(second)
	contains(t, source.ctl("backup", "status"), "The log has all commits up to")
	contains(t, source.ctl("gc"), "backup-log")
	source.ctl("backup", "follow", "--stop")
	contains(t, second.output(), "was stopped")
	require.NotContains(t, source.ctl("gc"), "backup-log")

	target := single(t, allow(url))
	target.ctl("restore", url, key)
	target.ctl("restore", url, "--encryption-key-file", oldKey, "--time", fmt.Sprint(early), "--prefix=a", "--to-prefix=b")
	target.ctl("restore", url, key, "--prefix=a", "--to-prefix=c")
	contains(t, target.pairs(), "a 2 b confidential c 2")
	pieces := piecesAt(url)
	must(t, os.Truncate(pieces[len(pieces)-1], 40))
	target.refuses("truncated or altered", "backup", "verify", url, key)
}

// The chain holds GC at its latest backup, so the writer must make another for GC to go on.
func TestContinuousBackupLetsGCPassWhatItHas(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url)+quickFeed)
	source.ctl("txn", "put", "a", "1")
	writer := source.followInto(url)
	logged := source.awaitLog(writer)
	source.awaitWhile(writer, "GC to pass the first backup", func() bool {
		source.command("gc", "run", "--to", "0s", "--force").Run()
		return source.safePoint() >= logged
	})
}

// TiDB creates a resource group in PD, and then commits it to its schema.
func TestRestoreToATimeHasTheResourceGroupsOfThatTime(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url)+quickFeed)
	source.ctl("txn", "put", "a", "1")
	writer := source.followInto(url)
	must(t, source.Admin("POST", groupRoute, `{"name": "reports", "mode": 1, "r_u_settings": {"r_u": {"settings": {"fill_rate": 9}}}}`, nil))
	source.ctl("txn", "put", "schema", "reports")
	at := source.timeNow()
	source.awaitLog(writer)

	target := single(t, allow(url))
	target.ctl("restore", url, "--time", at)
	contains(t, target.pairs(), "schema reports")
	var groups any
	must(t, target.Admin("GET", groupRoute+"s", "", &groups))
	contains(t, fmt.Sprint(groups), "reports")
}
