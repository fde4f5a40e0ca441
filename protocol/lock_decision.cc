#include "protocol/lock_decision.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/timestamp.h"

namespace tikv::protocol {
namespace {

// An async commit with all its locks is finished after so long, whatever its TTL.
constexpr uint64_t kLongestAsyncCommitMs = 20'000;

bool IsOlderThan(uint64_t ts, uint64_t ms, uint64_t now) {
  return PhysicalMs(now) > PhysicalMs(ts) && PhysicalMs(now) - PhysicalMs(ts) > ms;
}

void AddPush(const LockDecision::Caller& caller, google::protobuf::Message* request) {
  replicapb::PushFields push;
  push.set_push_ts(caller.push_ts);
  push.set_cautious_push_ts(caller.cautious_push_ts);
  Extend(request, push);
}

}  // namespace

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

uint64_t LockDecision::pushed_ts() const {
  CHECK(state_ == State::kPushed);
  return pushed_ts_;
}

uint64_t LockDecision::ExpiryTs() const {
  return given_up() ? kEndOfTime : EarlierBy(caller_.now, caller_.grace_ms);
}

bool LockDecision::HasExpired(uint64_t ttl_ms) const {
  return given_up() || IsOlderThan(start_ts_, ttl_ms, ExpiryTs());
}

kvrpcpb::CheckTxnStatusRequest LockDecision::PrimaryRequest() const {
  CHECK(state_ == State::kCheckPrimary);
  kvrpcpb::CheckTxnStatusRequest request;
  request.set_primary_key(primary_);
  request.set_lock_ts(start_ts_);
  request.set_caller_start_ts(caller_.reader_ts);
  request.set_current_ts(ExpiryTs());
  request.set_rollback_if_not_exist(rollback_if_missing_);
  request.set_force_sync_commit(fell_back_);
  request.set_resolving_pessimistic_lock(pessimistic_);
  request.set_verify_is_primary(true);
  if (caller_.push_ts != 0) AddPush(caller_, &request);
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
  } else {
    OnPrimaryAlive(response);
  }
  return true;
}

void LockDecision::OnPrimaryAlive(const kvrpcpb::CheckTxnStatusResponse& response) {
  if (response.lock_info().use_async_commit() && !fell_back_ &&
      (caller_.push_ts != 0 || HasExpired(response.lock_ttl()))) {
    return BeginRecovery(response);
  }
  if (response.action() == kvrpcpb::MinCommitTSPushed) pushed_ts_ = caller_.reader_ts;
  if (caller_.push_ts != 0) pushed_ts_ = ExtensionOf<replicapb::PushFields>(response).push_ts();
  state_ = pushed_ts_ != 0 ? State::kPushed : State::kAlive;
}

bool LockDecision::OnPrimaryError(const kvrpcpb::KeyError& error) {
  if (error.has_primary_mismatch()) {
    // Another transaction with the same start holds the primary key, so this one cannot lock it.
    if (pessimistic_) {
      state_ = State::kStaleLock;
    } else {
      recovering_ = false;
      HasExpired(ttl_ms_) ? End(0) : OnKeyNotLocked();
    }
    return true;
  }
  if (!error.has_txn_not_found() || rollback_if_missing_) return false;
  // Keys are locked in parallel, so the primary's request may still be on its way.
  rollback_if_missing_ = HasExpired(ttl_ms_);
  if (!rollback_if_missing_) OnKeyNotLocked();
  return true;
}

// A store that has been asked to push gives every later lock a floor at or above the push.
void LockDecision::OnKeyNotLocked() {
  pushed_ts_ = caller_.push_ts;
  state_ = pushed_ts_ != 0 ? State::kPushed : State::kAlive;
}

void LockDecision::BeginRecovery(const kvrpcpb::CheckTxnStatusResponse& response) {
  const kvrpcpb::LockInfo& primary = response.lock_info();
  recovering_ = true;
  probing_ = !HasExpired(response.lock_ttl());
  overdue_ = IsOlderThan(start_ts_, response.lock_ttl(), caller_.now) ||
             IsOlderThan(primary.min_commit_ts(), kLongestAsyncCommitMs, caller_.now);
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
  if (probing_) AddPush(caller_, &request);
  return request;
}

absl::Status LockDecision::OnSecondaries(size_t asked,
                                         const kvrpcpb::CheckSecondaryLocksResponse& response) {
  CHECK(recovering_ && asked <= unanswered_);
  if (response.has_error()) {
    if (!probing_) return Internal("a key of transaction {} was not rolled back", start_ts_);
    OnKeyNotLocked();
    return absl::OkStatus();
  }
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
  if (fell_back_) {
    state_ = State::kCheckPrimary;
  } else if (unanswered_ > 0) {
    state_ = State::kCheckSecondaries;
  } else if (probing_ && !overdue_) {
    state_ = State::kAlive;
  } else {
    End(min_commit_ts_);
  }
}

void LockDecision::End(uint64_t commit_ts) {
  state_ = State::kEnded;
  commit_ts_ = commit_ts;
}

}  // namespace tikv::protocol
