package released

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/pingcap/kvproto/pkg/pdpb"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// Dial connects to one server.
func Dial(address string) (*grpc.ClientConn, error) {
	return grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
}

// AllocID takes one id from PD.
func AllocID(ctx context.Context, address string, clusterID uint64) (uint64, error) {
	conn, err := Dial(address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	reply, err := pdpb.NewPDClient(conn).AllocID(ctx, &pdpb.AllocIDRequest{Header: &pdpb.RequestHeader{ClusterId: clusterID}})
	if refusal := reply.GetHeader().GetError(); refusal != nil {
		err = errors.New(refusal.String())
	}
	return reply.GetId(), err
}

// Send sends one transactional request to the region of key, and retries region errors.
func Send(ctx context.Context, client *txnkv.Client, key []byte, command tikvrpc.CmdType, request any) (any, error) {
	backoff := tikv.NewBackofferWithVars(ctx, 20_000, nil)
	for {
		place, err := client.GetRegionCache().LocateKey(backoff, key)
		if err != nil {
			return nil, err
		}
		reply, err := client.SendReq(backoff, tikvrpc.NewRequest(command, request), place.Region, 20*time.Second)
		if err != nil {
			return nil, err
		}
		regionError, err := reply.GetRegionError()
		if err != nil || regionError == nil {
			return reply.Resp, err
		}
		if err := backoff.Backoff(tikv.BoRegionMiss(), errors.New(regionError.String())); err != nil {
			return nil, err
		}
	}
}

// ScanLocks lists the locks under TxnPrefix in key order, without resolving them.
func ScanLocks(ctx context.Context, client *txnkv.Client) (locks []Lock, err error) {
	for from := []byte(TxnPrefix); len(from) > 0; {
		reply, err := Send(ctx, client, from, tikvrpc.CmdScanLock,
			&kvrpcpb.ScanLockRequest{MaxVersion: math.MaxUint64, StartKey: from, EndKey: End(TxnPrefix)})
		if err != nil {
			return nil, err
		}
		found := reply.(*kvrpcpb.ScanLockResponse)
		if found.Error != nil {
			return nil, errors.New(found.Error.String())
		}
		for _, info := range found.Locks {
			if info.LockType != kvrpcpb.Op_SharedLock {
				locks = append(locks, lockOf(info))
			}
			for _, holder := range info.SharedLockInfos {
				lock := lockOf(holder)
				lock.Shared = true
				locks = append(locks, lock)
			}
		}
		place, err := client.GetRegionCache().LocateKey(tikv.NewBackofferWithVars(ctx, 20_000, nil), from)
		if err != nil {
			return nil, err
		}
		from = place.EndKey
	}
	return locks, nil
}

func lockOf(info *kvrpcpb.LockInfo) Lock {
	lock := Lock{Key: string(info.Key), Primary: string(info.PrimaryLock), Type: info.LockType.String(),
		StartTS: info.LockVersion, ForUpdateTS: info.LockForUpdateTs, MinCommitTS: info.MinCommitTs, TTL: info.LockTtl,
		AsyncCommit: info.UseAsyncCommit}
	for _, key := range info.Secondaries {
		lock.Secondaries = append(lock.Secondaries, string(key))
	}
	return lock
}
