#include "pd/cluster/leadership.h"

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "pd/meta/meta_store.h"

namespace tikv::pd {
namespace {

int64_t WallAheadNanos(Clock* clock) { return clock->Wall().nanos - clock->Now().nanos; }

}  // namespace

Leadership::Leadership(const Host& host, const ClusterState* state,
                       std::function<void()> on_failed_write)
    : host_(host),
      state_(state),
      metrics_(host.metrics == nullptr ? nullptr : std::make_unique<ClusterMetrics>(host.metrics)),
      writer_(host.meta, host.executor,
              [executor = host.executor, task = std::move(on_failed_write)](uint64_t) {
                executor->Post(task);
              }),
      wall_ahead_nanos_(WallAheadNanos(host.clock)),
      random_(host.seed, "pd-cluster") {}

int64_t Leadership::NowMs() const {
  return (host_.clock->Now().nanos + wall_ahead_nanos_.load(std::memory_order_relaxed)) / 1'000'000;
}

void Leadership::Warn(const std::vector<std::string>& sentences) const {
  if (!host_.warn) return;
  for (const std::string& sentence : sentences) host_.warn(sentence);
}

void Leadership::Report(std::string_view what, std::string_view why) const {
  if (host_.report) host_.report(what, why);
}

bool Leadership::serving() const { return term_ != 0 && host_.meta->IsLeader(); }

void Leadership::InitKeys() {
  if (!keys_) keys_.emplace(meta::KeyRoot(host_.meta->cluster_id()));
}

void Leadership::RestartClock(const LockedState&) {
  wall_ahead_nanos_ = WallAheadNanos(host_.clock);
  since_ms_ = NowMs();
}

std::optional<LockedState> Leadership::TryLock() const {
  std::unique_lock lock(mu_, std::try_to_lock);
  if (!lock.owns_lock()) return std::nullopt;
  return LockedState(std::move(lock), state_);
}

ClusterView Leadership::View(const LockedState& state) {
  const bool decodable = state->decodable();
  return {state->regions,
          state->stores,
          state->config,
          state->rules,
          NowMs(),
          &random_,
          [] { return uint64_t{0}; },
          metrics_.get(),
          state->api_v2() ? &state->keyspaces : nullptr,
          &state->labels,
          &state->hot,
          since_ms_,
          state->format,
          &state->access.bounds(decodable),
          decodable};
}

void Leadership::Change(absl::FunctionRef<absl::Status(const LockedState&, MetaOps*)> change,
                        Callback<absl::Status> done) {
  absl::Status status = NotLeader();
  if (const LockedState state = Lock(); term_ != 0) {
    MetaOps ops;
    status = change(state, &ops);
    if (status.ok() && !ops.empty()) return Write(state, std::move(ops), std::move(done));
  }
  AnswerWhenDurable(std::move(status), std::move(done));
}

void Leadership::AnswerWhenDurable(absl::Status status, Callback<absl::Status> done) {
  WhenDurable([status = std::move(status), done = std::move(done)](absl::Status durable) mutable {
    std::move(done)(durable.ok() ? std::move(status) : std::move(durable));
  });
}

}  // namespace tikv::pd
