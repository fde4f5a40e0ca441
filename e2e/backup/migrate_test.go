package backup

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	rmpb "github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/rawkv"

	"e2e/backup/upstream"
	"e2e/process/cluster"
	"e2e/process/dataset"
	"e2e/process/minio"
)

// original is a cluster that `migrate` takes for the original TiKV.  The test's own clients reach it directly.
type original struct {
	*site
	proxy *upstream.Proxy
}

func asOriginal(s *site, options upstream.Options) original {
	options.API = s.api
	return original{s, upstream.Start(s.t, s.Cluster, options)}
}

func (o original) PDAddrs() string { return o.proxy.PDAddrs() }

// startMigration returns two clusters of one store each, which share a folder.
func startMigration(t *testing.T, api kvrpcpb.APIVersion, options upstream.Options) (source original, target *site) {
	shared := cluster.Options{StoreConfig: allow(t.TempDir())}
	return asOriginal(start(t, api, shared), options), start(t, api, shared)
}

func migration(from interface{ PDAddrs() string }, to *site, flags ...string) []string {
	return append([]string{"migrate", "--from", from.PDAddrs(), "--to", to.PDAddrs()}, flags...)
}

func TestMigrateUnderLoad(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := asOriginal(start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url)}), upstream.Options{})
	target := single(t, allow(url))
	table := source.fill(source.txn(), *rows/2)
	must(t, source.Split(source.ctx, boundary(account(100))))
	b := openBank(source.site)
	target.refuses("the same cluster", migration(target, target)...)
	target.refuses("the cluster has data", migration(target, source.site)...)

	contains(t, target.ctl(migration(source, target)...), "Copied all commits")
	must(t, table.Delete(source.ctx, dataset.Span(0, 100)))
	source.command("gc", "run", "--to", "0s", "--force").Run()
	target.refuses("are not at", migration(source, target, "--via", url+"/elsewhere")...)
	b.awaitTransfers(200)
	// The limit leaves the writers seconds in which to be noticed.
	target.refuses("clients still write", migration(source, target, "--finish", "--rate-limit", "128KiB")...)
	b.close()

	future := oracle.GoTimeToTS(time.Now().Add(time.Hour))
	must(t, source.Admin("POST", "/pd/api/v1/admin/reset-ts", fmt.Sprintf(`{"tso": "%d"}`, future), nil))
	contains(t, target.ctl(migration(source, target, "--finish")...), "Migrated and verified")
	source.ctl("gc", "run", "--to", "0s", "--force")
	if holds := source.ctl("gc"); strings.Contains(holds, "backup-") {
		t.Errorf("GC is still held:\n%s", holds)
	}
	target.crash()
	b.check(target, math.MaxUint64)
	client := target.txn()
	target.holds(table, client)
	if now, err := client.KV.GetTimestamp(target.ctx); err != nil || now <= future {
		t.Errorf("timestamp %d after %d: %v", now, future, err)
	}
}

// The source is one of our own clusters here.
func TestMigrateRawAndTransactional(t *testing.T) {
	t.Parallel()
	options := cluster.Options{StoreConfig: allow(t.TempDir())}
	source, target := start(t, kvrpcpb.APIVersion_V2, options), start(t, kvrpcpb.APIVersion_V2, options)
	txnTable, rawTable := source.fill(source.txn(), 200), source.fill(source.raw(), 200)
	target.ctl(migration(source, target)...)
	must(t, rawTable.Delete(source.ctx, dataset.Span(0, 50)))
	contains(t, target.ctl(migration(source, target, "--finish")...), "verified 350 keys")
	target.holds(txnTable, target.txn())
	target.holds(rawTable, target.raw())
}

func TestMigrateRefusesMixedData(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V1, upstream.Options{})
	table := source.fill(source.raw(), 10)
	source.ctl("txn", "put", "trial", "1")
	target.refuses("choose one with --only", migration(source, target, "--finish")...)
	target.ctl(migration(source, target, "--finish", "--only", "raw")...)
	target.holds(table, target.raw())
}

// An upstream cluster does not report range deletions, so only the checksum can tell.
func TestMigrateRepairsRangeDeletion(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V1, upstream.Options{})
	table := source.fill(source.txn(), 100)
	target.ctl(migration(source, target)...)
	must(t, table.DeleteRange(source.ctx, 10, 20))
	contains(t, target.ctl(migration(source, target, "--finish")...), "ranges again")
	target.holds(table, target.txn())
}

