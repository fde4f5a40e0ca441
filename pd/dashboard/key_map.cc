#include "pd/dashboard/key_map.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "lib/base/bytes.h"

namespace tikv::pd::dashboard {
namespace {

// A region that has become idle stops reporting, so its last report must expire.
constexpr uint64_t kTrafficLifetimeS = 120;

Traffic TrafficOf(const RegionInfo& region, const TrafficByRegion& hot, uint64_t now_s) {
  if (const auto it = hot.find(region.id().value); it != hot.end()) return it->second;
  if (region.interval_s() == 0 || region.interval_end_s + kTrafficLifetimeS < now_s) return {};
  const auto seconds = static_cast<double>(region.interval_s());
  return {static_cast<double>(region.read_bytes) / seconds,
          static_cast<double>(region.written_bytes) / seconds};
}

void AddRegion(const RegionInfo& region, Traffic traffic, const MapRows& rows, Bucket* bucket) {
  ++bucket->regions;
  if (!region.Healthy() || region.leader.id() == 0) ++bucket->unhealthy;
  bucket->size_bytes += static_cast<double>(
      region.measured_bytes != 0 ? region.measured_bytes : region.approximate_size_mib << 20);
  bucket->traffic.read += traffic.read;
  bucket->traffic.written += traffic.written;
  for (const metapb::Peer& peer : region.meta.peers()) {
    const auto row = rows.by_store.find(peer.store_id());
    if (row == rows.by_store.end()) continue;
    ++bucket->replicas[row->second];
    if (peer.store_id() == region.leader.store_id()) ++bucket->leaders[row->second];
  }
}

std::string RoundUp(std::string_view key) {
  return key.size() <= kMaxKeyBytes ? std::string(key) : PrefixEnd(key.substr(0, kMaxKeyBytes));
}

}  // namespace

std::string ZoneLabel(const StoreTable& stores, const std::vector<std::string>& location_labels) {
  for (const auto& [id, store] : stores.all()) {
    if (!store.removed() && !store.Label("zone").empty()) return "zone";
  }
  return location_labels.empty() ? "zone" : location_labels.front();
}

MapRows MapRows::Of(const StoreTable& stores, const std::string& zone_label) {
  std::map<std::string_view, std::vector<uint64_t>> zones;
  for (const auto& [id, store] : stores.all()) {
    if (!store.removed()) zones[store.Label(zone_label)].push_back(id);
  }
  MapRows rows;
  const auto add = [&rows](std::string name, const std::vector<uint64_t>& ids) {
    if (rows.names.size() < kMaxRows) {
      rows.names.push_back(std::move(name));
    } else {
      rows.names.back() = "all others";
    }
    for (const uint64_t id : ids) rows.by_store[id] = rows.names.size() - 1;
  };
  for (const auto& [zone, ids] : zones) {
    if (zones.size() > 1) {
      add(zone.empty() ? "no " + zone_label : std::string(zone), ids);
    } else {
      for (const uint64_t id : ids) add(fmt::format("store {}", id), {id});
    }
  }
  return rows;
}

std::vector<Bucket> SumRegions(const std::vector<RegionPtr>& regions, const MapRows& rows,
                               const TrafficByRegion& hot, uint64_t now_s) {
  std::vector<Bucket> buckets(std::min(regions.size(), kMaxBuckets));
  for (size_t b = 0; b < buckets.size(); ++b) {
    const size_t begin = b * regions.size() / buckets.size();
    const size_t end = (b + 1) * regions.size() / buckets.size();
    Bucket& bucket = buckets[b];
    bucket.first = regions[begin];
    bucket.start = regions[begin]->start().substr(0, kMaxKeyBytes);
    bucket.end = RoundUp(regions[end - 1]->end());
    bucket.leaders.resize(rows.names.size());
    bucket.replicas.resize(rows.names.size());
    for (size_t i = begin; i < end; ++i) {
      AddRegion(*regions[i], TrafficOf(*regions[i], hot, now_s), rows, &bucket);
    }
  }
  return buckets;
}

}  // namespace tikv::pd::dashboard
