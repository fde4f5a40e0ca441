#include "pd/meta/replica/compactor.h"

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::pd::meta {

int64_t Compactor::Target(MonotonicTime now) {
  const int64_t revision = machine_->revision(), compacted = machine_->compact_revision();
  if (const int64_t kept = options_.compaction_revisions; kept > 0) {
    return revision - kept - compacted > kept / 10 ? revision - kept : 0;
  }
  const Duration retention = options_.compaction_retention;
  if (retention <= Duration::zero()) return 0;
  if (samples_.empty() || now - samples_.back().first >= retention / 10) {
    samples_.emplace_back(now, revision);
  }
  while (samples_.size() > 1 && now - samples_[1].first >= retention) samples_.pop_front();
  const auto [sampled, target] = samples_.front();
  return now - sampled >= retention && target > compacted ? target : 0;
}

void Compactor::Await(Callback<absl::Status> done) {
  awaiting_.push_back(std::move(done));
  pending_ = true;
}

absl::Status Compactor::RemoveSome() {
  constexpr size_t kEntriesPerBatch = 20;
  constexpr Duration kSlice = std::chrono::milliseconds(5);
  CHECK(pending_ || awaiting_.empty());
  const MonotonicTime deadline = clock_->Now() + kSlice;
  do {
    ASSIGN_OR_RETURN(pending_, machine_->CompactSome(kEntriesPerBatch));
  } while (pending_ && clock_->Now() < deadline);
  if (pending_) return absl::OkStatus();
  for (auto& done : std::exchange(awaiting_, {})) std::move(done)(absl::OkStatus());
  return absl::OkStatus();
}

}  // namespace tikv::pd::meta
