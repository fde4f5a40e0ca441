#include "client/txn/pessimistic_lock.h"

#include <algorithm>

#include "client/txn/background.h"
#include "client/txn/batches.h"
#include "client/txn/errors.h"
#include "client/txn/lock_cleanup.h"
#include "client/txn/lock_resolver.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

class Locker : public std::enable_shared_from_this<Locker> {
 public:
  Locker(std::shared_ptr<TxnState> txn, std::vector<std::string> keys, bool read,
         PairsCallback done)
      : txn_(std::move(txn)),
        context_(txn_->context),
        keys_(std::move(keys)),
        read_(read),
        first_(txn_->primary.empty()),
        fair_(txn_->options.fair_locking && keys_.size() == 1),
        wait_until_(context_->driver->clock->Now() + txn_->options.lock_wait_timeout),
        done_(std::move(done)),
        held_(keys_.size()),
        skip_wait_(keys_.size()) {
    for (std::string& key : keys_) key = context_->codec->Key(key);
  }

  void Start() {
    context_->timestamps->Next([self = shared_from_this()](const absl::StatusOr<uint64_t>& now) {
      if (!now.ok()) return std::move(self->done_)(now.status());
      self->Advance(*now);
      self->Send();
    });
  }

 private:
  // A store waits for a holder without checking that it is alive, so long waits are cut into turns.
  static constexpr std::chrono::milliseconds kMaxStoreWait{1'000};

  void Advance(uint64_t timestamp) {
    for_update_ts_ = std::max(for_update_ts_, timestamp);
    txn_->Observe(timestamp);
  }

  std::chrono::milliseconds WaitLeft() const {
    return std::chrono::ceil<std::chrono::milliseconds>(wait_until_ -
                                                        context_->driver->clock->Now());
  }

  void Send() {
    if (first_) txn_->primary = keys_.front();
    BatchPlan plan = PlanForKeys(SharedKeys(shared_from_this(), &keys_));
    plan.build = [this](Batch batch, StoreRequest* out) {
      Build(batch, out->mutable_pessimisticlock());
    };
    plan.handle = [this](Batch batch, StoreResponse& response, NextStepCallback next) {
      kvrpcpb::PessimisticLockResponse* reply = response.mutable_pessimisticlock();
      if (reply->errors().empty()) return std::move(next)(OnLocked(batch, reply));
      OnRefused(batch, reply->errors(0), std::move(next));
    };
    plan.cancelled = txn_->WhenAbandoned();
    plan.stop = txn_->WhenInterrupted();
    plan.on_doubt = [this](Batch) { may_hold_ = true; };
    plan.extra_time = std::min(kMaxStoreWait, txn_->options.lock_wait_timeout);
    plan.extra_patience = txn_->options.lock_wait_timeout;
    plan.first_alone = first_;  // Others judge a lock by its primary, which must exist by then.
    RunBatches(context_, std::move(plan),
               [this](const absl::Status& status) { status.ok() ? Succeed() : Fail(status); });
  }

  void Build(Batch batch, kvrpcpb::PessimisticLockRequest* request) const {
    for (size_t i = batch.begin; i < batch.end; ++i) {
      kvrpcpb::Mutation* mutation = request->add_mutations();
      mutation->set_op(kvrpcpb::PessimisticLock);
      mutation->set_key(keys_[i]);
    }
    request->set_primary_lock(txn_->primary);
    request->set_start_version(txn_->start_ts);
    request->set_for_update_ts(for_update_ts_);
    request->set_min_commit_ts(for_update_ts_ + 1);
    request->set_lock_ttl(txn_->LockTtlMs());
    request->set_is_first_lock(first_ && keys_.size() == 1);
    request->set_return_values(read_);
    request->set_check_existence(true);  // For a later Insert.
    const int64_t wait_ms = std::min(WaitLeft(), kMaxStoreWait).count();
    request->set_wait_timeout(wait_ms > 0 && !skip_wait_[batch.begin] ? wait_ms : -1);
    if (fair_) request->set_wake_up_mode(kvrpcpb::WakeUpModeForceLock);
  }

  absl::StatusOr<NextStep> OnLocked(Batch batch, kvrpcpb::PessimisticLockResponse* reply) {
    may_hold_ = true;
    const int count = static_cast<int>(batch.size());
    if (fair_ ? reply->results_size() != 1
              : reply->not_founds_size() != count || (read_ && reply->values_size() != count)) {
      return Internal("the store's reply to a lock request does not match its keys");
    }
    if (fair_) {
      kvrpcpb::PessimisticLockKeyResult* result = reply->mutable_results(0);
      ahead_of_pd_ = result->locked_with_conflict_ts() > for_update_ts_;
      Advance(result->locked_with_conflict_ts());
      held_[0].forced_ts = for_update_ts_;
      Record(0, result->existence(), result->mutable_value());
    }
    for (int i = 0; i < count && !fair_; ++i) {
      Record(batch.begin + i, !reply->not_founds(i), read_ ? reply->mutable_values(i) : nullptr);
    }
    txn_->heartbeat.Start(txn_);
    return NextStep::kDone;
  }

  void Record(size_t index, bool exists, std::string* value) {
    held_[index].key_exists = exists;
    if (exists && read_)
      pairs_.emplace_back(context_->codec->User(keys_[index]), std::move(*value));
  }

  void OnRefused(Batch batch, const kvrpcpb::KeyError& error, NextStepCallback next) {
    skip_wait_[batch.begin] = false;
    if (error.has_locked()) return OnLockedByOther(batch, error, std::move(next));
    if (IsResultTooLarge(error) && batch.size() > 1) return std::move(next)(NextStep::kHalve);
    absl::Status status = StatusOf(error, *context_->codec);
    if (ErrorOf(status) != TxnError::kWriteConflict) return std::move(next)(std::move(status));
    // There is a newer version, or the holder has left and woken this request.
    context_->timestamps->Next(
        [this, next = std::move(next)](const absl::StatusOr<uint64_t>& now) mutable {
          if (!now.ok()) return std::move(next)(now.status());
          Advance(*now);
          std::move(next)(NextStep::kResend);
        });
  }

  void OnLockedByOther(Batch batch, const kvrpcpb::KeyError& error, NextStepCallback next) {
    std::vector<kvrpcpb::LockInfo> locks;
    AppendLocks(error, &locks);
    // A store reports one lock per attempt, and a dead transaction may have left one on each key.
    context_->resolver->Resolve(
        std::move(locks), {.whole_region = batch.size() > 1},
        [this, batch, timeout = StatusOf(error, *context_->codec),
         next = std::move(next)](const absl::StatusOr<Resolution>& resolution) mutable {
          if (!resolution.ok()) return std::move(next)(resolution.status());
          if (!resolution->blocked) {
            skip_wait_[batch.begin] = true;  // The next lock may be dead as well.
            return std::move(next)(NextStep::kResend);
          }
          if (WaitLeft().count() <= 0) return std::move(next)(std::move(timeout));
          std::move(next)(NextStep::kWait);
        });
  }

  void Succeed() {
    txn_->for_update_ts = std::max(txn_->for_update_ts, for_update_ts_);
    txn_->ahead_of_pd = ahead_of_pd_;
    for (size_t i = 0; i < keys_.size(); ++i) {
      txn_->buffer.Lock(context_->codec->User(keys_[i]), held_[i]);
    }
    std::move(done_)(std::move(pairs_));
  }

  // The rollback cannot hit a lock of a later call, which has a larger for_update_ts.
  void Fail(const absl::Status& status) {
    if (first_) {
      txn_->heartbeat.Stop(context_->driver->timers);
      txn_->primary.clear();
    }
    if (may_hold_) {
      CleanUpKeys(context_,
                  {Cleanup::Kind::kPessimisticRollback, txn_->start_ts, for_update_ts_,
                   txn_->WhenAbandoned()},
                  keys_, context_->background->Begin());
    }
    std::move(done_)(status);
  }

  const std::shared_ptr<TxnState> txn_;
  TxnContext* const context_;
  std::vector<std::string> keys_;  // Wire keys.
  const bool read_;
  const bool first_;  // The transaction holds no lock yet.
  const bool fair_;
  const MonotonicTime wait_until_;
  PairsCallback done_;
  uint64_t for_update_ts_ = 0;
  bool ahead_of_pd_ = false;  // See TxnState.
  std::vector<HeldLock> held_;
  std::vector<bool> skip_wait_;  // By the first key of a batch.
  std::vector<KeyValue> pairs_;
  bool may_hold_ = false;
};

}  // namespace

void LockPessimistically(std::shared_ptr<TxnState> txn, std::vector<std::string> keys, bool read,
                         PairsCallback done) {
  if (keys.empty()) return std::move(done)(std::vector<KeyValue>());
  std::make_shared<Locker>(std::move(txn), std::move(keys), read, std::move(done))->Start();
}

}  // namespace tikv::client
