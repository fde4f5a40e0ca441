#include "server/storage/txn/flashback_task.h"

#include "lib/base/status.h"
#include "proto/errorpb.pb.h"
#include "protocol/backup.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

// Whether the lock's transaction may have committed although the lock is still there.
bool MayHaveCommitted(const LockRecord& lock, const TxnKey& key) {
  return ChangesValue(lock.type) && (lock.primary != key.plain || lock.async_commit);
}

// Is refused like a command with these timestamps on this range, if the range lies outside the
// region, and if its state at the version is still unknown.
class TimestampCheck final : public Command {
 public:
  TimestampCheck(const Plan& of, Callback<Refusal, StorageError> done)
      : plan_{.range = of.flashback->range,
              .history_ts = of.history_ts,
              .written_ts = of.written_ts},
        first_step_(!of.flashback->last),
        done_(std::move(done)) {}

  const Plan& plan() const override { return plan_; }
  Refusal Run(Scope* scope) override {
    const RegionView& view = scope->reader.view();
    const std::string& first = std::max(scope->span.lower, view.region().start);
    if (view.Contains(first) && InRange(first, "", scope->span.upper))
      return first_step_ ? CheckOldLocks(scope) : Refusal();
    return Abort("InvalidReqRange", fmt::format("the flashback's range has no key in region {}; "
                                                "under API V2, its keys need the keyspace's prefix",
                                                view.region().id.value));
  }
  void Finish() override { std::move(done_)(Refusal(), StorageError()); }
  void Refuse(KeyError error) override { std::move(done_)(std::move(error), StorageError()); }
  void Fail(StorageError error) override { std::move(done_)(Refusal(), std::move(error)); }

 private:
  // Rolling such a lock back would make the flashback restore a part of a transaction.
  Refusal CheckOldLocks(Scope* scope) const {
    const uint64_t version = plan_.history_ts;
    for (KeyCursor keys(&scope->reader, engine::Cf::kLock); keys.key() != nullptr; keys.Next()) {
      const std::optional<LockRecord> lock = scope->reader.Lock(*keys.key());
      if (!lock || !MayHaveCommitted(*lock, *keys.key())) continue;
      const uint64_t floor =
          std::max({lock->start_ts, lock->commit_floor, scope->known.pushed.Limit(lock->txn())});
      if (floor >= version || lock->min_commit_ts > version) continue;
      return Abort("KeyIsLocked",
                   fmt::format("transaction {} still has locks, and may have committed before the "
                               "flashback's version; try again when they are resolved",
                               lock->start_ts));
    }
    return {};
  }

  const Plan plan_;
  const bool first_step_;
  Callback<Refusal, StorageError> done_;
};

}  // namespace

FlashbackTask::FlashbackTask(TxnStorage* storage, const RequestHeader& header,
                             std::unique_ptr<Command> command)
    : storage_(storage), header_(header), command_(std::move(command)) {
  header_.stale_read = false;
}

void FlashbackTask::Start(TxnStorage* storage, const RequestHeader& header,
                          std::unique_ptr<Command> command) {
  const Plan& plan = command->plan();
  const FlashbackStep& step = *plan.flashback;
  const bool is_fence = protocol::IsFenceToken(step.start_ts);
  if (is_fence && !storage->RequireFormat("a restore fence", kRestoreFenceFormat, command.get()))
    return;
  if (step.fence == protocol::FenceKind::kReadOnly &&
      !storage->RequireFormat("a read-only fence", protocol::kFenceKindFormat, command.get()))
    return;
  if (is_fence || (step.last && step.start_ts != 0 && plan.history_ts == step.start_ts)) {
    FlashbackTask task(storage, header, std::move(command));
    task.header_.flashback_ts = step.start_ts;
    // An older replica would not keep the kind.
    if (is_fence && storage->deps_.cluster_format() >= protocol::kFenceKindFormat)
      task.header_.fence_kind = step.fence;
    return task.SetFrozenAndFinish(!step.last);
  }
  if (plan.history_ts == 0 || plan.history_ts >= step.start_ts ||
      (step.last && plan.written_ts <= step.start_ts)) {
    return command->Refuse(
        Abort("InvalidTxnTso", "a flashback needs 0 < version < start_ts < commit_ts"));
  }
  if (!step.last && !storage->RequireFormat("a flashback", kFlashbackFormat, command.get())) return;
  Self self(new FlashbackTask(storage, header, std::move(command)));
  FlashbackTask& task = *self;
  task.CheckHistory(std::move(self));
}

