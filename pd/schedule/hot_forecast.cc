#include "pd/schedule/hot_forecast.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::pd {

LoadForecast::LoadForecast(const ClusterView& view, const OperatorController& running)
    : hot_(view.hot) {
  if (hot_ == nullptr || hot_->size() == 0) return;
  const auto replicas = static_cast<int64_t>(
      std::min<uint64_t>(view.config.replication().max_replicas, view.stores.all().size()));
  for (const auto& [id, store] : view.stores.all()) {
    const StoreLoad& carried = hot_->Of(store.id());
    if (!store.up() || store.disconnected(view.now_ms) || carried.unknown) continue;
    LoadRates load = carried.hot;
    load.AddLeader(carried.rest, 1);
    // Where the followers of the other regions are is not known. Assume that a store follows as
    // much of their load as it gives others to follow.
    for (const LoadDimension d : kLoadDimensions) {
      load[{LoadKind::kWritePeer, d}] += replicas * carried.rest[{LoadKind::kWriteLeader, d}];
    }
    stores_.emplace_hint(stores_.end(), store.id(), load);
  }
  for (const auto& [id, op] : running.running()) {
    if (const HotRegion* region = hot_->Find(id)) Anticipate(op, *region);
  }
  for (const auto& [id, load] : stores_) {
    total_.AddLeader(load, 1);
    total_.AddPeer(load, 1);
  }
}

// Steps that are done already show in `region`, and must not count twice.
void LoadForecast::Anticipate(const Operator& op, const HotRegion& region) {
  CHECK_EQ(op.region, region.id);
  LoadRates elsewhere;
  const auto on = [&](StoreId store) -> LoadRates& {
    const auto it = stores_.find(store);
    return it == stores_.end() ? elsewhere : it->second;
  };
  const auto holds = [&](StoreId store) {
    return std::find(region.peers.begin(), region.peers.end(), store) != region.peers.end();
  };
  StoreId leader = region.leader;
  for (const Step& step : op.steps) {
    if (const auto* transfer = std::get_if<TransferLeader>(&step)) leader = transfer->to;
    if (const auto* add = std::get_if<AddLearner>(&step); add && !holds(add->at.store)) {
      on(add->at.store).AddPeer(region.load, 1);
    }
    if (const auto* remove = std::get_if<RemovePeer>(&step); remove && holds(remove->at.store)) {
      on(remove->at.store).AddPeer(region.load, -1);
    }
  }
  on(region.leader).AddLeader(region.load, -1);
  on(leader).AddLeader(region.load, 1);
}

double LoadForecast::Mean(LoadMeasure measure) const {
  CHECK(!stores_.empty());
  return static_cast<double>(total_[measure]) / static_cast<double>(stores_.size());
}

bool LoadForecast::Harmless(const HotRegion& region, const LoadMove& move, LoadMeasure measure,
                            double tolerance) const {
  CHECK_NE(move.from, move.to);
  if (!move.Shifts(measure.kind) || !IsHot(region.load, measure.kind)) return true;
  const auto from = stores_.find(move.from), to = stores_.find(move.to);
  if (from == stores_.end() || to == stores_.end()) return true;
  const int64_t after = to->second[measure] + region.load[measure];
  return after <= from->second[measure] || static_cast<double>(after) <= Mean(measure) * tolerance;
}

bool LoadForecast::Permits(RegionId region, const LoadMove& move) const {
  const HotRegion* hot = hot_ == nullptr ? nullptr : hot_->Find(region);
  if (hot == nullptr) return true;
  // The leadership would go to whichever voter has the fewest leaders, however busy it is.
  if (move.peer && !move.leader && hot->leader == move.from) return false;
  for (const LoadKind kind : kLoadKinds) {
    for (const LoadDimension dimension : kLoadDimensions) {
      if (!Harmless(*hot, move, {kind, dimension}, 1)) return false;
    }
  }
  return true;
}

}  // namespace tikv::pd
