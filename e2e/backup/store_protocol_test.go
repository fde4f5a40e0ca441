package backup

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	brpb "github.com/pingcap/kvproto/pkg/brpb"
	"github.com/pingcap/kvproto/pkg/debugpb"
	"github.com/pingcap/kvproto/pkg/errorpb"
	"github.com/pingcap/kvproto/pkg/import_sstpb"
	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/pingcap/kvproto/pkg/tikvpb"

	"e2e/process/cluster"
)

const (
	olderToken uint64 = 1<<63 + iota + 1
	newerToken
)

const rangeChangesPath = "/global/config/tikv-backup/changes/"

func folderBackend(path string) *brpb.StorageBackend {
	return &brpb.StorageBackend{Backend: &brpb.StorageBackend_Local{Local: &brpb.Local{Path: path}}}
}

// rangeChanges describes PD's records, which must all have ended.
func (c *storeCalls) rangeChanges() (changes []string) {
	reply, err := c.pd.LoadGlobalConfig(c.ctx, &pdpb.LoadGlobalConfigRequest{ConfigPath: rangeChangesPath})
	c.NoError(err)
	now := c.timestamp()
	for _, item := range reply.Items {
		number := func(i int) uint64 { return binary.BigEndian.Uint64(item.Payload[1+8*i:]) }
		c.IsIncreasing([]uint64{number(0), number(1), now})
		keys := item.Payload[25:]
		changes = append(changes, fmt.Sprintf("%c %s %s", item.Payload[0], keys[:number(2)], keys[number(2):]))
	}
	return changes
}

func TestStoreFence(t *testing.T) {
	t.Parallel()
	c := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3}).storeCalls()
	closed := func(e *errorpb.Error) {
		t.Helper()
		c.Contains(e.GetMessage(), "a restore into this range is unfinished")
	}
	c.commit(c.timestamp(), "a", "v")
	c.prewrite(c.timestamp(), "abandoned", "v")
	before := c.timestamp()
	c.Nil(c.lift("a", olderToken))
	c.NotNil(c.deleteRange(c.holding(olderToken), "a", "b").GetFlashbackNotPrepared())
	for _, token := range []uint64{olderToken, olderToken, newerToken} {
		c.Nil(c.fence("a", token))
	}
	c.splitRaw("m")
	c.crash()
	for _, key := range []string{"a", "n"} {
		closed(c.get(key, before).RegionError)
		closed(c.rawGet(key).RegionError)
		closed(c.rawPut("", key, "v"))
		closed(c.fence(key, olderToken))
		closed(c.fence(key, before)) // A real flashback.
		closed(c.lift(key, olderToken))
		closed(c.deleteRange(c.holding(olderToken), key, key+"z"))
	}
	c.Nil(c.deleteRange(c.holding(newerToken), "n", "o"))
	c.Contains(c.rangeChanges(), "D n o")

	now := c.timestamp()
	c.ctl("gc", "run", "--to", "0s", "--force")
	c.await("GC to pass the fence and the deletion", func() bool { return c.safePoint() >= now && len(c.rangeChanges()) == 0 })
	c.await("the safe timestamp to pass the fence", func() bool {
		reply, _ := tikvpb.NewTikvClient(c.conn(c.Stores[0].Addrs[0])).GetStoreSafeTS(c.ctx, &kvrpcpb.StoreSafeTSRequest{})
		return reply.GetSafeTs() > now
	})
	c.Nil(c.lift("a", newerToken))
	c.Equal("v", string(c.get("a", c.timestamp()).Value))
	closed(c.rawPut("", "n", "v"))
}