func TestMigrateCopiesEtcdKeys(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V1, upstream.Options{})
	source.ctl("txn", "put", "a", "1")
	_, err := source.etcd().Put(source.ctx, "/app/config", "precious")
	must(t, err)
	target.ctl(migration(source, target, "--finish")...)
	found, err := target.etcd().Get(target.ctx, "/app/config")
	must(t, err)
	contains(t, fmt.Sprint(found.Kvs), "precious")
}

// More keys expire than the writer adds, so the source shrinks while it is copied.
func TestMigrateNoticesAWriterAmongExpiringKeys(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V1TTL, upstream.Options{})
	client := source.raw()
	for client.TTLSeconds = 60; client.TTLSeconds > 0; client.TTLSeconds-- {
		sessions := dataset.NewTable(fmt.Sprint("sessions", client.TTLSeconds), client, 50, dataset.Mixed)
		must(t, sessions.Put(source.ctx, dataset.Span(0, sessions.Len())))
	}
	writing, stop := context.WithCancel(source.ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for i, pace := 0, time.Tick(100*time.Millisecond); writing.Err() == nil; i++ {
			client.KV.Put(writing, fmt.Append(nil, "order", i), []byte("paid"))
			<-pace
		}
	})
	target.refuses("clients still write raw keys", migration(source, target, "--finish", "--rate-limit", "2MiB")...)
}

// Writers may run between two attempts, so the second must not use the raw copy of the first.
func TestMigrateCopiesRawDataAgain(t *testing.T) {
	t.Parallel()
	url, elsewhere := t.TempDir(), t.TempDir()
	source, target := single(t, allow(url)), single(t, allow(elsewhere))
	table := source.fill(source.raw(), 100)
	finish := migration(source, target, "--finish", "--via", url)
	target.refuses("backup.allowed-locations", finish...)
	must(t, table.Put(source.ctx, dataset.Span(0, 10)))
	must(t, target.Stores[0].EditConfig(elsewhere, url))
	target.crash()
	target.ctl(finish...)
	target.holds(table, target.raw())
}

// The manual's two commands, for each kind of source with several regions.
func TestMigrateEachKindOfSource(t *testing.T) {
	t.Parallel()
	for _, kind := range []sourceKind{
		{name: "V1 transactional", api: kvrpcpb.APIVersion_V1, txn: true},
		{name: "V1 raw", api: kvrpcpb.APIVersion_V1, raw: true},
		{name: "V1TTL", api: kvrpcpb.APIVersion_V1TTL, raw: true},
		{name: "V2", api: kvrpcpb.APIVersion_V2, txn: true, raw: true},
		{name: "V1 mixed", api: kvrpcpb.APIVersion_V1, txn: true, strayRawKey: true},
	} {
		t.Run(kind.name+" through a folder", func(t *testing.T) {
			t.Parallel()
			kind.migrate(t, t.TempDir())
		})
		t.Run(kind.name+" through S3", func(t *testing.T) {
			t.Parallel()
			kind.migrate(t, startS3(t).URL("prod"))
		})
	}
}

type sourceKind struct {
	name                  string
	api                   kvrpcpb.APIVersion
	txn, raw, strayRawKey bool
}

func (k sourceKind) clients(s *site) (clients []dataset.Client) {
	if k.txn {
		clients = append(clients, s.txn())
	}
	if k.raw {
		raw := s.raw()
		if k.api != kvrpcpb.APIVersion_V1 {
			raw.TTLSeconds = 86400
		}
		clients = append(clients, raw)
	}
	return clients
}

