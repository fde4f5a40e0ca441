package backup

import (
	"encoding/hex"
	"fmt"
	"math/rand"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"
	"github.com/stretchr/testify/require"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/util/codec"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

// Raw keys make boundaries quickly with these, by size and by load.
const eagerSplits = `coprocessor.region-split-size = "1MiB"
coprocessor.region-max-size = "1536KiB"
raftstore.split-region-check-tick-interval = "200ms"
split.qps-threshold = 10
split.detect-times = 1
`

// Without the repair, no merge would remove a boundary.
const noMerges = "schedule.merge-schedule-limit = 0\n"

// beforeKeyKinds starts a cluster whose format is held, so that it keeps its raw boundaries.
func beforeKeyKinds(t *testing.T, storeConfig string) *site {
	return start(t, kvrpcpb.APIVersion_V1, cluster.Options{StoreConfig: storeConfig, PDConfig: "hold-cluster-format = true\n"})
}

func (s *site) rawBoundaries() (keys []string) {
	regions, err := s.Regions()
	must(s.t, err)
	for _, region := range regions {
		key, _ := hex.DecodeString(region.StartKey)
		if rest, _, err := codec.DecodeBytes(key, nil); len(key) > 0 && (err != nil || len(rest) > 0) {
			keys = append(keys, string(key))
		}
	}
	return keys
}

func (s *site) hasBoundaryWithin(start, end string) bool {
	regions, err := s.Regions()
	must(s.t, err)
	for _, region := range regions {
		if key, _ := hex.DecodeString(region.StartKey); start <= string(key) && string(key) < end {
			return true
		}
	}
	return false
}

func (s *site) awaitRepair() {
	s.t.Helper()
	s.await("the repair of all boundaries", func() bool { return len(s.rawBoundaries()) == 0 })
}

func (s *site) awaitKinds(kinds string) {
	s.t.Helper()
	s.await("PD to record "+kinds, func() bool {
		out, _ := s.command("cluster").Output()
		return strings.Contains(string(out), "Kinds of keys: "+kinds+"\n")
	})
}

func (s *site) rawTable(name string, n int) *dataset.Table {
	table := dataset.NewTable(name, s.raw(), n, dataset.Fixed(4000))
	must(s.t, table.Put(s.ctx, dataset.Span(0, n)))
	return table
}

// manualCommands returns the arguments of the commands that a page runs on a local cluster.
func manualCommands(t *testing.T, page string) (commands [][]string) {
	text, err := os.ReadFile("../../" + page)
	must(t, err)
	command := regexp.MustCompile(`(?m)^    (?:build/release/bin/tikv-ctl|docker compose .* run --rm ctl) (.*)$`)
	for _, match := range command.FindAllStringSubmatch(string(text), -1) {
		args := strings.Fields(match[1])
		if i := slices.Index(args, "--seconds"); i >= 0 {
			args[i+1] = "3"
		}
		if args[0] != "playground" {
			commands = append(commands, args)
		}
	}
	require.NotEmpty(t, commands, page)
	return commands
}

func TestKindsInTheManualsCommands(t *testing.T) {
	t.Parallel()
	printed := append(manualCommands(t, "README.md"), manualCommands(t, "docs/deploy/compose.md")...)
	reversed, shuffled := slices.Clone(printed), slices.Clone(printed)
	slices.Reverse(reversed)
	rand.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	for name, commands := range map[string][][]string{"printed": printed, "reversed": reversed, "shuffled": shuffled} {
		t.Run(name, func(t *testing.T) {
			t.Log(commands)
			url := t.TempDir()
			source, target := single(t, allow(url)+eagerSplits), single(t, allow(url))
			for _, args := range commands {
				out, err := source.command(args...).CombinedOutput()
				// A read may come before its write.
				if err != nil && !regexp.MustCompile("does not exist|no versions").Match(out) {
					t.Fatalf("tikv-ctl %q: %v\n%s", args, err, out)
				}
			}
			source.ctl("backup", "verify", url, "--name", source.backUp(url).Name)
			target.ctl("restore", url)
			require.Empty(t, target.rawBoundaries())
			for _, s := range []*site{source, target} {
				s.awaitKinds("raw, txn")
				contains(t, s.ctl("raw", "get", "hello"), "world")
				client := s.txn()
				var pairs []string
				must(t, client.Scan(s.ctx, nil, nil, false, func(key, value []byte) error {
					pairs = append(pairs, fmt.Sprintf("%s=%s", key, value))
					return nil
				}))
				require.Equal(t, []string{"alice=90", "bob=110"}, pairs)
				s.holds(s.fill(client, 20), client)
				s.awaitRepair()
			}
		})
	}
}

func TestKindsFirstTransactionOfARawCluster(t *testing.T) {
	t.Parallel()
	s := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 4, StoreConfig: eagerSplits, PDConfig: noMerges})
	raw := []*dataset.Table{s.rawTable("cache", 1000), s.rawTable("users", 1000)}
	s.await("splits at raw keys", func() bool { return len(s.rawBoundaries()) >= 4 })
	s.awaitKinds("raw")

	// Its keys lie between two raw boundaries.
	client := s.txn()
	value, err := client.Get(s.ctx, []byte("rows"))
	require.NoError(t, err)
	require.Nil(t, value)
	contains(t, s.ctl("cluster"), "Kinds of keys: raw\n")
	table := s.fill(client, 50)
	must(t, client.Scan(s.ctx, nil, nil, false, func(_, _ []byte) error { return nil }))
	s.awaitRepair()

	// Size, load, clients, operators and rules all ask for raw boundaries again.
	for i := range 8 {
		raw = append(raw, s.rawTable(fmt.Sprintf("more%d", i), 100))
	}
	s.storeCalls().splitRaw("by-client")
	must(t, s.Admin("POST", "/pd/api/v1/regions/split", fmt.Sprintf(`{"split_keys": ["%x"]}`, "by-pd"), nil))
	require.True(t, s.hasBoundaryWithin("by-p", "by-q"), "PD has answered before the split")
	must(t, s.Admin("POST", "/pd/api/v1/config", `{"pd-server.key-type": "raw"}`, nil))
	must(t, s.Admin("POST", "/pd/api/v1/config/rule",
		fmt.Sprintf(`{"group_id": "g", "id": "r", "role": "voter", "count": 3, "override": true, "start_key": "%x", "end_key": "%x"}`, "x", "y"), nil))
	s.ctl("access", "grant", "cache", "--raw-prefix", "cache/")
	s.await("the splits", func() bool {
		require.Empty(t, s.rawBoundaries())
		// A boundary is rounded to a key just below the one that was asked for.
		return s.hasBoundaryWithin("by-c", "by-d") && s.hasBoundaryWithin("more", "morf") &&
			s.hasBoundaryWithin("cache.", "cache/") && s.hasBoundaryWithin("cache/z", "cache0") &&
			s.hasBoundaryWithin("w", "x") && s.hasBoundaryWithin("x", "y")
	})
	s.holds(table, client)
	for _, table := range raw {
		s.holds(table, s.raw())
	}
}

