#include "client/txn/txn_session.h"

#include "client/txn/background.h"
#include "client/txn/errors.h"
#include "lib/base/status.h"

namespace tikv::client {

void TxnSession::Begin(const TxnOptions& options, Duration pause, std::optional<Duration> time_left,
                       Callback<absl::Status> done) {
  auto start = [this, options, pause, time_left](AsyncTxn*, Callback<absl::Status> begun) {
    if (time_left) {
      const auto late = [] { return DeadlineExceeded("the transaction's deadline has passed"); };
      if (*time_left <= Duration(0)) return std::move(begun)(late());
      deadline_ = strand_->PostAfter(*time_left, [late, weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->InterruptNow(late());
      });
    }
    if (pause == Duration(0)) return TakeTimestamp(options, std::move(begun));
    strand_->PostAfter(
        pause, std::bind_front(&TxnSession::TakeTimestamp, this, options, std::move(begun)));
  };
  Call<absl::Status>(Kind::kExclusive, start, std::move(done));
}

void TxnSession::TakeTimestamp(const TxnOptions& options, Callback<absl::Status> done) {
  AsyncTxn::Begin(context_, options, [this, done = std::move(done)](const auto& txn) mutable {
    txn_ = txn.value_or(nullptr);
    if (!txn.ok()) strand_->Cancel(deadline_);
    std::move(done)(txn.status());
  });
}

absl::Status TxnSession::Apply(Write write, std::string_view key, std::string_view value) {
  if (write == Write::kDelete) return txn_->Delete(key);
  return write == Write::kPut ? txn_->Put(key, value) : txn_->Insert(key, value);
}

absl::StatusOr<uint64_t> TxnSession::Buffer(Write write, std::string_view key,
                                            std::string_view value) {
  {
    const MutexLock lock(&mutex_);
    RETURN_IF_ERROR(interruption_);
    if (ended_) return FailedPrecondition("the transaction has ended");
    if (pending_ == 0) {
      RETURN_IF_ERROR(Apply(write, key, value));
      return txn_->buffered_bytes();
    }
  }
  Call<absl::Status>(
      Kind::kExclusive,
      [this, write, key = std::string(key), value = std::string(value)](AsyncTxn*, auto done) {
        done(Apply(write, key, value));
      },
      [this](const absl::Status& status) {
        if (!status.ok()) InterruptNow(status);
      });
  return 0;
}

bool TxnSession::ended() {
  const MutexLock lock(&mutex_);
  return ended_;
}

void TxnSession::Submit(std::shared_ptr<Step> step) {
  {
    const MutexLock lock(&mutex_);
    ++pending_;
    ended_ |= step->ends();
  }
  strand_->Post([self = shared_from_this(), step = std::move(step)] {
    if (step->ends()) step->background_done = self->context_->background->Begin();
    step->place = self->queued_.insert(self->queued_.end(), step);
    self->Advance();
  });
}

void TxnSession::Advance() {
  if (std::exchange(advancing_, true)) return;  // A step has ended within its Run.
  while (interruption_.ok() && !queued_.empty()) {
    const std::shared_ptr<Step> next = queued_.front();
    if (!running_.empty() && (next->kind != Kind::kRead || running_.front()->kind != Kind::kRead))
      break;
    running_.splice(running_.end(), queued_, next->place);
    next->Run(shared_from_this());
  }
  advancing_ = false;
  if (interruption_.ok()) return;
  FailQueued();
  if (running_.empty() && rolled_back_) RollBack();
}

void TxnSession::Remove(Step* step) {
  const bool ends = step->ends();
  const bool is_over = txn_ == nullptr || txn_->ended();
  if (ends && deadline_ != TimerId::kNone) strand_->Cancel(deadline_);
  running_.erase(step->place);
  const MutexLock lock(&mutex_);
  --pending_;
  if (ends && interruption_.ok())
    ended_ = is_over;  // After a failed flush, only a rollback ends it.
}

void TxnSession::Interrupt(absl::Status why) {
  strand_->Post([self = shared_from_this(), why = std::move(why)] { self->InterruptNow(why); });
}

void TxnSession::InterruptNow(const absl::Status& why) {
  {
    const MutexLock lock(&mutex_);
    if (!interruption_.ok() || (ended_ && pending_ == 0)) return;
    interruption_ = why;
  }
  strand_->Cancel(deadline_);
  const bool may_commit = txn_ != nullptr && txn_->Interrupt();
  if (txn_ != nullptr) rolled_back_ = context_->background->Begin();
  for (const std::shared_ptr<Step>& step : running_) {
    step->Fail(may_commit ? Undetermined(txn_->start_ts(), why) : why);
  }
  Advance();
}

void TxnSession::FailQueued() {
  const bool rolls_back = txn_ == nullptr || !txn_->Interrupt();
  for (const std::shared_ptr<Step>& step : std::exchange(queued_, {})) {
    step->Fail(step->kind == Kind::kRollback && rolls_back ? absl::OkStatus() : interruption_);
    if (step->background_done) std::move(step->background_done)(absl::OkStatus());
  }
}

void TxnSession::RollBack() { txn_->Rollback(std::exchange(rolled_back_, nullptr)); }

void TxnSession::Discard() {
  if (ended()) return;
  const auto start = [context = context_](AsyncTxn* txn, auto done) {
    if (txn != nullptr) txn->Rollback(context->background->Begin());
    done(absl::OkStatus());
  };
  Call<absl::Status>(Kind::kRollback, start, nullptr);
}

}  // namespace tikv::client
