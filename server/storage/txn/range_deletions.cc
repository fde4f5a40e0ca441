#include "server/storage/txn/range_deletions.h"

#include "server/codec/keys.h"

namespace tikv::server {

std::shared_ptr<RangeDeletions::Deletion> RangeDeletions::Register(Deletion deletion) {
  auto shared = std::make_shared<Deletion>(std::move(deletion));
  const MutexLock lock(&mutex_);
  running_.remove_if([](const auto& other) { return other.expired(); });
  running_.emplace_back(shared);
  any_ = true;
  return shared;
}

void RangeDeletions::Prepare(Deletion deletion, Callback<Prepared> done) {
  const bool fenced = deletion.fenced;
  auto counted = [deletion = Register(std::move(deletion)),
                  done = std::move(done)](absl::StatusOr<std::set<uint64_t>> unfinished) mutable {
    if (!unfinished.ok()) return std::move(done)(unfinished.status());
    deletion->unfinished = *std::move(unfinished);
    std::move(done)(std::move(deletion));
  };
  latches_->AfterHolders([this, fenced, counted = std::move(counted)]() mutable {
    fenced ? counted(std::set<uint64_t>()) : census_(std::move(counted));
  });
}

bool RangeDeletions::Excludes(RegionId region, std::span<const TxnKey> keys) {
  if (!any_) return false;
  const MutexLock lock(&mutex_);
  running_.remove_if([](const auto& deletion) { return deletion.expired(); });
  any_ = !running_.empty();
  for (const auto& weak : running_) {
    const std::shared_ptr<const Deletion> deletion = weak.lock();
    if (deletion == nullptr || deletion->region != region) continue;
    for (const TxnKey& key : keys) {
      if (InRange(key.encoded, deletion->span.lower, deletion->span.upper)) return true;
    }
  }
  return false;
}

}  // namespace tikv::server
