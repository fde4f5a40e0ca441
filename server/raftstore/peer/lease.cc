#include "server/raftstore/peer/lease.h"

#include "lib/base/check.h"
#include "lib/engine/engine.h"

namespace tikv::server {

// BackdateStamp stops at 1, which is not old enough just after the machine has booted.
bool Lease::IsAllowed() const {
  return peer_.raft().LeaseStamp() > 1 && !peer_.installing() && !peer_.applier().frozen() &&
         !peer_.region().is_in_flashback() && peer_.applier().applied_term() == peer_.term();
}

int64_t Lease::ExpiresAt() const {
  return static_cast<int64_t>(peer_.raft().LeaseStamp()) + Duration(peer_.config().lease).count();
}

bool Lease::IsValid(MonotonicTime now) const { return IsAllowed() && now.nanos < ExpiresAt(); }

void Lease::End() {
  if (delegate_ == nullptr) return;
  delegate_->lease_until.store(0, std::memory_order_release);
  delegate_->range->current.store(false, std::memory_order_seq_cst);
  // What the engine is given from here on is written after the flag.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  peer_.context().delegates->Withdraw(peer_.region_id());
  peer_.context().observer->OnLease(*delegate_->range, 0);
  delegate_ = nullptr;
}

void Lease::Refresh() {
  if (!IsAllowed()) return End();
  if (delegate_ != nullptr &&
      (delegate_->range->version != peer_.region().region_epoch().version() ||
       delegate_->range->term != peer_.term())) {
    End();
  }
  const int64_t until = ExpiresAt();
  const bool fresh = delegate_ == nullptr;
  if (fresh) {
    delegate_ = std::make_shared<ReadDelegate>();
    delegate_->range = NewRange();
  }
  delegate_->lease_until.store(until, std::memory_order_release);
  if (fresh) peer_.context().delegates->Publish(peer_.region_id(), delegate_);
  peer_.context().observer->OnLease(*delegate_->range, until);
}

void Lease::RestartViews() {
  views_since_ = peer_.context().metrics->Now();
  range_ = nullptr;
}

std::shared_ptr<RegionRange> Lease::NewRange() const {
  const metapb::Region& region = peer_.region();
  auto range = std::make_shared<RegionRange>();
  range->id = peer_.region_id();
  range->peer = peer_.id();
  range->start = region.start_key();
  range->end = region.end_key();
  range->conf_ver = region.region_epoch().conf_ver();
  range->version = region.region_epoch().version();
  range->term = peer_.term();
  range->fence = protocol::FenceOf(region);
  range->since = views_since_;
  range->flow = read_flow_;
  return range;
}

RegionView Lease::MakeView(ViewBasis basis) {
  CHECK(peer_.initialized() && !peer_.installing() && !peer_.stopped());
  const auto& epoch = peer_.region().region_epoch();
  if (range_ == nullptr || range_->version != epoch.version() || range_->term != peer_.term() ||
      range_->conf_ver != epoch.conf_ver()) {
    range_ = NewRange();
  }
  std::shared_ptr<const engine::Snapshot> snapshot = peer_.context().engine->GetSnapshot();
  const engine::Reader* reader = snapshot.get();
  return RegionView(range_, reader, std::move(snapshot), basis);
}

}  // namespace tikv::server
