#include "e2e/sim/world/replicas_agree.h"

#include <map>
#include <optional>

#include "e2e/sim/world/contents.h"
#include "lib/engine/engine.h"
#include "pd/cluster/cluster.h"

namespace tikv::sim {
namespace {

// The replicas that a store has are those that PD knows of, with the same ranges and members.
std::string CompareStore(const StoreHost& store, const std::vector<pd::RegionPtr>& regions) {
  std::map<uint64_t, StoreWitness::Replica> left = store.witness.replicas();
  for (const pd::RegionPtr& region : regions) {
    const uint64_t id = region->meta.id();
    if (region->PeerOn(StoreId(store.node.store_id())) == nullptr) continue;
    const auto here = left.find(id);
    if (here == left.end()) return fmt::format("{} has no replica of region {}", store.name(), id);
    if (here->second.region.SerializeAsString() != region->meta.SerializeAsString()) {
      return fmt::format("{} has region {} as {}, and PD as {}", store.name(), id,
                         here->second.region.ShortDebugString(), region->meta.ShortDebugString());
    }
    left.erase(here);
  }
  if (left.empty()) return "";
  return fmt::format("{} has a replica of region {}, of which PD does not know", store.name(),
                     left.begin()->first);
}

constexpr const char* kNoPd = "PD does not serve";

std::optional<std::vector<pd::RegionPtr>> RegionsOfPd(Cluster* cluster) {
  pd::Cluster* const pd = cluster->pd();
  if (pd == nullptr) return std::nullopt;
  return pd->Read([](const pd::ClusterState& state) { return state.regions.Scan("", "", 0); });
}

// Null: the store does not run.
const engine::KvEngine* EngineOf(const Cluster& cluster, uint64_t store_id) {
  for (const auto& store : cluster.stores()) {
    if (store->node.store_id() == store_id) return store->node.engine();
  }
  return nullptr;
}

// Within a fifth, and `slack`.
bool Near(size_t known, size_t is, size_t slack) {
  return std::max(is, known) - std::min(is, known) <= is / 5 + slack;
}

}  // namespace

std::string CompareWithPd(Cluster* cluster) {
  const auto regions = RegionsOfPd(cluster);
  if (!regions.has_value()) return kNoPd;
  for (const auto& store : cluster->stores()) {
    if (!store->running()) continue;
    if (std::string what = CompareStore(*store, *regions); !what.empty()) return what;
  }
  return "";
}

std::string CompareSizes(Cluster* cluster) {
  // Some keys more or less do not matter, as in a region that is nowhere near full.
  const size_t few = cluster->plan().options.region_split_size.bytes / 1024;
  const auto regions = RegionsOfPd(cluster);
  if (!regions.has_value()) return kNoPd;
  for (const pd::RegionPtr& region : *regions) {
    const engine::KvEngine* const engine = EngineOf(*cluster, region->leader.store_id());
    if (engine == nullptr) return "a leader does not run";
    const Contents is = ContentsOf(*engine, region->meta);
    if (!Near(region->approximate_keys, is.keys, few)) {
      return fmt::format("region {} has {} keys, and PD believes {}", region->meta.id(), is.keys,
                         region->approximate_keys);
    }
    // PD counts in MiB, and one at least.
    if (!Near(region->approximate_size_mib, is.bytes >> 20, 1)) {
      return fmt::format("region {} has {} bytes, and PD believes {} MiB", region->meta.id(),
                         is.bytes, region->approximate_size_mib);
    }
  }
  return "";
}

std::string FindDisagreement(Cluster* cluster) {
  const auto regions = RegionsOfPd(cluster);
  if (!regions.has_value()) return kNoPd;
  for (const pd::RegionPtr& region : *regions) {
    const uint64_t id = region->meta.id();
    std::optional<Contents> first;
    for (const auto& store : cluster->stores()) {
      const bool member = region->PeerOn(StoreId(store->node.store_id())) != nullptr;
      const engine::KvEngine* const engine = store->node.engine();
      if (engine == nullptr) {
        if (member && !store->rotten) return store->name() + " does not run";
        continue;
      }
      const Contents contents = ContentsOf(*engine, region->meta);
      if (!member) {
        if (contents.keys == 0) continue;
        return fmt::format("{} holds {} keys of region {}, of which it has no replica",
                           store->name(), contents.keys, id);
      }
      if (!first) first = contents;
      if (contents == *first) continue;
      return fmt::format("{} holds {} keys of region {}, another replica {}, and they differ",
                         store->name(), contents.keys, id, first->keys);
    }
  }
  return "";
}

}  // namespace tikv::sim
