#include "pd/meta/replica/compactor.h"

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::pd::meta {

int64_t Compactor::Target(uint64_t term, MonotonicTime now) {
  CHECK_NE(term, 0u);
  const int64_t revision = machine_->revision(), compacted = machine_->compact_revision();
  if (const int64_t kept = options_.compaction_revisions; kept > 0) {
    return revision - kept - compacted > kept / 10 ? revision - kept : 0;
  }
  const Duration retention = options_.compaction_retention;
  if (retention <= Duration::zero()) return 0;
  if (std::exchange(sampled_term_, term) != term) samples_.clear();
  if (samples_.empty() || now - samples_.back().first >= retention / 10) {
    samples_.emplace_back(now, revision);
  }
  int64_t target = 0;
  while (!samples_.empty() && now - samples_.front().first >= retention) {
    target = samples_.front().second;
    samples_.pop_front();
  }
  return target > compacted ? target : 0;
}

void Compactor::Await(Callback<absl::Status> done) {
  awaiting_.push_back(std::move(done));
  pending_ = true;
}

absl::Status Compactor::RemoveSome() {
  constexpr size_t kEntriesAtOnce = 1'000;
  CHECK(pending_ || awaiting_.empty());
  ASSIGN_OR_RETURN(pending_, machine_->CompactSome(kEntriesAtOnce));
  if (pending_) return absl::OkStatus();
  for (auto& done : std::exchange(awaiting_, {})) std::move(done)(absl::OkStatus());
  return absl::OkStatus();
}

}  // namespace tikv::pd::meta
