#include <absl/strings/str_join.h>

#include "lib/base/status.h"
#include "operator/reconcile/jobs.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {
namespace {

constexpr absl::Duration kReportKept = absl::Hours(24);

bool IsAmong(const std::vector<std::string>& names, const Instance& instance) {
  return std::ranges::count(names, instance.meta.name) > 0;
}

// Without an action if `text` is malformed.
api::RecoveryRequest ParseRequest(const std::string& text) {
  return api::FromJson<api::RecoveryRequest>(api::Json::parse(text, nullptr, false), "")
      .value_or(api::RecoveryRequest());
}

absl::StatusOr<std::set<std::string>> LostIds(const Pass& pass,
                                              const api::RecoveryRequest& request) {
  std::set<std::string> ids;
  for (const std::string& name : request.lost_stores) {
    const Store* store = FindByName(pass.stores, name);
    if (store == nullptr || store->id.empty())
      return tikv::NotFound("the cluster has no store {} that held data", name);
    if (store->ready()) return tikv::FailedPrecondition("{} is not lost: its pod is ready", name);
    ids.insert(store->id);
  }
  return ids;
}

absl::Status PlanQuorumRecovery(const Pass& pass, const api::RecoveryRequest& request,
                                api::RecoveryStatus* status) {
  ASSIGN_OR_RETURN(const std::set<std::string> lost, LostIds(pass, request));
  if (lost.empty()) return tikv::InvalidArgument("no store is named");
  if (!pass.seen.pd) return tikv::FailedPrecondition("PD does not answer: {}", pass.seen.pd_error);
  status->args = {"recover-quorum", "--lost=" + absl::StrJoin(lost, ","),
                  request.dry_run ? "--dry-run" : "--yes"};
  return absl::OkStatus();
}

// The members keep their names, by which clients know them.
absl::StatusOr<std::vector<std::string>> ChooseFounders(const Pass& pass) {
  if (pass.seen.pd) return tikv::FailedPrecondition("PD is serving");
  std::vector<std::string> founders;
  for (const Member& member : pass.members) {
    if (member.spec.offline_reason == api::kSuperseded) continue;
    if (!member.id.empty() && !LostVolume(member)) {
      return tikv::FailedPrecondition(
          "{0} may still have its data: run `kubectl tikv recover-pd {0}` or, if the volume is "
          "gone, delete its claim and its pod (with --force on a lost node)",
          member.meta.name);
    }
    if (!member.meta.being_deleted() && (!member.id.empty() || AwaitsRebuild(pass, member)))
      founders.push_back(member.meta.name);
  }
  if (founders.empty())
    return tikv::FailedPrecondition("this TikvCluster has never had a PD to rebuild");
  return founders;
}

absl::Status PlanRebuild(const Pass& pass, const api::RecoveryRequest& request,
                         api::RecoveryStatus* status) {
  if (request.dry_run) return tikv::InvalidArgument("rebuild-pd has no dry run");
  ASSIGN_OR_RETURN(std::set<std::string> lost, LostIds(pass, request));
  ASSIGN_OR_RETURN(const std::vector<std::string> founders, ChooseFounders(pass));
  const auto address = [&](const std::string& name, int port) {
    return fmt::format("{}:{}", spec::HostOf(pass.cluster, name), port);
  };
  std::set<std::string> members, stores;
  for (const std::string& name : founders) members.insert(address(name, spec::kPdClientPort));
  for (const Store& store : pass.stores) {
    if (store.id.empty()) continue;
    if (LostVolume(store) || store.status.state == "Tombstone") lost.insert(store.id);
    if (!lost.contains(store.id)) stores.insert(address(store.meta.name, spec::kStoreStatusPort));
  }
  if (stores.empty())
    return tikv::FailedPrecondition("no store is left: restore a backup into a new cluster");
  status->founders = founders;
  status->args = {"--pd=" + absl::StrJoin(members, ","), "recover-pd", "--yes",
                  "--stores=" + absl::StrJoin(stores, ",")};
  if (!lost.empty()) status->args.push_back("--lost=" + absl::StrJoin(lost, ","));
  return absl::OkStatus();
}

void AnnounceRecovery(Pass& pass) {
  const api::RecoveryStatus& status = pass.cluster.status.recovery;
  pass.Announce({api::RefTo(pass.cluster), status.phase == api::kFailed, "Recovery" + status.phase,
                 status.message});
}

// It only writes the plan down; later passes act on it.
void AcceptRequest(Pass& pass, const std::string& text) {
  api::RecoveryStatus& status = pass.cluster.status.recovery;
  const api::RecoveryRequest request = ParseRequest(text);
  status = {{}, text, {}, "", status.founders};
  absl::Status planned = tikv::InvalidArgument(
      "the annotation {} is malformed, or is for another cluster", api::kRecoverAnnotation);
  if (pass.frozen) {
    planned = tikv::FailedPrecondition("{}", pass.block_message);
  } else if (request.cluster_uid == pass.cluster.meta.uid) {
    if (request.action == api::kRecoverQuorum) planned = PlanQuorumRecovery(pass, request, &status);
    if (request.action == api::kRebuildPd) planned = PlanRebuild(pass, request, &status);
  }
  status.phase = planned.ok() ? api::kRunning : api::kFailed;
  status.message = planned.ok() ? "tikv-ctl " + absl::StrJoin(status.args, " ")
                                : std::string(tikv::Message(planned));
  AnnounceRecovery(pass);
}

// Also by a recovery that bypassed the operator.
void NoticeForcedRemoval(const Pass& pass, const api::RecoveryRequest& request, Store* store) {
  if (!store->removed || !pass.seen.pd) return;
  const std::optional<pdapi::RegionHealth>& health = pass.seen.pd->health;
  const bool quorum_lost = health && health->without_quorum > 0;
  // Its claim is kept, since its data was not moved.
  if (IsAmong(request.lost_stores, *store) || quorum_lost ||
      (!store->leaving() && !store->status.removal))
    store->Leave(api::kSuperseded);
  // PD removes it at the start, but a recovery that fails is repeated by its name.
  store->awaits_recovery = store->spec.offline_reason == api::kSuperseded && quorum_lost;
}

void RestartEmpty(Pass& pass, Member* member) {
  if (LostVolume(*member)) {
    member->id = member->status.id = "";
    member->claim_uid.clear();
  }
  if (!member->id.empty()) return;
  member->Stay();
  pass.BeginTask();
  const api::Claim* claim = member->claim;
  if (claim != nullptr && claim->phase == "Lost") pass.EnsureDeleted(*claim);
  const api::Pod* pod = member->pod;
  const bool expects_data = pod != nullptr && !pod->meta.Annotation(spec::kIdAnnotation).empty();
  if (expects_data) pass.EnsureDeleted(*pod);
}

void PrepareRebuild(Pass& pass) {
  pass.recovering_pd = true;
  if (pass.seen.pd) return;
  if (pass.cluster.spec.gc.lifetime) pass.cluster.status.gc_lifetime = kGcSuspended;
  for (Member& member : pass.members) {
    IsAmong(pass.cluster.status.recovery.founders, member) ? RestartEmpty(pass, &member)
                                                           : member.Leave(api::kSuperseded);
  }
  // Or a leaving store that the new PD does not know yet would count as removed.
  for (Store& store : pass.stores) store.status.removal.reset();
}

void RunRecovery(Pass& pass, const api::RecoveryRequest& request) {
  api::RecoveryStatus& status = pass.cluster.status.recovery;
  if (request.action == api::kRebuildPd) PrepareRebuild(pass);
  const Job job = RunJob(pass, {"recovery", status.request, status.args, nullptr});
  status.pod = job.name;
  status.message = job.message;
  status.progress = job.progress;
  status.phase = job.cannot_start ? api::kPending : api::kRunning;
  if (job.cannot_start) pass.Block("RecoveryCannotStart", job.message);
  if (!job.finished()) return pass.Step("Recover", pass.cluster.meta.name, "pod " + job.name);
  status.phase = job.phase;
  AnnounceRecovery(pass);
}

}  // namespace

