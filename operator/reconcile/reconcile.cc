#include "operator/reconcile/reconcile.h"

#include <fmt/core.h>

#include "operator/reconcile/follower.h"
#include "operator/reconcile/preflight.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// The cluster is gone, whoever did it: the API server clears away what it owned, as soon as it may.
Plan LetGo(const Observed& seen) {
  Plan plan;
  const auto release = [&plan](const auto& objects) {
    for (const auto& object : objects) {
      if (!object.meta.HasFinalizer(spec::kDataFinalizer)) continue;
      plan.tasks.push_back({{Release(api::RefTo(object), object.meta)}});
    }
  };
  release(seen.pd_members);
  release(seen.stores);
  const auto explain = [&](auto object) {
    const std::string message = "there is no TikvCluster " + seen.cluster.meta.name;
    if (std::exchange(object.status.message, message) == message) return;
    plan.tasks.push_back(
        {{PutStatus{api::RefTo(object), object.meta.uid, api::ToJson(object.status)}}});
  };
  for (const api::TikvBackupSchedule& schedule : seen.schedules) explain(schedule);
  for (api::TikvBackup backup : seen.backups) {
    if (backup.status.finished()) continue;
    backup.status.phase = api::kPending;
    explain(std::move(backup));
  }
  AbandonTenants(seen, &plan);
  return plan;
}

Plan Only(Action action) { return {{Task{{std::move(action)}}}, std::nullopt}; }

// Deciding by what another cluster's PD says would take all stores for removed.
std::string WhyNotOurPd(const Observed& seen) {
  if (!seen.pd) return "";
  if (FindPdService(seen) == nullptr) return "its service does not belong to this cluster";
  const std::string& ours = seen.cluster.status.cluster_id;
  if (ours.empty() || ours == std::to_string(seen.pd->cluster_id)) return "";
  return fmt::format("it answers as cluster {}, not {}", seen.pd->cluster_id, ours);
}

using Step = void (*)(Pass&);

void RunSteps(Pass& pass, std::initializer_list<Step> steps) {
  for (const Step step : steps) {
    pass.BeginTask();
    step(pass);
  }
}

void Converge(Pass& pass) {
  if (pass.frozen) {
    // Nothing that takes a pod down, or that acts on a spec which may have lost fields.
    RunSteps(pass, {LearnFromPd, GuardPods, RepairMetadata});
  }
  if (pass.cluster.spec.stopped)
    return RunSteps(pass,
                    {StopPods, MaintainVolumes, RunBackups, ReportStoppedFollowers, DeleteOldJobs});
  // Pods would join whichever PD is behind a foreign service of that name.
  if (FindPdService(pass.seen) == nullptr) return;
  if (pass.frozen) {
    if (pass.cluster.spec.tidb) RunSteps(pass, {RunTidb});
    return RunSteps(pass, {Recover, RunPods, MaintainVolumes, RestoreData, RunStandby,
                           ScheduleBackups, RunBackups, DeleteOldJobs});
  }
  RunSteps(pass, {LearnFromPd,     RecoverPd,
                  Recover,         ReplaceLostVolumes,
                  ReplaceLost,     RepairColocation,
                  KeepLeadersOff,  GuardPods,
                  ScalePd,         ScaleStores,
                  LetMembersGo,    LetStoresGo,
                  RunPods,         CompareConfigs,
                  WatchRollout,    RestartMembers,
                  RestartStores,   TunePd,
                  WriteRules,      ChangeConfigs,
                  MaintainVolumes, RestoreData,
                  RunStandby,      ScheduleBackups,
                  RunBackups,      DeleteOldJobs,
                  RunTidb,         RepairMetadata,
                  AutoscaleStores, AwaitColocationRepair});
}

// Pods that are evicted from a paused cluster come back, from the accepted spec.
void KeepServing(Pass& pass) {
  const bool runs = !pass.cluster.spec.stopped && FindPdService(pass.seen) != nullptr &&
                    !pass.cluster.status.cluster_id.empty();
  if (runs || pass.frozen) RunSteps(pass, {GuardPods});
  if (runs) RunSteps(pass, {RunPods});
  if (runs && pass.cluster.spec.tidb) RunSteps(pass, {RunTidb});
}

}  // namespace

Plan Reconcile(const Observed& seen) {
  const api::Meta& meta = seen.cluster.meta;
  if (meta.uid.empty()) return LetGo(seen);
  if (const std::string why = WhyNotOurPd(seen); !why.empty()) {
    Observed without = seen;
    without.pd.reset();
    without.pd_error = why;
    return Reconcile(without);
  }
  const bool empty = seen.pods.empty() && seen.pd_members.empty() && seen.stores.empty();
  if (meta.being_deleted() && empty) {
    if (!meta.HasFinalizer(spec::kDataFinalizer)) return {};
    return Only(Release(api::RefTo(seen.cluster), meta));
  }
  if (!meta.being_deleted() && !meta.HasFinalizer(spec::kDataFinalizer)) {
    SetFinalizers hold = Release(api::RefTo(seen.cluster), meta);
    hold.finalizers.push_back(spec::kDataFinalizer);
    return Only(std::move(hold));
  }

  Pass pass(seen);
  ObserveAccess(pass);
  if (seen.cluster.spec.paused) {
    SpecIsWhole(pass);
    RunSteps(pass, {CheckDependencies, LearnFromPd, ObserveStandby, PostponeBackups, RunTenants,
                    ManageAccess});
    KeepServing(pass);
  } else if (!meta.being_deleted() || !TearDown(pass)) {
    const bool whole = SpecIsWhole(pass);
    CheckDependencies(pass);
    if (whole) RunSteps(pass, {RecordFields, ExpandCluster, AcceptSpec});
    RunSteps(pass, {RunTenants, Converge, ManageAccess, DeletePreflights});
  } else {
    RunSteps(pass, {RunTenants});
  }
  ReportStatus(pass);
  return pass.Finish();
}

}  // namespace tikv_operator::reconcile
