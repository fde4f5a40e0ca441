#include "backup/log/log_upkeep.h"

#include "lib/base/status.h"
#include "protocol/timestamp.h"

namespace tikv::client {
namespace {

uint64_t EarlierBy(uint64_t ts, Duration time) {
  const auto ms = static_cast<uint64_t>(time / std::chrono::milliseconds(1));
  return ts - std::min(ts, ms << protocol::kLogicalBits);
}

}  // namespace

void LogUpkeep::Request() {
  if (pass_.running()) return;
  pass_.Start([this] {
    if (const absl::Status status = Pass(); !status.ok() && !absl::IsAborted(status))
      progress_.Warn(fmt::format("cannot merge or remove pieces of the log: {}", Message(status)));
    return absl::OkStatus();
  });
}

absl::Status LogUpkeep::Pass() {
  RETURN_IF_ERROR(store_.CheckClaim());
  const bool may_increment = cluster_.clock().Now() >= next_increment_.load();
  ASSIGN_OR_RETURN(auto backups, repository_.catalog().Latest(cluster_.id()));
  const Manifest& latest = backups[kTxnPart];
  ASSIGN_OR_RETURN(const LogIndex index, store_.List());
  if (may_increment && NeedsIncrement(index, latest)) {
    next_increment_ = MonotonicTime::Max();
    increment_.Start([this, ts = latest.ts] {
      WriteIncrement(ts);
      return absl::OkStatus();
    });
  }
  // The last piece always stays, since it says where to go on.
  const uint64_t expired = std::min(latest.ts, EarlierBy(index.End() - 1, options_.keep_log));
  absl::Status status = store_.RemoveUntil(index, expired);
  std::vector<PieceId> left = index.redundant();
  left.insert(left.end(), index.pieces().begin(), index.pieces().end());
  std::erase_if(left, [&](const PieceId& piece) { return piece.to_ts <= expired; });
  status.Update(store_.Compact(LogIndex(std::move(left))));
  return status;
}

// An increment reads every region, and has files for each.  A restore loads those on all stores at
// once, but the log through one process.
bool LogUpkeep::NeedsIncrement(const LogIndex& index, const Manifest& latest) {
  constexpr uint64_t kMinBytes = 256 << 20, kBytesPerRegion = 1 << 20;
  constexpr Duration kMinAge = std::chrono::minutes(15);
  const uint64_t end = index.End();
  if (latest.ts >= end) return false;
  if (index.Reach(latest.ts) != end || latest.key_check != repository_.KeyCheck() ||
      latest.ts < EarlierBy(end, options_.backup.hold_gc / 2))
    return true;
  // The first raw keys, which only a backup can save.
  if (options_.backup.only.empty() && !latest.parts.contains(kRawPart) &&
      (cluster_.KeyKinds().value_or(0) & protocol::kRawKeys) != 0)
    return true;
  uint64_t bytes = 0;
  for (const PieceId& piece : index.Within(latest.ts, end)) bytes += piece.bytes;
  if (bytes < kMinBytes || latest.ts > EarlierBy(end, kMinAge)) return false;
  const nlohmann::json regions = cluster_.rest().Read("/pd/api/v1/regions/count").value_or(nullptr);
  return bytes >= kBytesPerRegion * NumberAt(regions, "count");
}

void LogUpkeep::WriteIncrement(uint64_t parent_ts) {
  BackupOptions options = options_.backup;
  options.cancelled = [this] { return stopping_.load(); };
  const absl::StatusOr<Manifest> made = CreateOrResume(
      fmt::format("after-{}", parent_ts), &cluster_, &repository_, options, &progress_);
  if (made.ok()) {
    progress_.Note(fmt::format("backup {} is complete, as of {}", made->name, TimeText(made->ts)));
  } else if (!stopping_) {
    progress_.Warn(fmt::format("an increment has failed: {}", Message(made.status())));
  }
  next_increment_ = cluster_.clock().Now() + (made.ok() ? Duration() : options.hold_gc / 100);
}

}  // namespace tikv::client
