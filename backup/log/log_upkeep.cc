#include "backup/log/log_upkeep.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "protocol/timestamp.h"

namespace tikv::client {
namespace {

uint64_t EarlierBy(uint64_t ts, Duration time) {
  return protocol::EarlierBy(ts, static_cast<uint64_t>(time / std::chrono::milliseconds(1)));
}

}  // namespace

void LogUpkeep::OnPiece() {
  if (pass_.running()) return;
  const nlohmann::json status = cluster_.rest().Read("/pd/api/v1/backup/status").value_or(nullptr);
  const uint64_t target = LeadingNumber(TextAt(MemberOf(status, "log"), "gc_target"));
  if (gc_target_.exchange(target) >= target && pieces_until_pass_-- > 0) return;
  pieces_until_pass_ = LogIndex::kFanIn - 1;
  pass_.Start([this] {
    if (const absl::Status status = Pass(); !status.ok() && !absl::IsAborted(status))
      progress_.Warn(fmt::format("cannot merge or remove pieces of the log: {}", Message(status)));
    return absl::OkStatus();
  });
}

void LogUpkeep::PublishLoss() {
  pass_.Join().IgnoreError();
  if (const absl::Status status = PublishCoverage({}, /*lacks_backup=*/true); !status.ok())
    progress_.Warn(fmt::format("cannot tell PD that the log is gone: {}", Message(status)));
}

absl::Status LogUpkeep::Pass() {
  RETURN_IF_ERROR(store_.CheckClaim());
  const bool may_increment = cluster_.clock().Now() >= next_increment_.load();
  ASSIGN_OR_RETURN(auto backups, repository_.catalog().Latest(tenure_.folder));
  const Manifest& latest = backups[kTxnPart];
  const absl::Status chain = chain_.Run(latest);
  const bool lacks_backup = absl::IsDataLoss(chain);
  if (!lacks_backup) RETURN_IF_ERROR(chain);
  RETURN_IF_ERROR(PublishCoverage(backups, lacks_backup));
  ASSIGN_OR_RETURN(const LogIndex index, store_.List());
  if (may_increment && (lacks_backup || NeedsIncrement(index, latest))) {
    if (lacks_backup)
      progress_.Warn(fmt::format("the log needs a new full backup: {}", Message(chain)));
    next_increment_ = MonotonicTime::Max();
    increment_.Start([this, ts = latest.ts] {
      WriteIncrement(ts);
      return absl::OkStatus();
    });
  }
  // The last piece always stays, since it says where to go on.
  uint64_t expired =
      std::min({latest.ts, chain_.intact_ts(), EarlierBy(index.End() - 1, options_.keep_log)});
  ASSIGN_OR_RETURN(const std::vector<StandbyPin> pins, repository_.catalog().Pins(tenure_.folder));
  for (const StandbyPin& pin : pins) {
    if (pin.IsLive(cluster_.clock().Wall())) expired = std::min(expired, pin.ts - 1);
  }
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
  // A new primary compares its data with the chain, while it still has the versions for that.
  if (latest.generation != tenure_.generation || IsInWayOfGc(latest, end)) return true;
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

// The chain holds GC at its latest backup, and moves on before GC's next run gets there.
bool LogUpkeep::IsInWayOfGc(const Manifest& latest, uint64_t now) const {
  constexpr Duration kRunInterval = std::chrono::minutes(10);  // The default of PD and of TiDB.
  const uint64_t target = gc_target_;
  return target > latest.ts ||
         (target > EarlierBy(latest.ts, kRunInterval) && target <= EarlierBy(now, kRunInterval));
}

absl::Status LogUpkeep::PublishCoverage(std::map<std::string, Manifest> latest, bool lacks_backup) {
  nlohmann::json coverage = nlohmann::json::object();
  if (lacks_backup) coverage["broken"] = true;
  const Manifest& txn = latest[kTxnPart];
  ASSIGN_OR_RETURN(const auto marked, repository_.catalog().Marked(tenure_.folder));
  uint64_t raw_ts = 0;
  for (const auto& [kind, backup] : latest) {
    if (backup.parts.contains(kRawPart) && std::ranges::count(marked, backup.Id()) == 0)
      raw_ts = std::max(raw_ts, backup.ts);
  }
  if (raw_ts != 0) coverage["raw_keys"] = TimeText(raw_ts);
  if (txn.has_etcd_keys) coverage["etcd_keys"] = TimeText(txn.ts);
  return cluster_.items().Write(protocol::kLogCoverageItem, JsonText(coverage));
}

void LogUpkeep::WriteIncrement(uint64_t parent_ts) {
  BackupOptions options = options_.backup;
  options.cancelled = [this] { return stopping_.load(); };
  const absl::StatusOr<Manifest> made = CreateOrResume(
      fmt::format("after-{}", parent_ts), &cluster_, &repository_, options, &progress_);
  if (made.ok()) {
    if (const auto latest = repository_.catalog().Latest(tenure_.folder); latest.ok())
      PublishCoverage(*latest, /*lacks_backup=*/false).IgnoreError();
    progress_.Note(fmt::format("backup {} is complete, as of {}", made->name, TimeText(made->ts)));
  } else if (!stopping_) {
    progress_.Warn(fmt::format("an increment has failed: {}", Message(made.status())));
  }
  const Duration longer = std::max<Duration>(2 * retry_pause_, std::chrono::seconds(5));
  retry_pause_ = made.ok() ? Duration() : std::min<Duration>(longer, options.hold_gc / 100);
  next_increment_ = cluster_.clock().Now() + retry_pause_;
}

}  // namespace tikv::client
