#include "operator/kube/controller.h"

#include "lib/base/status.h"
#include "operator/kube/status.h"
#include "operator/kube/work_queue.h"

namespace tikv_operator::kube {
namespace {

using tikv::metrics::Counter;
using tikv::metrics::Gauge;
using tikv::metrics::Histogram;
using tikv::metrics::Registry;

double Seconds(tikv::Duration d) { return std::chrono::duration<double>(d).count(); }

// One controller's members of the families that its kind shares.
struct Metrics {
  Metrics(Registry* registry, const std::string& name);
  static Counter& Count(Registry* r, const char* metric, const char* help,
                        const std::string& name) {
    return r->AddCounterFamily(metric, help, {"name", "controller"}).With({name, name});
  }
  static Histogram& Times(Registry* r, const char* metric, const char* help,
                          const std::string& name) {
    return r
        ->AddHistogramFamily(metric, help, {"name", "controller"},
                             tikv::metrics::ExponentialBounds(1e-8, 10, 12))
        .With({name, name});
  }

  Counter &succeeded, &failed, &asked_again, &errors, &thrown, &adds, &retries;
  Gauge &depth, &active;
  Histogram &reconcile_time, &queue_time, &work_time;
};

Counter& Result(Registry* registry, const std::string& name, const char* result) {
  return registry
      ->AddCounterFamily("controller_runtime_reconcile_total", "Reconciliations, by result.",
                         {"controller", "result"})
      .With({name, result});
}

Metrics::Metrics(Registry* r, const std::string& name)
    : succeeded(Result(r, name, "success")),
      failed(Result(r, name, "error")),
      asked_again(Result(r, name, "requeue_after")),
      errors(r->AddCounterFamily("controller_runtime_reconcile_errors_total",
                                 "Reconciliations that failed.", {"controller"})
                 .With({name})),
      thrown(r->AddCounterFamily("controller_runtime_reconcile_panics_total",
                                 "Reconciliations that threw an exception.", {"controller"})
                 .With({name})),
      adds(Count(r, "workqueue_adds_total", "Keys added to the work queue.", name)),
      retries(Count(r, "workqueue_retries_total", "Keys requeued after a failure.", name)),
      depth(r->AddGaugeFamily("workqueue_depth", "Keys in the work queue.", {"name", "controller"})
                .With({name, name})),
      active(r->AddGaugeFamily("controller_runtime_active_workers", "Reconciliations in progress.",
                               {"controller"})
                 .With({name})),
      reconcile_time(r->AddHistogramFamily(
                          "controller_runtime_reconcile_time_seconds",
                          "Duration of reconciliations.", {"controller"},
                          {.005, .01, .025, .05, .1,   .15, .2,   .25, .3,  .35, .4,  .45, .5,  .6,
                           .7,   .8,  .9,   1.0, 1.25, 1.5, 1.75, 2.0, 2.5, 3.0, 3.5, 4.0, 4.5, 5,
                           6,    7,   8,    9,   10,   15,  20,   25,  30,  40,  50,  60})
                         .With({name})),
      queue_time(Times(r, "workqueue_queue_duration_seconds",
                       "Time that keys wait in the work queue.", name)),
      work_time(Times(r, "workqueue_work_duration_seconds", "Duration of reconciliations.", name)) {
}

}  // namespace

// All but the constants is used on the strand only.
struct Controller::State : std::enable_shared_from_this<State> {
  State(ControllerPorts p, std::string n, int max, Work w)
      : ports(std::move(p)),
        name(std::move(n)),
        max_workers(max),
        work(std::move(w)),
        metrics(ports.metrics, name),
        collector(ports.metrics->AddCollector([this](tikv::metrics::Samples* s) { ShowAges(s); })) {
    ports.metrics
        ->AddGaugeFamily("controller_runtime_max_concurrent_reconciles",
                         "Maximum number of concurrent reconciliations.", {"controller"})
        .With({name})
        .Set(max);
  }
  ~State() { ports.metrics->RemoveCollector(collector); }

  // Gives workers what is due, and sets the alarm for what is not yet.
  void Dispatch() {
    const tikv::MonotonicTime now = ports.clock->Now();
    while (running && static_cast<int>(began.size()) < max_workers) {
      const auto item = queue.Take(now);
      if (!item.has_value()) break;
      metrics.queue_time.Observe(Seconds(now - item->since));
      Begin(item->key, now);
    }
    metrics.depth.Set(static_cast<double>(queue.depth()));
    SetAlarm(now);
  }

