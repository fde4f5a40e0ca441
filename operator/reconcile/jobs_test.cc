#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/steps.h"
#include "operator/reconcile/testing/world.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {
namespace {

// A settled cluster that stands still, except for its jobs, its backups and their statuses.
class Jobs : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world_.Settle()) << world_.Log();
    seen_ = world_.Look();
  }

  template <class T>
  void Mirror(const Action& action, std::vector<T>* objects) {
    if (const auto* a = std::get_if<Apply>(&action); a && a->object["kind"] == T::kResource.kind) {
      T& made = objects->emplace_back(T::Parse(a->object).value());
      made.meta.uid = "made-" + std::to_string(++made_);
      made.meta.created = seen_.now;
      if constexpr (std::is_same_v<T, api::Pod>) {
        args_ = a->object["spec"]["containers"][0]["args"].dump();
        pod_ = a->object.dump();
      }
    }
    if (const auto* a = std::get_if<Delete>(&action))
      std::erase_if(*objects, [a](const T& object) { return object.meta.uid == a->uid; });
  }
  template <class T>
  static void MirrorStatus(const Action& action, T* object) {
    const auto* put = std::get_if<PutStatus>(&action);
    if (put && put->uid == object->meta.uid)
      object->status = api::FromJson<decltype(object->status)>(put->status, "").value();
  }
  void After(absl::Duration time) {
    seen_.now += time;
    for (int pass = 0; pass < 5; ++pass) {
      for (const Action& action : ActionsOf(seen_)) {
        done_ += Describe(action) + "\n";
        Mirror(action, &seen_.pods);
        Mirror(action, &seen_.backups);
        MirrorStatus(action, &seen_.cluster);
        for (auto& backup : seen_.backups) MirrorStatus(action, &backup);
        for (auto& schedule : seen_.schedules) MirrorStatus(action, &schedule);
      }
      ASSERT_LE(Running().size(), max_running_);
    }
  }
  std::vector<api::Pod*> Running() {
    std::vector<api::Pod*> pods;
    for (api::Pod& pod : seen_.pods) {
      if (pod.meta.Label(api::kComponentLabel) == api::kCtl && !pod.ended()) pods.push_back(&pod);
    }
    return pods;
  }
  void End(int code, const std::string& log = "backing up: 0%\n{\n  \"time\": \"noon\"\n}\n") {
    api::Pod* pod = Running().at(0);
    pod->exit_code = code;
    pod->phase = code == 0 ? "Succeeded" : "Failed";
    seen_.logs[pod->meta.uid] = log;
    After(absl::Seconds(1));
  }
  api::ScheduleSpec& Schedule(const std::string& name, const std::string& cron) {
    seen_.schedules.push_back(
        {.meta = {.name = name, .uid = name, .created = seen_.now}, .spec = {"basic", cron}});
    return seen_.schedules.back().spec;
  }
  std::string Shown(const std::string& type) const {
    const api::Condition* condition = api::FindCondition(seen_.cluster.status.conditions, type);
    return condition->status + ": " + condition->message;
  }
  std::string WhyBlocked() const {
    return api::FindCondition(seen_.cluster.status.conditions, "Blocked")->reason;
  }
  std::string Request(const api::RecoveryRequest& request) {
    seen_.cluster.meta.annotations[api::kRecoverAnnotation] = api::ToJson(request).dump();
    After(absl::Seconds(1));
    return seen_.cluster.status.recovery.phase + ": " + seen_.cluster.status.recovery.message;
  }

  World world_{
      R"({"version": "1", "pd": {"replicas": 1}, "backup": {"url": "s3://bucket"}, "encryption": {"secretName": "old"}})"};
  Observed seen_;
  std::string args_;  // Of the latest pod.
  std::string pod_;
  std::string done_;  // All actions.
  size_t max_running_ = 1;
  int made_ = 0;
};

TEST_F(Jobs, MissedRunsMakeOneAndNeverOverlap) {
  Schedule("hourly", "0 * * * *");
  After(absl::Seconds(1));
  After(absl::Hours(10));
  EXPECT_EQ(seen_.backups.size(), 1u);
  End(0);
  End(0);
  EXPECT_EQ(seen_.backups.size(), 2u);
  EXPECT_TRUE(Running().empty());
  EXPECT_EQ(seen_.schedules[0].status.last_success, seen_.now);
  EXPECT_EQ(seen_.schedules[0].status.restorable_to, "noon");
}

