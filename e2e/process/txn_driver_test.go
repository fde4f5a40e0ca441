package process

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/stretchr/testify/require"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"

	"e2e/process/cluster"
)

// txnTarget is a cluster, or one of its keyspaces, as tikv-ctl and the C++ driver's tests reach it.
type txnTarget struct {
	*cluster.Cluster
	keyspace string
}

// ctl runs a tikv-ctl command that takes keys and must succeed.
func (c txnTarget) ctl(t *testing.T, args ...string) string {
	t.Helper()
	args = append(args, "--pd", c.PDAddrs())
	if c.keyspace != "" {
		args = append(args, "--keyspace", c.keyspace)
	}
	out, err := ctl(t, args...)
	require.NoError(t, err, "%v: %s", args, out)
	return out
}

func (c txnTarget) splitAt(t *testing.T, key string) {
	t.Helper()
	c.ctl(t, "region", "split-at", key, "--txn")
	await(t, "the split at "+key, func() bool {
		out, _ := ctl(t, "region", "list", "--pd", c.PDAddrs())
		return strings.Count(out, key+`"`) == 2 // One region's end and the next one's start.
	})
}

// driver is e2e/interop/driver/txn_driver_test.cc.
func (c txnTarget) driver(t *testing.T, args ...string) *exec.Cmd {
	return exec.CommandContext(t.Context(), filepath.Join(*bin, "txn-driver-test"),
		append([]string{c.PDAddrs(), c.keyspace}, args...)...)
}