bool AwaitsRebuild(const Pass& pass, const Member& member) {
  return member.id.empty() && IsAmong(pass.cluster.status.recovery.founders, member);
}

void Recover(Pass& pass) {
  const api::RecoveryStatus& status = pass.cluster.status.recovery;
  const api::RecoveryRequest request = ParseRequest(status.request);
  for (Store& store : pass.stores) NoticeForcedRemoval(pass, request, &store);
  const api::Pod* report = FindByName(pass.seen.pods, status.pod);
  const bool under_way = !status.phase.empty() && !status.finished();
  const bool busy = under_way && report != nullptr && (report->runs || report->ended());
  const std::string& asked = pass.cluster.meta.Annotation(api::kRecoverAnnotation);
  if (!asked.empty() && asked != status.request && !busy) return AcceptRequest(pass, asked);
  if (under_way) return RunRecovery(pass, request);
  if (report != nullptr && pass.now < report->meta.created + kReportKept)
    pass.job_pods.insert(status.pod);
  const auto waits = [&](const Member& member) { return AwaitsRebuild(pass, member); };
  if (status.phase == api::kFailed && !pass.seen.pd && std::ranges::any_of(pass.members, waits)) {
    pass.Block("PdDataLost",
               "`kubectl tikv rebuild-pd` has failed, and can be repeated: " + status.message);
  }
}

}  // namespace tikv_operator::reconcile
