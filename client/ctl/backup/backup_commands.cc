// tikv-ctl backup.
#include <fmt/format.h>

#include "backup/repository/deletion.h"
#include "backup/repository/log_reader.h"
#include "backup/repository/prune.h"
#include "client/ctl/backup/workspace.h"
#include "client/ctl/cluster_status.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

constexpr char kBeingRemoved[] = "being removed";

// nullopt: everything is kept.
absl::StatusOr<std::optional<Retention>> RetentionOf(const BackupCommand& command) {
  if (command.keep_last == 0 && command.keep_for.empty()) return std::nullopt;
  Retention retention{.keep_last = command.keep_last};
  if (!command.keep_for.empty()) {
    ASSIGN_OR_RETURN(retention.keep_for, DurationOption("--keep-for", command.keep_for));
  }
  return retention;
}

// Ids and timestamps are strings, because many JSON readers would round them.
Json SummaryOf(const Manifest& backup) {
  Json out = {{"cluster_id", std::to_string(backup.Primary())},
              {"name", backup.name},
              {"type", backup.incremental() ? "incremental" : "full"},
              {"requested", backup.requested},
              {"parent", backup.parent},
              {"timestamp", std::to_string(backup.ts)},
              {"time", TimeText(backup.ts)},
              {"size", backup.Size()},
              {"encrypted", !backup.key_check.empty()}};
  for (const auto& [name, part] : backup.parts) {
    if (name != kChangedPart) out["data"].push_back(name);
  }
  if (backup.exact) out["keys"] = backup.Keys();
  if (backup.last_deletion_ts > backup.parent_ts)
    out["last_range_deletion"] = TimeText(backup.last_deletion_ts);
  return out;
}

std::string StateOf(const Catalog& catalog, const Manifest& backup) {
  const absl::StatusOr<Chain> chain = catalog.ChainOf(backup);
  if (!chain.ok()) return "damaged: an earlier backup is missing";
  for (const Manifest* link : *chain) {
    if (catalog.IsMarked(*link))
      return fmt::format("damaged: backup {} has failed a check", link->name);
    if (catalog.being_removed.contains(link->name)) return kBeingRemoved;
  }
  return "complete";
}

void ListCatalog(const Catalog& catalog, Json* backups, Json* windows) {
  const std::string id = std::to_string(
      catalog.succession.PrimaryOf(catalog.succession.generation(), catalog.cluster_id));
  for (const Manifest* backup : catalog.ByTime()) {
    backups->emplace_back(SummaryOf(*backup))["state"] = StateOf(catalog, *backup);
  }
  for (const auto& [name, backup] : catalog.abandoned)
    backups->emplace_back(SummaryOf(backup))["state"] = "superseded by a promotion";
  for (const auto& [name, backup] : catalog.unfinished) {
    if (!catalog.being_removed.contains(name))
      backups->emplace_back(SummaryOf(backup))["state"] = "unfinished";
  }
  std::string previous;
  for (const auto& [name, removal] : catalog.being_removed) {
    if (std::exchange(previous, name) != name && !catalog.complete.contains(name))
      backups->push_back({{"cluster_id", id}, {"name", name}, {"state", kBeingRemoved}});
  }
  for (const auto& [name, why] : catalog.damaged)
    backups->push_back(
        {{"cluster_id", id}, {"name", name}, {"state", fmt::format("damaged: {}", Message(why))}});
  for (const Window& window : catalog.Windows())
    windows->push_back({{"cluster_id", id},
                        {"from", TimeText(window.from_ts)},
                        {"to", TimeText(window.to_ts)},
                        {"from_timestamp", std::to_string(window.from_ts)},
                        {"to_timestamp", std::to_string(window.to_ts)}});
}

// Marks a backup that is damaged, so that no increment builds on it and retention does not count
// it.
absl::Status VerifyAndMark(const Catalog& catalog, const Manifest& backup, Workspace* work) {
  absl::Status verified = work->repository->Verify(backup, &work->progress);
  CatalogStore& store = work->repository->catalog();
  absl::Status marked;
  if (absl::IsDataLoss(verified)) marked = store.Mark(backup, verified);
  if (verified.ok() && catalog.IsMarked(backup)) marked = store.Unmark(backup);
  if (!marked.ok())
    work->progress.Warn(fmt::format("cannot record the result: {}", Message(marked)));
  return verified;
}

