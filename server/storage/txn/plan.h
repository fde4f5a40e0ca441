// What a command of a transaction needs before it runs, and what it is given then.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "proto/kvrpcpb_txn.pb.h"
#include "protocol/fence.h"
#include "server/storage/mvcc/known_transactions.h"
#include "server/storage/mvcc/mvcc_writer.h"

namespace tikv::server {

// Views of the plain keys that bound a request; "" = no bound.
struct RequestBounds {
  std::string_view lower;
  std::string_view upper;
};

// A command that finds its keys itself runs on a batch after the other, through the whole region.
// They are latched only after they are found: it must look at each again.
struct Sweep {
  static constexpr size_t kBatchBytes = size_t{64} << 10;  // Written, roughly.
  static constexpr size_t kBatchVisits = 4096;  // Keys looked at in one turn on the pool.

  engine::Cf cf = engine::Cf::kLock;  // As for KeyCursor.
  std::function<bool(MvccReader*, const TxnKey&)> wants;
  // If set, it is shown each wanted key of the whole region before anything is written.  If it says
  // false, the sweep does nothing, and is answered after a pause: clients try again at once.
  std::function<bool(MvccReader*, const TxnKey&, KnownTransactions*)> survey;
  // Sweeps of one region with the same name do the same, and run only once (see SweepJoiner).
  std::string name;
};

// How a command waits when it is refused for a lock.
struct WaitRule {
  uint64_t start_ts = 0;

  int64_t timeout_ms = 0;  // 0: as long as the store allows.
  bool holds_locks = true;
  bool runs_again = false;  // Once the lock is gone; else its client is told to retry.
  bool shares = false;      // It asks for a shared lock.
  std::string_view resource_group_tag;
};

// What a command does to its keys.
enum class Access : uint8_t {
  kRead,
  kLock,    // Writes under their latches.
  kSettle,  // The same, also on a disk that is almost full: it lets transactions end.
};

// A command that runs while its region is frozen: see FlashbackTask.
struct FlashbackStep {
  uint64_t start_ts = 0;
  RequestBounds range;
  bool last = false;  // The first step freezes the region, and the last thaws it.
  protocol::FenceKind fence = protocol::FenceKind::kNone;  // As declared.
};

// Its views point into the request.
struct Plan {
  Access access = Access::kRead;
  std::string_view primary;  // That its locks are to name.
  // One of these three says where.
  std::vector<std::string_view> keys;
  std::optional<RequestBounds> range;
  std::optional<Sweep> sweep;
  uint64_t range_rows = UINT64_MAX;  // The most that it reads of its range.
  // What it finds must stay true up to this time: see ReadBarrier.
  uint64_t read_ts = 0;
  // Not even a client that chose its commit timestamp too early may commit at or below this.
  uint64_t sealed_ts = 0;
  // Set if it prewrites: the newest of the transaction's own timestamps.  It commits above that.
  std::optional<uint64_t> own_ts;
  // It depends on the keys' history from this time on, and is refused if GC may have taken some.
  uint64_t history_ts = 0;
  // The newest timestamp that it may leave in a record.
  uint64_t written_ts = 0;
  bool sees_memory_locks = access != Access::kRead;  // They never stop a read of values.
  bool picks_commit_ts = false;
  bool decides = picks_commit_ts;  // Its write may be what commits the transaction.
  bool repeatable = false;         // It may succeed by finding what an earlier attempt has done.
  bool retried = false;            // The client says that there was such an attempt.
  std::optional<WaitRule> wait;
  std::optional<FlashbackStep> flashback;
  bool deletes_range = false;     // See RangeDeletions.
  bool needs_new_format = false;  // It writes records of kNewLocksFormat.
  // How full a disk it may write to, even if the client does not ask for that.  Steps of a delete
  // may use half of the reserve.  Resolving locks may use all: reads and backups wait for it, and
  // it writes only about as much as the locks hold.
  kvrpcpb::DiskFullOpt disk_full_opt =
      access == Access::kSettle ? kvrpcpb::AllowedOnAlmostFull : kvrpcpb::NotAllowedOnFull;

  // Whether it only reads values at a timestamp, which a follower can do too.
  bool reads_snapshot() const {
    return access == Access::kRead && !sees_memory_locks && !sweep && read_ts != 0 &&
           history_ts == read_ts;
  }
};

// Plan::disk_full_opt of a command that prewrites these.
inline kvrpcpb::DiskFullOpt DiskFullOptOf(
    const google::protobuf::RepeatedPtrField<kvrpcpb::Mutation>& mutations) {
  const bool adds_data = std::ranges::any_of(mutations, [](const kvrpcpb::Mutation& mutation) {
    return mutation.op() == kvrpcpb::Put || mutation.op() == kvrpcpb::Insert;
  });
  return adds_data ? kvrpcpb::NotAllowedOnFull : kvrpcpb::AllowedOnAlmostFull;
}

// How far a sweep has come through the versions of its batch.
struct Unfinished {
  size_t key = 0;
  uint64_t ts = 0;
  std::optional<Version> last_change;  // The first put or delete that it has passed of that key.
};

class TimestampOracle;

// A command at its work.
struct Scope {
  MvccReader& reader;
  MvccWriter& writer;
  KnownTransactions& known;
  std::span<const TxnKey> keys;  // Of the plan, in its order, or one batch of the sweep.
  const KeySpan& span;           // The plan's range.
  const TimestampOracle* oracle = nullptr;
  uint64_t issued_ts = 0;  // The newest timestamp that this store has from PD.
  uint64_t max_ts = 0;     // A commit_ts that it picks must lie above.
  // One of its keys may have been read above max_ts, so it must not pick a commit_ts.
  bool overtaken = false;
  bool asked_pd = false;        // Since it took its latches, with or without success.
  bool stores_floors = true;    // The cluster format has LockRecord::commit_floor.
  bool fenced = false;          // It runs behind a fence or a flashback's freeze.
  bool has_lookalikes = false;  // See protocol::kLookalikeKeys.
  // For a range deletion: the start timestamps of the transactions that have locks anywhere.
  const std::set<uint64_t>* locking_txns = nullptr;
  // While a command leaves this set, its changes are written, and it runs on the same keys again
  // and finds it here.
  std::optional<Unfinished> unfinished;
  // Set to run again once PD was asked for a timestamp.  If it has been, the client must retry.
  bool needs_newer_ts = false;

  // Keeps a new lock from committing where observers may have passed, or at or below `own_ts`.
  void SetCommitFloor(uint64_t own_ts, LockRecord* lock) const {
    const uint64_t floor = std::max(issued_ts, own_ts);
    if (stores_floors && floor > lock->start_ts && floor >= lock->min_commit_ts) {
      lock->commit_floor = floor;
    }
  }
};

// The keys of a request's list of keys or of mutations.
template <class List>
std::vector<std::string_view> KeysOf(const List& list) {
  std::vector<std::string_view> keys;
  keys.reserve(list.size());
  for (const auto& item : list) {
    if constexpr (requires { item.key(); }) {
      keys.push_back(item.key());
    } else {
      keys.push_back(item);
    }
  }
  return keys;
}

// kMaxTimestamp is no point in time: 0.
constexpr uint64_t Finite(uint64_t ts) { return ts == kMaxTimestamp ? 0 : ts; }

}  // namespace tikv::server
