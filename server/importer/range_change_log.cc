#include "server/importer/range_change_log.h"

#include "lib/base/status.h"
#include "protocol/backup.h"
#include "protocol/timestamp.h"

namespace tikv::server {
namespace {

RegionError NotReported(const absl::Status& status) {
  return RegionError::ServerIsBusy(
      fmt::format("cannot report the change to PD: {}", Message(status)));
}

}  // namespace

void RangeChangeLog::Begin(protocol::RangeChange change, Callback<RegionError, Entry> done) const {
  change.start = change.start.substr(0, kMaxKeyBytes);
  if (change.end.size() > kMaxKeyBytes) change.end = PrefixEnd(change.end.substr(0, kMaxKeyBytes));
  const std::string folder(protocol::kRangeChangesPath.substr(protocol::kBackupConfigPath.size()));
  Entry entry{folder + deps_.unique_name(), std::move(change), deps_.clock->Now() + kBound / 2};
  deps_.timestamp([this, entry = std::move(entry),
                   done = std::move(done)](const absl::StatusOr<uint64_t>& now) mutable {
    if (!now.ok()) return std::move(done)(NotReported(now.status()), {});
    entry.change.begin_ts = *now;
    entry.change.end_ts = *now + (uint64_t{kBound.count()} << protocol::kLogicalBits);
    Record(std::move(entry), std::move(done));
  });
}

void RangeChangeLog::Record(Entry entry, Callback<RegionError, Entry> done) const {
  const Item item{entry.name, entry.change.Encode()};
  deps_.store(
      item, [entry = std::move(entry), done = std::move(done)](const absl::Status& status) mutable {
        std::move(done)(status.ok() ? RegionError() : NotReported(status), std::move(entry));
      });
}

RegionError RangeChangeLog::CheckInTime(const Entry& entry) const {
  if (deps_.clock->Now() < entry.deadline) return {};
  return RegionError::ServerIsBusy("the change is taking longer than was reported to PD");
}

void RangeChangeLog::End(Entry entry, Outcome outcome, Callback<RegionError> done) const {
  if (outcome == Outcome::kUnknown) return std::move(done)({});
  if (outcome == Outcome::kUnchanged) {
    // A record too many only makes an increment larger.
    return deps_.store({entry.name, ""}, [done = std::move(done)](const absl::Status&) mutable {
      std::move(done)({});
    });
  }
  deps_.timestamp([this, entry = std::move(entry),
                   done = std::move(done)](const absl::StatusOr<uint64_t>& now) mutable {
    if (!now.ok()) return std::move(done)(NotReported(now.status()));
    entry.change.end_ts = *now;
    deps_.store({entry.name, entry.change.Encode(), /*changed=*/true},
                [done = std::move(done)](const absl::Status& status) mutable {
                  std::move(done)(status.ok() ? RegionError() : NotReported(status));
                });
  });
}

}  // namespace tikv::server
