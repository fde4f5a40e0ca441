// The arguments of `backup`, `restore` and `migrate`.
#include <CLI/CLI.hpp>

#include "client/backup/commands.h"

namespace tikv::client {
namespace {

constexpr char kDefaultBackupRate[] = "64MiB";

// One command, and the groups of options that several share.
struct BackupVerb {
  using Action = absl::StatusOr<std::string> (*)(const Common&, const BackupCommand&);

  BackupVerb(CLI::App* parent, const char* name, const char* help, Action action, Common* common,
             absl::Status* result)
      : app(parent->add_subcommand(name, help)) {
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
                    "File with the backups' AES-256 key, as 64 hex digits");
  }
  void AddClusterId() const {
    app->add_option("--cluster-id", c->cluster_id,
                    "The cluster that was backed up, if the URL has several");
  }
  void AddChoice() const {
    // An unset shell variable must not select the latest backup.
    const auto not_empty = [](const std::string& text) {
      return text.empty() ? "it is empty" : "";
    };
    CLI::Option* name =
        app->add_option("--name", c->name, "A backup (default: the latest)")->check(not_empty);
    app->add_option("--time", c->time, "A time such as 2026-01-02T15:04:05Z, or a timestamp")
        ->check(not_empty)
        ->excludes(name);
    AddClusterId();
  }
  void AddTransfer(const char* default_rate) const {
    AddKey();
    c->rate_limit = default_rate;
    app->add_option("--rate-limit", c->rate_limit,
                    "Bytes of files per second and store; 0: no limit")
        ->capture_default_str();
    app->add_option("--retry-for", c->retry_for, "How long to retry without progress")
        ->capture_default_str();
    app->add_flag_callback(
        "--no-send-credentials", [command = c] { command->send_credentials = false; },
        "The stores use their own S3 credentials");
  }
  void AddSource() const {
    AddTransfer(kDefaultBackupRate);
    app->add_option("--only", c->only, "Only this kind of data")
        ->check(CLI::IsMember({"txn", "raw"}));
    app->add_option("--compression", c->compression, "Of the files")
        ->check(CLI::IsMember({"zstd", "lz4", "snappy"}))
        ->capture_default_str();
    app->add_option("--hold-gc", c->hold_gc,
                    "How long old versions are kept for the next increment")
        ->capture_default_str();
  }
  void AddRetention() const {
    app->add_option("--keep-last", c->keep_last, "Keep so many full backups, with their increments")
        ->check(CLI::Range(1, 1'000'000));
    app->add_option("--keep-for", c->keep_for,
                    "Keep what is needed to go back so far, such as 30d");
  }

  CLI::App* const app;
  const std::shared_ptr<BackupCommand> c = std::make_shared<BackupCommand>();
};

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
  create.AddSource();
  create.AddRetention();

  const BackupVerb list(group, "list", "Show the backups and the times that they cover",
                        RunBackupList, common, result);
  list.AddUrl();
  list.AddClusterId();

  const BackupVerb verify(group, "verify", "Read and check every file that a restore would need",
                          RunBackupVerify, common, result);
  verify.AddUrl();
  verify.AddChoice();
  verify.AddKey();

  const BackupVerb prune(group, "prune", "Remove old backups, but never the last good one",
                         RunBackupPrune, common, result);
  prune.AddUrl();
  prune.AddRetention();
  prune.app->add_flag("--dry-run", prune.c->dry_run, "Only show what would be removed");
  prune.AddClusterId();
  prune.AddKey();

  const BackupVerb restore(&app, "restore", "Fill an empty cluster from backups", RunRestore,
                           common, result);
  restore.AddUrl();
  restore.AddChoice();
  restore.AddTransfer("0");
  restore.app->add_flag("--once", restore.c->once,
                        "Succeed at once if a restore into this cluster has finished");

  AddMigrate(app, common, result);
}

}  // namespace tikv::client
