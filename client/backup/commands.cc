#include "client/backup/commands.h"

#include <fmt/format.h>

#include "client/backup/migrate.h"
#include "client/backup/restore.h"
#include "client/ctl/cluster_status.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/config/units.h"
#include "lib/encryption/key_ring.h"
#include "lib/env/posix/environment.h"
#include "lib/env/posix/file_system.h"
#include "lib/objstore/connector.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

absl::StatusOr<Duration> DurationOption(const char* option, const std::string& text) {
  const absl::StatusOr<Duration> duration = config::ParseDuration(text);
  if (duration.ok() && *duration > Duration::zero() && *duration < std::chrono::years(100))
    return *duration;
  return InvalidArgument("{} takes a duration such as 90s, 12h or 7d, not \"{}\"", option, text);
}

absl::StatusOr<uint64_t> RateOf(const BackupCommand& command) {
  const absl::StatusOr<config::Size> rate = config::ParseSize(command.rate_limit);
  // BR's flag counts in MB, and a bare 64 would be 64 bytes here.
  if (rate.ok() && (rate->bytes == 0 || rate->bytes >= 16 << 10)) return rate->bytes;
  return InvalidArgument(
      "--rate-limit takes a size per second of at least 16KiB, such as 64MiB, or 0 for no limit");
}

absl::StatusOr<BackupOptions> OptionsOf(const BackupCommand& command) {
  BackupOptions options{.name = command.name, .only = command.only};
  if (command.incremental) options.kind = BackupOptions::Kind::kIncremental;
  if (command.new_chain) options.kind = BackupOptions::Kind::kNewChain;
  if (command.compression != "zstd")
    options.compression = command.compression == "lz4" ? backup::LZ4 : backup::SNAPPY;
  ASSIGN_OR_RETURN(options.rate_limit, RateOf(command));
  ASSIGN_OR_RETURN(options.hold_gc, DurationOption("--hold-gc", command.hold_gc));
  return options;
}

// nullopt: everything is kept.
absl::StatusOr<std::optional<Retention>> RetentionOf(const BackupCommand& command) {
  if (command.keep_last == 0 && command.keep_for.empty()) return std::nullopt;
  Retention retention{.keep_last = command.keep_last};
  if (!command.keep_for.empty()) {
    ASSIGN_OR_RETURN(retention.keep_for, DurationOption("--keep-for", command.keep_for));
  }
  return retention;
}

absl::StatusOr<std::unique_ptr<ClusterLink>> ConnectTo(const Common& common,
                                                       const BackupCommand& command) {
  ASSIGN_OR_RETURN(const Duration patience, DurationOption("--retry-for", command.retry_for));
  return ClusterLink::Connect(common, patience);
}

// What every command works with.
struct Workspace {
  absl::Status Open(const BackupCommand& command, const std::string& folder = "") {
    ASSIGN_OR_RETURN(objstore::Location location, objstore::ParseLocation(command.url));
    location = objstore::Below(std::move(location), folder);
    auto store = connector.Open(location, [] { return false; });
    if (location.has_s3()) PrepareForStores(command, location.mutable_s3());
    std::string key;
    if (!command.key_file.empty()) {
      ASSIGN_OR_RETURN(key, encryption::ReadKeyFile(&files, command.key_file));
    }
    repository.emplace(std::move(store), std::move(location), std::move(key));
    return absl::OkStatus();
  }

  void PrepareForStores(const BackupCommand& command, backup::S3* s3) const {
    if (s3->region().empty()) s3->set_region(connector.aws().DefaultRegion());
    if (command.send_credentials && !s3->access_key().empty()) return;
    const objstore::Credentials sent =
        command.send_credentials ? connector.aws().StaticCredentials() : objstore::Credentials();
    s3->set_access_key(sent.access_key);
    s3->set_secret_access_key(sent.secret_key);
    s3->set_session_token(sent.session_token);
  }

