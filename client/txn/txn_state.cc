#include "client/txn/txn_state.h"

namespace tikv::client {

TxnState::TxnState(TxnContext* c, const TxnOptions& o, uint64_t ts)
    : context(c),
      options(o),
      start_ts(ts),
      buffer(o.max_buffer_bytes),
      seen_ms_(PhysicalMs(ts)),
      seen_at_(c->driver->clock->Now()) {
  if (o.read_locked_values) locked_values.emplace(o.max_buffer_bytes);
}

uint64_t TxnState::NowMs() const {
  const Duration passed = context->driver->clock->Now() - seen_at_;
  return seen_ms_ + static_cast<uint64_t>(passed / std::chrono::milliseconds(1));
}

void TxnState::Observe(uint64_t timestamp) {
  if (PhysicalMs(timestamp) <= NowMs()) return;
  seen_ms_ = PhysicalMs(timestamp);
  seen_at_ = context->driver->clock->Now();
}

uint64_t TxnState::LockTtlMs() const {
  const auto ttl = managed() ? context->tuning.managed_lock_ttl : context->tuning.lock_ttl;
  return NowMs() - PhysicalMs(start_ts) + static_cast<uint64_t>(ttl.count());
}

CancelCheck TxnState::WhenAbandoned() {
  return [self = shared_from_this()] { return self->abandoned; };
}

void Heartbeat::Start(const std::shared_ptr<TxnState>& txn) {
  if (disabled_ || std::exchange(running_, true)) return;
  Schedule(txn);
}

void Heartbeat::Stop(Executor* timers) {
  if (!std::exchange(running_, false)) return;
  ++run_;
  timers->Cancel(timer_);
}

void Heartbeat::Disable(Executor* timers) {
  disabled_ = true;
  Stop(timers);
}

// Beats do not wait for one another: one that is stuck at a dead leader must not delay the next.
void Heartbeat::Schedule(const std::shared_ptr<TxnState>& txn) {
  const TxnTuning& tuning = txn->context->tuning;
  const Duration interval =
      txn->managed() ? Duration(tuning.managed_lock_ttl) / 4 : tuning.heartbeat_interval;
  timer_ = txn->context->driver->timers->PostAfter(
      interval, [this, weak = std::weak_ptr(txn), run = run_] {
        const std::shared_ptr<TxnState> alive = weak.lock();
        if (alive == nullptr || run != run_) return;
        Schedule(alive);
        alive->context->timestamps->Next([this, weak, run](const absl::StatusOr<uint64_t>& now) {
          const std::shared_ptr<TxnState> still_alive = weak.lock();
          if (still_alive != nullptr && run == run_ && now.ok()) Send(still_alive, *now);
        });
      });
}

// The answer does not matter: the primary may not be locked yet, and Commit finds out if it is
// gone.
void Heartbeat::Send(const std::shared_ptr<TxnState>& txn, uint64_t now) {
  txn->Observe(now);
  // Each is a write under the primary's latch: more would only keep a slow store from the commit.
  constexpr int kMaxInFlight = 2;
  if (in_flight_ == kMaxInFlight) return;
  ++in_flight_;
  kvrpcpb::TxnHeartBeatRequest request;
  request.set_primary_lock(txn->primary);
  request.set_start_version(txn->start_ts);
  request.set_advise_lock_ttl(txn->LockTtlMs());
  if (txn->options.pipelined) request.set_min_commit_ts(now);
  CallStore(txn->context,
            {.key = txn->primary,
             .build = [request](const Region&,
                                StoreRequest* out) { *out->mutable_txnheartbeat() = request; },
             .cancelled =
                 [this, weak = std::weak_ptr(txn), run = run_] {
                   const auto alive = weak.lock();
                   return alive == nullptr || run != run_;
                 }},
            [this, weak = std::weak_ptr(txn)](const absl::StatusOr<StoreResponse>&) {
              if (const auto alive = weak.lock()) --in_flight_;
            });
}

}  // namespace tikv::client
