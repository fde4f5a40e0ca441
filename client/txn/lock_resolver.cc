#include "client/txn/lock_resolver.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "client/txn/background.h"
#include "client/txn/batches.h"
#include "client/txn/errors.h"
#include "client/txn/lock_cleanup.h"
#include "lib/base/status.h"
#include "protocol/lock_decision.h"

namespace tikv::client {
namespace {

using kvrpcpb::LockInfo;
using protocol::IsPessimistic;
using protocol::LockDecision;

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
        lock_(locks[0]),
        txn_(protocol::TxnIdOf(lock_)) {
    for (LockInfo& lock : locks) {
      lock_.set_lock_ttl(std::max(lock_.lock_ttl(), lock.lock_ttl()));
      for_update_ts_ = std::max(for_update_ts_, lock.lock_for_update_ts());
      keys_.push_back(std::move(*lock.mutable_key()));
    }
  }

  void Start() {
    if (const auto outcome = resolver_->KnownOutcome(txn_)) return Decided(*outcome);
    context_->timestamps->Next([self = shared_from_this()](const absl::StatusOr<uint64_t>& now) {
      if (!now.ok()) return self->round_->InquiryDone(now.status());
      const ResolveOptions& options = self->round_->options;
      const uint64_t grace_ms = options.observer ? protocol::kObserverGraceMs : 0;
      self->decision_.emplace(
          self->lock_, LockDecision::Caller{options.ignore_ttl ? LockDecision::kEndOfTime : *now,
                                            options.reader_ts, grace_ms});
      self->Advance();
    });
  }

 private:
  void Advance() {
    switch (decision_->state()) {
      case LockDecision::State::kCheckPrimary:
        return CheckPrimary();
      case LockDecision::State::kCheckSecondaries:
        return CheckSecondaries();
      case LockDecision::State::kEnded:
        return Decided(decision_->commit_ts());
      case LockDecision::State::kStaleLock:
        return RemovePessimisticLocks();
      case LockDecision::State::kPushed:
        round_->resolution.invisible.push_back(txn_);
        break;
      case LockDecision::State::kAlive:
        round_->resolution.blocked = true;
        break;
    }
    round_->InquiryDone(absl::OkStatus());
  }

  void CheckPrimary() {
    const auto build = [this](const Region&, StoreRequest* out) {
      *out->mutable_checktxnstatus() = decision_->PrimaryRequest();
    };
    CallStore(context_, {.key = lock_.primary_lock(), .build = build},
              [self = shared_from_this()](const absl::StatusOr<StoreResponse>& response) {
                if (!response.ok()) return self->round_->InquiryDone(response.status());
                const kvrpcpb::CheckTxnStatusResponse& status = response->checktxnstatus();
                if (self->decision_->OnPrimary(status)) return self->Advance();
                self->round_->InquiryDone(StatusOf(status.error(), *self->context_->codec));
              });
  }

  void CheckSecondaries() {
    BatchPlan plan = PlanForKeys(SharedKeys(shared_from_this(), &decision_->secondaries()));
    plan.build = [this](Batch batch, StoreRequest* out) {
      *out->mutable_checksecondarylocks() = decision_->SecondariesRequest(batch.begin, batch.end);
    };
    plan.handle = [this](Batch batch, StoreResponse& response, NextStepCallback next) {
      const kvrpcpb::CheckSecondaryLocksResponse& locks = response.checksecondarylocks();
      const absl::Status status = locks.has_error() ? StatusOf(locks.error(), *context_->codec)
                                                    : decision_->OnSecondaries(batch.size(), locks);
      status.ok() ? std::move(next)(NextStep::kDone) : std::move(next)(status);
    };
    RunBatches(context_, std::move(plan), [self = shared_from_this()](const absl::Status& status) {
      status.ok() ? self->Advance() : self->round_->InquiryDone(status);
    });
  }

  bool recovered() const { return decision_ && decision_->recovered(); }

  // `commit_ts`: 0 after a rollback.
  void Decided(uint64_t commit_ts) {
    resolver_->Remember(txn_, commit_ts);
    if (recovered()) {
      // Finishes the whole transaction, so that the next reader need not check every key again.
      // A pessimistic lock on a key that the commit did without stays until the caller's next try.
      keys_ = decision_->secondaries();
      keys_.push_back(lock_.primary_lock());
    } else if (IsPessimistic(lock_)) {
      return RemovePessimisticLocks();
    }
    const bool visible = commit_ts != 0 && commit_ts <= round_->options.reader_ts;
    (visible ? round_->resolution.visible : round_->resolution.invisible).push_back(txn_);
    Remove({.kind = Cleanup::Kind::kResolve,
            .start_ts = txn_.start_ts,
            .ts = commit_ts,
            .primary_hash = txn_.primary_hash});
  }

  void RemovePessimisticLocks() {
    Remove({.kind = Cleanup::Kind::kPessimisticRollback,
            .start_ts = txn_.start_ts,
            .ts = for_update_ts_ != 0 ? for_update_ts_ : UINT64_MAX,
            .primary_hash = txn_.primary_hash});
  }

  void Remove(const Cleanup& cleanup) {
    std::ranges::sort(keys_);
    keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
    if (round_->options.reader_ts != 0) {
      CleanUpKeys(context_, cleanup, std::move(keys_), context_->background->Begin());
      return round_->InquiryDone(absl::OkStatus());
    }
    auto done = [round = round_](const absl::Status& status) { round->InquiryDone(status); };
    if (!round_->options.whole_region || recovered()) {
      return CleanUpKeys(context_, cleanup, std::move(keys_), std::move(done));
    }
    CleanUpRegions(context_, cleanup, {keys_.front(), keys_.back() + '\0'}, std::move(done));
  }

  LockResolver* const resolver_;
  TxnContext* const context_;
  const std::shared_ptr<Round> round_;
  LockInfo lock_;  // One of the locks, with the longest TTL of all.
  const protocol::TxnId txn_;
  std::vector<std::string> keys_;  // Whose locks are to be removed.
  uint64_t for_update_ts_ = 0;
  std::optional<LockDecision> decision_;  // None if the outcome was remembered.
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

std::optional<uint64_t> LockResolver::KnownOutcome(protocol::TxnId txn) const {
  const auto it = outcomes_.find(txn);
  if (it == outcomes_.end()) return std::nullopt;
  return it->second;
}

void LockResolver::Remember(protocol::TxnId txn, uint64_t commit_ts) {
  constexpr size_t kMaxRemembered = 2048;
  if (!outcomes_.emplace(txn, commit_ts).second) return;
  remembered_.push_back(txn);
  if (remembered_.size() <= kMaxRemembered) return;
  outcomes_.erase(remembered_.front());
  remembered_.pop_front();
}

}  // namespace tikv::client
