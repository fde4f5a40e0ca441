#include "client/txn/lock_resolver.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "client/txn/background.h"
#include "client/txn/batches.h"
#include "client/txn/errors.h"
#include "client/txn/lock_cleanup.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using kvrpcpb::LockInfo;

bool HasExpired(uint64_t start_ts, uint64_t ttl_ms, uint64_t now) {
  return PhysicalMs(now) > PhysicalMs(start_ts) && PhysicalMs(now) - PhysicalMs(start_ts) > ttl_ms;
}

void SortUnique(std::vector<std::string>* keys) {
  std::ranges::sort(*keys);
  keys->erase(std::unique(keys->begin(), keys->end()), keys->end());
}

}  // namespace

// One call of Resolve: collects the results of its inquiries.
class LockResolver::Round {
 public:
  Round(ResolveOptions o, size_t inquiries, Callback<absl::StatusOr<Resolution>> done)
      : options(o), running_(inquiries), done_(std::move(done)) {}

  void InquiryDone(const absl::Status& status) {
    status_.Update(status);
    if (--running_ > 0) return;
    if (!status_.ok()) return std::move(done_)(status_);
    std::move(done_)(std::move(resolution));
  }

  const ResolveOptions options;
  Resolution resolution;

 private:
  size_t running_;
  absl::Status status_;
  Callback<absl::StatusOr<Resolution>> done_;
};

// Resolves locks of one transaction that are of one kind and name the same primary key.
class LockResolver::Inquiry : public std::enable_shared_from_this<Inquiry> {
 public:
  Inquiry(LockResolver* resolver, std::shared_ptr<Round> round, std::vector<LockInfo> locks)
      : resolver_(resolver),
        context_(resolver->context_),
        round_(std::move(round)),
        start_ts_(locks[0].lock_version()),
        primary_(locks[0].primary_lock()),
        pessimistic_(IsPessimistic(locks[0])) {
    for (LockInfo& lock : locks) {
      ttl_ms_ = std::max(ttl_ms_, lock.lock_ttl());
      for_update_ts_ = std::max(for_update_ts_, lock.lock_for_update_ts());
      keys_.push_back(std::move(*lock.mutable_key()));
    }
  }

  void Start() {
    if (const auto outcome = resolver_->KnownOutcome(start_ts_)) return Decided(*outcome);
    context_->timestamps->Next([self = shared_from_this()](const absl::StatusOr<uint64_t>& now) {
      if (!now.ok()) return self->round_->InquiryDone(now.status());
      self->now_ = *now;
      self->CheckPrimary();
    });
  }

 private:
  void CheckPrimary() {
    const auto build = [this](const Region&, StoreRequest* out) {
      kvrpcpb::CheckTxnStatusRequest* request = out->mutable_checktxnstatus();
      request->set_primary_key(primary_);
      request->set_lock_ts(start_ts_);
      request->set_caller_start_ts(round_->options.reader_ts);
      request->set_current_ts(now_);
      request->set_rollback_if_not_exist(rollback_if_missing_);
      request->set_force_sync_commit(fell_back_);
      request->set_resolving_pessimistic_lock(pessimistic_);
      request->set_verify_is_primary(true);
    };
    CallStore(context_, {.key = primary_, .build = build},
              [self = shared_from_this()](const absl::StatusOr<StoreResponse>& response) {
                if (!response.ok()) return self->round_->InquiryDone(response.status());
                self->OnStatus(response->checktxnstatus());
              });
  }

  void OnStatus(const kvrpcpb::CheckTxnStatusResponse& status) {
    if (status.has_error()) return OnStatusError(status.error());
    if (status.lock_ttl() == 0) {
      // Without its pessimistic primary lock, a transaction may still go on with another primary.
      const bool undecided = status.action() == kvrpcpb::TTLExpirePessimisticRollback ||
                             status.action() == kvrpcpb::LockNotExistDoNothing;
      return undecided ? RemovePessimisticLocks() : Decided(status.commit_version());
    }
    if (status.lock_info().use_async_commit() && !fell_back_ &&
        HasExpired(start_ts_, status.lock_ttl(), now_)) {
      return CheckSecondaries(status.lock_info());
    }
    if (status.action() != kvrpcpb::MinCommitTSPushed || round_->options.reader_ts == 0) {
      return Blocked();
    }
    round_->resolution.invisible.push_back(start_ts_);
    round_->InquiryDone(absl::OkStatus());
  }

  void OnStatusError(const kvrpcpb::KeyError& error) {
    if (error.has_primary_mismatch() && pessimistic_) return RemovePessimisticLocks();
    if (!error.has_txn_not_found() || rollback_if_missing_) {
      return round_->InquiryDone(StatusOf(error, *context_->codec));
    }
    // Keys are locked in parallel, so the primary's request may still be on its way.
    if (!HasExpired(start_ts_, ttl_ms_, now_)) return Blocked();
    rollback_if_missing_ = true;
    CheckPrimary();
  }

  void CheckSecondaries(const LockInfo& primary) {
    std::vector<std::string> secondaries(primary.secondaries().begin(),
                                         primary.secondaries().end());
    SortUnique(&secondaries);
    const auto keys = std::make_shared<const std::vector<std::string>>(std::move(secondaries));
    min_commit_ts_ = primary.min_commit_ts();
    BatchPlan plan = PlanForKeys(keys);
    plan.build = [this, keys](Batch batch, StoreRequest* out) {
      out->mutable_checksecondarylocks()->set_start_version(start_ts_);
      for (size_t i = batch.begin; i < batch.end; ++i) {
        out->mutable_checksecondarylocks()->add_keys((*keys)[i]);
      }
    };
    plan.handle = [this](Batch batch, StoreResponse& response, NextStepCallback next) {
      std::move(next)(NoteSecondaries(batch.size(), response.checksecondarylocks()));
    };
    RunBatches(context_, std::move(plan),
               [self = shared_from_this(), keys](const absl::Status& status) {
                 if (!status.ok()) return self->round_->InquiryDone(status);
                 self->OnSecondariesChecked(*keys);
               });
  }