TEST_F(Jobs, IncrementsFollowTheFullBackup) {
  api::ScheduleSpec& schedule = Schedule("yearly", "0 0 1 7 *");
  schedule.incremental_every = absl::Minutes(5);
  schedule.retention.keep_for = "7d";
  After(absl::Seconds(1));
  EXPECT_THAT(args_, testing::ContainsRegex("--new-chain.*--keep-for=7d"));
  Schedule("second", "* * * * *");
  for (int i = 0; i < 15; ++i) {
    End(0);
    After(absl::Minutes(5));
    EXPECT_THAT(args_, testing::HasSubstr("--incremental"));
  }
  EXPECT_EQ(seen_.backups.size(), 11u);
  EXPECT_EQ(AllowedBackupAge(seen_.schedules[0]), absl::Minutes(10));
  EXPECT_THAT(seen_.schedules[1].status.message, testing::HasSubstr("follows one schedule"));
}

TEST_F(Jobs, ABackupThatCannotStartIsPending) {
  seen_.cluster.spec.paused = true;
  seen_.backups.push_back({.meta = {.name = "now", .uid = "now", .created = seen_.now}});
  After(absl::Seconds(1));
  EXPECT_EQ(seen_.backups[0].status.message, "waiting for the cluster to be resumed");
  seen_.cluster.spec.paused = false;
  After(absl::Seconds(1));
  Running().at(0)->trouble = "no such secret";
  After(absl::Seconds(1));
  EXPECT_EQ(seen_.backups[0].status.phase, api::kPending);
  EXPECT_EQ(Shown("Blocked"), "True: now: no such secret");
  End(0);
  EXPECT_EQ(Shown("Blocked"), "False: ");
}

TEST_F(Jobs, AFailedBackupIsTriedAgain) {
  Schedule("yearly", "0 0 1 7 *");
  for (int attempt = 0; attempt < 3; ++attempt) {
    After(absl::Minutes(1));
    End(1, "tikv-ctl: access denied\xff\n");
    EXPECT_TRUE(Running().empty());
  }
  EXPECT_EQ(seen_.backups[0].status.phase, api::kFailed);
  EXPECT_THAT(seen_.schedules[0].status.message, testing::EndsWith("access denied?"));
  After(absl::Hours(1));
  EXPECT_EQ(Running().size(), 1u);
  After(absl::Hours(24));
  EXPECT_THAT(seen_.backups.at(1).status.message,
              testing::StartsWith("its deadline has passed; it has not started"));
  EXPECT_TRUE(Running().empty());
}

TEST_F(Jobs, IncrementsDoNotHideAFailedFullBackup) {
  Schedule("yearly", "0 0 1 7 *").incremental_every = absl::Minutes(4);
  const api::ScheduleStatus& status = seen_.schedules[0].status;
  for (int attempt = 0; attempt < 3; ++attempt) {
    After(absl::Minutes(1));
    End(1, "tikv-ctl: raw keys\n");
  }
  for (int i = 0; i < 12; ++i) {
    After(absl::Minutes(4));
    End(0);
  }
  EXPECT_EQ(status.last_success, seen_.now);
  EXPECT_EQ(status.last_full_success, api::kNever);
  After(absl::Hours(1));
  EXPECT_THAT(status.message, testing::EndsWith("raw keys"));
  End(0);
  EXPECT_EQ(status.last_full_success, seen_.now);
  EXPECT_EQ(status.message, "");
}

TEST_F(Jobs, BackupFlagsFollowTheSpecAndTheImage) {
  world_.EditSpec(R"({"version": "0.2.0", "backup": {"only": "txn", "allowPlain": true,
      "previousEncryptionSecretName": "first"}})");
  SetUp();
  Schedule("daily", "@daily");
  After(absl::Seconds(1));
  EXPECT_THAT(args_,
              testing::ContainsRegex("--only=txn.*--previous-encryption-key.*--allow-plain"));
  EXPECT_THAT(pod_, testing::HasSubstr(R"("secretName":"first")"));
  EXPECT_THAT(pod_, testing::HasSubstr("TIKV_CTL_BACKUP_ONCE"));
  EXPECT_THAT(pod_, testing::HasSubstr("TIKV_CTL_CONNECT_TIMEOUT"));
  for (const auto& [image, is_new] : {std::pair("pd:0.1.0", false),
                                      {"host:5000/pd", false},
                                      {"host:5000/pd:v0.10.0@sha256:ab", true}}) {
    seen_.cluster.spec.pd.instance.image = image;
    EXPECT_EQ(spec::CtlIsAtLeast(seen_.cluster, {0, 2, 0}), is_new) << image;
  }
}