func (k sourceKind) migrate(t *testing.T, url string) {
	options := cluster.Options{StoreConfig: allow(url)}
	source, target := asOriginal(start(t, k.api, options), upstream.Options{}), start(t, k.api, options)
	target.env = minio.Credentials()
	var tables []*dataset.Table
	for _, client := range k.clients(source.site) {
		tables = append(tables, source.fill(client, 60))
	}
	if middle := tables[0].Key(30); k.txn {
		must(t, source.Split(source.ctx, boundary(middle)))
	} else {
		must(t, source.Split(source.ctx, string(middle)))
	}
	command := migration(source, target, "--via", url)
	if k.strayRawKey {
		source.ctl("raw", "put", "user1", "1")
		command = append(command, "--only", "txn")
	}
	target.ctl(command...)
	for _, table := range tables {
		must(t, table.Delete(source.ctx, dataset.Span(0, 10)))
		must(t, table.Put(source.ctx, dataset.Span(25, 35)))
	}
	contains(t, target.ctl(append(command, "--finish")...), fmt.Sprintf("verified %d keys", 50*len(tables)))
	for i, client := range k.clients(target) {
		target.holds(tables[i], client)
		if raw, ok := client.(*dataset.Raw); ok && raw.TTLSeconds > 0 {
			left, err := raw.KV.GetKeyTTL(target.ctx, tables[i].Key(30))
			must(t, err)
			if *left == 0 || *left > raw.TTLSeconds {
				t.Errorf("a TTL of %d s has become %d s", raw.TTLSeconds, *left)
			}
		}
	}
}

// The original panics at such a boundary, which stays when the raw keys are deleted, and may appear between rounds.
func TestMigrateRefusesRawRegionBoundary(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, begun, empty := asOriginal(beforeKeyKinds(t, allow(url)), upstream.Options{}), single(t, allow(url)), single(t, allow(url))
	source.fill(source.txn(), 20)
	begun.ctl(migration(source, begun)...)
	source.ctl("raw", "put", "user1", "1")
	must(t, source.Split(source.ctx, "user1"))
	empty.refuses("raw key", migration(source, empty, "--only", "txn")...)
	source.ctl("raw", "delete", "user1")
	empty.refuses("raw key", migration(source, empty)...)
	begun.refuses("raw key", migration(source, begun, "--finish")...)
	empty.refuses("raw key", "backup", "create", url, "--pd", source.PDAddrs())
}

// Whatever has killed one store would kill the next leader too, and with it the quorum.
func TestMigrateStopsWhenStoreDies(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	stores, target := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url)}), single(t, allow(url))
	table := stores.fill(stores.txn(), 20)
	printed := target.refuses("went away", migration(asOriginal(stores, upstream.Options{FatalKey: table.Key(0)}), target)...)
	if dead := slices.DeleteFunc(slices.Clone(stores.Stores), (*cluster.Process).Running); len(dead) != 1 {
		t.Fatalf("%d stores have died:\n%s", len(dead), printed)
	}
	stores.holds(table, table.Client)

	// A store that is down from the start is no obstacle.
	target.ctl(migration(asOriginal(stores, upstream.Options{}), target, "--finish")...)
	target.holds(table, target.txn())
}

// The raw key follows more long values than a short sample would read.
func TestMigrateFindsRawKeysAtTheEnd(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V1, upstream.Options{})
	var keys [][]byte
	for i := range 5000 {
		keys = append(keys, account(i))
	}
	must(t, source.txn().Put(source.ctx, keys, slices.Repeat([][]byte{[]byte(longValue)}, len(keys))))
	must(t, source.Split(source.ctx, boundary(account(500))))
	must(t, source.raw().KV.Put(source.ctx, []byte("\xff\xffuser"), []byte("1")))
	target.refuses("--only", migration(source, target)...)
}

func TestMigrateFromStoresOfAnotherUser(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	must(t, os.Chmod(url, 0o755))
	source, target := asOriginal(single(t, allow(url)), upstream.Options{OtherUser: true}), single(t, allow(url))
	table := source.fill(source.txn(), 20)
	contains(t, target.refuses("Permission denied", migration(source, target)...), url)
	must(t, os.RemoveAll(url))
	must(t, os.Mkdir(url, 0o777))
	must(t, os.Chmod(url, 0o777))
	target.ctl(migration(source, target, "--finish")...)
	target.holds(table, target.txn())
}

// The original's stores say that they have V1.
func TestMigrateRecognizesTTL(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := start(t, kvrpcpb.APIVersion_V1TTL, cluster.Options{StoreConfig: allow(url)}), single(t, allow(url))
	source.fill(source.raw(), 10)
	target.refuses("the data has API version V1TTL", migration(asOriginal(source, upstream.Options{}), target, "--finish")...)
}