func TestKindsRawDeletesSpareTheRecordsOfTransactions(t *testing.T) {
	t.Parallel()
	s := single(t, "")
	s.ctl("txn", "put", "alice", "90")
	s.ctl("raw", "put", "--cf", "write", "zeta", "raw")
	raw, versions := s.raw().KV, rawkv.SetColumnFamily("write")
	keys, _, err := raw.Scan(s.ctx, []byte("a"), []byte("b"), 1, versions)
	must(t, err)
	require.Len(t, keys, 1)
	require.ErrorContains(t, raw.Delete(s.ctx, keys[0], versions), "of a transaction")
	require.ErrorContains(t, raw.Put(s.ctx, keys[0], []byte("forged"), versions), "of a transaction")
	require.ErrorContains(t, raw.DeleteRange(s.ctx, []byte("a"), []byte("b"), versions), "of a transaction")
	must(t, raw.DeleteRange(s.ctx, []byte("z"), []byte("zz"), versions))
	contains(t, s.ctl("txn", "get", "alice"), "90")
	s.refuses("does not exist", "raw", "get", "--cf", "write", "zeta")
}

func TestKindsDestroyingARangeSparesRawKeys(t *testing.T) {
	t.Parallel()
	s := single(t, "")
	families := []string{"default", "lock", "write"}
	s.ctl("txn", "put", "alice", strings.Repeat("v", 300), "carol", "1")
	for _, family := range families {
		s.ctl("raw", "put", "--cf", family, "bob", "raw")
	}
	must(t, s.Stores[0].Compact(s.ctx, "write"))
	calls := s.storeCalls()
	destroyed, err := tikvpb.NewTikvClient(calls.onlyStore()).UnsafeDestroyRange(s.ctx,
		&kvrpcpb.UnsafeDestroyRangeRequest{StartKey: []byte("a"), EndKey: []byte("d")})
	must(t, err)
	require.Empty(t, destroyed.Error)
	require.NotRegexp(t, "alice|carol", s.ctl("txn", "scan", "--keys-only"))
	for _, family := range families {
		require.Equal(t, "bob", strings.TrimSpace(s.ctl("raw", "scan", "--keys-only", "--cf", family)))
	}
}

