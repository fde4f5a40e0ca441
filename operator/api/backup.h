// TikvBackup and TikvBackupSchedule.
#pragma once

#include "operator/api/custom.h"
#include "operator/api/protection.h"

namespace tikv_operator::api {

// A backup to the cluster's spec.backup.
struct BackupSpec {
  std::string cluster;
  bool incremental = false;
  absl::Duration deadline = absl::Hours(24);  // From the object's creation.

  template <class F>
  void Fields(F& f) {
    f("cluster", cluster);
    f("incremental", incremental);
    f("deadline", deadline);
  }
  friend bool operator==(const BackupSpec&, const BackupSpec&) = default;
};

// What has become of it.
struct BackupStatus : JobStatus {
  std::string url;
  std::string name;  // In the storage.
  int64_t failures = 0;
  std::string type;  // This and the rest are set when it is complete.
  std::string cluster_id;
  std::string timestamp;
  std::string time;
  int64_t bytes = 0;
  std::string restorable_from;
  std::string oldest_backup;
  absl::Time completed = kNever;

  template <class F>
  void Fields(F& f) {
    JobStatus::Fields(f);
    f("url", url);
    f("name", name);
    f("failures", failures);
    f("type", type);
    f("clusterID", cluster_id);
    f("timestamp", timestamp);
    f("time", time);
    f("bytes", bytes);
    f("restorableFrom", restorable_from);
    f("oldestBackupTime", oldest_backup);
    f("completionTime", completed);
  }
  friend bool operator==(const BackupStatus&, const BackupStatus&) = default;
};

// One backup.  Deleting the object leaves its files.
using TikvBackup = Custom<kTikvBackups, BackupSpec, BackupStatus>;

// A backup stays if either rule keeps it, or if there is no rule.
struct BackupRetention {
  std::optional<int64_t> keep_last;
  std::string keep_for;  // "30d"

  template <class F>
  void Fields(F& f) {
    f("keepLast", keep_last);
    f("keepFor", keep_for);
  }
  friend bool operator==(const BackupRetention&, const BackupRetention&) = default;
};

// When backups are made.
struct ScheduleSpec {
  std::string cluster;
  std::string schedule;  // Of full backups: see NextCronTime.
  std::string time_zone;
  bool suspend = false;
  std::optional<absl::Duration> incremental_every;
  BackupRetention retention;
  absl::Duration deadline = absl::Hours(24);
  bool continuous = false;

  template <class F>
  void Fields(F& f) {
    f("cluster", cluster);
    f("schedule", schedule);
    f("timeZone", time_zone);
    f("suspend", suspend);
    f("incrementalEvery", incremental_every);
    f("continuous", continuous);
    f("retention", retention);
    f("deadline", deadline);
  }
  friend bool operator==(const ScheduleSpec&, const ScheduleSpec&) = default;
};

// What it has done.
struct ScheduleStatus {
  std::string message;
  absl::Time last_run = kNever;
  absl::Time last_full_run = kNever;
  absl::Time next_run = kNever;
  absl::Time last_success = kNever;
  absl::Time last_full_success = kNever;
  std::string restorable_from;
  std::string restorable_to;
  FollowerStatus continuous;

  template <class F>
  void Fields(F& f) {
    f("message", message);
    f("lastScheduleTime", last_run);
    f("lastFullScheduleTime", last_full_run);
    f("nextScheduleTime", next_run);
    f("lastSuccessTime", last_success);
    f("lastFullSuccessTime", last_full_success);
    f("restorableFrom", restorable_from);
    f("restorableTo", restorable_to);
    f("continuous", continuous);
  }
  friend bool operator==(const ScheduleStatus&, const ScheduleStatus&) = default;
};

// Creates TikvBackups.
using TikvBackupSchedule = Custom<kTikvBackupSchedules, ScheduleSpec, ScheduleStatus>;

}  // namespace tikv_operator::api
