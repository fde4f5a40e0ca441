#include "operator/reconcile/jobs.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRestoreStep[] = "Restore";
constexpr absl::Duration kRestoreRetry = absl::Minutes(1);

std::vector<std::string> RestoreArgs(const api::RestoreSource& source) {
  std::vector<std::string> args = {"--output=json", "restore", "--once"};
  if (!source.backup.empty()) args.push_back("--name=" + source.backup);
  if (!source.time.empty()) args.push_back("--time=" + source.time);
  if (!source.cluster_id.empty()) args.push_back("--cluster-id=" + source.cluster_id);
  return args;
}

// With all stores there, the data is spread as it is loaded.
std::string WhyNotRestore(const Pass& pass, const api::RestoreSource& source) {
  if (pass.cluster.status.restore.phase == api::kRunning) return "";
  for (const Store& store : pass.stores) {
    if (store.id.empty() && !store.leaving()) return store.meta.name + " to be up";
  }
  return WhyNotTransfer(pass, source);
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
  const Job job = RunJob(pass, "restore", "", RestoreArgs(*source), &*source);
  if (job.phase == api::kComplete) {
    status = {{api::kComplete}, job.Text("time")};
    return pass.Announce(
        {api::RefTo(pass.cluster), false, "Restored", "the data is restored and verified"});
  }
  status.phase = job.finished() ? api::kPending : api::kRunning;
  status.progress = job.progress;
  // An error stays until the next attempt gets somewhere.
  if (!job.message.empty() || !job.progress.empty()) status.message = job.message;
  if (!status.message.empty()) pass.Block("RestoreFailed", status.message);
  if (job.finished() && pass.now >= job.pod->meta.created + kRestoreRetry)
    pass.job_pods.erase(job.name);
  pass.Step(kRestoreStep, pass.cluster.meta.name,
            job.progress.empty() ? "pod " + job.name : job.progress);
}

}  // namespace tikv_operator::reconcile
