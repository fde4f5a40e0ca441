#include "backup/repository/prune.h"

#include <algorithm>
#include <map>

#include "backup/repository/log_store.h"
#include "client/txn/context.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// Whatever has shown no life for this long counts as gone.
constexpr Duration kRetirement = std::chrono::days(7);

bool IsRetired(uint64_t last_ts, WallTime now) {
  return std::cmp_less_equal(PhysicalMs(last_ts), (now - kRetirement).millis());
}

using ClosedBackups = std::map<std::pair<uint64_t, std::string>, Manifest>;

// False if all were in `closed` already.
absl::StatusOr<bool> CloseAll(Repository* repository, const std::vector<const Manifest*>& backups,
                              ClosedBackups* closed) {
  const size_t before = closed->size();
  for (const Manifest* backup : backups) {
    if (!closed->try_emplace({backup->ts, backup->name}, *backup).second) continue;
    // Removing backups is the way out of a full disk, and another run may be removing this one.
    if (const absl::Status s = repository->catalog().Close(*backup);
        !absl::IsResourceExhausted(s) && !absl::IsNotFound(s))
      RETURN_IF_ERROR(Annotate(s, "cannot remove backup " + backup->name));
  }
  return closed->size() > before;
}

absl::Status CheckGood(Repository* repository, const Catalog& catalog, const Manifest& backup) {
  if (catalog.IsMarked(backup)) return DataLoss("it is marked as damaged");
  if (catalog.being_removed.contains(backup.name))
    return DataLoss("another run has begun to remove it");
  return repository->CheckPresent(backup);
}

void ExplainPins(Catalog catalog, const Retention& retention, WallTime now,
                 absl::FunctionRef<bool(const Manifest&)> is_intact, Progress* progress) {
  const std::vector<StandbyPin> pins = std::exchange(catalog.pins, {});
  if (pins.empty()) return;
  const size_t without_pins = catalog.Expired(retention, now, is_intact).size();
  for (const StandbyPin& pin : pins) {
    catalog.pins = {pin};
    if (catalog.Expired(retention, now, is_intact).size() == without_pins) continue;
    progress->Note(fmt::format(
        "older backups stay for the standby {0}, which has reached {1}; if it is gone for good, "
        "run `tikv-ctl backup prune` with --forget-standby {0}",
        pin.standby_id, TimeText(pin.ts)));
  }
}