// Whether each cluster was restored from the one before, which then made no more backups.
bool IsOneLineage(std::vector<Catalog>* catalogs) {
  std::erase_if(*catalogs, [](const Catalog& catalog) { return catalog.complete.empty(); });
  std::ranges::sort(*catalogs, {},
                    [](const Catalog& catalog) { return catalog.ByTime().back()->ts; });
  const auto unrelated = [](const Catalog& earlier, const Catalog& later) {
    const Manifest& first = *later.ByTime().front();
    return later.ByTime().back()->restored_from != earlier.cluster_id ||
           first.ts < earlier.ByTime().back()->ts;
  };
  return !catalogs->empty() && std::ranges::adjacent_find(*catalogs, unrelated) == catalogs->end();
}

// Whether there is a log, and no damaged or unfinished backup but `name`.
bool HasOnlyALogBeside(const Catalog& catalog, const std::string& name) {
  return catalog.log.End() != 0 && catalog.damaged.size() == catalog.damaged.count(name) &&
         catalog.unfinished.size() == catalog.unfinished.count(name);
}

std::string RemovalText(const std::vector<std::string>& names, size_t kept, bool dry_run,
                        bool json) {
  if (json) return Indented({{"removed", names}, {"kept", kept}, {"dry_run", dry_run}});
  std::string text;
  for (const std::string& name : names)
    text += fmt::format("{} {}\n", dry_run ? "Would remove" : "Removed", name);
  return text + fmt::format("Backups kept: {}.\n", kept);
}

}  // namespace

absl::StatusOr<std::string> RunBackupCreate(const Common& common, const BackupCommand& command) {
  ASSIGN_OR_RETURN(const BackupOptions options, OptionsOf(command));
  ASSIGN_OR_RETURN(const std::optional<Retention> retention, RetentionOf(command));
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const auto cluster, ConnectTo(common, command));
  if (cluster->has_extensions()) WarnIfIncomplete(common);
  ASSIGN_OR_RETURN(const Manifest backup,
                   CreateBackup(cluster.get(), &*work.repository, options, &work.progress));
  Json out = SummaryOf(backup);
  if (retention || common.json()) {
    ASSIGN_OR_RETURN(const CatalogSummary left, PruneAfter(backup, &*work.repository, retention,
                                                           work.clock.Wall(), &work.progress));
    out["restorable_from"] = TimeText(left.window_start_ts);
    out["oldest_backup"] = TimeText(left.oldest_ts);
  }
  if (common.json()) return work.JsonOutput(out);
  return fmt::format("Backup {} is complete: {}, as of {}, {}.\n", backup.name, CellOf(out["type"]),
                     TimeText(backup.ts), HumanBytes(backup.Size()));
}

absl::StatusOr<std::string> RunBackupList(const Common& common, const BackupCommand& command) {
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const std::vector<Catalog> catalogs,
                   LoadCatalogs(&*work.repository, command.cluster_id));
  Json backups = Json::array(), windows = Json::array();
  for (const Catalog& catalog : catalogs) ListCatalog(catalog, &backups, &windows);
  if (common.json()) return Indented({{"backups", backups}, {"windows", windows}});
  if (backups.empty()) return fmt::format("There are no backups at {}.\n", work.repository->Url());
  std::vector<std::vector<std::string>> rows = {
      {"CLUSTER", "NAME", "TYPE", "TIME", "KEYS", "SIZE", "STATE"}};
  for (const Json& backup : backups) {
    const auto cell = [&](const char* name) { return CellOf(MemberOf(backup, name)); };
    rows.push_back({cell("cluster_id"), cell("name"), cell("type"), cell("time"), cell("keys"),
                    HumanBytes(backup.value("size", uint64_t{0})), cell("state")});
  }
  std::string text = Align(rows);
  for (const Json& window : windows) {
    if (window["from"] != window["to"])
      text +=
          fmt::format("Cluster {} can be restored to any time from {} to {}.\n",
                      CellOf(window["cluster_id"]), CellOf(window["from"]), CellOf(window["to"]));
  }
  // Or the ranges above would seem to be all that there is.
  if (windows.size() > 1 && windows.back()["from"] == windows.back()["to"])
    text += fmt::format("Cluster {} can be restored to {}.\n", CellOf(windows.back()["cluster_id"]),
                        CellOf(windows.back()["to"]));
  for (const Json& backup : backups) {
    if (backup.contains("last_range_deletion"))
      text += fmt::format("Backup {} lacks the last writes to ranges that were deleted by {}.\n",
                          CellOf(backup["name"]), CellOf(backup["last_range_deletion"]));
  }
  return text;
}

