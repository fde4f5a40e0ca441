#include "pd/schedule/hot_statistics.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace tikv::pd {
namespace {

// Far above any real rate, and low enough that no sum overflows whatever stores report.
constexpr double kMaxRate = 1e12;

double SumOf(std::initializer_list<uint64_t> counts) {
  double sum = 0;
  for (const uint64_t count : counts) sum += static_cast<double>(count);
  return sum;
}

double ReadQueries(const pdpb::QueryStats& q) {
  return SumOf({q.get(), q.scan(), q.coprocessor()});
}

double WriteQueries(const pdpb::QueryStats& q) {
  return SumOf({q.put(), q.delete_(), q.deleterange(), q.prewrite(), q.commit(), q.rollback(),
                q.acquirepessimisticlock()});
}

LoadRates LoadOf(const pdpb::PeerStat& stat, double seconds) {
  CHECK_GT(seconds, 0);
  LoadRates load;
  const auto set = [&](LoadKind kind, double bytes, double keys, double queries) {
    const auto rate = [&](double n) {
      return static_cast<int64_t>(std::min(n / seconds, kMaxRate));
    };
    load[{kind, LoadDimension::kByte}] = rate(bytes);
    load[{kind, LoadDimension::kKey}] = rate(keys);
    load[{kind, LoadDimension::kQuery}] = rate(queries);
  };
  set(LoadKind::kReadLeader, stat.read_bytes(), stat.read_keys(), ReadQueries(stat.query_stats()));
  for (const LoadKind kind : {LoadKind::kWriteLeader, LoadKind::kWritePeer}) {
    set(kind, stat.written_bytes(), stat.written_keys(), WriteQueries(stat.query_stats()));
  }
  return load;
}

LoadRates MedianLoad(const std::array<LoadRates, 3>& loads) {
  LoadRates median;
  for (const LoadKind kind : kLoadKinds) {
    for (const LoadDimension dimension : kLoadDimensions) {
      const LoadMeasure m{kind, dimension};
      const int64_t a = loads[0][m], b = loads[1][m];
      median[m] = std::clamp(loads[2][m], std::min(a, b), std::max(a, b));
    }
  }
  return median;
}

std::vector<StoreId> PeerStores(const RegionInfo& region) {
  std::set<StoreId> stores = {StoreId(region.leader.store_id())};
  for (const auto& peer : region.meta.peers()) stores.emplace(peer.store_id());
  return {stores.begin(), stores.end()};
}

}  // namespace

int64_t HotFloor(LoadMeasure measure) {
  const bool read = measure.kind == LoadKind::kReadLeader;
  if (measure.dimension == LoadDimension::kByte) return read ? 8 << 10 : 1 << 10;
  return read ? 128 : 32;
}

bool IsHot(const LoadRates& load, LoadKind kind) {
  return std::any_of(kLoadDimensions.begin(), kLoadDimensions.end(), [&](LoadDimension dimension) {
    return load[{kind, dimension}] >= HotFloor({kind, dimension});
  });
}

void HotStatistics::OnStoreHeartbeat(const pdpb::StoreStats& stats, const RegionTable& regions) {
  const uint64_t begin = stats.interval().start_timestamp(), end = stats.interval().end_timestamp();
  if (end <= begin) return;
  const auto seconds = static_cast<double>(end - begin);
  StoreLoad& store = stores_[StoreId(stats.store_id())];
  store.rest = LoadRates();
  store.unknown =
      stats.peer_stats().empty() &&
      (ReadQueries(stats.query_stats()) + WriteQueries(stats.query_stats())) / seconds >=
          HotFloor({LoadKind::kWriteLeader, LoadDimension::kQuery});

  std::set<RegionId> listed;
  for (int i = 0; i < std::min(stats.peer_stats_size(), kMaxReportedRegions); ++i) {
    const RegionId id(stats.peer_stats(i).region_id());
    if (!listed.insert(id).second) continue;
    const LoadRates load = LoadOf(stats.peer_stats(i), seconds);
    if (id) {
      const RegionPtr region = regions.ById(id);
      if (region == nullptr || region->leader.store_id() != stats.store_id()) {
        listed.erase(id);
        continue;
      }
      if (Measure(*region, load)) continue;
    }
    store.rest.AddLeader(load, 1);
  }

  const std::vector<RegionId> led(store.leaders.begin(), store.leaders.end());
  for (const RegionId id : led) {
    if (listed.contains(id) || std::exchange(regions_.at(id).new_leader, false)) continue;
    Forget(id);
  }
}

