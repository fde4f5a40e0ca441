// Package released checks that today's servers open what released versions stored, and work beside
// them during an upgrade; see README.md.
package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"e2e/process/cluster"
	"e2e/process/dataset"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// ManifestFile is the name of the Manifest inside an archive, next to the servers' folders.
const ManifestFile = "manifest.json"

// Key prefixes of a sample's data.
const (
	RawPrefix  = "raw/"
	TxnPrefix  = "txn/"
	EtcdPrefix = "/sample/"
)

// FlashbackKey is deleted, and holds itself once the sample's flashback is finished.
const FlashbackKey = "undone"

// FencedKey lies in the range of an unfinished restore, if the sample is Restoring.
const FencedKey = "unfinished"

// SampleKey encrypts the samples.  It protects nothing.
var SampleKey = strings.Repeat("01", 32)

// Encryption writes SampleKey into dir, and returns the configuration that uses it.
func Encryption(dir string) (string, error) {
	path := filepath.Join(dir, "sample.key")
	return cluster.Encryption(path), os.WriteFile(path, []byte(SampleKey), 0o600)
}

// Manifest says what a sample holds.  It travels with the data, so a sample stays valid when the
// writer changes.  Fields may be added, but not renamed.
type Manifest struct {
	Commit    string // Of the binaries that wrote it.
	API       kvrpcpb.APIVersion
	Encrypted bool

	Raw []RawPair
	Txn *Transactions // nil if the API version has none.
	PD  PD

	Flashback *dataset.Flashback // Prepared, but not finished; nil if there is none.
	Restoring bool
}

// RawPair is the last write to a raw key.
type RawPair struct {
	Family, Key string
	Value       *string // nil: deleted.
	ExpiresAt   int64   // Unix seconds, give or take a few; 0: never.
}

// Transactions is the history of the transactional keys.
type Transactions struct {
	SafePoint uint64
	// Versions are in commit order per key.  They include what resolving the Locks must commit.
	Versions []Version
	Locks    []Lock
	// Rollbacks are transactions that can no longer prewrite their key.
	Rollbacks []Rollback
	// Flushed are those of the Locks that a pipelined transaction wrote in its second flush.
	Flushed []Lock
}

// Version is a committed write.
type Version struct {
	Key      string
	Value    *string // nil: deleted.
	CommitTS uint64
}

// Lock is a lock that its transaction left behind.
type Lock struct {
	Key, Primary, Type                string
	StartTS, ForUpdateTS, MinCommitTS uint64
	TTL                               uint64
	AsyncCommit                       bool
	Shared                            bool // One of the holders of a shared lock.
	Secondaries                       []string
}

// Rollback is a rollback record.
type Rollback struct {
	Key     string
	StartTS uint64
}

// PD is the state of the placement driver.
type PD struct {
	// Answers maps paths of the HTTP API to a part of the JSON that they must return.
	Answers map[string]json.RawMessage
	// Running is the same for answers that are complete only when the stores have reported.
	Running map[string]json.RawMessage
	// LastTimestamp and LastID have been handed out.
	LastTimestamp, LastID uint64
	ExternalTimestamp     uint64

	// Etcd holds the keys under EtcdPrefix at several revisions; 0 is the latest.
	Etcd              map[int64][]*mvccpb.KeyValue
	CompactedRevision int64 // The revisions before it are gone.
	Lease, LeaseTTL   int64
}

// KeepLocks is the setting under which PD leaves a sample's locks for the test to find.
const KeepLocks = "lock-patrol-interval = \"1h\"\n"

// StoreConfig is what a store needs in order to open data of an API version.
func StoreConfig(api kvrpcpb.APIVersion) string {
	switch api {
	case kvrpcpb.APIVersion_V1TTL:
		return "storage.enable-ttl = true\n"
	case kvrpcpb.APIVersion_V2:
		return "storage.enable-ttl = true\nstorage.api-version = 2\n"
	}
	return ""
}

// End is the first key after all keys with this prefix.
func End(prefix string) []byte {
	end := []byte(prefix)
	end[len(end)-1]++
	return end
}
