#include "client/txn/stale_timestamps.h"

#include "lib/base/status.h"

namespace tikv::client {
namespace {

uint64_t EarlierBy(uint64_t timestamp, std::chrono::milliseconds time) {
  const uint64_t distance = static_cast<uint64_t>(time.count()) << kLogicalBits;
  return timestamp > distance ? timestamp - distance : 1;
}

}  // namespace

void StaleTimestamps::Ago(std::chrono::milliseconds staleness, Done done) {
  if (staleness.count() < 0 || staleness > kMaxTimeout) {
    return std::move(done)(
        InvalidArgument("a staleness must be between 0 and a year, not {} ms", staleness.count()));
  }
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(clock_->Now() - asked_at_);
  if (newest_ == 0 || age >= staleness) {
    return Fetch([staleness, done = std::move(done)](const absl::StatusOr<uint64_t>& now) mutable {
      if (!now.ok()) return std::move(done)(now.status());
      std::move(done)(EarlierBy(*now, staleness));
    });
  }
  const uint64_t timestamp = EarlierBy(newest_, staleness - age);
  if (fetching_ == 0 && age >= staleness / 2) Fetch([](const absl::StatusOr<uint64_t>&) {});
  std::move(done)(timestamp);
}

void StaleTimestamps::Check(uint64_t timestamp, Done done) {
  if (timestamp != 0 && timestamp <= newest_) return std::move(done)(timestamp);
  Fetch([timestamp, done = std::move(done)](const absl::StatusOr<uint64_t>& now) mutable {
    if (!now.ok()) return std::move(done)(now.status());
    if (timestamp != 0 && timestamp <= *now) return std::move(done)(timestamp);
    std::move(done)(InvalidArgument(
        "a snapshot's timestamp must be between 1 and the present, {}, not {}", *now, timestamp));
  });
}

void StaleTimestamps::Fetch(Done done) {
  ++fetching_;
  source_->Next([this, asked_at = clock_->Now(),
                 done = std::move(done)](const absl::StatusOr<uint64_t>& now) mutable {
    --fetching_;
    if (now.ok() && *now > newest_) {
      newest_ = *now;
      asked_at_ = asked_at;
    }
    std::move(done)(now);
  });
}

}  // namespace tikv::client