func TestStoreRecordsRangeChanges(t *testing.T) {
	t.Parallel()
	c := single(t, "").storeCalls()
	c.Nil(c.deleteRange(c.ctx, "x", ""))
	c.NotNil(c.deleteRange(c.holding(olderToken), "a", "b"))
	for _, end := range []string{"a", "d"} {
		_, err := tikvpb.NewTikvClient(c.onlyStore()).UnsafeDestroyRange(c.ctx, &kvrpcpb.UnsafeDestroyRangeRequest{StartKey: []byte("c"), EndKey: []byte(end)})
		c.NoError(err)
	}
	c.ElementsMatch([]string{"D x ", "D c d"}, c.rangeChanges())
	_, err := tikvpb.NewTikvClient(c.onlyStore()).KvDeleteRange(c.holding(7), &kvrpcpb.DeleteRangeRequest{})
	c.ErrorContains(err, "top bit")

	for i := range 1100 {
		c.Nil(c.deleteRange(c.ctx, fmt.Sprint(i, "a"), fmt.Sprint(i, "b")))
	}
	c.await("PD to merge records", func() bool { return len(c.rangeChanges()) <= 1000 })
}

func TestStoreRestoresNewestVersions(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	c := single(t, allow(url)).storeCalls()
	long := strings.Repeat("v", 300)
	want := map[string]string{"deleted": "", "short": "v", "long": long + "started first"}
	for i := range 30 { // Their references take several chunks.
		want[fmt.Sprint("many", i, strings.Repeat("k", 5000))] = fmt.Sprint(long, i)
	}
	first := c.timestamp()
	for key, value := range want {
		c.commit(c.timestamp(), "a/"+key, long)
		c.commit(first, "a/"+key, value)
	}
	tooLate, until := c.timestamp(), c.timestamp()
	c.commit(tooLate, "a/long", long)
	c.commit(c.timestamp(), "another prefix/deleted", "v")
	c.Nil(c.fence("a", newerToken))
	files, failure := c.backup(c.with("tikv-all-versions", 1), brpb.BackupRequest{StartVersion: first, StorageBackend: folderBackend(url)})
	c.Empty(failure)

	newest, values, records := c.with("tikv-newest-versions", 1), files[0], files[1]
	r := c.stage(import_sstpb.DownloadRequest{StorageBackend: folderBackend(url), RequestType: import_sstpb.DownloadRequestType_Keyspace,
		RewriteRule: import_sstpb.RewriteRule{OldKeyPrefix: []byte("a/"), NewKeyPrefix: []byte("another prefix/"), IgnoreAfterTimestamp: until, NewTimestamp: c.timestamp()}})
	c.Contains(r.download(newest, values).Error.GetMessage(), "temporary failure")
	c.EqualValues(len(want), r.download(newest, records).Ssts[0].TotalKvs)
	for range 2 {
		c.EqualValues(len(want)-2, r.download(newest, values).Ssts[0].TotalKvs)
	}
	c.NotNil(r.ingest(c.ctx).GetFlashbackInProgress())
	c.NotNil(r.ingest(c.holding(olderToken)).GetFlashbackInProgress())
	c.Nil(r.ingest(c.holding(newerToken)))
	c.Contains(r.download(newest, values).Error.GetMessage(), "temporary failure", "the references go with the files")
	c.Nil(c.lift("a", newerToken))
	for key, value := range want {
		c.Equal(value, string(c.get("another prefix/"+key, c.timestamp()).Value))
	}
	c.Equal([]string{"I another prefix/deleted another prefix/short\x00"}, c.rangeChanges())
}

