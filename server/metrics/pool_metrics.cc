#include "server/metrics/pool_metrics.h"

namespace tikv::server {
namespace {

constexpr const char* kPriority = "medium";  // There is only one.
// Where a figure is shown under more names than one, a task stands for those after it.
constexpr uint32_t kCountedOneIn = 8;

metrics::Histogram& Seconds(metrics::Registry* registry, const char* metric, const char* help,
                            const std::string& pool) {
  return registry
      ->AddHistogramFamily(metric, help, {"name", "priority"},
                           metrics::ExponentialBounds(0.00001, 2, 22))
      .With({pool, kPriority});
}

}  // namespace

ThreadPool::Options Measured(ThreadPool::Options options, Clock* clock,
                             metrics::Registry* registry) {
  metrics::Histogram& waits = Seconds(registry, "tikv_yatp_pool_schedule_wait_duration",
                                      "Time that tasks wait for a thread.", options.name);
  metrics::Histogram& runs = Seconds(registry, "tikv_yatp_pool_schedule_exec_duration",
                                     "Task execution time.", options.name);
  // Tasks run through once they have begun: one turn is all of the work.
  const std::vector<double> bounds = metrics::ExponentialBounds(0.00001, 2, 20);
  metrics::Histogram& turns =
      registry
          ->AddHistogramFamily("tikv_yatp_task_poll_duration",
                               "Duration of one time slice of a task.", {"name", "level"}, bounds)
          .With({options.name, "0"});
  metrics::Histogram& work = registry->AddHistogram("tikv_yatp_task_exec_duration",
                                                    "Total duration of a task's time slices.",
                                                    bounds, {"name", options.name});
  options.clock = clock;
  options.on_done = [&waits, &runs, &turns, &work](Duration waited, Duration took) {
    waits.Observe(waited);
    runs.Observe(took);
    static thread_local uint32_t passed = 0;
    if (passed++ % kCountedOneIn != 0) return;
    for (metrics::Histogram* same : {&turns, &work}) same->Observe(took, kCountedOneIn);
  };
  return options;
}

void CollectPool(const ThreadPool& pool, const char* name, metrics::Samples* samples) {
  const auto queued = static_cast<double>(pool.queued());
  const auto handled = static_cast<double>(pool.handled());
  samples->AddGauge("tikv_worker_pending_task_total", "Tasks waiting for a thread.",
                    {{"name", name}}, queued);
  samples->AddCounter("tikv_worker_handled_task_total", "Completed tasks.", {{"name", name}},
                      handled);
  samples->AddGauge("tikv_futurepool_pending_task_total", "Tasks waiting for a thread.",
                    {{"name", name}, {"priority", kPriority}}, queued);
  samples->AddCounter("tikv_futurepool_handled_task_total", "Completed tasks.", {{"name", name}},
                      handled);
}

void CollectReadPool(const ThreadPool& pool, size_t max_threads, metrics::Samples* samples) {
  CollectPool(pool, "unified-read-pool", samples);
  samples->AddGauge("tikv_unified_read_pool_running_tasks", "Reads queued for the read pool.",
                    {{"name", "unified-read-po"}, {"priority", "low"}},
                    static_cast<double>(pool.queued()));
  samples->AddGauge("tikv_unified_read_pool_thread_count", "Maximum number of read pool threads.",
                    {{"name", "unified-read-po"}}, static_cast<double>(max_threads));
}

}  // namespace tikv::server