// A copy may be restored while the original lives on, and must not prune the original's backups.
absl::Status PrunePredecessor(uint64_t cluster_id, Repository* repository,
                              const Retention& retention, WallTime now, Progress* progress) {
  ASSIGN_OR_RETURN(Catalog catalog, repository->catalog().Load(cluster_id));
  if (catalog.complete.empty() || !IsRetired(catalog.ByTime().back()->ts, now))
    return absl::OkStatus();
  return Prune(repository, &catalog, retention, now, false, progress).status();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> Prune(Repository* repository, Catalog* catalog,
                                               const Retention& retention, WallTime now,
                                               bool dry_run, Progress* progress) {
  std::map<std::string, bool> checked;
  const auto is_intact = [&](const Manifest& backup) {
    if (checked.contains(backup.name)) return checked.at(backup.name);
    const absl::Status present = CheckGood(repository, *catalog, backup);
    if (!present.ok())
      progress->Note(
          fmt::format("backup {} does not count as good: {}", backup.name, Message(present)));
    return checked[backup.name] = present.ok();
  };
  // An increment shows itself first, and then looks whether its parent is closed.  So either it
  // gives way, or a listing after the closing has it.
  std::vector<const Manifest*> expired = catalog->Expired(retention, now, is_intact);
  ClosedBackups closed;
  for (; !dry_run; expired = catalog->Expired(retention, now, is_intact)) {
    ASSIGN_OR_RETURN(const bool has_closed_more, CloseAll(repository, expired, &closed));
    if (!has_closed_more) break;
    ASSIGN_OR_RETURN(*catalog, repository->catalog().Load(catalog->cluster_id));
  }
  ExplainPins(*catalog, retention, now, is_intact, progress);
  // Another run may have removed some before they were closed, which has brought their folders
  // back.
  for (const Manifest* backup : expired) closed.erase({backup->ts, backup->name});
  for (const auto& [id, backup] : closed) repository->RemoveLeftovers(backup).IgnoreError();
  for (const auto& [name, removal] : catalog->being_removed) {
    if (!dry_run && RemovalNotices::StartOf(removal) < now - kRetirement)
      RETURN_IF_ERROR(repository->catalog().Removals(catalog->cluster_id).Withdraw(name, removal));
  }
  std::vector<std::string> names;
  for (const Manifest* backup : expired) {
    const std::string& name = names.emplace_back(backup->name);
    if (!dry_run)
      RETURN_IF_ERROR(Annotate(repository->Remove(*backup), "cannot remove backup " + name));
    catalog->complete.erase(name);
  }
  // Until then, the log's writer knows better how far a standby may be behind.
  const Manifest* latest = catalog->LatestWith(kTxnPart, UINT64_MAX);
  if (!dry_run && latest != nullptr && IsRetired(catalog->log.End(), now))
    RETURN_IF_ERROR(LogStore(repository, catalog->cluster_id, catalog->succession.generation())
                        .RemoveUntil(catalog->log, latest->ts));
  return names;
}

absl::Status ForgetStandby(Repository* repository, std::vector<Catalog>* catalogs,
                           const std::string& standby_id, bool dry_run) {
  for (Catalog& catalog : *catalogs) {
    const auto pin = std::ranges::find(
        catalog.pins, standby_id, [](const StandbyPin& p) { return std::to_string(p.standby_id); });
    if (pin == catalog.pins.end()) continue;
    if (!dry_run) RETURN_IF_ERROR(repository->catalog().Unpin(catalog.cluster_id, pin->standby_id));
    catalog.pins.erase(pin);
    return absl::OkStatus();
  }
  return NotFound("{} has no position of a standby {}", repository->Url(), standby_id);
}

absl::StatusOr<CatalogSummary> PruneAfter(const Manifest& backup, Repository* repository,
                                          const std::optional<Retention>& retention, WallTime now,
                                          Progress* progress) {
  CatalogStore& store = repository->catalog();
  const std::string rule = retention ? fmt::format("last {}, for {} ns", retention->keep_last,
                                                   retention->keep_for.count())
                                     : "";
  const uint64_t base_ts = backup.incremental() ? backup.base.ts : backup.ts;
  CatalogSummary summary = store.ReadSummary(backup.cluster_id);
  // Each "increment" of raw data is a full backup, and a window by itself.
  if (backup.Kind() == kRawPart || !backup.exact) summary.window_start_ts = backup.ts;
  if ((summary.base_ts == base_ts || backup.Kind() == kRawPart) && summary.retention == rule &&
      now.millis() < summary.valid_until_ms)
    return summary;

  ASSIGN_OR_RETURN(Catalog catalog, store.Load(backup.cluster_id));
  summary = {rule, INT64_MAX, backup.ts, backup.ts, base_ts};
  if (retention) {
    absl::Status pruned = Prune(repository, &catalog, *retention, now, false, progress).status();
    if (pruned.ok() && backup.restored_from != 0)
      pruned = PrunePredecessor(backup.restored_from, repository, *retention, now, progress);
    if (!pruned.ok())
      progress->Warn(
          fmt::format("the backup is complete, but pruning failed: {}", Message(pruned)));
    // A backup may outlast `keep_for` by a thirtieth.
    if (retention->keep_for > Duration::zero())
      summary.valid_until_ms = (now + retention->keep_for / 30).millis();
    if (!catalog.pins.empty())  // They move on.
      summary.valid_until_ms =
          std::min(summary.valid_until_ms, (now + std::chrono::hours(1)).millis());
    if (!pruned.ok()) summary.valid_until_ms = 0;
  }
  if (const std::vector<Window> windows = catalog.Windows(); !windows.empty()) {
    summary.window_start_ts = windows.back().from_ts;
    summary.oldest_ts = catalog.ByTime().front()->ts;
  }
  store.WriteSummary(backup.cluster_id, summary);
  return summary;
}

}  // namespace tikv::client
