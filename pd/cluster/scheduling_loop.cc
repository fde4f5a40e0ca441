#include "pd/cluster/scheduling_loop.h"

#include "lib/env/executor.h"

namespace tikv::pd {
namespace {

constexpr std::chrono::milliseconds kTick{100};

}  // namespace

void SchedulingLoop::Start(uint64_t term) {
  next_store_check_ms_ = next_flush_ms_ = 0;
  TickLater(term);
}

// Of this term only: leadership may go and come back before the tick is due.
void SchedulingLoop::TickLater(uint64_t term) {
  parts_.leader.host().executor->PostAfter(kTick, [this, term] {
    if (parts_.leader.term() != term) return;
    Tick();
    TickLater(term);
  });
}

void SchedulingLoop::Tick() {
  const int64_t now_ms = parts_.leader.NowMs();
  if (parts_.leader.bootstrapped() && parts_.leader.serving()) {
    Prepare();
    parts_.access.RequestSplits(parts_.leader.Lock());
    parts_.storage.Tick(parts_.leader.Lock());
    parts_.checkers.Run(parts_.leader.Lock(), kTick.count());
    parts_.schedulers.Run(parts_.leader.Lock());
    parts_.dispatcher.SendDueCommands();
    if (now_ms >= next_store_check_ms_) {
      next_store_check_ms_ = now_ms + 1'000;
      CheckStores();
    }
  }
  if (parts_.cache != nullptr && now_ms >= next_flush_ms_) FlushRegions(now_ms);
}

void SchedulingLoop::FlushRegions(int64_t now_ms) {
  constexpr size_t kPerTick = 4'096;
  const bool more = parts_.cache->unflushed() > kPerTick;
  // A new leader's first heartbeats go first: clients wait for them.
  if (more && !parts_.leader.Lock()->prepared) return;
  parts_.cache->Flush(kPerTick).IgnoreError();  // What is lost comes again with heartbeats.
  if (!more) next_flush_ms_ = now_ms + 3'000;
}

void SchedulingLoop::Prepare() {
  const LockedState state = parts_.leader.Lock();
  parts_.settings.ExpireTemporary(state);
  parts_.labels.Expire(state);
  parts_.regions.UpdatePrepared(state);
}

void SchedulingLoop::CheckStores() {
  const LockedState state = parts_.leader.Lock();
  parts_.regions.RefreshCounts(state);
  parts_.recovery.Tick(state);
  parts_.format.Raise(state);
  parts_.enforcement.Expire(state);
  parts_.traffic.Expire(state);
  if (state->loading) return;
  parts_.mode.Advance(state);
  parts_.checkers.NoticeStores(state);
  parts_.stores.AdvanceStates(state);
}

}  // namespace tikv::pd