  // Those that have any backup.
  absl::StatusOr<std::vector<Catalog>> Catalogs(const std::string& cluster_id) {
    ASSIGN_OR_RETURN(const std::vector<uint64_t> ids, repository->Clusters());
    std::vector<Catalog> catalogs;
    for (const uint64_t id : ids) {
      if (!cluster_id.empty() && cluster_id != std::to_string(id)) continue;
      ASSIGN_OR_RETURN(Catalog catalog, repository->Load(id));
      if (catalog.complete.size() + catalog.unfinished.size() + catalog.damaged.size() > 0)
        catalogs.push_back(std::move(catalog));
    }
    return catalogs;
  }

  absl::StatusOr<Catalog> OneCatalog(const BackupCommand& command) {
    ASSIGN_OR_RETURN(std::vector<Catalog> catalogs, Catalogs(command.cluster_id));
    std::erase_if(catalogs, [&name = command.name](const Catalog& c) {
      return name.empty() ? c.complete.empty() && c.damaged.empty()
                          : !c.complete.contains(name) && !c.damaged.contains(name);
    });
    if (catalogs.empty())
      return NotFound("there is no {}complete backup at {}",
                      command.name.empty() && command.cluster_id.empty() ? "" : "such ",
                      repository->Url());
    if (catalogs.size() == 1) return std::move(catalogs.front());
    std::string choices;
    for (const Catalog& c : catalogs)
      choices += fmt::format("\n  {}, last backed up {}", c.cluster_id,
                             c.complete.empty() ? "never" : TimeText(c.ByTime().back()->ts));
    return FailedPrecondition("{} has backups of several clusters; choose one by its cluster id:{}",
                              repository->Url(), choices);
  }

  // Returns the names, and takes them out of the catalog.
  absl::StatusOr<std::vector<std::string>> Prune(Catalog* catalog, const Retention& retention,
                                                 bool dry_run) {
    const auto is_intact = [this](const Manifest& backup) {
      const absl::Status present = repository->CheckPresent(backup);
      if (!present.ok())
        progress.Note(
            fmt::format("backup {} does not count as good: {}", backup.name, Message(present)));
      return present.ok();
    };
    std::vector<std::string> names;
    for (const Manifest* backup : catalog->Expired(retention, clock.Wall(), is_intact)) {
      if (!dry_run)
        RETURN_IF_ERROR(
            Annotate(repository->Remove(*backup), "cannot remove backup " + backup->name));
      names.push_back(backup->name);
    }
    for (const std::string& name : names) catalog->complete.erase(name);
    return names;
  }

  PosixClock clock;
  PosixFileSystem files;
  objstore::Connector connector{&files, &clock, EnvironmentVariable};
  std::optional<Repository> repository;
  Progress progress{&clock};
};

// Ids and timestamps are strings, because many JSON readers would round them.
Json SummaryOf(const Manifest& backup) {
  Json out = {{"cluster_id", std::to_string(backup.cluster_id)},
              {"name", backup.name},
              {"type", backup.incremental() ? "incremental" : "full"},
              {"parent", backup.parent},
              {"timestamp", std::to_string(backup.ts)},
              {"time", TimeText(backup.ts)},
              {"size", backup.Size()},
              {"encrypted", !backup.key_check.empty()}};
  uint64_t keys = 0;
  for (const auto& [name, part] : backup.parts) {
    out["data"].push_back(name);
    keys += part.checksum.keys;
  }
  if (backup.exact) out["keys"] = keys;
  return out;
}

void ListCatalog(const Catalog& catalog, Json* backups, Json* windows) {
  const std::string id = std::to_string(catalog.cluster_id);
  for (const Manifest* backup : catalog.ByTime()) {
    backups->emplace_back(SummaryOf(*backup))["state"] =
        catalog.ChainOf(*backup).ok() ? "complete" : "damaged: an earlier backup is missing";
  }
  for (const auto& [name, backup] : catalog.unfinished)
    backups->emplace_back(SummaryOf(backup))["state"] = "unfinished";
  for (const auto& [name, why] : catalog.damaged)
    backups->push_back(
        {{"cluster_id", id}, {"name", name}, {"state", fmt::format("damaged: {}", Message(why))}});
  for (const Window& window : catalog.Windows())
    windows->push_back(
        {{"cluster_id", id}, {"from", TimeText(window.from_ts)}, {"to", TimeText(window.to_ts)}});
}

