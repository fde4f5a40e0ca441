#include "server/metrics/service_metrics.h"

#include <chrono>

namespace tikv::server {

using metrics::ExponentialBounds;

ServiceMetrics::ServiceMetrics(metrics::Registry* registry)
    : batch_requests_(&registry->AddHistogram("tikv_server_grpc_req_batch_size",
                                              "Commands per received batch.",
                                              ExponentialBounds(1, 2, 10))),
      batch_responses_(&registry->AddHistogram("tikv_server_grpc_resp_batch_size",
                                               "Replies per sent batch.",
                                               ExponentialBounds(1, 2, 10))),
      batch_wait_(&registry->AddHistogram("tikv_grpc_batch_commands_wait_duration_seconds",
                                          "Time from a message's first reply until it was sent.",
                                          ExponentialBounds(0.00005, 2, 22))) {
  auto& durations = registry->AddHistogramFamily(
      "tikv_grpc_msg_duration_seconds", "Time from decoding a request to responding.",
      {"type", "priority"}, ExponentialBounds(0.00005, 2, 22));
  auto& failures =
      registry->AddCounterFamily("tikv_grpc_msg_fail_total", "Refused calls.", {"type"});
  auto& commands =
      registry->AddCounterFamily("tikv_storage_command_total", "Served commands.", {"type"});
  for (size_t i = 0; i < kMethodCount; ++i) {
    const std::string_view label = MethodLabel(static_cast<Method>(i));
    methods_[i].duration = &durations.With({label, "medium"});
    methods_[i].failed = &failures.With({label});
    methods_[i].commands = &commands.With({kMethods[i].command});
  }
  AddEngineRequests(registry);
  AddScheduler(registry);
}

void ServiceMetrics::AddEngineRequests(metrics::Registry* registry) {
  auto& requests = registry->AddCounterFamily("tikv_storage_engine_async_request_total",
                                              "Region reads and writes.", {"type", "status"});
  auto& durations = registry->AddHistogramFamily(
      "tikv_storage_engine_async_request_duration_seconds", "Duration of region reads and writes.",
      {"type"}, ExponentialBounds(0.00001, 2, 32));
  for (size_t i = 0; i < kMethodCount; ++i) {
    if (kMethods[i].work == MethodWork::kNone) continue;
    const std::string_view kind = kMethods[i].work == MethodWork::kRead ? "snapshot" : "write";
    methods_[i].engine_requests = &requests.With({kind, "all"});
    methods_[i].engine_duration = &durations.With({kind});
  }
}

void ServiceMetrics::AddScheduler(metrics::Registry* registry) {
  const std::vector<double> bounds = ExponentialBounds(0.00001, 2, 26);
  auto& durations =
      registry->AddHistogramFamily("tikv_scheduler_command_duration_seconds",
                                   "Duration of commands that take latches.", {"type"}, bounds);
  auto& stages = registry->AddCounterFamily(
      "tikv_scheduler_stage_total", "Stages of commands that take latches.", {"type", "stage"});
  auto& waits =
      registry->AddHistogramFamily("tikv_scheduler_latch_wait_duration_seconds",
                                   "Time that commands wait for latches.", {"type"}, bounds);
  auto& keys = registry->AddHistogramFamily("tikv_scheduler_kv_command_key_write",
                                            "Keys written by commands that take latches.", {"type"},
                                            ExponentialBounds(1, 2, 21));
  for (size_t i = 0; i < kMethodCount; ++i) {
    if (kMethods[i].work != MethodWork::kLatched) continue;
    const std::string_view type = kMethods[i].command;
    methods_[i].scheduled_duration = &durations.With({type});
    methods_[i].scheduled_begun = &stages.With({type, "new"});
    methods_[i].scheduled_written = &stages.With({type, "write_finish"});
    methods_[i].latch_wait = &waits.With({type});
    methods_[i].keys_written = &keys.With({type});
  }
  auto& priorities = registry->AddCounterFamily("tikv_scheduler_commands_pri_total",
                                                "Commands that take latches.", {"priority"});
  scheduled_ = &priorities.With({"normal"});
  auto& busy =
      registry->AddCounterFamily("tikv_scheduler_too_busy_total",
                                 "Commands rejected because the scheduler was busy.", {"type"});
  busy_ = &busy.With({"batch_commands"});
}

void ServiceMetrics::OnCall(Method method, Duration took, const RequestTrace& stages) {
  Handles& handles = methods_[static_cast<size_t>(method)];
  const double seconds = std::chrono::duration<double>(took).count();
  handles.duration->Observe(seconds);
  handles.commands->Add();
  if (handles.scheduled_duration != nullptr) {
    const bool written = stages.write.applied != MonotonicTime();
    const Duration waited = std::max(stages.latched, stages.begin) - stages.begin;
    scheduled_->Add();
    handles.scheduled_begun->Add();
    if (written) handles.scheduled_written->Add();
    handles.scheduled_duration->Observe(seconds);
    handles.latch_wait->Observe(waited);
    handles.keys_written->Observe(written ? static_cast<double>(stages.keys) : 0);
  }
  if (handles.engine_requests == nullptr) return;
  handles.engine_requests->Add();
  handles.engine_duration->Observe(seconds);
}

void ServiceMetrics::OnFailed(Method method) {
  methods_[static_cast<size_t>(method)].failed->Add();
}

void ServiceMetrics::OnBatchRequest(size_t commands) {
  batch_requests_->Observe(static_cast<double>(commands));
}

void ServiceMetrics::OnBatchResponse(size_t replies, Duration waited) {
  batch_responses_->Observe(static_cast<double>(replies));
  // A message stands for those after it: many have one reply, which must not pay for this.
  constexpr uint32_t kCountedOneIn = 8;
  static thread_local uint32_t passed = 0;
  if (passed++ % kCountedOneIn != 0) return;
  batch_wait_->Observe(waited, kCountedOneIn);
}

}  // namespace tikv::server
