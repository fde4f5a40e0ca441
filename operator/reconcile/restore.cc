#include <fmt/format.h>

#include "operator/reconcile/jobs.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRestoreStep[] = "Restore";
constexpr absl::Duration kRestoreRetry = absl::Minutes(1);

std::vector<std::string> RestoreArgs(const api::RestoreSource& source) {
  std::vector<std::string> args = {"--output=json", "restore", "--once"};
  if (!source.backup.empty()) args.push_back("--name=" + source.backup);
  if (!source.time.empty()) args.push_back("--time=" + source.time);
  if (!source.cluster_id.empty()) args.push_back("--cluster-id=" + source.cluster_id);
  if (source.without_access_control.value_or(false)) args.emplace_back("--without-access-control");
  return args;
}

std::string WhyNotRestore(const Pass& pass, const api::RestoreSource& source) {
  if (pass.cluster.status.restore.phase == api::kRunning) return "";
  return WhyNotLoad(pass, source);
}

// Those that an earlier cluster of this name has left, as a list for people; empty if none.
std::string KeptClaims(const Pass& pass) {
  constexpr size_t kMaxNamed = 12;
  std::vector<std::string> names;
  for (const api::Claim& claim : pass.seen.claims) {
    if (claim.meta.created < pass.cluster.meta.created) names.push_back(claim.meta.name);
  }
  std::ranges::sort(names);
  const size_t named = std::min(names.size(), kMaxNamed);
  const std::string rest =
      named < names.size() ? fmt::format(" and {} more", names.size() - named) : "";
  names.resize(named);
  return fmt::format("{}{}", fmt::join(names, ", "), rest);
}

void FinishRestore(Pass& pass, const Job& job) {
  api::RestoreStatus& status = pass.cluster.status.restore;
  status = {{api::kComplete}, job.Text("time")};
  const std::string warning = job.Text("warning");
  const std::string kept = KeptClaims(pass);
  if (api::At(job.result, {"already_restored"}) == true) {
    status.message =
        "the volumes were reused and nothing was restored: they hold this restore already, with "
        "all writes since";
  } else if (!kept.empty() && !spec::CtlIsAtLeast(pass.cluster, {0, 2, 0})) {
    status.message =
        "the volumes were reused: if they were restored before, version 0.1.0 has restored "
        "nothing, so check status.restore.time";
  } else if (!warning.empty()) {
    status.message = warning;
    return pass.Announce({api::RefTo(pass.cluster), true, "RestoredWithWarnings", warning});
  } else {
    return pass.Announce(
        {api::RefTo(pass.cluster), false, "Restored", "the data is restored and verified"});
  }
  if (!kept.empty()) status.message += fmt::format(" (kept claims: {})", kept);
  if (!warning.empty()) status.message += ". " + warning;
  pass.Announce({api::RefTo(pass.cluster), true, "VolumesReused", status.message});
}

void BlockRestore(Pass& pass, const Job& job, const std::string& error) {
  const std::string kept = KeptClaims(pass);
  // While the next attempt starts, the error is still that of the last one.
  const bool has_data = job.message.empty()
                            ? std::ranges::count(pass.seen.cluster.status.conditions,
                                                 "VolumesReused", &api::Condition::reason) > 0
                            : job.Reason() == "CLUSTER_HAS_DATA";
  if (kept.empty() || !has_data) return pass.Block("RestoreFailed", error);
  pass.Block("VolumesReused",
             fmt::format("nothing was restored, because the kept claims {} have data. To restore, "
                         "create a TikvCluster of another name, or delete this one and those "
                         "claims and create it again. To use their data, delete only this "
                         "TikvCluster and create it without spec.bootstrap ({})",
                         kept, error));
}

}  // namespace

void RestoreData(Pass& pass) {
  const std::optional<api::RestoreSource>& source = pass.cluster.spec.bootstrap.restore;
  if (!source || !pass.IsRestoring()) return;
  api::RestoreStatus& status = pass.cluster.status.restore;
  if (const std::string why = WhyNotRestore(pass, *source); !why.empty()) {
    status.phase = api::kPending;
    pass.Wait(absl::Seconds(3));
    return pass.Step(kRestoreStep, pass.cluster.meta.name, why);
  }
  const Job job =
      RunJob(pass, {"restore", "", RestoreArgs(*source), &*source, spec::CtlRole::kAppliesLog});
  if (job.phase == api::kComplete) return FinishRestore(pass, job);
  status.phase = job.finished() || job.cannot_start ? api::kPending : api::kRunning;
  status.progress = job.progress;
  // An error stays until the next attempt gets somewhere.
  if (!job.message.empty() || !job.progress.empty()) status.message = job.message;
  if (!status.message.empty()) BlockRestore(pass, job, status.message);
  if (job.finished() && pass.now >= job.pod->meta.created + kRestoreRetry)
    pass.job_pods.erase(job.name);
  pass.Step(kRestoreStep, pass.cluster.meta.name,
            job.progress.empty() ? "pod " + job.name : job.progress);
}

}  // namespace tikv_operator::reconcile
