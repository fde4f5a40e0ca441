#include "server/storage/txn/timestamp_oracle.h"

#include <memory>

#include "lib/base/status.h"
#include "server/codec/timestamp.h"

namespace tikv::server {

bool TimestampOracle::Plausible(uint64_t ts) const {
  return ts == 0 || static_cast<int64_t>(PhysicalMs(ts)) - OwnMs() - kSlack.count() <= pd_ahead_ms_;
}

void TimestampOracle::Fetch(Callback<absl::StatusOr<uint64_t>> done) {
  const auto waiting = std::make_shared<Callback<absl::StatusOr<uint64_t>>>(std::move(done));
  const TimerId timer = strand_->PostAfter(kPatience, [waiting] {
    std::exchange(*waiting, nullptr)(DeadlineExceeded("PD does not answer"));
  });
  source_([this, timer, weak = std::weak_ptr(waiting)](absl::StatusOr<uint64_t> ts) {
    strand_->Post([this, timer, weak, ts = std::move(ts)]() mutable {
      const auto asker = weak.lock();
      if (!strand_->Cancel(timer)) return;
      if (ts.ok()) pd_ahead_ms_ = static_cast<int64_t>(PhysicalMs(*ts)) - OwnMs();
      std::exchange(*asker, nullptr)(std::move(ts));
    });
  });
}

}  // namespace tikv::server
