// The steps of a CommandTask that check its timestamps: against PD's, against the GC safe point,
// and against a standby's position.
#include <algorithm>

#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "server/storage/txn/command_task.h"

namespace tikv::server {

void CommandTask::CheckTimestamps() {
  const uint64_t newest = std::max({Finite(plan_.read_ts), plan_.written_ts, plan_.sealed_ts});
  if (storage_->oracle_.Plausible(newest)) return Seal();
  storage_->oracle_.Fetch(OnTimestamp([this, newest](uint64_t now) {
    storage_->oracle_.Plausible(newest) ? Seal() : Fail(StorageError::FutureTimestamp(newest, now));
  }));
}

// Nothing commits on a standby, whose PD stays behind the data.
uint64_t CommandTask::SealedTs() const {
  if (storage_->safe_points_.standby_position() != 0) return 0;
  return header_.stale_read ? Finite(header_.read_ts) : plan_.sealed_ts;
}

// A stale read that cannot be sealed goes on as an ordinary one.
void CommandTask::Seal() {
  if (SealedTs() <= storage_->barrier_.floor()) return Begin();
  if (header_.stale_read && storage_->oracle_.failing()) return Begin();
  on_caller_ = false;
  storage_->SyncMaxTs([this, self = shared_from_this()](const absl::StatusOr<uint64_t>& now) {
    if (plan_.sealed_ts <= storage_->barrier_.floor()) return Begin();
    Fail(RegionError::MaxTimestampNotSynced(
        now.ok() ? fmt::format("PD has not reached timestamp {}", plan_.sealed_ts)
                 : fmt::format("cannot get a timestamp from PD: {}", Message(now.status()))));
  });
}

// Every read that did not wait for the hold came before the call to PD.  So one that is still above
// the floor has a timestamp that PD never gave out, and a commit need not lie above it.
void CommandTask::DescribeTime(Scope* scope) const {
  scope->oracle = &storage_->oracle_;
  scope->issued_ts = storage_->barrier_.floor();
  scope->asked_pd = asked_ != Asked::kNo;
  scope->fenced = header_.flashback_ts != 0;
  scope->stores_floors = deps_.cluster_format() >= kLockCareFormat;
  if (!hold_) return;
  scope->max_ts = std::max(scope->issued_ts, hold_->bound());
  scope->overtaken = hold_->read_ts() > scope->max_ts && asked_ != Asked::kAnswered;
}

// It keeps its latches and its hold, so that what it has found stays true.
void CommandTask::AskPd() {
  if (asked_ != Asked::kNo) {
    return Fail(RegionError::MaxTimestampNotSynced(asked_ == Asked::kAnswered
                                                       ? "a key has a timestamp ahead of PD's"
                                                       : "cannot get a timestamp from PD"));
  }
  PROBE("txn: a command asks PD about another client's timestamp");
  on_caller_ = false;
  storage_->SyncMaxTs([this, self = shared_from_this()](const absl::StatusOr<uint64_t>& now) {
    asked_ = now.ok() ? Asked::kAnswered : Asked::kInVain;
    Read();
  });
}

// Earlier leaders served reads that this store has not seen; a timestamp from now is above them.
// They may also have collected garbage up to a safe point that this store has not heard of.
void CommandTask::SyncMaxTs(std::shared_ptr<const RegionRange> region) {
  constexpr int kMaxSyncs = 8;
  if (++syncs_ > kMaxSyncs)
    return Fail(RegionError::MaxTimestampNotSynced("the region keeps changing"));
  Release();
  storage_->SyncMaxTs(OnTimestamp([this, region = std::move(region)](uint64_t) {
    RefreshSafePoints([this, region] {
      region->max_ts_synced = true;
      plan_.access == Access::kRead ? Read() : LatchKeys();
    });
  }));
}

Callback<absl::StatusOr<uint64_t>> CommandTask::OnTimestamp(Callback<uint64_t> then) {
  on_caller_ = false;
  return [self = shared_from_this(), then = std::move(then)](absl::StatusOr<uint64_t> now) mutable {
    if (now.ok()) return std::move(then)(*now);
    self->Fail(RegionError::MaxTimestampNotSynced(
        fmt::format("cannot get a timestamp from PD: {}", Message(now.status()))));
  };
}

// A follower's leader may have collected garbage up to a safe point that this store has not heard
// of.
bool CommandTask::IsGuarded(const RegionView& view) const {
  const SafePointGuard& guard = storage_->safe_points_;
  return refreshed_ || Finite(plan_.history_ts) == 0 ||
         (guard.KnownAsOf(view.region().since) && guard.KnowsCollections(header_.region));
}

// Only after the command has read: see SafePointGuard.
void CommandTask::CheckSafePoint(const KeySpan& span, Outcome* outcome) const {
  const uint64_t point = storage_->safe_points_.Above(plan_.history_ts, span.lower, span.upper);
  if (point == 0 || outcome->error) return;
  const bool starts_nothing = plan_.access == Access::kSettle || outcome->changes.command.empty();
  if (plan_.repeatable && !outcome->refusal && starts_nothing) return;
  if (plan_.decides && plan_.retried) {  // The record of an earlier commit may be gone.
    RegionError unknown = RegionError::StaleCommand();
    unknown.MarkUndetermined();
    outcome->error = std::move(unknown);
    return;
  }
  outcome->refusal =
      Abort("BelowGcSafePoint", fmt::format("timestamp {} is below the GC safe point {}: the GC "
                                            "lifetime is shorter than the transaction",
                                            plan_.history_ts, point));
}

// It keeps the view: during a long collection, each new one would be ahead of the safe points.
void CommandTask::ReadAgain(RegionView view) {
  RefreshSafePoints([this, view = std::move(view)]() mutable {
    refreshed_ = true;
    deps_.reads->ReadOnPool<Outcome>(header_, std::move(view),
                                     std::bind_front(&CommandTask::RunOn, this),
                                     std::bind_front(&CommandTask::OnRun, shared_from_this()));
  });
}

void CommandTask::RefreshSafePoints(Task then) {
  storage_->safe_points_.Refresh(
      [self = shared_from_this(), then = std::move(then)](const absl::Status& status) mutable {
        if (status.ok()) return std::move(then)();
        self->Fail(RegionError::MaxTimestampNotSynced(
            fmt::format("cannot get the GC safe point from PD: {}", Message(status))));
      });
}

bool CommandTask::StandbyHasSnapshot() const {
  return header_.read_ts != 0 && header_.read_ts <= storage_->safe_points_.standby_position();
}

// Clients retry a region error, or drop its text, so this answers with an abort.
void CommandTask::OnStandbyFence() {
  if (header_.read_ts == 0) {
    return command_->Refuse(
        Abort("ReadOnly", "the cluster is a standby, and serves only reads until it is promoted"));
  }
  header_.closed = on_caller_ = false;
  if (header_.passes_standby_fence) return CheckTimestamps();
  RefreshSafePoints([this] {
    header_.passes_standby_fence = StandbyHasSnapshot();
    if (header_.passes_standby_fence) return CheckTimestamps();
    command_->Refuse(
        Abort("StandbyBehind",
              fmt::format("the standby has not reached timestamp {}; see `tikv-ctl standby status`",
                          header_.read_ts)));
  });
}

}  // namespace tikv::server
