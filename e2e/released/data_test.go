package released

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// content maps the keys that exist to their values.
type content map[string]string

func (c content) set(key string, value *string) {
	if delete(c, key); value != nil {
		c[key] = *value
	}
}

// same compares key by key, to keep the message short.
func (s *sample) same(read string, want, got content) {
	s.Equal(slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(got)), "keys found by %s", read)
	for key, value := range want {
		s.True(value == got[key], "%s of %s: want %d bytes %.60q, got %d bytes %.60q", read, key, len(value), value, len(got[key]), got[key])
	}
}

func (s *sample) checkRaw() {
	families := map[string][]RawPair{}
	for _, pair := range s.Raw {
		families[pair.Family] = append(families[pair.Family], pair)
	}
	s.NotEmpty(families["default"])
	for family, pairs := range families {
		var options []rawkv.RawOption
		if family != "default" {
			options = append(options, rawkv.SetColumnFamily(family))
		}
		s.checkRawFamily(pairs, options)
	}
}

func (s *sample) checkRawFamily(pairs []RawPair, options []rawkv.RawOption) {
	want, got := content{}, content{}
	var keys [][]byte
	for _, pair := range pairs {
		if pair.ExpiresAt == 0 || pair.ExpiresAt > time.Now().Unix() {
			want.set(pair.Key, pair.Value)
		}
		keys = append(keys, []byte(pair.Key))
		value, err := s.raw.KV.Get(s.ctx, []byte(pair.Key), options...)
		s.NoError(err, "raw get of %s", pair.Key)
		if value != nil {
			got[pair.Key] = string(value)
			s.checkTTL(pair, options)
		}
	}
	s.same("raw get", want, got)

	values, err := s.raw.KV.BatchGet(s.ctx, keys, options...)
	s.NoError(err)
	s.same("raw batch get", want, zip(keys, values))
	keys, values, err = s.raw.KV.Scan(s.ctx, []byte(RawPrefix), End(RawPrefix), rawkv.MaxRawKVScanLimit, options...)
	s.NoError(err)
	s.same("raw scan", want, zip(keys, values))
	keys, values, err = s.raw.KV.ReverseScan(s.ctx, End(RawPrefix), []byte(RawPrefix), rawkv.MaxRawKVScanLimit, options...)
	s.NoError(err)
	s.same("raw reverse scan", want, zip(keys, values))
}

func zip(keys, values [][]byte) content {
	found := content{}
	for i, key := range keys {
		if values[i] != nil {
			found[string(key)] = string(values[i])
		}
	}
	return found
}

func (s *sample) checkTTL(pair RawPair, options []rawkv.RawOption) {
	if s.API == kvrpcpb.APIVersion_V1 {
		return
	}
	ttl, err := s.raw.KV.GetKeyTTL(s.ctx, []byte(pair.Key), options...)
	s.NoError(err)
	s.NotNil(ttl, "TTL of %s", pair.Key)
	if pair.ExpiresAt == 0 {
		s.Zero(*ttl, "TTL of %s", pair.Key)
	} else {
		s.InDelta(pair.ExpiresAt, time.Now().Unix()+int64(*ttl), 300, "expiry of %s", pair.Key)
	}
}

// writeRaw swaps every tenth value, and adds a key.
func (s *sample) writeRaw() {
	for i, pair := range s.Raw {
		if i%10 != 0 || pair.Family != "default" || pair.Value == nil || pair.ExpiresAt != 0 {
			continue
		}
		s.Raw[i].Value = new(pair.Key + " today")
		_, swapped, err := s.raw.Swap(s.ctx, []byte(pair.Key), []byte(*pair.Value), []byte(*s.Raw[i].Value))
		s.NoError(err)
		s.True(swapped, "compare-and-swap of %s", pair.Key)
	}
	s.Raw = append(s.Raw, RawPair{Family: "default", Key: RawPrefix + "today", Value: new("today")})
	s.NoError(s.raw.KV.Put(s.ctx, []byte(RawPrefix+"today"), []byte("today")))
}

