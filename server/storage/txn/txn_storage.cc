#include "server/storage/txn/txn_storage.h"

#include <functional>

#include "lib/base/status.h"
#include "server/storage/txn/command_task.h"
#include "server/storage/txn/flashback_task.h"

namespace tikv::server {

TxnStorage::TxnStorage(TxnDependencies deps)
    : deps_(std::move(deps)),
      oracle_(deps_.timestamps, deps_.clock, deps_.strand),
      waits_(deps_.clock, deps_.strand, deps_.detector, deps_.metrics),
      lock_replicator_(this, &memory_locks_, deps_.clock, deps_.strand),
      sweeps_(deps_.clock, std::bind_front(&TxnStorage::StartTask, this)) {
  deps_.engine->SetHandoverCheck([this](const RegionRange& region) {
    return memory_locks_.Drain(region, deps_.clock->Now());
  });
}

bool TxnStorage::RequireFormat(std::string_view feature, int needed, Command* command) const {
  const absl::Status status = CheckFeatureFormat(feature, needed, deps_.cluster_format());
  if (absl::IsUnavailable(status)) {
    command->Fail(RegionError::ServerIsBusy(std::string(Message(status))));
  } else if (!status.ok()) {
    command->Refuse(Abort("UpgradeIncomplete", Message(status)));
  }
  return status.ok();
}

void TxnStorage::Run(const RequestHeader& header, std::unique_ptr<Command> command) {
  if (StorageError error = Admit(header, command->plan())) return command->Fail(std::move(error));
  if (!known_.shared_starts.enabled() && deps_.cluster_format() >= kLockCareFormat) {
    known_.shared_starts.Enable();
  }
  if (command->plan().flashback && header.flashback_ts == 0) {
    return FlashbackTask::Start(this, header, std::move(command));
  }
  if (const auto& sweep = command->plan().sweep; sweep && !sweep->name.empty()) {
    return sweeps_.Run(header, std::move(command));
  }
  StartTask(header, std::move(command));
}

void TxnStorage::StartTask(const RequestHeader& header, std::unique_ptr<Command> command) {
  std::make_shared<CommandTask>(this, header, std::move(command))->Start();
}

void TxnStorage::SyncMaxTs(Callback<absl::StatusOr<uint64_t>> done) {
  oracle_.Fetch([this, asked = deps_.clock->Now(),
                 done = std::move(done)](absl::StatusOr<uint64_t> now) mutable {
    if (now.ok()) {
      barrier_.RaiseFloor(*now);
      max_ts_asked_ = std::max(max_ts_asked_.load(), asked);
    }
    std::move(done)(std::move(now));
  });
}

void TxnStorage::Fence(RegionId region, ReadFence fence, Callback<bool> done) {
  if (!oracle_.Plausible(fence.ts)) {
    return oracle_.Fetch([this, region, fence = std::move(fence),
                          done = std::move(done)](const absl::StatusOr<uint64_t>&) mutable {
      oracle_.Plausible(fence.ts) ? Fence(region, std::move(fence), std::move(done))
                                  : std::move(done)(false);
    });
  }
  barrier_.NoteRead(fence.ts, region);
  // A batch may include reads of the newest data, whatever its timestamp.
  const std::vector<std::string> held =
      barrier_.Held(kMaxTimestamp, region, KeySpan{std::move(fence.lower), std::move(fence.upper)});
  if (held.empty()) return std::move(done)(true);
  const auto waiter = std::make_shared<Callback<bool>>(std::move(done));
  if (!latches_.Acquire(KeysOf(held), [waiter](Latches::Guard) { std::move (*waiter)(true); })) {
    std::move (*waiter)(false);
  }
}

// One call to PD serves all regions that this store led when it began.
bool TxnStorage::IsSynced(const RegionRange& region) const {
  return region.max_ts_synced ||
         (region.since < max_ts_asked_.load() && safe_points_.KnownAsOf(region.since));
}

StorageError TxnStorage::Admit(const RequestHeader& header, const Plan& plan) const {
  const size_t max_keys = plan.access == Access::kLock ? kMaxLockedKeys : kMaxKeys;
  if (plan.keys.size() > max_keys) return StorageError::TooManyKeys(plan.keys.size(), max_keys);
  // Only for new locks: a transaction that failed on a long key must still be able to roll back.
  if (plan.access == Access::kLock) {
    const size_t most = deps_.reads->limits().max_key_bytes;
    if (plan.primary.size() > most) return StorageError::KeyTooLarge(plan.primary.size(), most);
    for (const std::string_view key : plan.keys) {
      const size_t bytes = MemcomparableSize(key.size());
      if (bytes > most) return StorageError::KeyTooLarge(bytes, most);
    }
  }
  return deps_.reads->CheckMemory(header, header.begin);
}

}  // namespace tikv::server
