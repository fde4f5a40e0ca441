package backup

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/oracle"

	"e2e/process/cluster"
	"e2e/process/dataset"
)

func migration(from, to *site, flags ...string) []string {
	return append([]string{"migrate", "--from", from.PDAddrs(), "--to", to.PDAddrs()}, flags...)
}

func TestMigrateUnderLoad(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source := start(t, kvrpcpb.APIVersion_V1, cluster.Options{Stores: 3, StoreConfig: allow(url)})
	target := single(t, allow(url))
	table := source.fill(source.txn(), *rows/2)
	must(t, source.Split(source.ctx, boundary(account(100))))
	b := openBank(source)
	target.refuses("the same cluster", migration(target, target)...)
	target.refuses("the cluster has data", migration(target, source)...)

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
	url := t.TempDir()
	source, target := single(t, allow(url)), single(t, allow(url))
	table := source.fill(source.raw(), 10)
	source.ctl("txn", "put", "trial", "1")
	target.refuses("choose one with --only", migration(source, target, "--finish")...)
	target.ctl(migration(source, target, "--finish", "--only", "raw")...)
	target.holds(table, target.raw())
}

// An upstream cluster does not report range deletions, so only the checksum can tell.
func TestMigrateNoticesRangeDeletion(t *testing.T) {
	t.Parallel()
	url := t.TempDir()
	source, target := single(t, allow(url)), single(t, allow(url))
	table := source.fill(source.txn(), 100)
	target.ctl(migration(source, target)...)
	must(t, table.DeleteRange(source.ctx, 10, 20))
	target.refuses("checksum mismatch", migration(source, target, "--finish")...)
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