  absl::StatusOr<NextStep> NoteSecondaries(size_t asked,
                                           const kvrpcpb::CheckSecondaryLocksResponse& response) {
    if (response.has_error()) return StatusOf(response.error(), *context_->codec);
    if (static_cast<size_t>(response.locks_size()) < asked) {
      if (recorded_outcome_.value_or(response.commit_ts()) != response.commit_ts()) {
        return Internal("the keys of transaction {} disagree on its commit timestamp: {} and {}",
                        start_ts_, *recorded_outcome_, response.commit_ts());
      }
      recorded_outcome_ = response.commit_ts();
    }
    for (const LockInfo& lock : response.locks()) {
      fell_back_ |= !lock.use_async_commit();
      min_commit_ts_ = std::max(min_commit_ts_, lock.min_commit_ts());
    }
    return NextStep::kDone;
  }

  void OnSecondariesChecked(const std::vector<std::string>& secondaries) {
    if (!recorded_outcome_ && fell_back_) return CheckPrimary();
    // Finishes the whole transaction, so that the next reader need not check every key again.
    // A pessimistic lock on a key that the commit did without stays until the caller's next try.
    keys_ = secondaries;
    keys_.push_back(primary_);
    recovered_ = true;
    Decided(recorded_outcome_.value_or(min_commit_ts_));
  }

  void Blocked() {
    round_->resolution.blocked = true;
    round_->InquiryDone(absl::OkStatus());
  }

  // `commit_ts`: 0 after a rollback.
  void Decided(uint64_t commit_ts) {
    resolver_->Remember(start_ts_, commit_ts);
    if (pessimistic_ && !recovered_) return RemovePessimisticLocks();
    const bool visible = commit_ts != 0 && commit_ts <= round_->options.reader_ts;
    (visible ? round_->resolution.visible : round_->resolution.invisible).push_back(start_ts_);
    Remove({.kind = Cleanup::Kind::kResolve, .start_ts = start_ts_, .ts = commit_ts});
  }

  void RemovePessimisticLocks() {
    Remove({.kind = Cleanup::Kind::kPessimisticRollback,
            .start_ts = start_ts_,
            .ts = for_update_ts_ != 0 ? for_update_ts_ : UINT64_MAX});
  }

  void Remove(const Cleanup& cleanup) {
    SortUnique(&keys_);
    if (round_->options.reader_ts != 0) {
      CleanUpKeys(context_, cleanup, std::move(keys_), context_->background->Begin());
      return round_->InquiryDone(absl::OkStatus());
    }
    auto done = [round = round_](const absl::Status& status) { round->InquiryDone(status); };
    if (!round_->options.whole_region || recovered_) {
      return CleanUpKeys(context_, cleanup, std::move(keys_), std::move(done));
    }
    CleanUpRegions(context_, cleanup, {keys_.front(), keys_.back() + '\0'}, std::move(done));
  }

  LockResolver* const resolver_;
  TxnContext* const context_;
  const std::shared_ptr<Round> round_;
  const uint64_t start_ts_;
  const std::string primary_;
  const bool pessimistic_;
  std::vector<std::string> keys_;  // Whose locks are to be removed.
  uint64_t ttl_ms_ = 0;
  uint64_t for_update_ts_ = 0;
  uint64_t now_ = 0;
  bool rollback_if_missing_ = false;

  // The recovery of an async commit.
  uint64_t min_commit_ts_ = 0;                // The largest of its locks'.
  std::optional<uint64_t> recorded_outcome_;  // At a key that is no longer locked.
  bool fell_back_ = false;
  bool recovered_ = false;
};

void AppendLocks(const kvrpcpb::KeyError& error, std::vector<LockInfo>* locks) {
  const auto& holders = error.locked().shared_lock_infos();
  if (holders.empty()) return locks->push_back(error.locked());
  locks->insert(locks->end(), holders.begin(), holders.end());
}

void LockResolver::Resolve(std::vector<LockInfo> locks, ResolveOptions options,
                           Callback<absl::StatusOr<Resolution>> done) {
  if (locks.empty()) return std::move(done)(Resolution());
  std::map<std::tuple<uint64_t, bool, std::string>, std::vector<LockInfo>> groups;
  for (LockInfo& lock : locks) {
    auto& group = groups[{lock.lock_version(), IsPessimistic(lock), lock.primary_lock()}];
    group.push_back(std::move(lock));
  }
  const auto round = std::make_shared<Round>(options, groups.size(), std::move(done));
  for (auto& group : groups) {
    std::make_shared<Inquiry>(this, round, std::move(group.second))->Start();
  }
}

std::optional<uint64_t> LockResolver::KnownOutcome(uint64_t start_ts) const {
  const auto it = outcomes_.find(start_ts);
  if (it == outcomes_.end()) return std::nullopt;
  return it->second;
}

void LockResolver::Remember(uint64_t start_ts, uint64_t commit_ts) {
  constexpr size_t kMaxRemembered = 2048;
  if (!outcomes_.emplace(start_ts, commit_ts).second) return;
  remembered_.push_back(start_ts);
  if (remembered_.size() <= kMaxRemembered) return;
  outcomes_.erase(remembered_.front());
  remembered_.pop_front();
}

}  // namespace tikv::client