void FlashbackTask::CheckHistory(Self self) {
  const FlashbackStep& step = *plan().flashback;
  if (step.last) header_.flashback_ts = step.start_ts;
  auto checked = [this, &step, self = std::move(self)](Refusal refusal,
                                                       StorageError error) mutable {
    if (refusal) return Refuse(*std::move(refusal));
    const bool repeated =
        error.is_region() &&
        error.region().proto().flashbackinprogress().flashback_start_ts() == step.start_ts;
    if (error && !repeated) return Fail(std::move(error));
    header_.flashback_ts = step.start_ts;
    Freeze(std::move(self), step.last ? 0 : 2);
  };
  storage_->Run(header_, std::make_unique<TimestampCheck>(plan(), std::move(checked)));
}

// Writes are still proposed until the first entry is applied.  The second entry follows them all.
void FlashbackTask::Freeze(Self self, int times) {
  if (times == 0) return storage_->Run(header_, std::move(self));
  storage_->deps_.engine->SetFlashback(
      header_, /*frozen=*/true, [this, times, self = std::move(self)](WriteResult result) mutable {
        result.error ? Fail(std::move(result.error)) : Freeze(std::move(self), times - 1);
      });
}

// Such a lock cannot be waited for, since its primary's region may be frozen already.  The reply
// has no room for a warning.
Refusal FlashbackTask::Run(Scope* scope) {
  for (const TxnKey& key : scope->keys) {
    if (has_warned_ || plan().flashback->last) break;
    const std::optional<LockRecord> lock = scope->reader.Lock(key);
    if (!lock || !MayHaveCommitted(*lock, key)) continue;
    has_warned_ = true;
    LOG_WARN(storage_->deps_.log,
             "a flashback rolls back a transaction that may have committed; the history that it "
             "undoes may have only a part of it",
             {"region_id", header_.region.value}, {"start_ts", lock->start_ts},
             {"version", plan().history_ts});
  }
  return command_->Run(scope);
}

void FlashbackTask::Finish() {
  if (!plan().flashback->last)
    return AwaitTimestampAbove(storage_->max_ts(), TimestampOracle::kSlack, storage_, command_);
  SetFrozenAndFinish(false);
}

void FlashbackTask::SetFrozenAndFinish(bool frozen) {
  storage_->deps_.engine->SetFlashback(header_, frozen, [command = command_](WriteResult result) {
    result.error ? command->Fail(std::move(result.error)) : command->Finish();
  });
}

// A commit just before the freeze may lie at max_ts + 1, ahead of PD.  The flashback's must lie
// above.
void FlashbackTask::AwaitTimestampAbove(uint64_t ts, Duration patience, TxnStorage* storage,
                                        std::shared_ptr<Command> command) {
  storage->oracle_.Fetch(
      [ts, patience, storage, command = std::move(command)](const absl::StatusOr<uint64_t>& now) {
        if (!now.ok())
          return command->Fail(RegionError::ServerIsBusy(std::string(Message(now.status()))));
        if (*now > ts) return command->Finish();
        if (patience < Duration(0))
          return command->Fail(RegionError::MaxTimestampNotSynced("a read was ahead of PD's time"));
        static constexpr Duration kPause = std::chrono::milliseconds(50);
        storage->deps_.strand->PostAfter(
            kPause, [=] { AwaitTimestampAbove(ts, patience - kPause, storage, command); });
      });
}

}  // namespace tikv::server
