// What the commands of commands.h share: their parsed options and their location.
#pragma once

#include "backup/repository/catalog_choice.h"
#include "backup/snapshot/create.h"
#include "client/ctl/backup/commands.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/environment.h"
#include "lib/env/posix/file_system.h"
#include "lib/objstore/connector.h"

namespace tikv::client {

// InvalidArgument names the option.
absl::StatusOr<Duration> DurationOption(const char* option, const std::string& text);
absl::StatusOr<uint64_t> SizeOption(const char* option, const std::string& text, uint64_t least);
absl::StatusOr<uint64_t> RateOf(const BackupCommand& command);
absl::StatusOr<BackupOptions> OptionsOf(const BackupCommand& command);
absl::StatusOr<RestoreSource> SourceOf(const Catalog& catalog, const BackupCommand& command);

absl::StatusOr<std::unique_ptr<ClusterLink>> ConnectTo(const Common& common,
                                                       const BackupCommand& command);

// Calls block.  Not thread-safe.
struct Workspace {
  // Sets `repository` to a folder below the command's URL.
  absl::Status Open(const BackupCommand& command, const std::string& folder = "");
  absl::StatusOr<Catalog> OneCatalog(const BackupCommand& command) {
    return ChooseCatalog(&*repository, {command.cluster_id, command.name, !command.time.empty()});
  }
  // As SourceOf, but a time is taken from other backups if one has lost its files.  A manifest that
  // arrives late can outlive the pruning of its backup.
  absl::StatusOr<RestoreSource> SourceToRestore(Catalog* catalog, const BackupCommand& command);
  // What to print for `-o json`, with the warnings so far.
  std::string JsonOutput(nlohmann::json result);

  PosixClock clock;
  PosixFileSystem files;
  objstore::Connector connector{&files, &clock, EnvironmentVariable};
  std::optional<Repository> repository;
  Progress progress{&clock};
};

}  // namespace tikv::client
