#include "protocol/lock_decision.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/timestamp.h"

namespace tikv::protocol {

bool IsPessimistic(const kvrpcpb::LockInfo& lock) {
  return lock.lock_type() == kvrpcpb::PessimisticLock ||
         lock.lock_type() == kvrpcpb::SharedPessimisticLock;
}

// To ask the outdated primary of a pessimistic lock could only mislead a caller that will not wait.
LockDecision::LockDecision(const kvrpcpb::LockInfo& lock, Caller caller)
    : caller_(caller),
      start_ts_(lock.lock_version()),
      primary_(lock.primary_lock()),
      ttl_ms_(lock.lock_ttl()),
      pessimistic_(IsPessimistic(lock)),
      state_(pessimistic_ && given_up() ? State::kStaleLock : State::kCheckPrimary),
      rollback_if_missing_(given_up()) {}

uint64_t LockDecision::commit_ts() const {
  CHECK(state_ == State::kEnded);
  return commit_ts_;
}

bool LockDecision::HasExpired(uint64_t ttl_ms) const {
  const uint64_t start_ms = PhysicalMs(start_ts_);
  const uint64_t now_ms = PhysicalMs(caller_.now);
  return given_up() || (now_ms > start_ms && now_ms - start_ms > ttl_ms);
}

kvrpcpb::CheckTxnStatusRequest LockDecision::PrimaryRequest() const {
  CHECK(state_ == State::kCheckPrimary);
  kvrpcpb::CheckTxnStatusRequest request;
  request.set_primary_key(primary_);
  request.set_lock_ts(start_ts_);
  request.set_caller_start_ts(caller_.reader_ts);
  request.set_current_ts(caller_.now);
  request.set_rollback_if_not_exist(rollback_if_missing_);
  request.set_force_sync_commit(fell_back_);
  request.set_resolving_pessimistic_lock(pessimistic_);
  request.set_verify_is_primary(true);
  return request;
}

bool LockDecision::OnPrimary(const kvrpcpb::CheckTxnStatusResponse& response) {
  CHECK(state_ == State::kCheckPrimary);
  if (response.has_error()) return OnPrimaryError(response.error());
  recovering_ = false;
  const kvrpcpb::Action action = response.action();
  if (response.lock_ttl() == 0) {
    // Without its pessimistic primary lock, a transaction may still go on with another primary.
    if (action == kvrpcpb::TTLExpirePessimisticRollback ||
        action == kvrpcpb::LockNotExistDoNothing) {
      state_ = State::kStaleLock;
    } else {
      End(response.commit_version());
    }
  } else if (response.lock_info().use_async_commit() && !fell_back_ &&
             HasExpired(response.lock_ttl())) {
    BeginRecovery(response.lock_info());
  } else {
    const bool pushed = action == kvrpcpb::MinCommitTSPushed && caller_.reader_ts != 0;
    state_ = pushed ? State::kPushed : State::kAlive;
  }
  return true;
}

bool LockDecision::OnPrimaryError(const kvrpcpb::KeyError& error) {
  if (error.has_primary_mismatch() && pessimistic_) {
    state_ = State::kStaleLock;
    return true;
  }
  if (!error.has_txn_not_found() || rollback_if_missing_) return false;
  // Keys are locked in parallel, so the primary's request may still be on its way.
  rollback_if_missing_ = HasExpired(ttl_ms_);
  if (!rollback_if_missing_) state_ = State::kAlive;
  return true;
}

void LockDecision::BeginRecovery(const kvrpcpb::LockInfo& primary) {
  recovering_ = true;
  secondaries_.assign(primary.secondaries().begin(), primary.secondaries().end());
  std::ranges::sort(secondaries_);
  secondaries_.erase(std::unique(secondaries_.begin(), secondaries_.end()), secondaries_.end());
  unanswered_ = secondaries_.size();
  min_commit_ts_ = primary.min_commit_ts();
  WeighSecondaries();
}

kvrpcpb::CheckSecondaryLocksRequest LockDecision::SecondariesRequest(size_t begin,
                                                                     size_t end) const {
  CHECK(begin < end && end <= secondaries_.size());
  kvrpcpb::CheckSecondaryLocksRequest request;
  request.set_start_version(start_ts_);
  for (size_t i = begin; i < end; ++i) request.add_keys(secondaries_[i]);
  return request;
}

absl::Status LockDecision::OnSecondaries(size_t asked,
                                         const kvrpcpb::CheckSecondaryLocksResponse& response) {
  CHECK(recovering_ && asked <= unanswered_ && !response.has_error());
  unanswered_ -= asked;
  // A key without its lock was committed, or is rolled back now.
  if (static_cast<size_t>(response.locks_size()) < asked) {
    if (recorded_outcome_.value_or(response.commit_ts()) != response.commit_ts()) {
      return Internal("the keys of transaction {} disagree on its commit timestamp: {} and {}",
                      start_ts_, *recorded_outcome_, response.commit_ts());
    }
    recorded_outcome_ = response.commit_ts();
  }
  for (const kvrpcpb::LockInfo& lock : response.locks()) {
    fell_back_ |= !lock.use_async_commit();
    min_commit_ts_ = std::max(min_commit_ts_, lock.min_commit_ts());
  }
  WeighSecondaries();
  return absl::OkStatus();
}

void LockDecision::WeighSecondaries() {
  if (recorded_outcome_) return End(*recorded_outcome_);
  if (!fell_back_ && unanswered_ == 0) return End(min_commit_ts_);
  state_ = fell_back_ ? State::kCheckPrimary : State::kCheckSecondaries;
}

void LockDecision::End(uint64_t commit_ts) {
  state_ = State::kEnded;
  commit_ts_ = commit_ts;
}

}  // namespace tikv::protocol