bool HotStatistics::Measure(const RegionInfo& region, const LoadRates& load) {
  const auto any_hot = [](const LoadRates& l) {
    return IsHot(l, LoadKind::kReadLeader) || IsHot(l, LoadKind::kWriteLeader);
  };
  OnRegionChanged(region);
  const uint64_t version = region.meta.region_epoch().version();
  if (const HotRegion* known = Find(region.id()); known != nullptr && known->version != version) {
    Forget(region.id());
  }
  if (!regions_.contains(region.id())) {
    if (!any_hot(load)) return false;
    HotRegion& added = regions_[region.id()];
    added.id = region.id();
    added.leader = StoreId(region.leader.store_id());
    added.peers = PeerStores(region);
    added.version = version;
    Count(added);
  }

  HotRegion& hot = regions_.at(region.id());
  ++hot.rounds_in_place;
  if (std::exchange(hot.new_leader, false)) return true;
  Uncount(hot);
  hot.recent = {load, hot.recent[0], hot.recent[1]};
  hot.load = ++hot.degree < hot.recent.size() ? load : MedianLoad(hot.recent);
  Count(hot);
  if (any_hot(hot.load)) return true;
  Forget(region.id());
  return false;
}

void HotStatistics::OnRegionChanged(const RegionInfo& region) {
  const auto it = regions_.find(region.id());
  if (it == regions_.end()) return;
  HotRegion& hot = it->second;
  const StoreId leader(region.leader.store_id());
  std::vector<StoreId> peers = PeerStores(region);
  if (leader == hot.leader && peers == hot.peers) return;
  Uncount(hot);
  hot.new_leader |= leader != hot.leader;
  hot.leader = leader;
  hot.peers = std::move(peers);
  hot.rounds_in_place = 0;
  Count(hot);
}

void HotStatistics::Forget(RegionId region) {
  const auto it = regions_.find(region);
  CHECK(it != regions_.end()) << "region " << region << " is not hot";
  Uncount(it->second);
  regions_.erase(it);
}

void HotStatistics::Count(const HotRegion& region) {
  StoreLoad& leader = stores_[region.leader];
  CHECK(leader.leaders.insert(region.id).second) << "region " << region.id << " counted twice";
  leader.hot.AddLeader(region.load, 1);
  leader.read_hot_leaders += IsHot(region.load, LoadKind::kReadLeader) ? 1 : 0;
  for (const StoreId id : region.peers) {
    StoreLoad& store = stores_[id];
    CHECK(store.peers.insert(region.id).second) << "region " << region.id << " counted twice";
    store.hot.AddPeer(region.load, 1);
    store.write_hot_peers += IsHot(region.load, LoadKind::kWritePeer) ? 1 : 0;
  }
}

void HotStatistics::Uncount(const HotRegion& region) {
  StoreLoad& leader = stores_.at(region.leader);
  CHECK(leader.leaders.erase(region.id) == 1) << "region " << region.id << " was not counted";
  leader.hot.AddLeader(region.load, -1);
  leader.read_hot_leaders -= IsHot(region.load, LoadKind::kReadLeader) ? 1 : 0;
  for (const StoreId id : region.peers) {
    StoreLoad& store = stores_.at(id);
    CHECK(store.peers.erase(region.id) == 1) << "region " << region.id << " was not counted";
    store.hot.AddPeer(region.load, -1);
    store.write_hot_peers -= IsHot(region.load, LoadKind::kWritePeer) ? 1 : 0;
    CHECK(!store.peers.empty() || store.hot == LoadRates())
        << "the load of store " << id << " drifted";
  }
}

const HotRegion* HotStatistics::Find(RegionId region) const {
  const auto it = regions_.find(region);
  return it == regions_.end() ? nullptr : &it->second;
}

const StoreLoad& HotStatistics::Of(StoreId store) const {
  static const auto* const kNone = new StoreLoad;
  const auto it = stores_.find(store);
  return it == stores_.end() ? *kNone : it->second;
}

}  // namespace tikv::pd
