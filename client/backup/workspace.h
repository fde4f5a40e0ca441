// What the commands of commands.h share: their parsed options and their location.
#pragma once

#include "client/backup/commands.h"
#include "client/backup/create.h"
#include "lib/env/posix/environment.h"
#include "lib/env/posix/file_system.h"
#include "lib/objstore/connector.h"

namespace tikv::client {

// InvalidArgument names the option.
absl::StatusOr<Duration> DurationOption(const char* option, const std::string& text);
absl::StatusOr<uint64_t> RateOf(const BackupCommand& command);
absl::StatusOr<BackupOptions> OptionsOf(const BackupCommand& command);
absl::StatusOr<RestoreSource> SourceOf(const Catalog& catalog, const BackupCommand& command);

absl::StatusOr<std::unique_ptr<ClusterLink>> ConnectTo(const Common& common,
                                                       const BackupCommand& command);

// Calls block.  Not thread-safe.
struct Workspace {
  // Sets `repository` to a folder below the command's URL.
  absl::Status Open(const BackupCommand& command, const std::string& folder = "");
  // Of the clusters that have any backup; `cluster_id` may name one.
  absl::StatusOr<std::vector<Catalog>> Catalogs(const std::string& cluster_id);
  // FailedPrecondition if the command could mean several.
  absl::StatusOr<Catalog> OneCatalog(const BackupCommand& command);
  // What to print for `-o json`, with the warnings so far.
  std::string JsonOutput(nlohmann::json result);

  PosixClock clock;
  PosixFileSystem files;
  objstore::Connector connector{&files, &clock, EnvironmentVariable};
  std::optional<Repository> repository;
  Progress progress{&clock};
};

}  // namespace tikv::client
