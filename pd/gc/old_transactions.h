// OldTransactions: what the lock patrol knows, and which transaction it visits next.
#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "proto/extensions.pb.h"
#include "protocol/lock_decision.h"
#include "protocol/txn_id.h"

namespace tikv::pd {

// The times of the lock patrol.  The simulator shortens them.
struct PatrolTimes {
  // Between two rounds.  A transaction is reported once it is this old.
  std::chrono::milliseconds interval{1'000};
  // How far behind the present transactions are pushed.  A commit with an older timestamp is
  // refused, which most clients retry; for those that may not, the second applies.
  std::chrono::milliseconds push_lag{1'000};
  std::chrono::milliseconds cautious_push_lag{10'000};
  // A transaction is rolled back so long after its TTL has passed, and only once it has been known
  // for two of the clients' heartbeat periods.
  std::chrono::milliseconds grace{protocol::kObserverGraceMs};
  std::chrono::milliseconds watched{20'000};
};

// The locks of one transaction, either the pessimistic ones or the others.
struct OldTransaction {
  struct Key {
    protocol::TxnId txn;
    bool pessimistic = false;

    auto operator<=>(const Key&) const = default;
  };

  std::string primary;
  std::set<std::string> keys;  // A sample of those that are locked.
  uint64_t ttl_ms = 0;         // The longest reported.
  uint64_t for_update_ts = 0;
  bool writes = false;     // Its locks hold resolved timestamps back.
  uint64_t pushed_ts = 0;  // It can only commit above.
  bool doomed = false;     // An administrator has asked to end it.
  bool surplus = false;    // It is ended because too many have long TTLs.
  bool ended = false;      // Its locks are being removed.
  std::string error;       // Of the last visit.

  bool ending() const { return doomed || surplus || ended; }
};

// Pure.  A round is BeginRound, Add for each store's report, and EndRound.
class OldTransactions {
 public:
  using Key = OldTransaction::Key;

  // Those that hold no resolved timestamp back are admitted only up to half of either.
  static constexpr size_t kMaxTransactions = 32'768;
  static constexpr size_t kMaxBytes = size_t{64} << 20;  // Of their keys.
  // Heartbeats keep a TTL at most 20 s ahead.  A longer one tells nothing of its client, so only so
  // many old transactions may have one: an application that leaks them would fill any table.
  static constexpr size_t kMaxLongTtls = 1'024;
  static constexpr uint64_t kLongTtlMs = 60'000;  // From the present.

  // One transaction to look at, and how.
  struct Visit {
    Key key;
    protocol::LockDecision decision;
    std::set<std::string> keys;
    uint64_t for_update_ts = 0;
  };
  // What a visit has found.
  struct Finding {
    absl::Status status;
    uint64_t pushed_ts = 0;
    bool ended = false;
  };

  explicit OldTransactions(PatrolTimes times) : times_(times) {}

  // What every store is to be sent.
  replicapb::PatrolRequest BeginRound(uint64_t now_ts);
  void Add(const replicapb::PatrolResponse& report, MonotonicTime now);
  // `complete`: every store has reported all its transactions.
  void EndRound(bool complete, MonotonicTime now);
  // Has the transactions beyond kMaxLongTtls ended, and returns how many.  It takes them from the
  // longest prefix that most of their primary keys share, which spares the neighbours of a leak.
  size_t EndSurplus(uint64_t now_ts);

  // Takes turns among those that are due.  A transaction has one visit at a time, and at most one
  // in a round.
  std::optional<Visit> NextVisit(uint64_t now_ts, MonotonicTime now);
  // During its visit.  It counts as pushed from now on, so that a long sweep holds no feed back.
  void OnRolledBack(const Key& key) { entries_.at(key).rolled_back = true; }
  void OnVisited(const Key& key, const Finding& finding, MonotonicTime now);

  // Has the transaction rolled back unless it has committed.  Without `primary`, only one may have
  // this start.  NotFound if no store has reported it.
  absl::Status Doom(uint64_t start_ts, const std::optional<std::string>& primary);
  // Oldest first.  Of more than `limit`, it prefers the doomed, then those that hold the log most.
  std::vector<std::pair<Key, OldTransaction>> List(size_t limit) const;
  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    OldTransaction txn;
    MonotonicTime first_seen;
    MonotonicTime last_seen;
    uint64_t first_round = 0;
    uint64_t last_round = 0;
    uint64_t visited_round = 0;
    bool visiting = false;
    bool rolled_back = false;
    MonotonicTime next_visit;
    int fruitless = 0;       // Visits in a row that failed, or left the same locks.
    std::string swept_from;  // The first of `keys` at the last visit that ended it.
  };

  bool IsGone(const Entry& entry, bool complete, MonotonicTime now) const;
  bool IsDue(const Key& key, const Entry& entry, uint64_t now_ts, MonotonicTime now) const;
  protocol::LockDecision DecisionFor(const Key& key, const Entry& entry, uint64_t now_ts,
                                     MonotonicTime now) const;

  const PatrolTimes times_;
  std::map<Key, Entry> entries_;
  uint64_t round_ = 0;
  uint64_t paged_round_ = 0;  // The last in which a report was partial.
  size_t bytes_ = 0;
  Key last_visited_;
};

}  // namespace tikv::pd