func (c txnTarget) runDriver(t *testing.T, args ...string) {
	t.Helper()
	out, err := c.driver(t, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Logf("%s", out)
}

// TestTxnDriverLong repeats all of this on three stores and in a keyspace.
func TestTxnDriver(t *testing.T) {
	t.Run("V1", func(t *testing.T) {
		t.Parallel()
		checkTxnDriver(t, txnTarget{Cluster: start(t, 1, 1)})
	})
	t.Run("Keyspace", func(t *testing.T) {
		t.Parallel()
		betweenKeyspaces(t, func(c txnTarget) {
			c.splitAt(t, "m")
			c.runDriver(t, "--gtest_filter=Txn.EveryMode*:Txn.Iterators*:Txn.APipelined*")
		})
	})
}

// betweenKeyspaces runs check in the keyspace "shop", which must neither see nor change its neighbours.
func betweenKeyspaces(t *testing.T, check func(txnTarget)) {
	c := txnTarget{keyspace: "shop", Cluster: startWith(t, cluster.Options{PDs: 1, Stores: 1,
		StoreConfig: "storage.enable-ttl = true\nstorage.api-version = 2"})}
	for _, name := range []string{"before", "shop", "after"} {
		require.NoError(t, c.Admin("POST", "/pd/api/v2/keyspaces", `{"name":"`+name+`"}`, nil))
	}
	neighbours := []txnTarget{{c.Cluster, "before"}, {c.Cluster, "after"}}
	for _, other := range neighbours {
		other.ctl(t, "txn", "put", "k", other.keyspace)
	}
	require.Empty(t, c.ctl(t, "txn", "scan")+c.ctl(t, "txn", "scan", "--reverse"))
	check(c)
	for _, other := range neighbours {
		require.Equal(t, "k\t"+other.keyspace+"\n", other.ctl(t, "txn", "scan"))
	}
}

// A transaction that stops at one of these stages has committed (true) or never will.
var abandonedStages = map[string]bool{
	"locked": false, "flushed": false, "prewritten": false, "async": true, "committed": true,
}

func checkTxnDriver(t *testing.T, c txnTarget, options ...txnkv.ClientOpt) {
	c.splitAt(t, "m")
	c.runDriver(t, "--gtest_filter=Txn.*")
	require.Equal(t, "no locks\n", c.ctl(t, "locks"), "a client finishes its cleanup before it closes")

	client, err := txnkv.NewClient([]string{c.PDAddrs()}, options...)
	require.NoError(t, err)
	defer client.Close()
	for stage, committed := range abandonedStages {
		t.Run("GoResolves/"+stage, func(t *testing.T) {
			keys := []string{"a/cpp/" + stage, "z/cpp/" + stage}
			c.runDriver(t, append([]string{stage}, keys...)...)
			require.Contains(t, c.ctl(t, "locks"), keys[1])
			txn, err := client.Begin()
			require.NoError(t, err)
			value, err := txn.Get(t.Context(), []byte(keys[1]))
			if committed {
				require.NoError(t, err)
				require.Equal(t, "abandoned", string(value.Value))
			} else {
				require.True(t, tikverr.IsErrNotFound(err), "%v", err)
			}
			await(t, "a write over the locks", func() bool { return putWithGo(t, client, keys) == nil })
			require.Equal(t, "go\n", c.ctl(t, "txn", "get", keys[1]))
		})
		if stage == "flushed" {
			continue // client-go has no way to stop a pipelined transaction's heartbeats.
		}
		t.Run("DriverResolves/"+stage, func(t *testing.T) {
			keys := []string{"a/go/" + stage, "z/go/" + stage}
			abandonWithGo(t, client, stage, keys)
			require.Contains(t, c.ctl(t, "mvcc", keys[1]), `with primary key "`+keys[0]+`"`)
			seen := c.ctl(t, "txn", "scan", keys[1], keys[1]+"~")
			require.Equal(t, map[bool]string{true: keys[1] + "\tabandoned\n"}[committed], seen)
			c.ctl(t, "txn", "put", keys[0], "cpp", keys[1], "cpp")
			txn, err := client.Begin()
			require.NoError(t, err)
			value, err := txn.Get(t.Context(), []byte(keys[1]))
			require.NoError(t, err)
			require.Equal(t, "cpp", string(value.Value))
		})
	}
}

func putWithGo(t *testing.T, client *txnkv.Client, keys []string) error {
	txn, err := client.Begin()
	require.NoError(t, err)
	for _, key := range keys {
		require.NoError(t, txn.Set([]byte(key), []byte("go")))
	}
	return txn.Commit(t.Context())
}

// abandonWithGo is e2e/interop/driver/abandon.h for client-go.
func abandonWithGo(t *testing.T, client *txnkv.Client, stage string, keys []string) {
	inner, err := client.Begin()
	require.NoError(t, err)
	txn := transaction.TxnProbe{KVTxn: inner}
	if stage == "locked" {
		defer atomic.StoreUint64(&transaction.ManagedLockTTL, atomic.SwapUint64(&transaction.ManagedLockTTL, 200))
		txn.SetPessimistic(true)
		how := kv.NewLockCtx(txn.StartTS(), kv.LockNoWait, time.Now())
		require.NoError(t, txn.LockKeys(t.Context(), how, []byte(keys[0]), []byte(keys[1])))
		txn.GetCommitter().CloseTTLManager()
		return
	}
	for _, key := range keys {
		require.NoError(t, txn.Set([]byte(key), []byte("abandoned")))
	}
	committer, err := txn.NewCommitter(0)
	require.NoError(t, err)
	committer.SetLockTTL(1)
	if stage == "async" {
		committer.SetUseAsyncCommit()
	}
	require.NoError(t, committer.PrewriteAllMutations(t.Context()))
	if stage == "committed" {
		now, err := client.GetTimestamp(t.Context())
		require.NoError(t, err)
		committer.SetCommitTS(now)
		require.NoError(t, committer.CommitMutations(t.Context()))
	}
}

func TestTxnDriverLong(t *testing.T) {
	t.Run("ThreeStores", func(t *testing.T) {
		checkTxnDriver(t, txnTarget{Cluster: start(t, 1, 3)})
	})
	t.Run("Keyspace", func(t *testing.T) {
		betweenKeyspaces(t, func(c txnTarget) {
			checkTxnDriver(t, c, txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2), txnkv.WithKeyspace("shop"))
		})
	})
	t.Run("MillionKeys", func(t *testing.T) {
		c := txnTarget{Cluster: start(t, 1, 1)}
		c.splitAt(t, "m")
		c.runDriver(t, "--gtest_filter=TxnLong.AMillionKeys")
	})
	t.Run("TooOld", func(t *testing.T) {
		c := txnTarget{Cluster: start(t, 1, 1)}
		client, err := txnkv.NewClient([]string{c.PDAddrs()})
		require.NoError(t, err)
		defer client.Close()
		c.ctl(t, "txn", "put", "k", "old")
		old, err := client.GetTimestamp(t.Context())
		require.NoError(t, err)
		c.ctl(t, "txn", "put", "k", "new")
		now, err := client.GetTimestamp(t.Context())
		require.NoError(t, err)
		_, err = client.GC(t.Context(), now)
		require.NoError(t, err)
		await(t, "the store to refuse the old snapshot", func() bool {
			out, _ := ctl(t, "txn", "get", "k", "--at", strconv.FormatUint(old, 10), "--pd", c.PDAddrs())
			require.Regexp(t, "^old\n$|below the GC safe point", out)
			return out != "old\n"
		})
	})
	t.Run("Faults", func(t *testing.T) {
		c := txnTarget{Cluster: start(t, 1, 3)}
		var out strings.Builder
		load := c.driver(t, "--gtest_filter=TxnLong.CountersUnderFaults")
		load.Stdout, load.Stderr = &out, &out
		stop, err := load.StdinPipe()
		require.NoError(t, err)
		require.NoError(t, load.Start())
		// progress waits for a commit after the last fault.
		progress := func() {
			counter := func() string {
				value, _ := ctl(t, "txn", "get", "z/CountersUnderFaults/", "--pd", c.PDAddrs())
				return value
			}
			before := counter()
			await(t, "another commit", func() bool { return counter() != before })
		}
		progress()
		c.splitAt(t, "m")
		for _, p := range append(c.Stores[:3:3], c.PDs[0]) {
			p.Kill()
			if p != c.PDs[0] {
				progress()
			}
			require.NoError(t, p.Start())
			require.NoError(t, c.WaitReady(t.Context()))
			progress()
		}
		require.NoError(t, stop.Close())
		err = load.Wait()
		require.NoError(t, err, out.String())
		t.Log(out.String())
	})
}
