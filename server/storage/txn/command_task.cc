#include "server/storage/txn/command_task.h"

#include <algorithm>

#include "protocol/backup.h"

namespace tikv::server {
namespace {

std::vector<uint64_t> HoldersOf(const kvrpcpb::LockInfo& lock) {
  if (lock.shared_lock_infos().empty()) return {lock.lock_version()};
  std::vector<uint64_t> holders;
  holders.reserve(lock.shared_lock_infos_size());
  for (const kvrpcpb::LockInfo& holder : lock.shared_lock_infos()) {
    holders.push_back(holder.lock_version());
  }
  return holders;
}

}  // namespace

CommandTask::CommandTask(TxnStorage* storage, const RequestHeader& header,
                         std::unique_ptr<Command> command)
    : storage_(storage),
      deps_(storage->deps_),
      header_(header),
      command_(std::move(command)),
      plan_(command_->plan()),
      keys_(plan_.keys.begin(), plan_.keys.end()) {
  ++storage_->running_;
  header_.read_ts = plan_.reads_snapshot() ? plan_.read_ts : 0;
  if (header_.read_ts == 0) header_.replica_read = false;
  header_.passes_standby_fence |= StandbyHasSnapshot();
  if (header_.replica_read) {
    KeySpan span = Span();
    fence_ = {Finite(plan_.read_ts), std::move(span.lower), std::move(span.upper)};
    header_.fence = &fence_;
  }
  if (plan_.access != Access::kRead) {
    header_.stale_read = false;
    header_.busy_threshold = Duration(0);
    header_.for_write = !plan_.sweep;
  }
  header_.disk_full_opt = std::max<uint8_t>(header_.disk_full_opt, plan_.disk_full_opt);
  if (plan_.sweep) sweep_from_.emplace();
  surveying_ = plan_.sweep && plan_.sweep->survey;
}

CommandTask::~CommandTask() { --storage_->running_; }

bool CommandTask::IsClosed() {
  if (!header_.stale_read || header_.read_ts == 0) return false;
  header_.closed_ts = deps_.closed_ts(header_.region, header_.peer);
  header_.closed = plan_.read_ts <= header_.closed_ts;
  return header_.closed;
}

void CommandTask::Start() {
  if (IsClosed()) return Read();
  // A standby raises the safe points before it deletes a range that it will load anew.
  if (protocol::IsFenceToken(header_.flashback_ts)) {
    on_caller_ = false;
    return RefreshSafePoints([this] { CheckTimestamps(); });
  }
  if (plan_.needs_new_format && !storage_->RequireFormat("a shared lock or a pipelined transaction",
                                                         kNewLocksFormat, command_.get())) {
    return;
  }
  CheckTimestamps();
}

void CommandTask::Begin() {
  ReadBarrier& barrier = storage_->barrier_;
  plan_.range || plan_.sweep ? barrier.NoteRead(plan_.read_ts, header_.region)
                             : barrier.NoteRead(plan_.read_ts, header_.region, keys_);
  if (plan_.sweep) return FindKeys();
  if (plan_.deletes_range && storage_->deletions_.has_census()) return PrepareDeletion();
  if (MustWaitForTurn()) return WaitForTurn();
  plan_.access == Access::kRead ? AwaitCommits() : LatchKeys();
}

void CommandTask::PrepareDeletion() {
  on_caller_ = false;
  storage_->deletions_.Prepare(
      {header_.region, Span(), deps_.clock->Now(), /*fenced=*/header_.flashback_ts != 0},
      [this, self = shared_from_this()](RangeDeletions::Prepared deletion) {
        if (!deletion.ok())
          return Fail(RegionError::ServerIsBusy(std::string(deletion.status().message())));
        deletion_ = *std::move(deletion);
        LatchKeys();
      });
}

void CommandTask::FindKeys() {
  on_caller_ = false;
  if (HasCallerLeft(header_, deps_.clock->Now())) {
    return Fail(RegionError::ServerIsBusy("deadline is exceeded"));
  }
  memory_locks_ = storage_->memory_locks_.Copy(header_.region, {.lower = *sweep_from_});
  deps_.reads->Read<Outcome>(
      header_, ReadMode::kSnapshot, false, std::bind_front(&CommandTask::FindKeysIn, this),
      [self = shared_from_this()](Outcome found) {
        if (found.error) return self->Fail(std::move(found.error));
        if (found.declined) {
          self->deps_.strand->PostAfter(std::chrono::milliseconds(100),
                                        [self] { self->command_->Finish(); });
          return;
        }
        self->keys_.empty() ? self->Proceed() : self->LatchKeys();
      });
}

CommandTask::Outcome CommandTask::FindKeysIn(const RegionView& view, ReadTurn* turn) {
  const bool from_start = sweep_from_->empty();
  MvccReader reader(&view, {.lower = *std::exchange(sweep_from_, std::nullopt)}, deps_.reads, turn,
                    memory_locks_);
  keys_.clear();
  size_t visits = 0;
  size_t bytes = 0;
  for (KeyCursor cursor(&reader, plan_.sweep->cf); cursor.key() != nullptr; cursor.Next()) {
    const TxnKey& key = *cursor.key();
    if (++visits > Sweep::kBatchVisits ||
        bytes + reader.shared_lock_bytes() >= Sweep::kBatchBytes) {
      sweep_from_ = key.encoded;
      break;
    }
    if (!plan_.sweep->wants(&reader, key)) continue;
    if (surveying_ && !plan_.sweep->survey(&reader, key, &storage_->known_)) {
      return {.error = reader.TakeFailure(), .declined = true};
    }
    if (surveying_ && !from_start) continue;
    keys_.push_back(key);
    bytes += key.encoded.size() + kMaxShortValue;
  }
  if (surveying_) {
    surveying_ = sweep_from_.has_value();
    if (surveying_) {
      keys_.clear();
    } else if (!from_start) {  // A region that one batch has covered need not be read again.
      sweep_from_.emplace();
    }
  }
  return {reader.TakeFailure()};
}

// Once is enough: who takes these keys afterwards commits above the read.
void CommandTask::AwaitCommits() {
  const ReadBarrier& barrier = storage_->barrier_;
  const bool seals = SealedTs() != 0;
  std::vector<std::string> held;
  if (plan_.range || seals) held = barrier.Held(plan_.read_ts, header_.region, Span(), seals);
  if (!plan_.range && !seals) held = barrier.Held(plan_.read_ts, header_.region, keys_);
  held.empty() ? Read() : Latch(KeysOf(held));
}

void CommandTask::LatchKeys() {
  std::vector<std::string_view> encoded;
  encoded.reserve(keys_.size());
  for (const TxnKey& key : keys_) encoded.push_back(key.encoded);
  Latch(encoded);
}

void CommandTask::Latch(const std::vector<std::string_view>& keys) {
  const bool accepted =
      storage_->latches_.Acquire(keys, [this, self = shared_from_this()](Latches::Guard guard) {
        if (guard.waited()) on_caller_ = false;
        if (header_.trace != nullptr) {
          header_.trace->latched = deps_.clock->Now();
          header_.trace->keys = keys_.size();
        }
        latches_ = std::move(guard);
        if (plan_.access == Access::kRead) {
          Release();
        } else if (storage_->deletions_.Excludes(header_.region, keys_)) {
          return Fail(RegionError::ServerIsBusy("the key's range is being deleted"));
        }
        Read();
      });
  if (!accepted) Fail(deps_.reads->admission().Reject(Overload::kLatchQueue));
}

void CommandTask::Read() {
  if (plan_.sees_memory_locks) {
    const MemoryLocks& all = storage_->memory_locks_;
    memory_locks_ =
        plan_.range ? all.Copy(header_.region, Span()) : all.Copy(header_.region, keys_);
  }
  const StorageLimits& limits = deps_.reads->limits();
  const bool brief = plan_.range ? plan_.range_rows <= limits.max_inline_scan
                                 : keys_.size() <= limits.max_inline_keys;
  deps_.reads->Read<Outcome>(header_, ReadMode::kSnapshot, on_caller_ && brief,
                             std::bind_front(&CommandTask::RunOn, this),
                             std::bind_front(&CommandTask::OnRun, shared_from_this()));
}

CommandTask::Outcome CommandTask::RunOn(const RegionView& view, ReadTurn* turn) {
  for (const TxnKey& key : keys_) {
    if (!view.Contains(key.encoded)) return {view.KeyNotInRegion(key.encoded)};
  }
  if (view.basis() == ViewBasis::kReplica) {
    if (!IsGuarded(view)) return {.unguarded = view};
  } else if (Finite(plan_.history_ts) != 0 && storage_->safe_points_.has_source() &&
             !storage_->IsSynced(view.region())) {
    return {.unsynced = view.shared_region()};
  }
  if (plan_.own_ts) {
    if (!storage_->IsSynced(view.region())) return {.unsynced = view.shared_region()};
    using Timed = ReadBarrier::Timed;
    const Timed timed = plan_.picks_commit_ts ? Timed::kByStore : Timed::kByClient;
    if (!hold_) hold_.emplace(&storage_->barrier_, header_.region, keys_, *plan_.own_ts, timed);
  }
  if (deletion_ != nullptr && view.region().since > deletion_->began) {
    return {RegionError::ServerIsBusy("the region has changed during the deletion")};
  }
  MvccReader reader(&view, Span(), deps_.reads, turn, memory_locks_);
  const KeySpan& span = reader.span();
  MvccWriter writer(&reader, &storage_->pushed(), storage_->settings_.max_write_bytes);
  Scope scope{.reader = reader,
              .writer = writer,
              .known = storage_->known_,
              .keys = keys_,
              .span = span,
              .locking_txns = deletion_ == nullptr ? nullptr : &deletion_->unfinished,
              .unfinished = unfinished_};
  if (plan_.access != Access::kRead) DescribeTime(&scope);
  scope.has_lookalikes = plan_.range && plan_.access != Access::kRead && deps_.has_lookalikes();
  Outcome outcome{.refusal = command_->Run(&scope), .changes = writer.TakeChanges()};
  outcome.error = reader.TakeFailure();
  outcome.changes.command.expected_term = view.term();
  outcome.needs_newer_ts = scope.needs_newer_ts;
  if (header_.trace != nullptr && header_.trace->refusal_unless_repeated != nullptr &&
      !outcome.refusal && !outcome.changes.command.empty()) {
    outcome.refusal = ErrorOfRefusal(*header_.trace->refusal_unless_repeated);
  }
  if (plan_.history_ts != 0) CheckSafePoint(span, &outcome);
  if (view.basis() == ViewBasis::kUnconfirmed) {
    if (outcome.refusal || outcome.changes.command.empty()) return {.unconfirmed = true};
    outcome.changes.may_stay_in_memory.clear();
  }
  unfinished_ = scope.unfinished;
  return outcome;
}

void CommandTask::OnRun(Outcome&& outcome) {
  if (outcome.error) return Fail(std::move(outcome.error));
  if (outcome.unsynced != nullptr) return SyncMaxTs(std::move(outcome.unsynced));
  if (outcome.unguarded) return ReadAgain(*std::move(outcome.unguarded));
  if (outcome.needs_newer_ts) return AskPd();
  if (outcome.unconfirmed) {
    DropHold();
    header_.for_write = on_caller_ = false;
    return Read();
  }
  if (!outcome.refusal) {
    if (plan_.access == Access::kRead && outcome.changes.command.empty()) return Proceed();
    changes_ = std::move(outcome.changes);
    return Write();
  }
  if (plan_.wait && outcome.refusal->has_locked()) return WaitForLock(*std::move(outcome.refusal));
  Release();
  storage_->metrics_.OnRefused(*outcome.refusal);
  command_->Refuse(*std::move(outcome.refusal));
}

void CommandTask::Write() {
  if (KeepInMemory(changes_)) return Proceed();
  if (changes_.command.empty()) return OnApplied();
  if (changes_.has_long_values && MeetsRangeDeletion()) {
    on_caller_ = false;
    deps_.strand->PostAfter(std::chrono::milliseconds(1),
                            [self = shared_from_this()] { self->Write(); });
    return;
  }
  const size_t bytes = changes_.command.byte_size();
  storage_->writing_bytes_ += bytes;
  auto written = [this, self = shared_from_this(), bytes](WriteResult result) mutable {
    storage_->writing_bytes_ -= bytes;
    if (header_.trace != nullptr) header_.trace->write = result.stages;
    if (plan_.decides) result.error.MarkUndetermined();
    if (result.error) return Fail(std::move(result.error));
    OnApplied();
  };
  deps_.engine->AsyncWrite(header_, std::move(changes_.command), std::move(written));
}

// It stays inside the gate while it waits, so that new deletions go key by key.
bool CommandTask::MeetsRangeDeletion() {
  DeletionGate& gate = deps_.reads->deletion_gate();
  if (writing_values_ == nullptr)
    writing_values_ = gate.Enter(header_.region, DeletionGate::kValues);
  return gate.Has(header_.region, DeletionGate::kDeletion);
}

bool CommandTask::KeepInMemory(const MvccChanges& changes) {
  const std::vector<MemoryLock>& locks = changes.may_stay_in_memory;
  if (locks.empty() || locks.size() != changes.command.operations() ||
      !storage_->settings_.memory_locks)
    return false;
  const bool kept = storage_->memory_locks_.Add(header_, locks, deps_.clock->Now());
  storage_->metrics_.OnMemoryLocking(kept);
  if (!kept) return false;
  storage_->lock_replicator_.Arm();
  return true;
}

void CommandTask::OnApplied() {
  storage_->memory_locks_.Remove(header_.region, changes_.left_memory);
  if (changes_.deleted) storage_->memory_locks_.Remove(header_.region, *changes_.deleted);
  storage_->waits_.OnReleased(std::move(changes_.released), storage_->settings_.wake_up_delay);
  Proceed();
}

void CommandTask::Proceed() {
  Release();
  on_caller_ = false;
  if (unfinished_) return LatchKeys();
  sweep_from_ ? FindKeys() : command_->Finish();
}

// Only a transaction's first lock gives way: it cannot be part of a deadlock.
bool CommandTask::MustWaitForTurn() const {
  return plan_.wait && !plan_.wait->holds_locks && !plan_.wait->shares && keys_.size() == 1 &&
         storage_->waits_.IsReservedBefore(keys_[0].plain, plan_.wait->start_ts);
}

void CommandTask::WaitForTurn() {
  LockWaiter waiter{.key = keys_[0].plain,
                    .start_ts = plan_.wait->start_ts,
                    .holds_locks = false,
                    .patience = Patience(),
                    .resource_group_tag = plan_.wait->resource_group_tag};
  waiter.done = [this, self = shared_from_this()](const WaitEnd& end) {
    const auto* lock = std::get_if<ReleasedLock>(&end);
    const bool conflicts = lock != nullptr && lock->commit_ts > plan_.read_ts;
    conflicts && !plan_.wait->runs_again ? RefuseToRetry(*lock) : LatchKeys();
  };
  on_caller_ = false;
  storage_->waits_.Wait(std::move(waiter));
}

// What is left of the time that the request may wait in all.
Duration CommandTask::Patience() {
  const WaitRule& rule = *plan_.wait;
  const MonotonicTime now = deps_.clock->Now();
  if (!wait_until_) {
    const auto most =
        std::chrono::ceil<std::chrono::milliseconds>(storage_->settings_.max_lock_wait.load());
    const std::chrono::milliseconds asked(rule.timeout_ms);
    wait_until_ = now + (rule.timeout_ms == 0 ? most : std::min(most, asked));
  }
  return std::max(*wait_until_ - now, Duration(0));
}

void CommandTask::WaitForLock(KeyError locked) {
  const WaitRule& rule = *plan_.wait;
  LockWaiter waiter{locked.locked().key(),
                    rule.start_ts,
                    HoldersOf(locked.locked()),
                    rule.holds_locks,
                    rule.shares || locked.locked().lock_type() == kvrpcpb::SharedLock,
                    Patience(),
                    rule.resource_group_tag};
  if (header_.trace != nullptr) waiter.tenant = header_.trace->tenant;
  // Many may wait, and resolvers ask the primary for these.  Clear() would keep their memory.
  google::protobuf::RepeatedPtrField<std::string>().Swap(
      locked.mutable_locked()->mutable_secondaries());
  waiter.done = std::bind_front(&CommandTask::OnWaited, shared_from_this(), std::move(locked));
  on_caller_ = false;
  const Latches::Guard until_queued =
      std::move(latches_);  // From then on the task is the strand's.
  storage_->waits_.Wait(std::move(waiter));
}

void CommandTask::OnWaited(KeyError locked, WaitEnd end) {
  if (std::holds_alternative<LockChangedHands>(end)) return LatchKeys();
  if (const auto* lock = std::get_if<ReleasedLock>(&end)) {
    return plan_.wait->runs_again ? LatchKeys() : RefuseToRetry(*lock);
  }
  if (auto* cycle = std::get_if<kvrpcpb::Deadlock>(&end)) {
    KeyError error;
    *error.mutable_deadlock() = std::move(*cycle);
    return command_->Refuse(std::move(error));
  }
  command_->Refuse(std::move(locked));
}

// The client asks again with a newer for_update_ts.
void CommandTask::RefuseToRetry(const ReleasedLock& lock) {
  command_->Refuse(WriteConflict(kvrpcpb::WriteConflict::PessimisticRetry, TxnKey(lock.key),
                                 plan_.wait->start_ts, std::string(plan_.primary),
                                 {{.start_ts = lock.start_ts}, lock.commit_ts}));
}

// No wider than need be: a seek steps over all that was deleted up to its bound.
KeySpan CommandTask::Span() const {
  if (plan_.range) return KeySpan::OfPlain(plan_.range->lower, plan_.range->upper);
  if (keys_.empty()) return {};
  const auto [first, last] = std::ranges::minmax_element(keys_, {}, &TxnKey::encoded);
  return {first->encoded, last->End()};
}

void CommandTask::DropHold() {
  hold_.reset();
  asked_ = Asked::kNo;
}

void CommandTask::Release() {
  DropHold();
  writing_values_.reset();
  deletion_.reset();
  latches_.Release();
}

void CommandTask::Fail(StorageError error) {
  Release();
  // A commit may be the repetition of one that succeeded before a switchover, which an abort would
  // deny.
  const bool settles_keys = plan_.access == Access::kSettle && !plan_.range;
  if (error.is_region() && header_.flashback_ts == 0 && !settles_keys &&
      protocol::FenceOf(error.region().proto().flashbackinprogress()) ==
          protocol::FenceKind::kStandby)
    return OnStandbyFence();
  command_->Fail(std::move(error));
}

}  // namespace tikv::server
