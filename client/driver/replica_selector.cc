#include "client/driver/replica_selector.h"

#include <vector>

#include "lib/base/status.h"

namespace tikv::client {
namespace {

// Labels can change while a store runs.
constexpr std::chrono::seconds kStoreRefreshInterval{60};

bool ServesKeyValueReads(const metapb::Store& store) {
  for (const metapb::StoreLabel& label : store.labels()) {
    if (label.key() == "engine" && label.value().starts_with("tiflash")) return false;
  }
  return store.state() != metapb::Tombstone;
}

}  // namespace

absl::Status CheckReplicaOptions(const ReplicaOptions& options) {
  for (const auto& [key, value] : options.labels) {
    if (key.empty() || value.empty()) {
      return InvalidArgument("replicas.labels has an empty key or value: {}={}", key, value);
    }
  }
  for (const auto time : {options.timeout, options.retry_after}) {
    if (time.count() > 0 && time <= std::chrono::hours(24)) continue;
    return InvalidArgument(
        "replicas.timeout and replicas.retry_after must be between 1 ms and a day, not {} ms",
        time.count());
  }
  return absl::OkStatus();
}

std::optional<ReplicaSelector::Replica> ReplicaSelector::Choose(const Region& region) {
  const MonotonicTime now = clock_->Now();
  LookUpStores(region, now);
  const bool labelled = !options_.labels.empty();
  std::lock_guard lock(mutex_);
  const metapb::Peer* best = nullptr;
  std::pair<size_t, bool> best_rank;
  uint64_t ties = 0;
  for (const metapb::Peer& peer : region.meta.peers()) {
    const Store& store = stores_.at(peer.store_id());
    if (peer.is_witness() || store.address.empty() || now < store.usable_at) continue;
    if (labelled && store.matching_labels == 0) continue;
    const std::pair rank(store.matching_labels, labelled && peer.id() == region.leader.id());
    if (rank < best_rank) continue;
    ties = rank == best_rank ? ties + 1 : 1;
    best_rank = rank;
    if (random_.Uniform(ties) == 0) best = &peer;
  }
  if (best == nullptr) return std::nullopt;
  return Replica{*best, stores_.at(best->store_id()).address};
}

void ReplicaSelector::Avoid(uint64_t store_id) {
  std::lock_guard lock(mutex_);
  Store& store = stores_.at(store_id);
  store.usable_at = clock_->Now() + options_.retry_after;
  if (store.look_up_at) store.look_up_at = store.usable_at;
}

void ReplicaSelector::LookUpStores(const Region& region, MonotonicTime now) {
  std::vector<uint64_t> due;
  {
    std::lock_guard lock(mutex_);
    for (const metapb::Peer& peer : region.meta.peers()) {
      Store& store =
          stores_.try_emplace(peer.store_id(), Store{.look_up_at = now, .usable_at = now})
              .first->second;
      if (!store.look_up_at || now < *store.look_up_at) continue;
      store.look_up_at.reset();
      due.push_back(peer.store_id());
    }
  }
  for (const uint64_t id : due) {
    pd_->GetStore(id,
                  [this, id](const absl::StatusOr<metapb::Store>& found) { OnStore(id, found); });
  }
}

void ReplicaSelector::OnStore(uint64_t id, const absl::StatusOr<metapb::Store>& found) {
  std::lock_guard lock(mutex_);
  Store& store = stores_.at(id);
  store.look_up_at = clock_->Now() + (found.ok() ? kStoreRefreshInterval : options_.retry_after);
  if (!found.ok()) return;  // Reads stay local while PD is unreachable.
  store.address = ServesKeyValueReads(*found) ? found->address() : "";
  store.matching_labels = 0;
  for (const metapb::StoreLabel& label : found->labels()) {
    const auto own = options_.labels.find(label.key());
    if (own != options_.labels.end() && own->second == label.value()) ++store.matching_labels;
  }
}

}  // namespace tikv::client
