#include "client/watch/change_log.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/timestamp.h"

namespace tikv::client {

ChangeLog::ChangeLog(KeyRange range, uint64_t position, const ChangeLogPage& first)
    : range_(std::move(range)), history_(first.history), position_(position) {
  CHECK_OK(Advance(first, position));
}

bool ChangeLog::NeedsSafePoint(const ChangeLogPage& page, uint64_t resolved_ts) const {
  // A change with an unknown outcome leaves last_change alone, but its record spans minutes.
  constexpr uint64_t kMinute = uint64_t{60'000} << protocol::kLogicalBits;
  const bool expects_records = min_revision_ <= revision_;
  return expects_records || page.last_change != last_change_ || resolved_ts > position_ + kMinute;
}

absl::StatusOr<std::vector<protocol::RangeChange>> ChangeLog::Advance(const ChangeLogPage& page,
                                                                      uint64_t resolved_ts) {
  if (page.history != history_ || page.revision < revision_) {
    return FailedPrecondition(
        "the cluster was restored, recovered or replaced by its standby. Resume at the primary "
        "from the last position and its epoch; if that is refused, read the data again");
  }
  std::vector<ChangeLogPage::Record> ahead;
  blocker_.reset();
  for (ChangeLogPage::Record record : page.records) {
    protocol::RangeChange& change = record.change;
    change.start = std::max(change.start, range_.start);
    if (RangeSet::EndsBefore(range_.end, change.end)) change.end = range_.end;
    if (change.end_ts <= position_ || !RangeSet::Before(change.start, change.end)) continue;
    const uint64_t limit = blocker_ ? blocker_->begin_ts : resolved_ts;
    if (change.begin_ts < limit && change.end_ts > resolved_ts) blocker_ = change;
    ahead.push_back(std::move(record));
  }
  position_ = std::max(position_, blocker_ ? blocker_->begin_ts : resolved_ts);
  last_change_ = page.last_change;
  revision_ = page.revision;
  min_revision_ = page.revision + 1;
  std::vector<protocol::RangeChange> passed;
  for (ChangeLogPage::Record& record : ahead) {
    if (record.change.end_ts <= position_) {
      passed.push_back(std::move(record.change));
    } else {
      min_revision_ = std::min(min_revision_, record.revision);  // Shows whether it was withdrawn.
    }
  }
  std::ranges::stable_sort(passed, {}, &protocol::RangeChange::end_ts);
  return passed;
}

}  // namespace tikv::client