absl::StatusOr<std::string> RunBackupVerify(const Common& common, const BackupCommand& command) {
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const Catalog catalog, work.OneCatalog(command));
  ASSIGN_OR_RETURN(const RestoreSource source, SourceOf(catalog, command));
  const RestorePoint& point = source.point;
  uint64_t size = 0;
  for (const Manifest* backup : source.Backups()) size += backup->Size();
  work.progress.Begin("verifying", size);
  for (const Manifest* backup : source.Backups())
    RETURN_IF_ERROR(VerifyAndMark(catalog, *backup, &work));
  Json out = {{"name", point.chain.back()->name}, {"backups", point.chain.size()}, {"size", size}};
  std::string text = fmt::format("Backup {} and all that it needs are intact ({}).\n",
                                 point.chain.back()->name, HumanBytes(size));
  if (source.log_ts != 0) {
    ASSIGN_OR_RETURN(const LogPiece log,
                     LogReader(&*work.repository, catalog.cluster_id, source.generation)
                         .ReadNotes(point.ts, source.log_ts));
    for (const RangeNote& note : log.ranges)
      RETURN_IF_ERROR(work.repository->Verify(note.copy, &work.progress));
    out["log_until"] = TimeText(source.log_ts);
    text += fmt::format("So is the log up to {}.\n", TimeText(source.log_ts));
  }
  return common.json() ? Indented(out) : text;
}

absl::StatusOr<std::string> RunBackupPrune(const Common& common, const BackupCommand& command) {
  ASSIGN_OR_RETURN(const std::optional<Retention> retention, RetentionOf(command));
  if (!retention) return InvalidArgument("say what to keep, with --keep-last or --keep-for");
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(std::vector<Catalog> catalogs,
                   LoadCatalogs(&*work.repository, command.cluster_id));
  if (!IsOneLineage(&catalogs)) RETURN_IF_ERROR(work.OneCatalog(command).status());
  if (!catalogs.empty())
    RETURN_IF_ERROR(work.repository->CheckKey(*catalogs.back().ByTime().back()));
  if (!command.forget_standby.empty())
    RETURN_IF_ERROR(
        ForgetStandby(&*work.repository, &catalogs, command.forget_standby, command.dry_run));
  std::vector<std::string> removed;
  size_t kept = 0;
  for (Catalog& catalog : catalogs) {
    ASSIGN_OR_RETURN(const auto names, Prune(&*work.repository, &catalog, *retention,
                                             work.clock.Wall(), command.dry_run, &work.progress));
    removed.insert(removed.end(), names.begin(), names.end());
    kept += catalog.complete.size();
  }
  return RemovalText(removed, kept, command.dry_run, common.json());
}

absl::StatusOr<std::string> RunBackupDelete(const Common& common, const BackupCommand& command) {
  RETURN_IF_ERROR(CheckBackupName(command.name));
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const Catalog catalog, work.OneCatalog(command));
  const Deletion deletion{.name = command.name,
                          .with_increments = command.with_increments,
                          .forget_removal = command.forget_removal,
                          .dry_run = command.dry_run};
  ASSIGN_OR_RETURN(const std::vector<std::string> removed,
                   DeleteBackup(&*work.repository, catalog, deletion, &work.progress));
  size_t kept = catalog.complete.size();
  for (const std::string& name : removed) kept -= catalog.complete.count(name);
  if (kept == 0) {
    ASSIGN_OR_RETURN(const bool log_goes,
                     command.dry_run ? HasOnlyALogBeside(catalog, command.name)
                                     : DeleteUnusedLog(&*work.repository, catalog.cluster_id));
    if (log_goes)
      work.progress.Note("the backup log goes too, since no backup is left that it could continue");
  }
  return RemovalText(removed, kept, command.dry_run, common.json());
}

}  // namespace tikv::client
