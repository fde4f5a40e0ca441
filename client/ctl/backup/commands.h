// tikv-ctl backup, restore, standby and migrate.  Each returns what to print.
#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "client/ctl/command_line.h"

namespace tikv::client {

// The arguments as they were typed.
struct BackupCommand {
  std::string url;
  std::string key_file;
  std::string previous_key_file;
  bool allow_plain = false;
  bool send_credentials = true;
  std::string retry_for = "2m";
  std::string rate_limit;
  std::string memory_limit = "512MiB";

  // Which backups.
  std::string name;
  std::string time;
  std::string cluster_id;
  std::string only;
  bool once = false;

  // create
  bool incremental = false;
  bool new_chain = false;
  bool compare = false;
  std::string compression = "zstd";
  std::string hold_gc = "25h";
  bool hold_gc_given = false;

  // create and prune
  size_t keep_last = 0;
  std::string keep_for;
  bool dry_run = false;

  std::string forget_standby;    // prune
  bool with_increments = false;  // delete
  bool forget_removal = false;   // delete

  // follow
  std::string interval = "2s";
  std::string keep_log = "24h";
  std::string spill_dir = "/tmp";
  bool stop = false;

  std::string spill_limit = "16GiB";

  // standby
  bool reload = false;
  bool detach = false;
  bool accept_loss = false;
  bool planned = false;
  bool cancel = false;
  std::string max_pause = "10s";

  // restore
  std::string keyspace, to_keyspace;
  std::string prefix, to_prefix;
  std::string start, end;
  bool hex = false;
  bool settings_only = false;
  bool regrant = false;
  bool without_access = false;  // Also of standby and migrate.
  bool abort = false;
  bool keep_data = false;
  bool drop_history = false;

  // migrate
  std::string from;
  std::string to;
  std::string from_ca, from_cert, from_key;
  bool finish = false;
};

absl::StatusOr<std::string> RunBackupCreate(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunBackupList(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunBackupVerify(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunBackupPrune(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunBackupDelete(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunBackupFollow(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunBackupStatus(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunStandbyFollow(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunStandbyStatus(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunStandbyPromote(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunRestore(const Common& common, const BackupCommand& command);
absl::StatusOr<std::string> RunMigrate(const Common& common, const BackupCommand& command);

// On standard error, if a restore or migration into the cluster has not finished.
void WarnIfIncomplete(const Common& common);
// Only the part of that which says that PD may be wrong about whether the cluster is a standby.
void WarnIfRoleIsInDoubt(const Common& common);

}  // namespace tikv::client
