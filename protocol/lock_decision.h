// LockDecision: what became of the transaction that holds a lock.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/kvrpcpb_txn.pb.h"

namespace tikv::protocol {

// Such a lock holds no data, and may name a primary key that its transaction has since replaced.
bool IsPessimistic(const kvrpcpb::LockInfo& lock);

// A transaction is decided by its primary key (CheckTxnStatus), which also rolls it back if its TTL
// has passed.  An expired async commit is decided by all its keys (CheckSecondaryLocks): it is
// committed, at the largest min_commit_ts of its locks, if each key is locked.  If one lock shows
// that it fell back to two phases, the primary decides after all.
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
    kPushed,     // It is alive, and can only commit after the reader's timestamp.
    kAlive,      // It is alive: wait.
  };

  // Who met the lock.
  struct Caller {
    // A timestamp from PD, by which TTLs are judged.  kEndOfTime: the transaction is given up,
    // whatever its TTL, so that a correct store leaves it neither kAlive nor kPushed.
    uint64_t now = 0;
    uint64_t reader_ts = 0;  // 0 unless it is a reader, which pushes live transactions.
  };
  static constexpr uint64_t kEndOfTime = UINT64_MAX;

  // `lock` is that of one transaction: a holder of a shared lock, not the shared lock itself.
  LockDecision(const kvrpcpb::LockInfo& lock, Caller caller);

  State state() const { return state_; }
  // 0 after a rollback.  REQUIRES: kEnded.
  uint64_t commit_ts() const;

  // Both REQUIRE kCheckPrimary.  False, without effect: the response has an error that says nothing
  // of the transaction.
  kvrpcpb::CheckTxnStatusRequest PrimaryRequest() const;
  [[nodiscard]] bool OnPrimary(const kvrpcpb::CheckTxnStatusResponse& response);

  // Whether the secondaries of an async commit, not its primary, gave the verdict.
  bool recovered() const { return state_ == State::kEnded && recovering_; }
  // Those of an expired async commit, sorted and unique; else empty.
  const std::vector<std::string>& secondaries() const { return secondaries_; }
  // For secondaries()[begin, end), which must be of one region.
  kvrpcpb::CheckSecondaryLocksRequest SecondariesRequest(size_t begin, size_t end) const;
  // Takes the response for `asked` keys.  The state may change before all keys are answered; until
  // the next OnPrimary, the other responses may be passed in or dropped.  Internal if they disagree
  // on the outcome: then discard this object.
  // REQUIRES: the response has no error, and no key is answered twice.
  absl::Status OnSecondaries(size_t asked, const kvrpcpb::CheckSecondaryLocksResponse& response);

 private:
  bool given_up() const { return caller_.now == kEndOfTime; }
  bool HasExpired(uint64_t ttl_ms) const;
  bool OnPrimaryError(const kvrpcpb::KeyError& error);
  void BeginRecovery(const kvrpcpb::LockInfo& primary);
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

  // The recovery of an async commit.
  bool recovering_ = false;
  std::vector<std::string> secondaries_;
  size_t unanswered_ = 0;
  uint64_t min_commit_ts_ = 0;                // The largest of its locks'.
  std::optional<uint64_t> recorded_outcome_;  // At a key that is no longer locked.
  bool fell_back_ = false;
};

}  // namespace tikv::protocol