func TestKindsRangeDeletionsSpareARawKeyThatLooksLikeAValue(t *testing.T) {
	t.Parallel()
	s := single(t, "")
	calls, lookalike := s.storeCalls(), "m\x00\x00\x00\x00\x00\x00\x00\xf812345678"
	require.Nil(t, calls.rawPut("default", lookalike, "raw"))
	s.await("PD to record it", func() bool {
		var kinds struct{ Lookalike bool }
		return s.Admin("GET", "/pd/api/v1/cluster/key-kinds", "", &kinds) == nil && kinds.Lookalike
	})
	s.ctl("txn", "put", "l", strings.Repeat("v", 300))
	require.Nil(t, calls.deleteRange(s.ctx, "a", "z"))
	s.Kill()
	must(t, s.StartStopped(s.ctx))
	s.ctl("txn", "put", "n", strings.Repeat("v", 300))
	calls = s.storeCalls()
	destroyed, err := tikvpb.NewTikvClient(calls.onlyStore()).UnsafeDestroyRange(s.ctx,
		&kvrpcpb.UnsafeDestroyRangeRequest{StartKey: []byte("a"), EndKey: []byte("z")})
	must(t, err)
	require.Empty(t, destroyed.Error)
	require.Equal(t, "raw", string(calls.rawGet(lookalike).Value))
	require.Len(t, strings.Fields(s.ctl("raw", "scan", "--keys-only")), 1)
}

func TestKindsAreFoundInOlderData(t *testing.T) {
	t.Parallel()
	s := beforeKeyKinds(t, eagerSplits)
	table := s.fill(s.txn(), 20)
	s.ctl("raw", "put", "hello", "world")
	must(t, s.Split(s.ctx, "hello"))
	require.NotContains(t, s.ctl("cluster"), "Kinds of keys")
	s.ctl("txn", "put", "alice", "90", "zoe", "110") // Our driver rounds boundaries by itself.
	require.Regexp(t, "(?s)alice.*zoe", s.ctl("txn", "scan", "--keys-only"))
	s.Kill()
	must(t, s.PDs[0].EditConfig("hold-cluster-format = true\n", ""))
	must(t, s.StartStopped(s.ctx))
	s.awaitKinds("raw, txn")
	s.awaitRepair()
	s.holds(table, s.txn())
}