func TestStoreRestoresRawKeysUnderAnotherPrefix(t *testing.T) {
	t.Parallel()
	const from, to = "r\x00\x00\x00a", "r\x00\x00\x01a longer one"
	for api := range apiConfig {
		t.Run(api.String(), func(t *testing.T) {
			url := t.TempDir()
			c := start(t, api, cluster.Options{StoreConfig: allow(url)}).storeCalls()
			c.Nil(c.rawPut("", from+"/key", "restored"))
			c.Nil(c.rawPut("", to+"/key", "deleted"))
			c.rawDelete("", to+"/key")
			c.Nil(c.rawPut("", to+"/old", "deleted"))
			c.Nil(c.fence(to, newerToken))
			c.Nil(atLeader(c, to, func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (regionReply, error) {
				return kv.RawDeleteRange(c.holding(newerToken), &kvrpcpb.RawDeleteRangeRequest{Context: at, StartKey: []byte(to + "/o"), EndKey: []byte(to + "/p")})
			}).GetRegionError())
			request := import_sstpb.DownloadRequest{StorageBackend: folderBackend(url), IsRawKv: true,
				RewriteRule: import_sstpb.RewriteRule{OldKeyPrefix: []byte(from), NewKeyPrefix: []byte(to)}}
			if api == kvrpcpb.APIVersion_V2 {
				request.RequestType = import_sstpb.DownloadRequestType_Keyspace
			}
			c.await("an ingestion that no split disturbs", func() bool {
				files, _ := c.backup(c.ctx, brpb.BackupRequest{IsRawKv: true, StorageBackend: folderBackend(url)})
				r := c.stage(request)
				return len(files) == 1 && r.download(c.ctx, files[0]).Error == nil && r.ingest(c.holding(newerToken)) == nil
			})
			c.Nil(c.lift(to, newerToken))
			c.Equal("restored", string(c.rawGet(to+"/key").Value))
			c.True(c.rawGet(to + "/old").NotFound)
			c.Empty(c.rangeChanges())
		})
	}
}

func TestStoreCountsRecordsAndLocks(t *testing.T) {
	t.Parallel()
	for _, api := range []kvrpcpb.APIVersion{kvrpcpb.APIVersion_V1, kvrpcpb.APIVersion_V2} {
		c := start(t, api, cluster.Options{}).storeCalls()
		c.commit(c.timestamp(), "x\x00\x00\x00deleted", "")
		c.prewrite(c.timestamp(), "x\x00\x00\x00locked", "v")
		for _, cf := range []string{"write", "lock"} {
			c.await("a count that no split disturbs", func() bool {
				files, _ := c.backup(c.ctx, brpb.BackupRequest{IsRawKv: true, Cf: cf})
				return len(files) == 1 && files[0].TotalKvs == 1
			})
		}
	}
}

func TestStoreFindsRawKeysInIncrements(t *testing.T) {
	t.Parallel()
	for shown, config := range map[string]string{`"m\x00\x00"`: "", "?": "security.redact-info-log = true\n"} {
		c := beforeKeyKinds(t, config).storeCalls()
		increment := brpb.BackupRequest{StartVersion: c.timestamp()}
		c.splitRaw("m")
		c.splitRaw("m\x00") // No encoded key fits between the two.
		c.commit(c.timestamp(), "a", "v")
		c.commit(c.timestamp(), "m", "v")
		refusal := func() string {
			_, failure := c.backup(c.with("tikv-refuse-raw-keys", 1), increment)
			return failure
		}
		c.await("all regions to serve", func() bool { return refusal() == "" })
		for _, cf := range []string{"default", "write", "lock"} {
			c.Nil(c.rawPut(cf, "m\x00\x00", "v"))
			c.Contains(refusal(), cf+", such as "+shown)
			_, err := debugpb.NewDebugClient(c.onlyStore()).Compact(c.ctx, &debugpb.CompactRequest{Db: debugpb.DB_KV, Cf: cf, Threads: 1})
			c.NoError(err)
			c.Contains(refusal(), "--only")
			files, failure := c.backup(c.ctx, increment)
			c.Empty(failure)
			c.Len(files, 2)
			c.rawDelete(cf, "m\x00\x00")
			c.Empty(refusal())
		}
	}
}

func TestStoreRefusesFlashbackOutsideItsRegion(t *testing.T) {
	t.Parallel()
	c := single(t, "").storeCalls()
	c.splitRaw(boundary([]byte("m")))
	reply := atLeader(c, "n", func(kv tikvpb.TikvClient, at *kvrpcpb.Context) (*kvrpcpb.PrepareFlashbackToVersionResponse, error) {
		return kv.KvPrepareFlashbackToVersion(c.ctx, &kvrpcpb.PrepareFlashbackToVersionRequest{Context: at, EndKey: []byte("m"), Version: c.timestamp(), StartTs: c.timestamp()})
	})
	c.Contains(reply.Error, "InvalidReqRange")
	c.Nil(c.rawPut("", "n", "v"))
}