  void SetAlarm(tikv::MonotonicTime now) {
    ports.strand->Cancel(alarm);
    const tikv::MonotonicTime due = queue.NextDue();
    // With all workers busy the next Done dispatches.
    if (!running || due <= now || due == tikv::MonotonicTime::Max()) return;
    alarm = ports.strand->PostAfter(due - now, [this] { Dispatch(); });
  }

  void Begin(const std::string& key, tikv::MonotonicTime now) {
    Note(key, now);
    ports.workers->Post([self = shared_from_this(), key] {
      Outcome outcome = self->Pass(key);
      self->ports.strand->Post(
          [self, key, outcome = std::move(outcome)] { self->End(key, outcome); });
    });
  }

  // Ours throws nothing, but libraries below it might: one cluster's trouble is not the others'.
  Outcome Pass(const std::string& key) {
    try {
      return work(key);
    } catch (const std::exception& e) {
      metrics.thrown.Add();
      return {tikv::Internal("reconciliation threw an exception: {}", e.what()), std::nullopt};
    }
  }

  void End(const std::string& key, const Outcome& outcome) {
    const tikv::MonotonicTime now = ports.clock->Now();
    const double took = Seconds(now - began.at(key));
    metrics.reconcile_time.Observe(took);
    metrics.work_time.Observe(took);
    Note(key, std::nullopt);
    queue.Done(key, now);
    if (outcome.status.ok()) {
      queue.Forget(key);
      if (outcome.again) queue.AddAt(key, now + *outcome.again);
      (outcome.again ? metrics.asked_again : metrics.succeeded).Add();
    } else {
      LOG_WARN(ports.log, "reconciliation failed", {"key", key}, {"why", outcome.status});
      const std::optional<tikv::Duration> pause = RetryAfter(outcome.status);
      queue.Retry(key, now, pause.value_or(tikv::Duration(0)));
      if (outcome.again)
        queue.AddAt(key, now + std::max(*outcome.again, pause.value_or(*outcome.again)));
      metrics.failed.Add();
      metrics.errors.Add();
      metrics.retries.Add();
    }
    Dispatch();
    if (!running && began.empty() && idle) std::move(std::exchange(idle, nullptr))();
  }

  // Passes under way are looked at by who reads the metrics, too.
  void Note(const std::string& key, std::optional<tikv::MonotonicTime> since) {
    std::lock_guard lock(mutex);
    since ? void(began.emplace(key, *since)) : void(began.erase(key));
    metrics.active.Set(static_cast<double>(began.size()));
  }
  void ShowAges(tikv::metrics::Samples* samples) {
    std::lock_guard lock(mutex);
    const tikv::MonotonicTime now = ports.clock->Now();
    double sum = 0, longest = 0;
    for (const auto& [key, since] : began) {
      sum += Seconds(now - since);
      longest = std::max(longest, Seconds(now - since));
    }
    const tikv::metrics::Labels labels{{"name", name}, {"controller", name}};
    samples->AddGauge("workqueue_unfinished_work_seconds",
                      "Total running time of the reconciliations in progress.", labels, sum);
    samples->AddGauge("workqueue_longest_running_processor_seconds",
                      "Running time of the oldest reconciliation in progress.", labels, longest);
  }

  const ControllerPorts ports;
  const std::string name;
  const int max_workers;
  const Controller::Work work;
  Metrics metrics;
  WorkQueue queue;
  std::mutex mutex;
  std::map<std::string, tikv::MonotonicTime> began;  // Written on the strand, under the mutex.
  bool running = false;
  tikv::TimerId alarm = tikv::TimerId::kNone;
  tikv::Task idle;
  const uint64_t collector;
};

Controller::Controller(ControllerPorts ports, std::string name, int max_workers, Work work)
    : state_(std::make_shared<State>(std::move(ports), name, max_workers, std::move(work))) {}

Controller::~Controller() = default;

void Controller::Add(const std::string& key, Lane lane) {
  state_->ports.strand->Post([state = state_, key, lane] {
    state->metrics.adds.Add();
    state->queue.Add(key, lane, state->ports.clock->Now());
    state->Dispatch();
  });
}

void Controller::Start() {
  state_->ports.strand->Post([state = state_] {
    state->running = true;
    state->Dispatch();
  });
}

void Controller::Stop(tikv::Task idle) {
  state_->ports.strand->Post([state = state_, idle = std::move(idle)]() mutable {
    state->running = false;
    if (state->began.empty()) return std::move(idle)();
    state->idle = std::move(idle);
  });
}

}  // namespace tikv_operator::kube
