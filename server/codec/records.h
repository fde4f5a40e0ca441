// What transactions keep of a key (Percolator, section 2.2), byte-compatible with TiKV's.  `key` is
// memcomparable, timestamps behind it are inverted (timestamp.h).
//
//   family lock     key              LockRecord
//   family write    key + commit_ts  WriteRecord; a rollback stands at its start_ts
//   family default  key + start_ts   the value, unless it is short
//
//   LockRecord   type, primary (zig-zag varint length, bytes), varints start_ts and ttl_ms, tags
//   shared lock  'H', optionally 'i' and a byte of flags (1: shrink only), 'h', varint count, and
//                each holder's LockRecord, framed like a primary
//   WriteRecord  type, varint start_ts, tags
//   tags         'v' length (1 byte) and short value    'R' overlapped rollback
//                'f' for_update_ts, 't' txn_size, 'c' min_commit_ts (8 bytes, big endian)
//                'a' async commit: varint count, secondaries as the primary
//                'l' last change: commit_ts (8 bytes, big endian), varint distance
//                'g' generation (8 bytes, big endian)
//                's' in a lock, 'S' in a write record: txn_source (varint)
//                'm' commit_floor (8 bytes, big endian), last in a lock
//                'N' the key was not its transaction's primary, last in a write record
// An unknown tag ends a record, so that later versions can add some.  Shared locks and generations
// belong to format version 2, and 'm' and 'N' to version 9 (docs/reference/releases.md).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/txn_id.h"

namespace tikv::server {

using protocol::TxnId;

// Values up to this size stand in the records themselves.
inline constexpr size_t kMaxShortValue = 255;

// What a transaction does to a key.
enum class RecordType : char {
  kPut = 'P',
  kDelete = 'D',
  kLock = 'L',         // Conflicts as a write does, and changes nothing.
  kPessimistic = 'S',  // Of locks only: not prewritten yet.
  kShared = 'H',       // Of locks only: a list of holders.
  kRollback = 'R',     // Of writes only.
};

constexpr bool ChangesValue(RecordType type) {
  return type == RecordType::kPut || type == RecordType::kDelete;
}

// What resolved timestamps need to know of a lock.  Of a shared lock, it describes the oldest
// holder.
struct LockSummary {
  TxnId txn;
  bool changes_value = false;

  auto operator<=>(const LockSummary&) const = default;
};

// A transaction's hold on a key.  Keys in it are plain.  A record of type kShared belongs to no
// transaction and uses only `holders` and `shrink_only`.
struct LockRecord {
  RecordType type = RecordType::kPut;
  std::string primary;
  uint64_t start_ts = 0;
  uint64_t ttl_ms = 0;  // From start_ts on.
  std::optional<std::string> short_value;
  uint64_t for_update_ts = 0;  // 0: the transaction is optimistic.
  uint64_t txn_size = 0;
  uint64_t min_commit_ts = 0;
  bool async_commit = false;
  std::vector<std::string> secondaries;  // On the primary of an async commit.
  uint64_t generation = 0;  // Of the flush that wrote it; 0: the transaction is not pipelined.
  uint64_t txn_source = 0;  // The client's mark for change feeds (kvrpcpb.Context).
  // The commit must lie above it, because a backup, feed or stale read may have passed it.  Clients
  // do not see it: unlike min_commit_ts, it does not say that readers may push the transaction.
  uint64_t commit_floor = 0;

  std::vector<LockRecord> holders;  // Of type kPessimistic or kLock; oldest first, never empty.
  bool shrink_only = false;         // A writer has waited for the key, so no holder may join.
  bool shared = false;              // This is one of the `holders` of a record.  Not stored.
  bool in_memory = false;  // Read from the leader's memory, not from the engine.  Not stored.

  // The locks of individual transactions: the holders of a shared lock, or else this one.
  std::span<const LockRecord> PerTransaction() const;
  // The one among those that belongs to transaction `txn_start_ts`, or null.
  const LockRecord* HeldBy(uint64_t txn_start_ts) const;

  TxnId txn() const { return TxnId::Of(start_ts, primary); }
  bool pessimistic() const { return type == RecordType::kPessimistic; }
  bool ExpiredAt(uint64_t ts) const;
  bool operator==(const LockRecord&) const = default;

  std::string Encode() const;
  static std::optional<LockRecord> Decode(std::string_view bytes);  // nullopt: damaged.
  // nullopt: damaged.  It does not check the rest of the record.
  static std::optional<LockSummary> Peek(std::string_view bytes);
  // Its commit_floor, without copying anything.  0 for a shared or damaged lock.
  static uint64_t PeekFloor(std::string_view bytes);
};

// Where the newest put or delete below a write record is, so that readers can skip the records in
// between.  Only a hint: without it they step through them.
struct LastChange {
  uint64_t commit_ts = 0;  // 0: there is none.
  uint64_t distance = 1;   // In records, when the hint was made; at least 1.

  bool operator==(const LastChange&) const = default;
};

// How a transaction ended on a key.
struct WriteRecord {
  RecordType type = RecordType::kPut;
  uint64_t start_ts = 0;
  std::optional<std::string> short_value;
  // The transaction that began at this one's commit_ts was rolled back: both need this place.
  bool overlapped_rollback = false;
  // Only on type kLock.  A rollback has none, because a commit may still land below it.
  std::optional<LastChange> last_change;
  uint64_t txn_source = 0;  // As in its lock.
  bool secondary = false;   // Its lock named another primary.  False if that is not known.

  // A later rollback on the key replaces this one, unless it is protected.
  static WriteRecord Rollback(uint64_t start_ts, bool is_protected);
  bool replaceable() const { return type == RecordType::kRollback && !short_value.has_value(); }
  // Of an optimistic primary: protected until many later ones follow it.  Releases up to 0.2.0 read
  // it as protected for good.
  static WriteRecord LapsingRollback(uint64_t start_ts);
  bool lapses() const { return type == RecordType::kRollback && short_value == "o"; }
  bool operator==(const WriteRecord&) const = default;

  std::string Encode() const;
  static std::optional<WriteRecord> Decode(std::string_view bytes);  // nullopt: damaged.
};

}  // namespace tikv::server
