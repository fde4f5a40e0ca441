#include "server/resolved_ts/lock_report.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

using ReportedLock = replicapb::PatrolResponse::Lock;

// Adds the record's transactions that began before `ts`.  Returns the bytes that this takes.
size_t AddToReport(std::string_view data_key, const LockRecord& record, uint64_t ts,
                   replicapb::PatrolResponse* report) {
  std::string_view encoded = StripDataPrefix(data_key);
  const std::optional<std::string> key = DecodeMemcomparable(&encoded);
  if (!key || !encoded.empty()) return 0;  // A raw key.
  size_t bytes = 0;
  for (const LockRecord& lock : record.PerTransaction()) {
    if (lock.start_ts >= ts || bytes > LockReporter::kMaxBytes / 8) break;
    ReportedLock* out = report->add_locks();
    out->set_key(*key);
    out->set_primary(lock.primary);
    out->set_start_ts(lock.start_ts);
    out->set_ttl_ms(lock.ttl_ms);
    out->set_for_update_ts(lock.for_update_ts);
    out->set_kind(lock.pessimistic()        ? ReportedLock::PESSIMISTIC
                  : ChangesValue(lock.type) ? ReportedLock::WRITE
                                            : ReportedLock::LOCK_ONLY);
    bytes += out->ByteSizeLong();
  }
  return bytes;
}

// Moves a sample that is spread over all keys to the front.  They come as sorted runs of about the
// same length, so even steps would hit the same part of each.
void SpreadSample(std::vector<std::string>* keys) {
  const size_t count = std::min(keys->size(), LockReporter::kMaxKeysPerTransaction);
  for (size_t i = 0; i < count; ++i) {
    const size_t pick = i + ((i + 1) * 0x9E3779B97F4A7C15u >> 32) % (keys->size() - i);
    std::swap((*keys)[i], (*keys)[pick]);
  }
}

}  // namespace

absl::StatusOr<replicapb::PatrolResponse> LockReporter::Report(uint64_t started_before) {
  LockTracker::Candidates candidates = tracker_->StartedBefore(started_before);
  const LockSummary first = std::exchange(resume_at_, {});
  if (first == LockSummary()) tracker_->RetryOverflow(started_before);
  replicapb::PatrolResponse report;
  report.set_partial(first != LockSummary() || tracker_->needs_scan());
  size_t bytes = 0;
  for (auto it = candidates.lower_bound(first); it != candidates.end(); ++it) {
    if (report.locks_size() >= kMaxLocks || bytes >= kMaxBytes) {
      resume_at_ = it->first;
      report.set_partial(true);
      break;
    }
    SpreadSample(&it->second);
    size_t found = 0;
    for (const std::string& key : it->second) {
      ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, tracker_->Verify(key, it->first));
      if (!lock) continue;
      bytes += AddToReport(key, *lock, started_before, &report);
      if (++found == kMaxKeysPerTransaction || bytes >= kMaxBytes) break;
    }
  }
  return report;
}

absl::StatusOr<replicapb::PatrolResponse> LockReporter::Census() {
  replicapb::PatrolResponse report;
  for (const auto& [summary, keys] : tracker_->StartedBefore(UINT64_MAX)) {
    for (const std::string& key : keys) {
      ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, tracker_->Verify(key, summary));
      if (!lock) continue;
      report.add_locks()->set_start_ts(summary.txn.start_ts);
      break;
    }
  }
  tracker_->RetryOverflow(UINT64_MAX);
  report.set_partial(tracker_->needs_scan());
  return report;
}

}  // namespace tikv::server