TEST_F(Jobs, ARestoreShowsItsWarnings) {
  seen_.cluster.spec.bootstrap.restore.emplace().url = "s3://bucket";
  After(absl::Seconds(1));
  End(0, "{\n  \"warning\": \"a rule was not restored\"\n}\n");
  EXPECT_EQ(seen_.cluster.status.restore.message, "a rule was not restored");
}

TEST_F(Jobs, ARestoreOnKeptVolumesSaysSo) {
  seen_.cluster.spec.bootstrap.restore.emplace().url = "s3://bucket";
  seen_.cluster.meta.created = seen_.now;
  After(absl::Seconds(1));
  End(1, "tikv-ctl: the cluster has data from another restore\n");
  EXPECT_THAT(Shown("Blocked"), testing::ContainsRegex(seen_.claims.at(0).meta.name +
                                                       ".*another name.*without spec.bootstrap"));
  After(absl::Minutes(1));
  End(0, "{\n  \"warning\": \"no rules\", \"already_restored\": true\n}\n");
  EXPECT_EQ(Shown("Ready"), "True: ");
  EXPECT_THAT(seen_.cluster.status.restore.message,
              testing::ContainsRegex("nothing was restored.*no rules"));
}

TEST_F(Jobs, ARestoreNeverFallsBackToAnEmptyCluster) {
  seen_.cluster.spec.bootstrap.restore.emplace().url = "s3://bucket";
  Schedule("hourly", "0 * * * *").suspend = true;
  After(absl::Seconds(1));
  seen_.schedules[0].spec.suspend = false;
  End(1, "tikv-ctl: no backup\n");
  EXPECT_EQ(Shown("Ready"), "False: tikv-ctl: no backup");
  EXPECT_EQ(WhyBlocked(), "RestoreFailed");
  EXPECT_EQ(seen_.backups.at(0).status.message, "waiting for the cluster to be restored");
  seen_.cluster.spec.bootstrap = {};
  After(absl::Minutes(1));
  EXPECT_THAT(Shown("Blocked"), testing::HasSubstr("cannot be removed"));
  EXPECT_THAT(Shown("Available"), testing::StartsWith("False"));
  End(0);
  EXPECT_EQ(Shown("Ready"), "True: ");
}

class ContinuousBackup : public Jobs {
 protected:
  void Begin() {
    Schedule("yearly", "0 0 1 7 *").continuous = true;
    After(absl::Seconds(1));
    EXPECT_EQ(status().progress, "waiting for the first backup");
    EXPECT_THAT(args_, testing::HasSubstr("--new-chain"));
    End(0);
    Running().at(0)->runs = true;
    Advance(2);
  }
  // One second on.
  void Advance(double lag) {
    seen_.pd.value().backup_log = {seen_.now - absl::Seconds(lag), lag};
    After(absl::Seconds(1));
  }
  const api::FollowerStatus& status() { return seen_.schedules.at(0).status.continuous; }
};

