#include "operator/reconcile/jobs.h"

#include <absl/strings/str_split.h>
#include <fmt/core.h>

#include "operator/reconcile/steps.h"
#include "operator/spec/backup_storage.h"
#include "operator/spec/pods.h"
#include "operator/spec/revision.h"
#include "operator/spec/settings.h"

namespace tikv_operator::reconcile {
namespace {

bool IsJob(const api::Pod& pod) { return pod.meta.Label(api::kComponentLabel) == api::kCtl; }

// A pod on a lost node never ends.
bool IsStranded(const Pass& pass, const api::Pod& pod) {
  return pod.meta.being_deleted() && pass.now >= pod.meta.deleted + absl::Minutes(1);
}

// Standard output and standard error are mixed in the log.
void ReadJobLog(const std::string& log, Job* job) {
  constexpr size_t kMaxMessage = 1000;
  std::string json, error, last;
  for (const auto piece : absl::StrSplit(log, '\n', absl::SkipEmpty())) {
    std::string line(piece);
    std::ranges::replace_if(
        line, [](unsigned char c) { return c > '~'; }, '?');  // Valid UTF-8.
    const bool is_json =
        line == "{" || line == "}" || line.starts_with(error.empty() ? " " : R"(  "reason")");
    if (is_json) {
      json += line;
    } else if (line.starts_with("tikv-ctl: ") || !error.empty()) {
      error += line;
    } else {
      last = line.substr(0, kMaxMessage);
    }
  }
  job->result = api::Json::parse(json, nullptr, false);
  if (job->phase == api::kRunning) job->progress = last;
  if (job->phase == api::kComplete) job->message = last;
  if (job->phase == api::kFailed && !error.empty()) job->message = error.substr(0, kMaxMessage);
}

void ObserveJob(const Pass& pass, const api::Pod& pod, Job* job) {
  job->message = pod.trouble;
  if (pod.runs) job->phase = api::kRunning;
  // By its own container: a sidecar may keep the pod running.
  if (pod.exit_code || pod.ended()) job->phase = pod.exit_code == 0 ? api::kComplete : api::kFailed;
  if (job->phase == api::kPending) {
    // A pod that waits for a volume or secret says so only in its events.
    if (job->message.empty() && pass.now >= pod.meta.created + absl::Minutes(2))
      job->message = fmt::format("it has not started: see `kubectl describe pod {}`", job->name);
    job->cannot_start = !job->message.empty();
  }
  if (const auto log = pass.seen.logs.find(pod.meta.uid); log != pass.seen.logs.end()) {
    ReadJobLog(log->second, job);
  } else if (job->phase == api::kComplete) {
    job->message = fmt::format("the operator cannot read the log of pod {}", job->name);
    if (pass.now < pod.ready_since + absl::Minutes(1)) job->phase = api::kRunning;
  }
}

std::string JobPrefix(const Pass& pass, const std::string& kind) {
  return fmt::format("{}-{}-", pass.cluster.meta.name, kind);
}

void StartJob(Pass& pass, const JobRequest& request, Job* job) {
  if (!request.awaited.empty()) {
    job->message = "waiting for " + request.awaited;
    return;
  }
  if (const api::Pod* other = LiveJobPod(pass, request.kind)) {
    job->message = fmt::format("waiting for pod {} to end", other->meta.name);
    return;
  }
  const api::Json pod =
      spec::CtlPod(pass.cluster, job->name, request.args, request.storage, request.role);
  pass.BeginTask(job->name);
  pass.Do(Apply{pod, spec::WithoutDefaultRequests(pod)});
  if (const std::optional<Failure> failure = pass.TakeFailure(job->name)) {
    job->message = failure->message;
    job->cannot_start = true;
  }
}

}  // namespace

const api::Pod* LiveJobPod(const Pass& pass, const std::string& kind) {
  const std::string prefix = JobPrefix(pass, kind);
  for (const api::Pod& pod : pass.seen.pods) {
    if (IsJob(pod) && pod.meta.name.starts_with(prefix) && !pod.ended() && !IsStranded(pass, pod))
      return &pod;
  }
  return nullptr;
}

Job RunJob(Pass& pass, const JobRequest& request) {
  const api::Json wanted =
      api::Json::array({request.identity, request.args,
                        request.storage == nullptr ? nullptr : api::ToJson(*request.storage)});
  Job job;
  job.phase = api::kPending;
  job.name = JobPrefix(pass, request.kind) + spec::HashOf(wanted.dump());
  job.pod = FindByName(pass.seen.pods, job.name);
  pass.job_pods.insert(job.name);
  if (job.pod == nullptr) {
    StartJob(pass, request, &job);
  } else if (!job.pod->meta.being_deleted()) {
    ObserveJob(pass, *job.pod, &job);
  }
  if (!request.endless || job.phase != api::kRunning) pass.Wait(absl::Seconds(3));
  pass.BeginTask();
  return job;
}

std::string WhyNotTransfer(const Pass& pass, const api::BackupStorage& storage) {
  if (!pass.seen.pd) return "PD to answer";
  if (std::ranges::none_of(pass.stores, &Store::up)) return "a store to be up";
  const api::Json url = spec::UrlOf(storage);
  for (const Store& store : pass.stores) {
    if (!store.ready()) continue;
    const api::ConfigMap* map =
        FindByName(pass.seen.config_maps, store.pod->meta.Annotation(spec::kConfigAnnotation));
    if (map == nullptr || map->spec.data.empty()) continue;
    const api::Json allowed =
        spec::ReadSettings(map->spec.data.begin()->second)[spec::kAllowedLocationsKey];
    if (std::find(allowed.begin(), allowed.end(), url) == allowed.end())
      return store.meta.name + " to restart, so that it may use the storage";
  }
  return "";
}

std::string WhyNotLoad(const Pass& pass, const api::BackupStorage& storage) {
  for (const Store& store : pass.stores) {
    if (store.id.empty() && !store.leaving()) return store.meta.name + " to be up";
  }
  return WhyNotTransfer(pass, storage);
}

std::string WhyNoBackups(const Pass& pass) {
  if (!pass.cluster.spec.backup) return "the cluster to have spec.backup";
  if (pass.cluster.spec.stopped) return "the cluster to be started";
  if (pass.IsRestoring()) return "the cluster to be restored";
  return api::IsStandby(pass.cluster) ? "the standby to be promoted" : "";
}

void DeleteOldJobs(Pass& pass) {
  for (const api::Pod& pod : pass.seen.pods) {
    if (!IsJob(pod)) continue;
    pass.BeginTask();
    if (IsStranded(pass, pod)) {
      pass.Do(Delete{api::RefTo(pod), pod.meta.uid, absl::ZeroDuration()});
    } else if (!pass.job_pods.contains(pod.meta.name) && !pod.meta.being_deleted()) {
      pass.Do(Delete{api::RefTo(pod), pod.meta.uid});
    }
  }
}

std::string Job::Reason() const {
  if (std::string declared = Text("reason"); !declared.empty()) return declared;
  // The tikv-ctl of 0.2.0 declares none.
  if (message.find("the cluster has data") != std::string::npos) return "CLUSTER_HAS_DATA";
  return message.ends_with("is not a standby") ? "NOT_A_STANDBY" : "";
}

}  // namespace tikv_operator::reconcile