// checkLocks runs before any read, since reads resolve the locks.
func (s *sample) checkLocks() {
	if s.Txn == nil {
		return
	}
	locks, err := ScanLocks(s.ctx, s.txn.KV)
	s.NoError(err)
	s.NotEmpty(locks)
	s.Equal(s.Txn.Locks, locks)

	s.NotEmpty(s.Txn.Rollbacks)
	for _, rollback := range s.Txn.Rollbacks {
		key := []byte(rollback.Key)
		reply, err := Send(s.ctx, s.txn.KV, key, tikvrpc.CmdPrewrite, &kvrpcpb.PrewriteRequest{PrimaryLock: key,
			Mutations: []*kvrpcpb.Mutation{{Key: key, Value: []byte("late")}}, StartVersion: rollback.StartTS})
		s.NoError(err)
		refusals := reply.(*kvrpcpb.PrewriteResponse).Errors
		s.True(len(refusals) == 1 && refusals[0].Conflict != nil, "prewrite of %s after its rollback: %v", key, refusals)
	}
	// The stored generation makes the store ignore these; the reads that follow would see them.
	for _, lock := range s.Txn.Flushed {
		key := []byte(lock.Key)
		reply, err := Send(s.ctx, s.txn.KV, key, tikvrpc.CmdFlush, &kvrpcpb.FlushRequest{PrimaryKey: []byte(lock.Primary),
			Mutations: []*kvrpcpb.Mutation{{Key: key, Value: []byte("late")}}, StartTs: lock.StartTS, Generation: 1})
		s.NoError(err)
		s.Empty(reply.(*kvrpcpb.FlushResponse).Errors, "delayed flush of %s", key)
	}
}

// at is what a snapshot must see.
func (t *Transactions) at(ts uint64) content {
	visible := content{}
	for _, version := range t.Versions {
		if version.CommitTS <= ts {
			visible.set(version.Key, version.Value)
		}
	}
	return visible
}

// checkTxn reads the latest state in every way, and scans the state after each commit since the safe point.
func (s *sample) checkTxn() {
	if s.Txn == nil {
		return
	}
	now, err := s.txn.KV.GetTimestamp(s.ctx)
	s.NoError(err)
	keys, history := map[string]bool{}, map[uint64]bool{s.Txn.SafePoint: true, now: true}
	for _, version := range s.Txn.Versions {
		keys[version.Key] = true
		history[max(version.CommitTS, s.Txn.SafePoint)] = true
	}
	s.checkTxnGets(slices.Sorted(maps.Keys(keys)), now)
	s.checkTxnScan(now, true)
	for i, ts := range slices.Sorted(maps.Keys(history)) {
		s.checkTxnScan(ts, i%2 == 1 && ts != now)
	}
}

func (s *sample) checkTxnGets(names []string, ts uint64) {
	want, got := s.Txn.at(ts), content{}
	var keys [][]byte
	for _, name := range names {
		keys = append(keys, []byte(name))
		entry, err := s.txn.KV.GetSnapshot(ts).Get(s.ctx, []byte(name))
		if !tikverr.IsErrNotFound(err) {
			s.NoError(err, "get of %s", name)
			got[name] = string(entry.Value)
		}
	}
	s.same("get", want, got)
	values, err := s.txn.BatchGet(s.ctx, keys)
	s.NoError(err)
	s.same("batch get", want, zip(keys, values))
}

func (s *sample) checkTxnScan(ts uint64, reverse bool) {
	got := content{}
	s.NoError(dataset.ScanSnapshot(s.txn.KV.GetSnapshot(ts), []byte(TxnPrefix), End(TxnPrefix), reverse, func(key, value []byte) error {
		got[string(key)] = string(value)
		return nil
	}))
	s.same(fmt.Sprintf("scan at %d (reverse: %v)", ts, reverse), s.Txn.at(ts), got)
}

// writeTxn overwrites every key that was locked, which also clears the pessimistic locks.
func (s *sample) writeTxn() {
	if s.Txn == nil {
		return
	}
	txn, err := s.txn.KV.Begin()
	s.NoError(err)
	for _, lock := range s.Txn.Locks {
		s.NoError(txn.Set([]byte(lock.Key), []byte(lock.Key+" today")))
	}
	s.NoError(txn.Commit(s.ctx))
	for _, lock := range s.Txn.Locks {
		s.Txn.Versions = append(s.Txn.Versions, Version{Key: lock.Key, Value: new(lock.Key + " today"), CommitTS: txn.CommitTS()})
	}
	s.NoError(cluster.Poll(s.ctx, "all locks to be gone", func() error {
		locks, err := ScanLocks(s.ctx, s.txn.KV)
		if len(locks) > 0 {
			return fmt.Errorf("%+v", locks[0])
		}
		return err
	}))
}