absl::StatusOr<RestorePoint> ChoosePoint(const Catalog& catalog, const BackupCommand& command) {
  if (command.time.empty()) return catalog.Choose(command.name, std::nullopt);
  ASSIGN_OR_RETURN(const uint64_t ts, ParseTime(command.time));
  return catalog.Choose("", ts);
}

absl::StatusOr<std::string> FirstAllowedLocation(const Common& common, ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, cluster->Stores());
  PdApi status_api = cluster->rest();
  status_api.urls.clear();
  for (const metapb::Store& store : stores)
    status_api.urls.push_back((common.ca.empty() ? "http://" : "https://") +
                              store.status_address());
  const Json allowed = MemberOf(MemberOf(status_api.Read("/config").value_or(nullptr), "backup"),
                                "allowed-locations");
  if (allowed.is_array() && !allowed.empty() && allowed[0].is_string())
    return allowed[0].get<std::string>();
  return FailedPrecondition(
      "the data passes through a folder or bucket: name one with --via, within the target's "
      "backup.allowed-locations");
}

std::string MigrationText(const MigrationResult& result, bool finished, const std::string& url) {
  if (finished) {
    return fmt::format(
        "Migrated and verified {} keys ({}). Point the clients at the new cluster.\n{} is no "
        "longer needed.\n",
        result.verified.keys, HumanBytes(result.verified.bytes), url);
  }
  std::string text;
  if (result.ts != 0)
    text =
        fmt::format("Copied all commits up to {}; the last increment took {:.1f} s.\n",
                    TimeText(result.ts), std::chrono::duration<double>(result.last_round).count());
  if (result.has_raw_part) text += "Raw data is copied only by --finish.\n";
  return text + "Run this again to catch up. To switch over, stop the writers and add --finish.\n";
}

}  // namespace

void WarnIfIncomplete(const Common& common) {
  const auto state = RestoreState::Read(ClusterLink::ToPd(common, std::chrono::seconds(1)).get());
  if (!state.ok() || state->part.empty() || state->finished) return;
  fmt::print(stderr, "warning: this cluster may be incomplete, since the {} has not finished\n",
             state->job);
}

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
    ASSIGN_OR_RETURN(Catalog catalog, work.repository->Load(cluster->id()));
    const absl::Status pruned =
        retention ? work.Prune(&catalog, *retention, false).status() : absl::OkStatus();
    if (!pruned.ok()) {
      out["warning"] =
          fmt::format("the backup is complete, but pruning failed: {}", Message(pruned));
      work.progress.Note("warning: " + CellOf(out["warning"]));
    }
    if (const std::vector<Window> windows = catalog.Windows(); !windows.empty())
      out["restorable_from"] = TimeText(windows.back().from_ts);
    if (!catalog.complete.empty()) out["oldest_backup"] = TimeText(catalog.ByTime().front()->ts);
  }
  if (common.json()) return Indented(out);
  return fmt::format("Backup {} is complete: {}, as of {}, {}.\n", backup.name, CellOf(out["type"]),
                     TimeText(backup.ts), HumanBytes(backup.Size()));
}

absl::StatusOr<std::string> RunBackupList(const Common& common, const BackupCommand& command) {
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const std::vector<Catalog> catalogs, work.Catalogs(command.cluster_id));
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
  return text;
}

absl::StatusOr<std::string> RunBackupVerify(const Common& common, const BackupCommand& command) {
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const Catalog catalog, work.OneCatalog(command));
  ASSIGN_OR_RETURN(const RestorePoint point, ChoosePoint(catalog, command));
  uint64_t size = 0;
  for (const Manifest* backup : point.chain) size += backup->Size();
  work.progress.Begin("verifying", size);
  for (const Manifest* backup : point.chain)
    RETURN_IF_ERROR(work.repository->Verify(*backup, &work.progress));
  if (common.json())
    return Indented(
        {{"name", point.chain.back()->name}, {"backups", point.chain.size()}, {"size", size}});
  return fmt::format("Backup {} and all that it needs are intact ({}).\n", point.chain.back()->name,
                     HumanBytes(size));
}