func TestMigrateRefusesOtherColumnFamilies(t *testing.T) {
	t.Parallel()
	for _, family := range []string{"lock", "write"} {
		t.Run(family, func(t *testing.T) {
			t.Parallel()
			source, target := startMigration(t, kvrpcpb.APIVersion_V1, upstream.Options{})
			client := source.raw()
			must(t, client.KV.Put(source.ctx, []byte("user1"), []byte("1"), rawkv.SetColumnFamily(family)))
			contains(t, target.refuses("--only", migration(source, target, "--finish")...), family)
			table := source.fill(client, 20)
			target.refuses("--only", migration(source, target, "--finish")...)
			target.ctl(migration(source, target, "--finish", "--only", "raw")...)
			target.holds(table, target.raw())
		})
	}
}

const keyspaceWithOwnGC = `{"name": "audit", "config": {"gc_management_type": "keyspace_level"}}`

func TestMigrateHoldsGCOfKeyspaces(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V2, upstream.Options{})
	must(t, source.Admin("POST", "/pd/api/v2/keyspaces", keyspaceWithOwnGC, nil))
	collect := []string{"gc", "run", "--keyspace", "audit", "--to", "0s", "--force"}
	target.ctl(migration(source, target)...)
	source.refuses("backup-chain-", collect...)
	target.ctl(migration(source, target, "--finish")...)
	source.ctl(collect...)
}

func TestMigrateWarnsWithoutGlobalBarriers(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V2, upstream.Options{Missing: []string{"SetGlobalGCBarrier", "DeleteGlobalGCBarrier"}})
	must(t, source.Admin("POST", "/pd/api/v2/keyspaces", keyspaceWithOwnGC, nil))
	table := source.fill(source.txn(), 20)
	contains(t, target.ctl(migration(source, target, "--finish")...), "warning")
	target.holds(table, target.txn())
}

// The target gets the settings as they are at the finish, not as they were first seen.
func TestMigrateCopiesSettings(t *testing.T) {
	t.Parallel()
	source, target := startMigration(t, kvrpcpb.APIVersion_V2, upstream.Options{})
	must(t, source.Admin("POST", "/pd/api/v2/keyspaces", keyspaceWithOwnGC, nil))
	groups := source.txn().KV.GetPDClient()
	group := &rmpb.ResourceGroup{Name: "reports", Mode: rmpb.GroupMode_RUMode,
		RUSettings: &rmpb.GroupRequestUnitSettings{RU: &rmpb.TokenBucket{Settings: &rmpb.TokenLimitSettings{FillRate: 500}}}}
	_, err := groups.AddResourceGroup(source.ctx, group)
	must(t, err)
	const rule = `{"group_id": "app", "id": %q, "start_key": "", "end_key": "", "role": "voter", "count": 1}`
	must(t, source.Admin("POST", "/pd/api/v1/config/rule", fmt.Sprintf(rule, "dropped"), nil))
	target.ctl(migration(source, target)...)

	group.RUSettings.RU.Settings.FillRate = 700
	_, err = groups.ModifyResourceGroup(source.ctx, group)
	must(t, err)
	must(t, source.Admin("PATCH", "/pd/api/v2/keyspaces/audit/config", `{"config": {"owner": "finance"}}`, nil))
	must(t, source.Admin("DELETE", "/pd/api/v1/config/rule/app/dropped", "", nil))
	must(t, source.Admin("POST", "/pd/api/v1/config/rule", fmt.Sprintf(rule, "added"), nil))
	must(t, source.Admin("POST", "/pd/api/v1/config/region-label/rule", `{"id": "whole", "rule_type": "key-range",
		"labels": [{"key": "merge_option", "value": "deny"}], "data": [{"start_key": "", "end_key": ""}]}`, nil))
	target.ctl(migration(source, target, "--finish")...)

	if want, got := migratedSettings(source.site), migratedSettings(target); got != want {
		t.Errorf("the target has\n%s\nbut the source\n%s", got, want)
	}
}

func migratedSettings(s *site) string {
	var keyspace struct{ ID, Config any }
	var rules []struct{ ID, Role, Count any }
	var labelRule any
	must(s.t, s.Admin("GET", "/pd/api/v2/keyspaces/audit", "", &keyspace))
	must(s.t, s.Admin("GET", "/pd/api/v1/config/rules/group/app", "", &rules))
	must(s.t, s.Admin("GET", "/pd/api/v1/config/region-label/rule/whole", "", &labelRule))
	group, err := s.txn().KV.GetPDClient().GetResourceGroup(s.ctx, "reports")
	must(s.t, err)
	return fmt.Sprint(keyspace, rules, labelRule, group.GetRUSettings().GetRU().GetSettings())
}