TEST_F(ContinuousBackup, ShowsItsLagWithFewWrites) {
  Begin();
  EXPECT_EQ(args_, R"(["backup","follow","s3://bucket"])");
  EXPECT_THAT(pod_, testing::ContainsRegex("512Mi.*/tmp.*emptyDir"));
  EXPECT_EQ(status().phase, api::kRunning);
  done_.clear();
  for (int i = 0; i < 25; ++i) {
    seen_.logs[Running().at(0)->meta.uid] = "line " + std::to_string(i);
    Advance(1 + i % 4);
  }
  EXPECT_THAT(done_, testing::Not(testing::HasSubstr("TikvBackupSchedule")));
  EXPECT_EQ(status().lag_seconds, 2);
  Advance(45);
  EXPECT_EQ(status().lag_seconds, 45);
  EXPECT_EQ(status().progress, "line 24");
}

TEST_F(ContinuousBackup, RunsBesideBackupsAndWithoutPd) {
  Begin();
  max_running_ = 2;
  seen_.backups.push_back({.meta = {.name = "now", .uid = "now", .created = seen_.now}});
  After(absl::Seconds(1));
  seen_.pd.reset();
  After(absl::Seconds(1));
  EXPECT_EQ(Running().size(), 2u);
}

TEST_F(ContinuousBackup, ShowsAnErrorUntilItRunsAgain) {
  Begin();
  End(1, "tikv-ctl: a standby was promoted\n");
  EXPECT_TRUE(Running().empty());
  After(absl::Seconds(15));
  EXPECT_THAT(seen_.schedules[0].status.message, testing::EndsWith("was promoted"));
  EXPECT_EQ(Shown("Blocked"), "True: tikv-ctl: a standby was promoted");
  EXPECT_EQ(Shown("Ready"), "True: ");
  Running().at(0)->runs = true;
  Advance(2);
  EXPECT_EQ(Shown("Blocked"), "False: ");
}

TEST_F(ContinuousBackup, GetsANewPodForNewSettingsOrALostNode) {
  Begin();
  seen_.cluster.spec.backup.value().only = "txn";
  After(absl::Seconds(1));
  EXPECT_THAT(args_, testing::ContainsRegex("follow.*--only=txn"));
  const std::string uid = Running().at(0)->meta.uid;
  Running().at(0)->node = "lost";
  seen_.nodes.push_back({.meta = {.name = "lost"}});
  After(absl::Minutes(1));
  EXPECT_NE(Running().at(0)->meta.uid, uid);
  seen_.cluster.spec.version = "2";
  seen_.cluster.meta.annotations[kSkipPreflightAnnotation] = "true";
  After(absl::Seconds(1));
  EXPECT_THAT(pod_, testing::ContainsRegex("follow.*pd-server:2"));
  EXPECT_THAT(done_, testing::Not(testing::HasSubstr("EndBackupLog")));
}

TEST_F(ContinuousBackup, OutlastsASuspensionAndAStop) {
  Begin();
  seen_.schedules[0].spec.suspend = true;
  Advance(2);
  EXPECT_EQ(status().phase, api::kRunning);
  seen_.cluster.spec.stopped = true;
  Advance(2);
  EXPECT_EQ(status().phase, api::kPending);
  EXPECT_EQ(status().lag_seconds, std::nullopt);
  EXPECT_THAT(done_, testing::Not(testing::HasSubstr("EndBackupLog")));
}

TEST_F(ContinuousBackup, EndsOnlyItsOwnLog) {
  Advance(2);
  Begin();
  EXPECT_THAT(done_, testing::Not(testing::HasSubstr("EndBackupLog")));
  seen_.schedules.clear();
  After(absl::Seconds(1));
  EXPECT_TRUE(Running().empty());
  EXPECT_THAT(done_, testing::HasSubstr("EndBackupLog"));
  EXPECT_LT(done_.find("Delete Pod default/basic-log-"), done_.find("EndBackupLog"));
  EXPECT_EQ(seen_.cluster.status.continuous_backup, "yearly");
  seen_.pd.value().backup_log.reset();
  After(absl::Seconds(1));
  EXPECT_EQ(seen_.cluster.status.continuous_backup, "");
}

constexpr char kTakenOver[] = "{\n  \"following\": false\n}\n";

class Standby : public Jobs {
 protected:
  void SetUp() override {
    Jobs::SetUp();
    seen_.cluster.spec.bootstrap.standby.emplace().url = "s3://bucket";
    After(absl::Seconds(1));
    Running().at(0)->runs = true;
    Report({});
  }
  void Report(const pdapi::LogPosition& position) {
    seen_.pd.value().standby = position;
    After(absl::Seconds(1));
  }
  api::StandbySource& source() { return seen_.cluster.spec.bootstrap.standby.value(); }
  const api::StandbyStatus& status() { return seen_.cluster.status.standby; }
};

TEST_F(Standby, IsReadyWhileItCanBeRead) {
  EXPECT_EQ(args_, R"(["--output=json","standby","follow","s3://bucket"])");
  EXPECT_EQ(status().phase, api::kLoading);
  EXPECT_THAT(Shown("Ready"), testing::StartsWith("False"));
  Report({seen_.now, 4, true});
  EXPECT_EQ(status().phase, api::kFollowing);
  EXPECT_EQ(status().lag_seconds, 4);
  End(1, "tikv-ctl: wrong key\n");
  EXPECT_EQ(Shown("Blocked"), "True: tikv-ctl: wrong key");
  EXPECT_EQ(Shown("Ready"), "True: ");
  Report({seen_.now, 4, false});
  EXPECT_THAT(Shown("Ready"), testing::StartsWith("False"));
  EXPECT_THAT(Shown("Available"), testing::StartsWith("False"));
  seen_.cluster.spec.bootstrap = {};
  After(absl::Seconds(1));
  EXPECT_THAT(Shown("Blocked"), testing::HasSubstr("cannot be removed"));
}

TEST_F(Standby, BackupsAndTidbWaitForThePromotion) {
  max_running_ = 2;  // The log goes on at once, beside the first backup.
  Schedule("hourly", "0 * * * *").continuous = true;
  seen_.cluster.spec.tidb.emplace().image = "tidb:8";
  Report({seen_.now, 4, true});
  EXPECT_EQ(Shown("Ready"), "True: ");
  EXPECT_TRUE(seen_.backups.empty());
  EXPECT_THAT(done_, testing::Not(testing::HasSubstr("basic-tidb")));
  source().promote = true;
  After(absl::Seconds(1));
  End(0, "{\n  \"time\": \"1970-01-01T00:00:09.5Z\"\n}\n");
  EXPECT_EQ(status().time, absl::FromUnixSeconds(9));
  EXPECT_EQ(seen_.backups.size(), 1u);
  EXPECT_THAT(done_, testing::HasSubstr("basic-tidb"));
}

TEST_F(Standby, APromotionWaitsOnlyForTheFirstBackup) {
  source().promote = true;
  seen_.cluster.spec.pd.replicas = 2;  // Refused.
  After(absl::Seconds(1));
  EXPECT_EQ(status().phase, api::kLoading);
  Report({seen_.now, 4, false});
  EXPECT_EQ(args_, R"(["--output=json","standby","promote","s3://bucket"])");
}

TEST_F(Standby, TheOldManifestDoesNotUndoAPromotion) {
  source().promote = source().detach = true;
  Report({seen_.now, 4, true});
  source().promote = source().detach = false;
  End(1, "tikv-ctl: no leader\n");
  After(absl::Seconds(15));
  EXPECT_EQ(Shown("Ready"), "False: tikv-ctl: no leader");
  EXPECT_EQ(WhyBlocked(), "PromotionFailed");
  EXPECT_THAT(args_, testing::HasSubstr(R"("promote","--detach")"));
  End(0);
  After(absl::Hours(1));
  EXPECT_EQ(status().phase, api::kPromoted);
  EXPECT_TRUE(Running().empty());
  EXPECT_EQ(Shown("Ready"), "True: ");
}

TEST_F(Standby, NoticesAPromotionByHandOnceItIsComplete) {
  Report({seen_.now, 4, true});
  End(0, kTakenOver);
  EXPECT_EQ(status().phase, api::kPending);
  seen_.pd.value().standby.reset();
  After(absl::Seconds(1));
  End(0);
  EXPECT_EQ(status().phase, api::kPromoted);
}

TEST_F(Standby, NeitherASignalNorKeptVolumesPromoteIt) {
  seen_.pd.value().standby.reset();
  End(0, "");
  After(absl::Seconds(15));
  EXPECT_THAT(args_, testing::HasSubstr("follow"));
  End(0, kTakenOver);
  After(absl::Minutes(1));
  EXPECT_THAT(Shown("Ready"), testing::StartsWith("False: its volumes are those of a promoted"));
  source().promote = true;
  After(absl::Seconds(1));
  End(0);
  EXPECT_EQ(Shown("Ready"), "True: ");
}

TEST_F(Standby, AnAbortEndsADetachedPromotionWithAWarning) {
  source().promote = source().detach = true;
  Report({seen_.now, 4, true});
  seen_.pd.value().standby.reset();
  End(1, "tikv-ctl: in any words\n{\n  \"reason\": \"NOT_A_STANDBY\"\n}\n");
  EXPECT_EQ(status().phase, api::kPromoted);
  EXPECT_THAT(status().message, testing::HasSubstr("may be incomplete"));
}

TEST_F(Standby, AFormerPrimaryFollowsUntilANewNumberPromotesIt) {
  source().promote = true;
  seen_.cluster.spec.promotion = {.number = 1};
  Report({seen_.now, 4, true});
  End(0);
  Report({seen_.now, 4, true, false, "noon"});
  After(absl::Minutes(1));
  EXPECT_THAT(args_, testing::HasSubstr("follow"));
  EXPECT_TRUE(api::IsDemoted(seen_.cluster));
  seen_.cluster.spec.promotion = {.number = 2};
  After(absl::Seconds(1));
  EXPECT_THAT(args_, testing::HasSubstr("promote"));
  End(0);
  After(absl::Seconds(1));  // PD's answer may be from before the promotion.
  EXPECT_EQ(status().phase, api::kPromoted);
}

TEST_F(Standby, ARefusedSwitchoverIsRetriedSlowlyAndCanBeWithdrawn) {
  seen_.cluster.spec.promotion = {.number = 1};
  Report({seen_.now, 4, true, false});
  End(1, "tikv-ctl: the primary has not handed over\n");
  After(absl::Minutes(5));
  EXPECT_EQ(WhyBlocked(), "PromotionFailed");
  EXPECT_THAT(args_, testing::HasSubstr("follow"));
  After(absl::Minutes(5));
  EXPECT_THAT(args_, testing::HasSubstr("promote"));
  End(1, "tikv-ctl: the primary has not handed over\n");
  seen_.cluster.spec.promotion.reset();
  After(absl::Hours(1));
  EXPECT_NE(status().phase, api::kPromoting);
  EXPECT_THAT(args_, testing::HasSubstr("follow"));
}

TEST_F(Jobs, ARecoveryRunsOnceAndOnlyForWhatIsLost) {
  const std::string uid = seen_.cluster.meta.uid;
  EXPECT_THAT(Request({api::kRebuildPd, "copied"}), testing::HasSubstr("for another cluster"));
  EXPECT_EQ(Request({api::kRebuildPd, uid}), "Failed: PD is serving");
  EXPECT_THAT(Request({api::kRecoverQuorum, uid, "1", {"basic-tikv-2"}}),
              testing::HasSubstr("is not lost"));
  seen_.pods.back().ready = false;
  EXPECT_EQ(Request({api::kRecoverQuorum, uid, "2", {"basic-tikv-2"}}), "Running: ");
  Running().at(0)->trouble = "no such image";
  After(absl::Seconds(1));
  EXPECT_EQ(WhyBlocked(), "RecoveryCannotStart");
  Running().at(0)->trouble.clear();
  Running().at(0)->runs = true;
  seen_.pd.reset();
  EXPECT_EQ(Request({api::kRebuildPd, uid}), "Running: ");
  End(0);
  EXPECT_THAT(seen_.cluster.status.recovery.message, testing::HasSubstr("may still have its data"));
  EXPECT_TRUE(Running().empty());
}

TEST_F(Jobs, GcStaysOffAfterARebuildUntilTheUserTurnsItOn) {
  api::TikvCluster& cluster = seen_.cluster;
  const auto rebuilt = std::exchange(seen_.pd, std::nullopt);
  cluster.spec.gc.lifetime = absl::Hours(1);
  cluster.status.recovery.request = R"({"action": "rebuild-pd"})";
  cluster.status.recovery.phase = api::kRunning;
  cluster.status.recovery.args = {"recover-pd"};
  for (const auto& member : seen_.pd_members)
    cluster.status.recovery.founders.push_back(member.meta.name);
  After(absl::Seconds(1));
  seen_.pd = rebuilt;
  End(0);
  After(absl::Hours(1));
  EXPECT_EQ(cluster.status.gc_lifetime, "Suspended");
  seen_.pd.value().gc_lifetime = absl::Hours(2);
  After(absl::Seconds(1));
  EXPECT_EQ(cluster.status.gc_lifetime, "1h");
}

TEST_F(Jobs, ALostQuorumIsDiagnosedOnceItOutlastsARestart) {
  auto& pd = seen_.pd.value();
  pd.health.value().without_quorum = 5;
  for (size_t i = 1; i <= 2; ++i) {
    pd.stores[pd.stores.size() - i].state = "Disconnected";
    seen_.pods[seen_.pods.size() - i].ready = false;
  }
  After(absl::Seconds(1));
  After(absl::Minutes(4));
  EXPECT_THAT(Shown("Blocked"), testing::Not(testing::HasSubstr("recover-quorum")));
  After(absl::Minutes(2));
  EXPECT_THAT(
      Shown("Blocked"),
      testing::HasSubstr("kubectl tikv recover-quorum basic-tikv-1 basic-tikv-2 --dry-run"));
  EXPECT_TRUE(Running().empty());
}

TEST_F(Jobs, AStoreThatWasRemovedByForceKeepsItsClaim) {
  for (pdapi::Store& store : seen_.pd.value().stores) store.state = "Tombstone";
  seen_.pods.resize(1);
  for (const Action& action : ActionsOf(seen_)) {
    EXPECT_THAT(Describe(action),
                testing::Not(testing::StartsWith("Delete PersistentVolumeClaim")));
  }
}

TEST_F(Jobs, ARollbackKeepsNewKeys) {
  world_.EditSpec(R"({"encryption": {"secretName": "new", "previousSecretName": "old"},
      "backup": {"encryptionSecretName": "key", "serviceAccountName": "typo"}, "tikv": [{"image": "crashing"}]})");
  ASSERT_TRUE(world_.Settle()) << world_.Log();
  EXPECT_EQ(world_.Condition("Blocked"), "True: ChangeRolledBack");
  const api::ClusterSpec accepted = api::WithAcceptedSpec(world_.Look().cluster).spec;
  EXPECT_EQ(accepted.encryption.value().secret_name, "new");
  EXPECT_EQ(accepted.backup.value().encryption_secret_name, "key");
  EXPECT_EQ(accepted.backup.value().service_account_name, "");
  const std::string pod = world_.Find("Pod", "basic-pd-0")->dump();
  EXPECT_THAT(pod, testing::HasSubstr(R"("optional":true,"secretName":"old")"));
  EXPECT_THAT(pod, testing::HasSubstr("--require-encryption"));
}

std::string AppliedObjects(const Observed& seen) {
  std::string applied;
  for (const Action& action : ActionsOf(seen)) {
    if (const auto* apply = std::get_if<Apply>(&action)) applied += apply->object.dump();
  }
  return applied;
}

TEST_F(Jobs, ARotationDoesNotBeginWithoutTheOldKey) {
  seen_.cluster.spec.encryption = api::Encryption{"new", "old"};
  EXPECT_THAT(AppliedObjects(seen_),
              testing::HasSubstr(R"("name":"previous-master-key","secret":{"secretName":"old"})"));
}

TEST_F(Jobs, ChangesAfterARotationDoNotNeedTheOldKey) {
  world_.EditSpec(R"({"encryption": {"secretName": "new", "previousSecretName": "old"}})");
  ASSERT_TRUE(world_.Settle()) << world_.Log();
  world_.EditSpec(R"({"tikv": [{"image": "other"}]})");
  EXPECT_THAT(AppliedObjects(world_.Look()),
              testing::HasSubstr(R"("optional":true,"secretName":"old")"));
}

TEST(Encryption, ARollbackPutsNoOlderImageOnEncryptedVolumes) {
  World world(R"({"version": "1", "pd": {"replicas": 1}})");
  ASSERT_TRUE(world.Settle()) << world.Log();
  world.EditSpec(
      R"({"version": "2", "encryption": {"secretName": "key"}, "tikv": [{"image": "crashing"}]})");
  world.Run(300);
  EXPECT_EQ(world.Condition("Blocked"), "True: ChangeFailed") << world.Log();
  EXPECT_THAT(world.Find("Pod", "basic-pd-0")->dump(), testing::HasSubstr("pd-server:2"));
  world.EditSpec(R"({"tikv": [{}]})");
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.Condition("Ready").substr(0, 4), "True");
}

}  // namespace
}  // namespace tikv_operator::reconcile