absl::StatusOr<std::string> RunBackupPrune(const Common& common, const BackupCommand& command) {
  ASSIGN_OR_RETURN(const std::optional<Retention> retention, RetentionOf(command));
  if (!retention) return InvalidArgument("say what to keep, with --keep-last or --keep-for");
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(Catalog catalog, work.OneCatalog(command));
  if (!catalog.complete.empty())
    RETURN_IF_ERROR(work.repository->CheckKey(*catalog.ByTime().back()));
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   work.Prune(&catalog, *retention, command.dry_run));
  if (common.json())
    return Indented(
        {{"removed", names}, {"kept", catalog.complete.size()}, {"dry_run", command.dry_run}});
  std::string text;
  for (const std::string& name : names)
    text += fmt::format("{} {}\n", command.dry_run ? "Would remove" : "Removed", name);
  return text + fmt::format("Backups kept: {}.\n", catalog.complete.size());
}

absl::StatusOr<std::string> RunRestore(const Common& common, const BackupCommand& command) {
  ASSIGN_OR_RETURN(const uint64_t rate, RateOf(command));
  Workspace work;
  RETURN_IF_ERROR(work.Open(command));
  ASSIGN_OR_RETURN(const auto cluster, ConnectTo(common, command));
  ASSIGN_OR_RETURN(RestoreState state, RestoreState::Read(cluster.get()));
  if (!command.once || !state.finished) {
    ASSIGN_OR_RETURN(Catalog catalog, work.OneCatalog(command));
    // "The latest" stays what it was when the restore began.
    if (!state.finished && !state.part.empty() && state.source == catalog.cluster_id &&
        command.name.empty() && command.time.empty()) {
      std::erase_if(catalog.complete, [&](const auto& backup) {
        return state.ts != 0 && backup.second.ts > state.ts;
      });
    }
    ASSIGN_OR_RETURN(const RestorePoint point, ChoosePoint(catalog, command));
    RETURN_IF_ERROR(Restore(cluster.get(), &*work.repository, point, rate, &work.progress));
    state = {.source = catalog.cluster_id, .ts = point.ts};
  }
  if (common.json())
    return Indented({{"cluster_id", std::to_string(state.source)},
                     {"timestamp", std::to_string(state.ts)},
                     {"time", TimeText(state.ts)}});
  return fmt::format("Restored cluster {} as of {}.\n", state.source, TimeText(state.ts));
}

absl::StatusOr<std::string> RunMigrate(const Common& common, const BackupCommand& command) {
  MigrationOptions options{.finish = command.finish};
  ASSIGN_OR_RETURN(options.backup, OptionsOf(command));
  Common source = common, target = common;
  source.pd = command.from;
  target.pd = command.to;
  if (!command.from_ca.empty() || command.from.starts_with("http://"))
    std::tie(source.ca, source.cert, source.key) =
        std::tie(command.from_ca, command.from_cert, command.from_key);
  ASSIGN_OR_RETURN(const auto from, ConnectTo(source, command));
  ASSIGN_OR_RETURN(const auto to, ConnectTo(target, command));
  BackupCommand located = command;
  if (located.url.empty()) {
    ASSIGN_OR_RETURN(located.url, FirstAllowedLocation(target, to.get()));
  }
  Workspace work;
  RETURN_IF_ERROR(work.Open(located, fmt::format("migration-to-{}", to->id())));
  ASSIGN_OR_RETURN(const MigrationResult result,
                   Migrate(from.get(), to.get(), &*work.repository, options, &work.progress));
  if (!common.json()) return MigrationText(result, command.finish, work.repository->Url());
  return Indented(
      {{"finished", command.finish},
       {"timestamp", std::to_string(result.ts)},
       {"verified_keys", result.verified.keys},
       {"last_increment_seconds", std::chrono::duration<double>(result.last_round).count()}});
}

}  // namespace tikv::client
