// LockDecision: what became of the transaction that holds a lock.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kvrpcpb_txn.pb.h"
#include "protocol/txn_id.h"

namespace tikv::protocol {

// Such a lock holds no data, and may name a primary key that its transaction has since replaced.
bool IsPessimistic(const kvrpcpb::LockInfo& lock);

inline TxnId TxnIdOf(const kvrpcpb::LockInfo& lock) {
  return TxnId::Of(lock.lock_version(), lock.primary_lock());
}

// Observers roll a transaction back only so long after its TTL has passed.  client-go sends no
// heartbeats for most optimistic transactions, and goes on prewriting for up to 40 s.
inline constexpr uint64_t kObserverGraceMs = 45'000;

// A transaction is decided by its primary key (CheckTxnStatus), which also rolls it back if its TTL
// has passed.  An expired async commit is decided by all its keys (CheckSecondaryLocks): it is
// committed, at the largest min_commit_ts of its locks, if each key is locked.  If one lock shows
// that it fell back to two phases, the primary decides after all.
//
// A caller that pushes also looks at the keys of an async commit that has not expired, but changes
// none of them.  If one is not locked yet, the commit can only lie above the push.
//
// Pure: the caller sends what state() asks for and passes the response in, until the state is a
// verdict.  It handles region errors itself, and may repeat any request.  Not thread-safe.
class LockDecision {
 public:
  enum class State {
    kCheckPrimary,      // Send PrimaryRequest() to the region of its key.
    kCheckSecondaries,  // Send SecondariesRequest() for each of secondaries(), in any batches.
    // The verdicts.
    kEnded,      // Committed at commit_ts(), or rolled back.  This holds for all its locks.
    kStaleLock,  // This pessimistic lock may be removed.  The transaction may still commit.
    kPushed,     // It is alive, and can only commit above pushed_ts().
    kAlive,      // It is alive: wait.
  };

  // Who met the lock.
  struct Caller {
    // A timestamp from PD, by which TTLs are judged.  kEndOfTime: the transaction is given up,
    // whatever its TTL, so that a correct store leaves it neither kAlive nor kPushed.
    uint64_t now = 0;
    uint64_t reader_ts = 0;  // 0 unless it is a reader, which pushes live transactions.
    uint64_t grace_ms = 0;   // Added to every TTL.
    // As in replicapb.PushFields; 0 unless the caller is the lock patrol.
    uint64_t push_ts = 0;
    uint64_t cautious_push_ts = 0;
  };
  static constexpr uint64_t kEndOfTime = UINT64_MAX;

  // `lock` is that of one transaction: a holder of a shared lock, not the shared lock itself.
  LockDecision(const kvrpcpb::LockInfo& lock, Caller caller);

  State state() const { return state_; }
  // 0 after a rollback.  REQUIRES: kEnded.
  uint64_t commit_ts() const;
  // REQUIRES: kPushed.
  uint64_t pushed_ts() const;

  // Both REQUIRE kCheckPrimary.  False, without effect: the response has an error that says nothing
  // of the transaction.
  kvrpcpb::CheckTxnStatusRequest PrimaryRequest() const;
  [[nodiscard]] bool OnPrimary(const kvrpcpb::CheckTxnStatusResponse& response);

  // Whether the secondaries of an async commit, not its primary, gave the verdict.
  bool recovered() const { return state_ == State::kEnded && recovering_; }
  // Those of an async commit that is being looked into, sorted and unique; else empty.
  const std::vector<std::string>& secondaries() const { return secondaries_; }
  // For secondaries()[begin, end), which must be of one region.
  kvrpcpb::CheckSecondaryLocksRequest SecondariesRequest(size_t begin, size_t end) const;
  // Takes the response for `asked` keys.  The state may change before all keys are answered; until
  // the next OnPrimary, the other responses may be passed in or dropped.  Internal if they disagree
  // on the outcome: then discard this object.
  // REQUIRES: no key is answered twice, and the response has no error but txn_not_found.
  absl::Status OnSecondaries(size_t asked, const kvrpcpb::CheckSecondaryLocksResponse& response);

 private:
  bool given_up() const { return caller_.now == kEndOfTime; }
  uint64_t ExpiryTs() const;
  bool HasExpired(uint64_t ttl_ms) const;
  bool OnPrimaryError(const kvrpcpb::KeyError& error);
  void OnPrimaryAlive(const kvrpcpb::CheckTxnStatusResponse& response);
  void OnKeyNotLocked();
  void BeginRecovery(const kvrpcpb::CheckTxnStatusResponse& response);
  void WeighSecondaries();
  void End(uint64_t commit_ts);

  const Caller caller_;
  const uint64_t start_ts_;
  const std::string primary_;
  const uint64_t ttl_ms_;
  const bool pessimistic_;
  State state_;
  bool rollback_if_missing_;
  uint64_t commit_ts_ = 0;
  uint64_t pushed_ts_ = 0;

  // The recovery of an async commit.
  bool recovering_ = false;
  bool probing_ = false;  // It has not expired, so no key may be rolled back.
  bool overdue_ = false;  // Its client has had time to find that one of its checks failed.
  std::vector<std::string> secondaries_;
  size_t unanswered_ = 0;
  uint64_t min_commit_ts_ = 0;                // The largest of its locks'.
  std::optional<uint64_t> recorded_outcome_;  // At a key that is no longer locked.
  bool fell_back_ = false;
};

}  // namespace tikv::protocol
