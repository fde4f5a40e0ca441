#include "operator/node/cluster_metrics.h"

#include <algorithm>
#include <map>

#include "operator/reconcile/steps.h"

namespace tikv_operator::node {
namespace {

using tikv::metrics::Labels;

template <class T>
std::map<std::string, int> CountStates(const std::vector<T>& instances) {
  std::map<std::string, int> states;
  for (const T& instance : instances) ++states[instance.status.state];
  return states;
}

// Whether the schedule's last finished backup has failed, or its last finished full one.
bool BackupsFail(const reconcile::Observed& seen, const api::TikvBackupSchedule& schedule) {
  return std::ranges::any_of(seen.backups, [&](const api::TikvBackup& backup) {
    const absl::Time success =
        backup.spec.incremental ? schedule.status.last_success : schedule.status.last_full_success;
    return backup.meta.owner && backup.meta.owner->uid == schedule.meta.uid &&
           backup.status.phase == api::kFailed && backup.status.completed > success;
  });
}

void AddScheduleSamples(const reconcile::Observed& seen, const api::TikvBackupSchedule& schedule,
                        const Labels& labels, tikv::metrics::Samples* samples) {
  const auto age = [&](absl::Time success) {
    return absl::ToDoubleSeconds(seen.now - std::max(success, schedule.meta.created));
  };
  samples->AddGauge("tikv_cluster_backup_age_seconds",
                    "Time since a schedule's last successful backup, or since its creation.",
                    labels, age(schedule.status.last_success));
  samples->AddGauge("tikv_cluster_full_backup_age_seconds",
                    "Time since a schedule's last successful full backup, or since its creation.",
                    labels, age(schedule.status.last_full_success));
  if (schedule.spec.suspend || seen.cluster.spec.stopped || api::IsStandby(seen.cluster)) return;
  samples->AddGauge("tikv_cluster_backup_failing",
                    "1 if a schedule's last backup, or its last full backup, has failed.", labels,
                    BackupsFail(seen, schedule) ? 1 : 0);
  samples->AddGauge("tikv_cluster_backup_allowed_age_seconds",
                    "The age at which the second run after that backup is due.", labels,
                    absl::ToDoubleSeconds(reconcile::AllowedBackupAge(schedule)));
  samples->AddGauge("tikv_cluster_full_backup_allowed_age_seconds",
                    "The age at which the second full backup after that one is due.", labels,
                    absl::ToDoubleSeconds(reconcile::AllowedFullBackupAge(schedule)));
}

}  // namespace

void AddClusterSamples(const reconcile::Observed& seen, tikv::metrics::Samples* samples) {
  const api::TikvCluster& cluster = seen.cluster;
  const auto with = [&](Labels more) {
    more.insert(more.begin(), {{"namespace", cluster.meta.ns},
                               {"cluster", cluster.meta.name},
                               {"tidb_cluster", cluster.meta.ns + "-" + cluster.meta.name}});
    return more;
  };
  for (const api::TikvBackupSchedule& schedule : seen.schedules) {
    AddScheduleSamples(seen, schedule, with({{"schedule", schedule.meta.name}}), samples);
  }
  if (cluster.meta.uid.empty()) return;
  for (const api::Condition& condition : cluster.status.conditions) {
    samples->AddGauge("tikv_cluster_condition", "1 when the condition holds.",
                      with({{"type", condition.type}}), condition.status == "True" ? 1 : 0);
  }
  for (const auto& [state, count] : CountStates(seen.stores)) {
    samples->AddGauge("tikv_cluster_stores", "Stores by state.", with({{"state", state}}), count);
  }
  for (const auto& [state, count] : CountStates(seen.pd_members)) {
    samples->AddGauge("tikv_cluster_pd_members", "PD members by state.", with({{"state", state}}),
                      count);
  }
  if (const auto& step = cluster.status.current_step) {
    samples->AddGauge("tikv_cluster_step_seconds", "Running time of the current step.",
                      with({{"step", step->name}, {"target", step->target}}),
                      absl::ToDoubleSeconds(seen.now - step->since));
  }
  for (const api::TikvStore& store : seen.stores) {
    if (!store.status.removal) continue;
    samples->AddGauge("tikv_cluster_store_removed_ratio",
                      "Share of a leaving store's data that has moved to other stores.",
                      with({{"store", store.meta.name}}),
                      static_cast<double>(store.status.removal->percent) / 100);
  }
}

}  // namespace tikv_operator::node
