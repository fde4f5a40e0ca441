#include "server/storage/txn/timestamp_oracle.h"

#include <algorithm>
#include <memory>

#include "lib/base/status.h"
#include "server/codec/timestamp.h"

namespace tikv::server {

bool TimestampOracle::Plausible(uint64_t ts) const {
  return ts == 0 || static_cast<int64_t>(PhysicalMs(ts)) - OwnMs() - kSlack.count() <= pd_ahead_ms_;
}

uint64_t TimestampOracle::NowMs() const {
  const int64_t ahead_ms = pd_ahead_ms_;
  return ahead_ms == INT64_MIN ? 0
                               : static_cast<uint64_t>(std::max<int64_t>(OwnMs() + ahead_ms, 0));
}

void TimestampOracle::Fetch(Callback<absl::StatusOr<uint64_t>> done) {
  const auto waiting = std::make_shared<Callback<absl::StatusOr<uint64_t>>>(std::move(done));
  const TimerId timer = strand_->PostAfter(kPatience, [this, waiting] {
    failing_ = true;
    std::exchange(*waiting, nullptr)(DeadlineExceeded("PD does not answer"));
  });
  source_([this, timer, weak = std::weak_ptr(waiting)](absl::StatusOr<uint64_t> ts) {
    strand_->Post([this, timer, weak, ts = std::move(ts)]() mutable {
      const auto asker = weak.lock();
      if (!strand_->Cancel(timer)) return;
      failing_ = !ts.ok();
      if (ts.ok()) pd_ahead_ms_ = static_cast<int64_t>(PhysicalMs(*ts)) - OwnMs();
      std::exchange(*asker, nullptr)(std::move(ts));
    });
  });
}

}  // namespace tikv::server