func TestKindsInBackups(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url))
	raw, txn := source.raw(), source.txn()
	must(t, txn.Put(source.ctx, [][]byte{[]byte("long")}, [][]byte{[]byte(longValue)}))
	table := source.fill(txn, 50)
	source.backUp(url, "--new-chain")

	// It has the form under which the transactional key "long" keeps its values.
	lookalike := []byte(boundary([]byte("long")) + "\xff\xff\xff\xff\xff\xff\xff\x00")
	must(t, raw.KV.Put(source.ctx, lookalike, []byte("raw")))
	require.EqualValues(t, 52, source.backUp(url, "--incremental").Keys)
	source.ctl("raw", "put", "cache/a", "1")
	mixed := source.backUp(url, "--incremental")
	require.Equal(t, "incremental", mixed.Type)
	require.EqualValues(t, 53, mixed.Keys)
	source.ctl("backup", "verify", url)

	must(t, raw.KV.DeleteRange(source.ctx, nil, []byte("\xff")))
	source.holds(table, txn)
	require.EqualValues(t, 51, source.backUp(url, "--incremental").Keys)

	earlier, later := single(t, allow(url)), single(t, allow(url))
	earlier.ctl("restore", url, "--name", mixed.Name)
	earlier.holds(table, earlier.txn())
	value, err := earlier.raw().Get(earlier.ctx, lookalike)
	must(t, err)
	require.Equal(t, "raw", string(value))
	require.EqualValues(t, 53, earlier.backUp(url+"/again").Keys)
	later.ctl("restore", url, "--cluster-id", mixed.Cluster)
	later.holds(table, later.txn())
	later.refuses("does not exist", "raw", "get", "cache/a")

	// Into the cluster that serves, where no region can end at the prefix.
	source.ctl("restore", url, "--cluster-id", mixed.Cluster, "--name", mixed.Name, "--only=raw", "--prefix=cache/")
	contains(t, source.ctl("raw", "get", "cache/a"), "1")
	source.ctl("restore", url, "--cluster-id", mixed.Cluster, "--prefix=long", "--to-prefix=again")
	require.Empty(t, source.rawBoundaries())
}

func TestKindsUnderAContinuousBackup(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url)+quickFeed)
	writer := source.followInto(url)
	table := source.fill(source.txn(), 20)
	require.NotContains(t, source.ctl("backup", "status"), "raw")
	source.ctl("raw", "put", "cache/a", "1")
	source.awaitKinds("raw, txn")
	contains(t, source.ctl("backup", "status"), "no raw keys")
	source.ctl("access", "grant", "cache", "--raw-prefix", "cache/")
	var saved []summary
	source.awaitWhile(writer, "a backup with the raw key", func() bool {
		saved = slices.DeleteFunc(source.list(url), func(b summary) bool { return b.State != "complete" })
		return len(saved) > 1
	})
	must(t, table.Put(source.ctx, dataset.Span(0, 5)))
	source.awaitLog(writer)
	writer.kill()

	target := single(t, allow(url))
	contains(t, target.ctl("restore", url), "raw data has no history")
	target.holds(table, target.txn())
	contains(t, target.ctl("raw", "get", "cache/a"), "1")

	source.ctl("backup", "delete", url, "--name", saved[1].Name)
	contains(t, single(t, allow(url)).ctl("restore", url), "had raw keys too")
}

func TestKindsLogCrossesRawBoundaries(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)+quickFeed), single(t, allow(url))
	must(t, source.Admin("POST", "/pd/api/v1/config", `{"halt-scheduling": "true"}`, nil)) // So they stay.
	for _, key := range []string{"bench/000001", "bench/000002", "m"} {
		source.storeCalls().splitRaw(key)
	}
	writer := source.followInto(url)
	source.ctl("txn", "put", "alice", "90", "bench/00", "100", "zoe", "110")
	source.awaitLog(writer)
	require.Len(t, source.rawBoundaries(), 3)
	target.ctl("restore", url)
	require.Regexp(t, "(?s)alice.*bench/00.*zoe", target.ctl("txn", "scan"))
}

func TestKindsCanBeRefused(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := single(t, allow(url))
	source.ctl("raw", "put", "k", "v")
	source.ctl("txn", "put", "k", "v")
	source.backUp(url)
	for taken, refused := range map[string]string{"raw": "txn", "txn": "raw"} {
		setting := fmt.Sprintf("storage.key-kinds = %q", taken)
		s := single(t, allow(url)+setting+"\n")
		s.refuses(setting, refused, "put", "k", "v")
		s.refuses(setting, "restore", url)
		s.ctl("restore", "--abort")
		s.ctl(taken, "put", "k", "v")
		s.ctl("raw", "delete", "k")
	}
}
