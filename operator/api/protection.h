// The parts of a TikvCluster that protect its data: backups, restore, recovery and encryption.
#pragma once

#include "operator/api/fields.h"

namespace tikv_operator::api {

// Phases of backups, restores and recoveries.
constexpr char kPending[] = "Pending", kRunning[] = "Running", kComplete[] = "Complete",
               kFailed[] = "Failed";
// Those of a standby, besides kPending.
constexpr char kLoading[] = "Loading", kFollowing[] = "Following", kPromoting[] = "Promoting",
               kPromoted[] = "Promoted";

// Where backups are, and how they are reached.
struct BackupStorage {
  std::string url;
  std::string endpoint;
  std::string region;
  std::string secret_name;           // With AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  std::string service_account_name;  // For web identity; the stores get it too.
  std::string encryption_secret_name;
  std::string previous_encryption_secret_name;
  std::optional<bool> allow_plain;
  std::string rate_limit;  // Empty: tikv-ctl's default.
  RawJson pod;             // For the pods that run tikv-ctl.

  template <class F>
  void Fields(F& f) {
    f("url", url);
    f("endpoint", endpoint);
    f("region", region);
    f("secretName", secret_name);
    f("serviceAccountName", service_account_name);
    f("encryptionSecretName", encryption_secret_name);
    f("previousEncryptionSecretName", previous_encryption_secret_name);
    f("allowPlain", allow_plain);
    f("rateLimit", rate_limit);
    f("podTemplate", pod);
  }
  friend bool operator==(const BackupStorage&, const BackupStorage&) = default;
};

// Where a cluster's own backups go, and what they hold.
struct BackupTarget : BackupStorage {
  std::string only;  // "txn" or "raw"; empty: all data.

  template <class F>
  void Fields(F& f) {
    BackupStorage::Fields(f);
    f("only", only);
  }
  friend bool operator==(const BackupTarget&, const BackupTarget&) = default;
};

// What a new cluster is filled from.
struct RestoreSource : BackupStorage {
  std::string backup;  // Its name in the storage; with neither this nor `time`, the latest.
  std::string time;
  std::string cluster_id;
  std::optional<bool> without_access_control;

  template <class F>
  void Fields(F& f) {
    BackupStorage::Fields(f);
    f("backup", backup);
    f("time", time);
    f("clusterID", cluster_id);
    f("withoutAccessControl", without_access_control);
  }
  friend bool operator==(const RestoreSource&, const RestoreSource&) = default;
};

// The continuous backup that a new cluster follows until it is promoted.
struct StandbySource : BackupStorage {
  std::string cluster_id;
  bool promote = false;
  bool detach = false;  // The promotion leaves the storage and the primary's backups alone.
  std::optional<bool> without_access_control;

  template <class F>
  void Fields(F& f) {
    BackupStorage::Fields(f);
    f("clusterID", cluster_id);
    f("promote", promote);
    f("detach", detach);
    f("withoutAccessControl", without_access_control);
  }
  friend bool operator==(const StandbySource&, const StandbySource&) = default;
};

// Asks for the promotion of a standby or of a former primary.
struct PromotionRequest {
  int64_t number = 0;  // Each is carried out once, and a lower one never.
  bool accept_loss = false;
  bool detach = false;

  template <class F>
  void Fields(F& f) {
    f("number", number);
    f("acceptLoss", accept_loss);
    f("detach", detach);
  }
  friend bool operator==(const PromotionRequest&, const PromotionRequest&) = default;
};

// How a new cluster gets its data.
struct Bootstrap {
  std::optional<RestoreSource> restore;
  std::optional<StandbySource> standby;

  template <class F>
  void Fields(F& f) {
    f("restore", restore);
    f("standby", standby);
  }
  friend bool operator==(const Bootstrap&, const Bootstrap&) = default;
};

// Encryption at rest.  Each secret has the entry "key".
struct Encryption {
  std::string secret_name;
  std::string previous_secret_name;
  std::string method = "aes256-ctr";

  template <class F>
  void Fields(F& f) {
    f("secretName", secret_name);
    f("previousSecretName", previous_secret_name);
    f("method", method);
  }
  friend bool operator==(const Encryption&, const Encryption&) = default;
};

// The state of work that tikv-ctl does.
struct JobStatus {
  std::string phase;
  std::string message;
  std::string progress;  // "backing up txn: 40%, ..."

  bool finished() const { return phase == kComplete || phase == kFailed; }
  template <class F>
  void Fields(F& f) {
    f("phase", phase);
    f("message", message);
    f("progress", progress);
  }
  friend bool operator==(const JobStatus&, const JobStatus&) = default;
};

// Of spec.bootstrap.restore.
struct RestoreStatus : JobStatus {
  std::string time;  // That was restored.

  template <class F>
  void Fields(F& f) {
    JobStatus::Fields(f);
    f("time", time);
  }
  friend bool operator==(const RestoreStatus&, const RestoreStatus&) = default;
};

// Of a job that writes or applies a backup log.  Its message is its last error.
struct FollowerStatus : JobStatus {
  absl::Time time = kNever;  // Up to which it has all commits.
  std::optional<int64_t> lag_seconds;

  template <class F>
  void Fields(F& f) {
    JobStatus::Fields(f);
    f("time", time);
    f("lagSeconds", lag_seconds);
  }
  friend bool operator==(const FollowerStatus&, const FollowerStatus&) = default;
};

// Of spec.bootstrap.standby, or of a primary that has handed over.
struct StandbyStatus : FollowerStatus {
  std::optional<bool> detached;
  std::string demoted_at;            // The time of its last handover.
  std::optional<int64_t> promotion;  // Requests up to this number are used up.

  template <class F>
  void Fields(F& f) {
    FollowerStatus::Fields(f);
    f("detached", detached);
    f("demotedAt", demoted_at);
    f("promotion", promotion);
  }
  friend bool operator==(const StandbyStatus&, const StandbyStatus&) = default;
};

// On a TikvCluster: a RecoveryRequest as JSON.  Each value is carried out once.
constexpr char kRecoverAnnotation[] = "tikv.org/recover";
constexpr char kRecoverQuorum[] = "recover-quorum", kRebuildPd[] = "rebuild-pd";

// The explicit command that a recovery needs.
struct RecoveryRequest {
  std::string action;
  std::string cluster_uid;  // A copy of the manifest must not repeat it.
  std::string id;           // Tells equal requests apart.
  std::vector<std::string> lost_stores;
  bool dry_run = false;

  template <class F>
  void Fields(F& f) {
    f("action", action);
    f("clusterUID", cluster_uid);
    f("id", id);
    f("lostStores", lost_stores);
    f("dryRun", dry_run);
  }
  friend bool operator==(const RecoveryRequest&, const RecoveryRequest&) = default;
};

// Of the latest RecoveryRequest.
struct RecoveryStatus : JobStatus {
  std::string request;                // The annotation's value.
  std::vector<std::string> args;      // Of tikv-ctl.
  std::string pod;                    // Its log has the whole report.
  std::vector<std::string> founders;  // Members that start empty and wait to be rebuilt.

  template <class F>
  void Fields(F& f) {
    JobStatus::Fields(f);
    f("request", request);
    f("args", args);
    f("pod", pod);
    f("founders", founders);
  }
  friend bool operator==(const RecoveryStatus&, const RecoveryStatus&) = default;
};

}  // namespace tikv_operator::api
