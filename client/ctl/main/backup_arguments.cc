// The arguments of `backup`, `restore`, `standby` and `migrate`.
#include <CLI/CLI.hpp>

#include "client/ctl/backup/commands.h"
#include "client/ctl/main/arguments.h"

namespace tikv::client {
namespace {

constexpr char kDefaultBackupRate[] = "64MiB";

// One command, and the groups of options that several share.
struct BackupVerb {
  using Action = absl::StatusOr<std::string> (*)(const Common&, const BackupCommand&);

  BackupVerb(CLI::App* parent, const char* name, const char* help, Action action, Common* common,
             absl::Status* result)
      : app(parent->add_subcommand(name, help)), global(common) {
    app->footer(kCommonFooter);
    app->callback(
        [action, common, result, command = c] { *result = Print(action(*common, *command)); });
  }

  void AddUrl() const {
    app->add_option("url", c->url, "/FOLDER, or s3://BUCKET/PREFIX?endpoint=URL&region=REGION")
        ->required();
  }
  void AddKey() const {
    app->add_option("--encryption-key-file", c->key_file,
                    "File with the backups' AES-256 key, as 64 hex digits")
        ->check(NotEmpty);
    app->add_option("--previous-encryption-key-file", c->previous_key_file,
                    "The same for backups from before a change of the key")
        ->check(NotEmpty);
    app->add_flag("--allow-plain", c->allow_plain, "Accept plain backups beside encrypted ones");
  }
  void AddClusterId() const {
    app->add_option("--cluster-id", c->cluster_id,
                    "The cluster that was backed up, if the URL has several");
  }
  void AddChoice() const {
    CLI::Option* name =
        app->add_option("--name", c->name, "A backup (default: the latest)")->check(NotEmpty);
    app->add_option("--time", c->time, "A time such as 2026-01-02T15:04:05Z, or a timestamp")
        ->check(NotEmpty)
        ->excludes(name);
    AddClusterId();
  }
  void AddRetry(const char* default_time) const {
    c->retry_for = default_time;
    app->add_option("--retry-for", c->retry_for, "How long to retry without progress")
        ->capture_default_str();
  }
  void AddOnly() const {
    app->add_option("--only", c->only, "Only this kind of data")
        ->check(CLI::IsMember({"txn", "raw"}));
  }
  void AddTransfer(const char* default_rate) const {
    AddKey();
    c->rate_limit = default_rate;
    app->add_option("--rate-limit", c->rate_limit,
                    "Bytes of files per second and store; 0: no limit")
        ->capture_default_str();
    AddRetry("2m");
    // The operator uses the variable, which earlier releases ignore.
    app->add_option("--connect-timeout", global->connect_timeout_seconds,
                    "How long to wait for PD at the start, in seconds (default: --timeout)")
        ->envname("TIKV_CTL_CONNECT_TIMEOUT")
        ->check(CLI::Range(1, 86'400));
    app->add_flag_callback(
        "--no-send-credentials", [command = c] { command->send_credentials = false; },
        "The stores use their own S3 credentials");
  }
  // The operator uses the variable, which earlier releases ignore.
  void AddMemoryLimit() const {
    app->add_option("--memory-limit", c->memory_limit,
                    "Sizes this process's buffers to stay within it")
        ->envname("TIKV_CTL_MEMORY_LIMIT")
        ->capture_default_str();
  }

  void AddPromotion() const {
    AddUrl();
    AddWithoutAccess();
    AddTransfer("0");
    AddMemoryLimit();
    app->add_option("--max-pause", c->max_pause,
                    "The primary takes writes again rather than pause for longer")
        ->capture_default_str();
    app->add_flag("--cancel", c->cancel,
                  "Give up an interrupted promotion, and stay a standby; also cancels the "
                  "switchovers of other standbys");
  }

  void AddSource() const {
    AddTransfer(kDefaultBackupRate);
    AddOnly();
    app->add_option("--compression", c->compression, "Of the files")
        ->check(CLI::IsMember({"zstd", "lz4", "snappy"}))
        ->capture_default_str();
    app->add_option("--hold-gc", c->hold_gc,
                    "How long old versions are kept for the next increment")
        ->each([c = c](const std::string&) { c->hold_gc_given = true; })
        ->capture_default_str();
  }
  CLI::Option* AddWithoutAccess() const {
    return app->add_flag("--without-access-control", c->without_access,
                         "Ignore the source's grants and mode, even if that leaves its data open");
  }
  void AddRetention() const {
    app->add_option("--keep-last", c->keep_last,
                    "Keep so many requested full backups, with all that follow them")
        ->check(CLI::Range(1, 1'000'000));
    app->add_option("--keep-for", c->keep_for,
                    "Keep what is needed to go back so far, such as 30d");
  }

  CLI::App* const app;
  Common* const global;
  const std::shared_ptr<BackupCommand> c = std::make_shared<BackupCommand>();
};

void AddDelete(CLI::App* group, Common* common, absl::Status* result) {
  const BackupVerb v(group, "delete", "Remove one backup, even a damaged one or the last",
                     RunBackupDelete, common, result);
  v.AddUrl();
  v.app->add_option("--name", v.c->name, "The backup")->required();
  v.app->add_flag("--with-increments", v.c->with_increments, "Also those that build on it");
  v.app->add_flag(
      "--forget-removal", v.c->forget_removal,
      "Free the name although another run has begun to remove it; that run must be gone");
  v.app->add_flag("--dry-run", v.c->dry_run, "Only show what would be removed");
  v.AddClusterId();
  v.AddRetry("5s");
}

void AddRestore(CLI::App& app, Common* common, absl::Status* result) {
  const BackupVerb v(&app, "restore", "Fill an empty cluster, range or keyspace from backups",
                     RunRestore, common, result);
  v.AddUrl();
  v.app->get_option("url")->required(false);  // --abort needs none.
  v.AddChoice();
  v.AddOnly();
  v.AddTransfer("0");
  v.AddMemoryLimit();
  CLI::Option* once =
      v.app->add_flag("--once", v.c->once, "Succeed at once if the same restore has finished");
  CLI::Option* settings = v.app
                              ->add_flag("--settings-only", v.c->settings_only,
                                         "Only keyspaces, grants, resource groups and rules")
                              ->excludes(once);
  v.app->add_flag("--abort", v.c->abort, "Give up an unfinished restore, and let clients in")
      ->excludes(settings);
  v.app->add_flag("--keep-data", v.c->keep_data, "Leave what was restored so far")
      ->needs("--abort");
  v.app
      ->add_flag("--drop-history", v.c->drop_history,
                 "Remove it, and with it the range's older versions")
      ->needs("--abort")
      ->excludes("--keep-data");
  CLI::Option* regrant = v.app
                             ->add_flag("--regrant", v.c->regrant,
                                        "Also restore grants that may have been revoked since")
                             ->excludes(v.AddWithoutAccess());
  const auto select = [&](const char* name, std::string& value, const char* help) {
    return v.app->add_option(name, value, help)
        ->check(NotEmpty)
        ->excludes(once, settings, regrant)
        ->group("A part, into a live cluster");
  };
  CLI::Option* keyspace = select("--keyspace", v.c->keyspace, "Only this keyspace");
  select("--to-keyspace", v.c->to_keyspace, "Into this one, which is created if need be")
      ->needs(keyspace);
  CLI::Option* prefix = select("--prefix", v.c->prefix, "Only the keys that begin with this");
  select("--to-prefix", v.c->to_prefix, "Replace the prefix with this one")->needs(prefix);
  select("--start", v.c->start, "Only the keys from this one on")->excludes(prefix);
  select("--end", v.c->end, "Only the keys before this one")->excludes(prefix);
  v.app->add_flag("--hex", v.c->hex, "Prefixes and keys are in hex")->group(prefix->get_group());
}

void AddFollow(CLI::App* group, Common* common, absl::Status* result) {
  const BackupVerb v(group, "follow", "Back up every commit within seconds, until it is stopped",
                     RunBackupFollow, common, result);
  v.AddUrl();
  v.AddSource();
  v.app->add_option("--interval", v.c->interval, "How often a piece of the log is written")
      ->capture_default_str();
  v.app
      ->add_option("--keep-log", v.c->keep_log,
                   "How long the backup log is kept, unless a standby needs it for longer")
      ->capture_default_str();
  v.app->add_option("--spill-dir", v.c->spill_dir, "Where a backlog is sorted")
      ->check(NotEmpty)
      ->capture_default_str();
  v.app->add_option("--spill-limit", v.c->spill_limit, "A larger backlog is left to an increment")
      ->capture_default_str();
  v.AddMemoryLimit();
  v.app->add_flag("--stop", v.c->stop, "End the continuous backup, and release its hold on GC")
      ->excludes(v.app->get_option("url")->required(false));
  const BackupVerb status(group, "status", "Show how far the continuous backup is behind",
                          RunBackupStatus, common, result);
}

void AddStandby(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* group =
      app.add_subcommand("standby", "Keep a read-only copy of another cluster, and promote it")
          ->require_subcommand(1);
  group->footer("--pd names the standby. The other cluster runs `tikv-ctl backup follow URL`.");
  const BackupVerb follow(group, "follow",
                          "Fill an empty cluster, and apply the log until it is promoted",
                          RunStandbyFollow, common, result);
  follow.AddUrl();
  follow.AddClusterId();
  follow.AddWithoutAccess();
  follow.AddTransfer("0");
  follow.AddMemoryLimit();
  follow.app->add_flag(
      "--reload", follow.c->reload,
      "Delete all data of a replaced primary, or of a standby that cannot go on, and load it anew");
  const BackupVerb status(group, "status", "Show how far it is behind", RunStandbyStatus, common,
                          result);
  const BackupVerb switchover(
      group, "switchover", "Trade places with a running primary: lose nothing, or change nothing",
      RunStandbyPromote, common, result);
  switchover.c->planned = true;
  switchover.AddPromotion();

  const BackupVerb promote(group, "promote",
                           "The same, or take over with what the bucket has if the primary is gone",
                           RunStandbyPromote, common, result);
  promote.AddPromotion();
  promote.app
      ->add_flag("--detach", promote.c->detach,
                 "As it is, and let the primary's backups go on: for a drill, or a lost bucket")
      ->excludes("--cancel");
  promote.app
      ->add_flag("--accept-loss", promote.c->accept_loss,
                 "Do not ask the primary, and lose what its log lacks")
      ->excludes("--detach")
      ->excludes("--cancel");
}

void AddMigrate(CLI::App& app, Common* common, absl::Status* result) {
  const BackupVerb v(&app, "migrate", "Copy a running TiKV cluster into an empty one", RunMigrate,
                     common, result);
  v.app->add_option("--from", v.c->from, "PD endpoints of the source; http:// turns its TLS off")
      ->required();
  v.app->add_option("--to", v.c->to, "PD endpoints of the target")->required();
  v.app->add_option(
      "--via", v.c->url,
      "Folder or bucket that both can reach (default: the first that the target allows)");
  v.app->add_flag("--finish", v.c->finish,
                  "The writers have stopped: copy the rest and compare checksums");
  v.AddWithoutAccess();
  v.c->hold_gc = "72h";
  v.AddSource();
  CLI::Option* ca = v.app->add_option("--from-cacert", v.c->from_ca,
                                      "The source's CA certificate (default: --cacert)");
  v.app->add_option("--from-cert", v.c->from_cert, "Client certificate for the source")->needs(ca);
  v.app->add_option("--from-key", v.c->from_key, "Key of that certificate")->needs(ca);
}

}  // namespace

void AddBackup(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* group =
      app.add_subcommand("backup", "Create, list, verify and prune backups")->require_subcommand(1);
  group->footer(
      "The stores' backup.allowed-locations must include the URL.\nExamples:\n"
      "  tikv-ctl backup create s3://backups/prod --incremental\n"
      "  tikv-ctl backup list s3://backups/prod\n"
      "  tikv-ctl backup prune s3://backups/prod --keep-for 30d\n"
      "  tikv-ctl restore s3://backups/prod --time 2026-01-02T15:04:05Z");

  const BackupVerb create(group, "create", "Back the cluster up while it serves", RunBackupCreate,
                          common, result);
  create.AddUrl();
  CLI::Option* incremental =
      create.app->add_flag("--incremental", create.c->incremental,
                           "Only the changes since the latest backup, if that is possible");
  create.app
      ->add_flag("--new-chain", create.c->new_chain,
                 "A full backup for later increments, with no gap after the earlier ones")
      ->excludes(incremental);
  create.app->add_option("--name", create.c->name,
                         "Its name (default: the time); an unfinished one is resumed");
  create.app->add_flag("--once", create.c->once, "Succeed at once if that backup is complete")
      ->envname("TIKV_CTL_BACKUP_ONCE");
  create.app->add_flag("--compare", create.c->compare,
                       "Also read all data, and compare its checksum with the chain's");
  create.AddSource();
  create.AddRetention();

  const BackupVerb list(group, "list", "Show the backups and the times that they cover",
                        RunBackupList, common, result);
  list.AddUrl();
  list.AddRetry("5s");
  list.AddClusterId();

  const BackupVerb verify(group, "verify", "Read and check every file that a restore would need",
                          RunBackupVerify, common, result);
  verify.AddUrl();
  verify.AddRetry("5s");
  verify.AddChoice();
  verify.AddKey();

  const BackupVerb prune(group, "prune", "Remove old backups, but never the last good one",
                         RunBackupPrune, common, result);
  prune.AddUrl();
  prune.AddRetry("5s");
  prune.AddRetention();
  prune.app->add_flag("--dry-run", prune.c->dry_run, "Only show what would be removed");
  prune.app
      ->add_option("--forget-standby", prune.c->forget_standby,
                   "Keep nothing for the standby with this cluster id, which is gone")
      ->type_name("ID");
  prune.AddClusterId();
  prune.AddKey();

  AddDelete(group, common, result);
  AddFollow(group, common, result);
  AddRestore(app, common, result);
  AddStandby(app, common, result);
  AddMigrate(app, common, result);
}

}  // namespace tikv::client
