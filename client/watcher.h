// Watches a range of keys for changes.
//
//   using namespace tikv::client;
//   auto watcher = Watcher::Open({.pd_endpoints = {"127.0.0.1:2379"}}, {.start = "a", .end = "b"});
//   if (!watcher.ok()) { ... watcher.status() ... }
//   for (;;) {
//     absl::StatusOr<std::vector<WatchEvent>> events = (*watcher)->Next(std::chrono::seconds(1));
//     if (!events.ok()) { ... events.status() ... }
//     for (const WatchEvent& event : *events) { ... }
//   }
//
// A watch follows splits, merges and moves, waits out failures for as long as they last, and
// resolves abandoned locks that hold it back.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/txn_client.h"

namespace tikv::client {

// When rows are delivered.
enum class WatchMode {
  // Whole transactions, each once, ordered by (commit_ts, start_ts).
  kOrdered,
  // Rows as they commit, at least once, and in commit order for each key.  After a failure, a key's
  // versions since the last position may be repeated, again in that order.
  kImmediate,
};

// What to watch, and from when.
struct WatchOptions {
  std::string start = {};
  std::string end = {};  // Exclusive.  Empty: the end of the key space.
  // Changes that commit after this timestamp are delivered.  0: now.
  uint64_t from = 0;
  WatchMode mode = WatchMode::kOrdered;
  bool snapshot = false;    // Begins with the pairs as of `from`.
  bool old_values = false;  // Fills in WatchRow::old_value.
  // For a client without a keyspace, on stores of either API version: keys, `start` and `end`
  // include their keyspace's prefix.  Not with `snapshot`.
  bool all_keyspaces = false;
  // If not empty, garbage collection is held under this name at the last position that Next had
  // returned when it was called again.  The hold expires `gc_hold_ttl` after the watch has ended.
  // A tenant gets PermissionDenied, unless its keyspace has its own GC.
  std::string gc_hold = {};
  std::chrono::seconds gc_hold_ttl{3600};
  // Rows that wait for their turn go to unnamed files in `spill_dir` beyond about this many bytes.
  uint64_t memory_bytes = uint64_t{64} << 20;
  std::string spill_dir = "/tmp";
  uint64_t spill_bytes = uint64_t{16} << 30;  // The watch fails if those files need more.

  // The WatchEvent::epoch that came with `from`.  Without it, a position from an old primary that
  // has outlived its standby's promotion cannot be told from one of the new primary.
  std::string epoch = {};
};

// One version of a key.
struct WatchRow {
  std::string key;
  std::optional<std::string> value = {};  // nullopt: the key was deleted.
  std::string old_value = {};             // Empty if there was none.
  uint64_t start_ts = 0;                  // Both are 0 for a snapshot's pairs and for raw keys.
  uint64_t commit_ts = 0;
  uint64_t expires_at = 0;  // Of a raw key with a TTL, in seconds since 1970.

  bool operator==(const WatchRow&) const = default;
};

// What a watch reports.  Each kind names the fields that it sets.
struct WatchEvent {
  enum class Kind {
    // `rows`: the next pairs as of `timestamp`, in key order.  A kProgress follows the last.
    kSnapshot,
    // `rows`: what one transaction wrote in the range, in key order; `timestamp`: its commit_ts.
    // If `more` is set, the next event continues the transaction.
    kTransaction,
    // `rows`: of an immediate or raw watch.
    kRows,
    // `timestamp`: a position.  Every change up to it has been delivered, and in ordered mode none
    // after it.  A watch with it as `from` continues here.
    kProgress,
    // Keys of [start, end) changed without versions, between `begin_ts` and `timestamp`: read them
    // again.  The range may be wider than what changed.  Imported rows may also be delivered.
    kRangeDeleted,
    kRangeImported,
    // Raw keys, first event: every later write is delivered or covered by a kGap.
    kLive,
    // Raw keys: changes in [start, end) may have been missed, so read it again.
    kGap,
  };

  Kind kind = Kind::kProgress;
  uint64_t timestamp = 0;
  std::vector<WatchRow> rows = {};
  bool more = false;
  std::string start = {};
  std::string end = {};  // Empty: the end of the key space.
  uint64_t begin_ts = 0;
  std::string epoch = {};  // Of a kProgress: the history that the position belongs to.
};

// One watch, with connections and threads of its own.  Not thread-safe.  It stops reading from the
// stores while Next is not called.
class Watcher {
 public:
  // Watches transactional keys.  Fails as TxnClient::Connect does, with InvalidArgument for bad
  // options or a `from` in the future, and with TxnError::kTooOld if GC cannot be held at `from`.
  // FailedPrecondition if `from` is a position of another history.
  static absl::StatusOr<std::unique_ptr<Watcher>> Open(const TxnClientOptions& client,
                                                       const WatchOptions& options);
  // Watches the raw keys of [start, end) in the default column family.  They have no timestamps, so
  // there are only kLive, kRows and kGap.  Expiry is not reported.
  static absl::StatusOr<std::unique_ptr<Watcher>> OpenRaw(const ClientOptions& client,
                                                          const std::string& start,
                                                          const std::string& end);
  // Ends a WatchOptions::gc_hold before it expires.  OK if there is none.
  static absl::Status ReleaseGcHold(const TxnClientOptions& client, const std::string& name);

  ~Watcher();
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  // The next events, in batches of about 1 MiB; none if `timeout` passes first.  Errors are final:
  //   TxnError::kTooOld   garbage collection has passed the position
  //   FailedPrecondition  the cluster was restored, recovered or replaced, or cannot serve a watch;
  //                       or the keyspace is not enabled
  //   PermissionDenied    the range is outside the certificate's grant, or that was revoked
  //   Unimplemented       a store has no change feed
  //   ResourceExhausted   the waiting rows exceed `spill_bytes`, or the disk is full
  //   others              the spill files failed, or a server broke the protocol
  absl::StatusOr<std::vector<WatchEvent>> Next(std::chrono::milliseconds timeout);
  // For event loops: runs `ready` once Next has something to return, on the watch's thread, which
  // it must not block.  It replaces an earlier one that has not run.  For `gc_hold`, it counts as a
  // call of Next.
  void WhenReady(Task ready);

  // What holds the watch back, as a sentence for people; empty if nothing does.
  std::string Obstacle();

 private:
  class Impl;
  explicit Watcher(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace tikv::client
