package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/txnsnapshot"
)

// The keys of readsUnderVersions.
const (
	fewVersionsKey  = "few"
	manyVersionsKey = "versions"
	lockRecordsKey  = "lock-records" // One value, and above it the commits of transactions that only locked it.
	fewVersions     = 10
)

// readsUnderVersions compares the store's CPU for reading a key that has a long history with that for a key
// that has a short one.
func readsUnderVersions(ctx context.Context, e *env) (Values, error) {
	client, err := txnkv.NewClient(strings.Split(e.cluster.PDAddrs(), ","))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	newest, err := writeVersions(ctx, client, e.versions)
	if err != nil {
		return nil, err
	}
	ts, err := client.GetTimestamp(ctx)
	if err != nil {
		return nil, err
	}
	e.settle()
	v, part := Values{"versions": float64(e.versions)}, *e
	part.seconds /= 2
	for _, how := range []string{"get", "scan"} {
		cpu := map[string]float64{}
		for _, key := range []string{fewVersionsKey, manyVersionsKey, lockRecordsKey} {
			part.line = e.line + "/" + how + "/" + key // Names the profile.
			one, err := loadedWithPD(ctx, &part, 16, func(ctx context.Context, _ *rand.Rand) error {
				return readOneKey(ctx, client.GetSnapshot(ts), how, key, newest[key])
			})
			if err != nil {
				return nil, err
			}
			cpu[key] = one["cpu_us_per_op"]
			v["errors"] += one["errors"]
			v["others_percent"] = max(v["others_percent"], one["others_percent"])
		}
		v[how+"_cpu_us"] = cpu[fewVersionsKey]
		v[how+"_times_under_versions"] = cpu[manyVersionsKey] / cpu[fewVersionsKey]
		v[how+"_times_under_lock_records"] = cpu[lockRecordsKey] / cpu[fewVersionsKey]
	}
	return v, nil
}

// writeVersions commits the versions one by one, as a user would, and returns each key's newest value.
func writeVersions(ctx context.Context, client *txnkv.Client, versions int) (map[string][]byte, error) {
	newest, random := map[string][]byte{}, rand.New(rand.NewPCG(5, 6))
	for n := range versions {
		txn, err := client.Begin()
		if err != nil {
			return nil, err
		}
		txn.SetEnable1PC(true)
		txn.SetCausalConsistency(true) // Saves a timestamp.
		put := func(key string) error {
			newest[key] = rowValue(random)
			return txn.Set([]byte(key), newest[key])
		}
		if n == 0 {
			err = put(lockRecordsKey)
		} else {
			err = txn.LockKeys(ctx, kv.NewLockCtx(0, kv.LockAlwaysWait, time.Now()), []byte(lockRecordsKey))
		}
		if n >= versions-fewVersions {
			err = errors.Join(err, put(fewVersionsKey))
		}
		if err := errors.Join(err, put(manyVersionsKey), txn.Commit(ctx)); err != nil {
			return nil, err
		}
	}
	return newest, nil
}

// readOneKey gets the key, or scans a range that holds only it, which has to step over all of its history.
func readOneKey(ctx context.Context, snapshot *txnsnapshot.KVSnapshot, how, key string, want []byte) error {
	var got []byte
	if how == "get" {
		entry, err := snapshot.Get(ctx, []byte(key))
		if err != nil {
			return err
		}
		got = entry.Value
	} else {
		it, err := snapshot.Iter([]byte(key), []byte(key+"~"))
		if err != nil {
			return err
		}
		defer it.Close()
		got = it.Value()
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("a %s of %q did not return its newest value", how, key)
	}
	return nil
}
