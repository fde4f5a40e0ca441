#include "pd/schedule/store_limits.h"

#include <algorithm>
#include <cmath>

namespace tikv::pd {
namespace {

constexpr double kMib = 1 << 20;
// However small a region is, its copy takes a snapshot, an ingestion and three membership changes.
constexpr uint64_t kLeastCopyMib = 16;
// Makes up for schedulers that run late.
constexpr double kBurstSeconds = 3;

std::optional<double> UserLimit(const ClusterView& view, StoreId store, StoreWork work) {
  const StoreLimit limit = view.config.schedule().LimitOf(store);
  return work == StoreWork::kRemove ? limit.remove_peer : limit.add_peer;
}

}  // namespace

uint64_t SnapshotRate(const StoreInfo& store) {
  return store.AnnouncedSetting("snapshot-rate", uint64_t{100} << 20);
}

double ReplicasPerMinute(const ClusterView& view, const StoreInfo& store, StoreWork work) {
  constexpr double kUnlimited = 1e8;  // As the original shows it.
  if (const std::optional<double> limit = UserLimit(view, store.id(), work)) return *limit;
  const auto rate = static_cast<double>(SnapshotRate(store));
  const auto each = static_cast<double>(std::max(kLeastCopyMib, view.regions.average_size_mib()));
  return rate == 0 ? kUnlimited : std::ceil(60 * rate / kMib / each);
}

std::optional<StoreLimits::Charge> StoreLimits::ChargeFor(const ClusterView& view, StoreId id,
                                                          StoreWork work, uint64_t size_mib) const {
  const StoreInfo* store = view.stores.Find(id);
  if (store == nullptr || size_mib <= 1) return std::nullopt;
  const auto charge = [&](bool in_bytes, double per_second, double burst, double cost) {
    const Key key{id, work, in_bytes};
    const auto known = tokens_.find(key);
    Tokens tokens = known != tokens_.end() ? known->second : Tokens(per_second, burst);
    tokens.SetRate(per_second, burst);
    return Charge{key, tokens, cost};
  };
  if (const std::optional<double> limit = UserLimit(view, id, work)) {
    // One that is dead, or is to be emptied, loses its replicas as fast as the others take them.
    const bool goes = !store->up() || store->disconnected(view.now_ms);
    if (work == StoreWork::kSend || (work == StoreWork::kRemove && goes)) return std::nullopt;
    return charge(false, *limit / 60, std::max(1.0, *limit / 60), size_mib <= 20 ? 0.2 : 1);
  }
  const double rate = static_cast<double>(SnapshotRate(*store)) / kMib;
  if (work == StoreWork::kRemove || rate == 0) return std::nullopt;
  return charge(true, rate, kBurstSeconds * rate,
                static_cast<double>(std::max(kLeastCopyMib, size_mib)));
}

bool StoreLimits::Allows(const ClusterView& view, StoreId store, StoreWork work,
                         uint64_t size_mib) const {
  const std::optional<Charge> charge = ChargeFor(view, store, work, size_mib);
  if (!charge) return true;
  // Bytes are paid for afterwards, since a region may be larger than any burst.
  const double level = charge->tokens.Level(std::chrono::milliseconds(view.now_ms));
  return charge->key.in_bytes ? level > 0 : level >= charge->cost;
}

void StoreLimits::Take(const ClusterView& view, StoreId store, StoreWork work, uint64_t size_mib) {
  std::optional<Charge> charge = ChargeFor(view, store, work, size_mib);
  if (!charge) return;
  charge->tokens.Take(charge->cost, std::chrono::milliseconds(view.now_ms));
  tokens_.insert_or_assign(charge->key, charge->tokens);
}

}  // namespace tikv::pd
