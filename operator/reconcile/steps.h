// The steps of a pass, in the order in which they are taken.  Each looks at everything anew, does
// what can be done now, and leaves the rest to later passes.
#pragma once

#include "operator/reconcile/pass.h"

namespace tikv_operator::reconcile {

// Freezes the cluster and returns false if an older CRD has erased fields of the user's spec.
bool SpecIsWhole(Pass& pass);
// Notes the spec's fields for that, where such a CRD does not reach.
void RecordFields(Pass& pass);
// Freezes the cluster if something that its pods need to start is gone or has changed.
void CheckDependencies(Pass& pass);

// The accepted spec -> PDGroup, TiKVGroups, PD's services.
void ExpandCluster(Pass& pass);

// Accepts the user's spec once it has passed all checks.  A refused spec changes nothing.
void AcceptSpec(Pass& pass);
// The checks that need no pod.
absl::Status CheckSpec(const Pass& pass, const api::TikvCluster& cluster);
// InvalidArgument if the cluster cannot change to this version.
absl::Status CheckVersion(const Pass& pass, const std::string& to);
// As PD reports it, or else as it last did; 0 if it never has.
int64_t ClusterFormatOf(const Pass& pass);
// Goes back to the previous spec if the first pod that is made from a new one fails.
void WatchRollout(Pass& pass);

// Records PD's access mode, whoever has set it.
void ObserveAccess(Pass& pass);
// What reading and changing PD's access table has to wait for; empty if nothing.
std::string WhyNoAccessTable(const Pass& pass);
// Grants, revokes and reports the TikvTenants.  Changes nothing in a paused cluster.
void RunTenants(Pass& pass);
// Releases the tenants of a cluster that is gone, and tells them so.
void AbandonTenants(const Observed& seen, Plan* plan);

// spec.stopped: ends TiDB's pods, then the stores', then PD's.
void StopPods(Pass& pass);

// Writes down what PD says: ids, states, who leads.
void LearnFromPd(Pass& pass);

// On request, has one member go on alone after PD has lost its quorum.
void RecoverPd(Pass& pass);
// On request, recovers regions that have lost their quorum, or rebuilds PD from the stores.
void Recover(Pass& pass);
// status.gcLifetime from a rebuild of PD until the user turns GC on again.
inline constexpr char kGcSuspended[] = "Suspended";
// It is to start empty, with --await-recovery.
bool AwaitsRebuild(const Pass& pass, const Member& member);

// Replaces instances whose data is gone or about to go, and takes up restored volumes.
void ReplaceLostVolumes(Pass& pass);
// A claim with another UID is not lost: it may be a restored copy, which the server finds out.
bool LostVolume(const Instance& instance);
// Has others take the place of what people want away (by annotation, at PD or by a drain), and of
// what has been down for too long.
void ReplaceLost(Pass& pass);
// Replaces an instance that shares a host or zone with too many others, if a free one exists.
void RepairColocation(Pass& pass);
// Keeps the cluster from being ready while such a repair is due, since Ready is the signal to take
// the next node away.
void AwaitColocationRepair(Pass& pass);

// Moves leaders off stores whose nodes are about to be emptied, and where people ask for it.
void KeepLeadersOff(Pass& pass);
// Disruption budgets: who empties nodes waits until a pod can be spared.
void GuardPods(Pass& pass);

// Makes and picks PD's members so that there are as many as wanted, one at a time.
void ScalePd(Pass& pass);
// An even number of members is refused.
absl::Status CheckPdReplicas(int64_t replicas);
// Makes stores, asks leaving ones to stay, or picks the one that is to go.
void ScaleStores(Pass& pass);

// Takes leaving members out of PD, then away.
void LetMembersGo(Pass& pass);
// Has PD move the data of leaving stores to others, then takes them away.
void LetStoresGo(Pass& pass);

// Gives pods and claims back the labels, and pods the owner, that an edit or a restore has taken.
void RepairMetadata(Pass& pass);
// Gives each instance its configuration, disk and pod.
void RunPods(Pass& pass);
// The pod that the instance would get now, as a precondition of what the task does next.
DryRun DryRunSuccessor(const Pass& pass, const Instance& instance);
// Gives `service` its counterpart for clients outside Kubernetes, or takes that away.  `pod` is the
// instance's, and may be null.
void EnsureExternalService(Pass& pass, const api::Json& service, const api::Pod* pod);

// Finds out which instances have another configuration than they should, and whether that takes a
// restart.
void CompareConfigs(Pass& pass);

// Restarts what runs in an old form, one at a time, PD first.
void RestartMembers(Pass& pass);
void RestartStores(Pass& pass);

// PD's settings for replicas, and where its stores stand.
void TunePd(Pass& pass);
// Keeps the operator's group of placement rules in PD equal to spec.placement.
void WriteRules(Pass& pass);

// Has running programs take configuration over, as far as they can.  Late: they may not answer.
void ChangeConfigs(Pass& pass);

// Adds a store to a group that is too full, within its spec.tikv[].autoscaling.
void AutoscaleStores(Pass& pass);
// Guards claims against pruning, and grows them to the size that is wanted.
void MaintainVolumes(Pass& pass);

// Carries out spec.bootstrap.restore, and retries until it succeeds.
void RestoreData(Pass& pass);
// Carries out spec.bootstrap.standby: follows the primary's log, and promotes on request.
void RunStandby(Pass& pass);
// Only records the standby's lag.
void ObserveStandby(Pass& pass);
// Creates the TikvBackups that are due, and calls the next two.
void ScheduleBackups(Pass& pass);
// Carries out the schedule's spec.continuous.
void RunContinuousBackup(Pass& pass, const api::TikvBackupSchedule& schedule,
                         api::ScheduleStatus* status);
// Has PD forget a log that no schedule wants any more.  One that people began themselves stays.
void EndContinuousBackup(Pass& pass);
// Two schedules would prune each other's backups, so only one counts.  Null if there is none.
const api::TikvBackupSchedule* ActiveSchedule(const Observed& seen);
// The time from its last success until two more runs are due.
absl::Duration AllowedBackupAge(const api::TikvBackupSchedule& schedule);
// The same for its full backups.
absl::Duration AllowedFullBackupAge(const api::TikvBackupSchedule& schedule);
// Runs the TikvBackups, one at a time.
void RunBackups(Pass& pass);
// Tells new TikvBackups of a paused cluster why they wait.
void PostponeBackups(Pass& pass);
// Deletes the pods of tikv-ctl that no earlier step has asked for.
void DeleteOldJobs(Pass& pass);

// Starts, replaces and removes the TiDB servers.  They are replaced after the stores.
void RunTidb(Pass& pass);
// Sets root's password, and only then lets clients in from outside.  REQUIRES: spec.tidb.
void ManageSqlAccess(Pass& pass);
// Whether spec.tidb, if there is one, can be carried out.
absl::Status CheckTidb(const Pass& pass, const api::TikvCluster& cluster);

// Carries out spec.access.  Changes nothing in a paused cluster.
void ManageAccess(Pass& pass);

// Blocks for what no step has reported, but only a person can end.  ReportStatus calls it.
void ReportWaits(Pass& pass);
// Conditions, counts, the current step.
void ReportStatus(Pass& pass);

// A TikvCluster that is being deleted: false while it has data that is not to be lost; else takes
// all of it away.
bool TearDown(Pass& pass);

// Takes the pod, the disk and the object itself away, once nobody needs them any more.
void Retire(Pass& pass, Instance* instance);

}  // namespace tikv_operator::reconcile
