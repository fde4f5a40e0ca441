#include "operator/node/job_logs.h"

#include <fmt/core.h>

namespace tikv_operator::node {

void JobLogs::Read(kube::Client* client, tikv::Clock* clock, reconcile::Observed* seen) {
  std::map<std::string, Log> earlier = std::exchange(logs_, {});
  for (const api::Pod& pod : seen->pods) {
    const bool ended = pod.exit_code.has_value();
    if (pod.meta.Label(api::kComponentLabel) != api::kCtl || !(pod.runs || ended)) continue;
    Log& log = logs_[pod.meta.uid] = std::move(earlier[pod.meta.uid]);
    if (ended != log.ended) log = {.ended = ended};
    if (!(ended && log.text) && clock->Now() >= log.next_read) {
      const absl::StatusOr<std::string> text = client->GetText(fmt::format(
          "{}?container={}&tailLines=40&limitBytes=262144",
          kube::ObjectPath({&api::kPods, pod.meta.ns, pod.meta.name}, "log"), api::kCtl));
      if (text.ok()) log.text = *text;
      log.next_read = clock->Now() + std::chrono::seconds(text.ok() ? 2 : 30);
    }
    if (log.text) seen->logs[pod.meta.uid] = *log.text;
  }
}

}  // namespace tikv_operator::node
