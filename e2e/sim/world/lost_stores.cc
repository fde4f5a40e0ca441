#include "e2e/sim/world/recovery.h"
#include "pd/cluster/cluster.h"

namespace tikv::sim {
namespace {

constexpr int kPowerCutsInRecovery = 3;

void AddKeysOf(StoreHost* store, std::set<std::string>* keys) {
  if (!store->node.serving()) return;
  for (const auto& [id, replica] : store->witness.replicas())
    keys->merge(store->node.RawKeys(replica.region));
}

}  // namespace

void LostStores::Strike() {
  const auto& stores = cluster_->stores();
  while (lost_addresses_.size() < std::min(stores.size() / 2 + 1, stores.size() - 1)) {
    StoreHost* store = stores[random_.Uniform(stores.size())].get();
    if (!lost_addresses_.insert(store->node.address()).second) continue;
    AddKeysOf(store, &keys_on_lost_);
    store->removed = true;
    store->CutPower();
  }
}

std::string LostStores::RunRecovery(bool dry_run) {
  using State = pd::UnsafeRecovery::State;
  pd::Cluster* const pd = cluster_->pd();
  if (pd == nullptr) return "PD does not serve";
  pd::RecoveryRequest request{.dry_run = dry_run};
  const auto waits_for = pd->Read([&](const pd::ClusterState& state) -> std::optional<std::string> {
    const pd::UnsafeRecovery& recovery = state.recovery;
    for (const auto& [id, store] : state.stores.all()) {
      if (lost_addresses_.contains(store.meta.address())) request.failed_stores.insert(id);
    }
    if (recovery.state() == State::kIdle || recovery.request().dry_run != dry_run)
      return std::nullopt;
    if (recovery.state() != State::kFinished) return "unsafe recovery: " + recovery.Detail();
    for (const auto& [start, range] : recovery.damaged()) {
      if (!dry_run) break;
      safe_.Remove({start, range.end});
      cluster_->Count(range.region == 0 ? "ranges without a replica" : "ranges without a quorum");
    }
    return "";
  });
  if (!waits_for) pd->recovery().Start(request, [](const absl::Status&) {});
  return waits_for.value_or("unsafe recovery does not start");
}

std::string LostStores::DryRun() {
  std::string waits_for = RunRecovery(true);
  if (!waits_for.empty()) return waits_for;
  for (const auto& store : cluster_->stores()) AddKeysOf(store.get(), &keys_on_survivors_);
  return "";
}

// Mostly while regions are being replaced, which takes only moments.
void LostStores::CutPowerNowAndThen() {
  if (recovered_ || power_cuts_ == kPowerCutsInRecovery) return;
  cluster_->strand()->PostAfter(std::chrono::milliseconds(2), [this] { CutPowerNowAndThen(); });
  const auto is_time = [this](const pd::ClusterState& state) {
    return state.recovery.halts_scheduling() &&
           random_.Uniform(state.recovery.damaged().empty() ? 1000 : 10) == 0;
  };
  if (cluster_->pd() == nullptr || !cluster_->pd()->Read(is_time)) return;
  const std::vector<Host*> hosts = cluster_->hosts();
  Host* host = hosts[random_.Uniform(hosts.size())];
  if (host->removed) return;
  host->CutPower();
  host->Start();
  ++power_cuts_;
  cluster_->Count("power cuts in a recovery");
}

std::string LostStores::Recover() {
  if (!std::exchange(begun_, true)) CutPowerNowAndThen();
  std::string waits_for = RunRecovery(false);
  recovered_ = waits_for.empty();
  return waits_for;
}

std::string LostStores::Replace() {
  if (!std::exchange(replaced_, true)) {
    for (size_t i = 0; i < lost_addresses_.size(); ++i) cluster_->AddStore();
  }
  return cluster_->Unsettled();
}

// Through a client that still knows the old regions.
std::string LostStores::ReadAll() {
  constexpr uint32_t kPage = 1'000;
  if (read_all_) return "";
  if (!std::exchange(reading_, true)) {
    const std::string start = keys_read_.empty() ? "" : *keys_read_.rbegin();
    cluster_->clients().front()->Scan(start, "", kPage, false,
                                      [this](const absl::StatusOr<std::vector<std::string>>& keys) {
                                        reading_ = false;
                                        read_all_ = keys.ok() && keys->size() < kPage;
                                        if (keys.ok())
                                          keys_read_.insert(keys->begin(), keys->end());
                                      });
  }
  return "the keys cannot be read";
}

std::string LostStores::FindLoss() const {
  cluster_->Count("keys that survive", keys_on_survivors_.size());
  for (const std::string& key : keys_on_survivors_) {
    if (!keys_read_.contains(key)) return key + " is gone, although a survivor had it";
  }
  for (const std::string& key : keys_on_lost_) {
    if (!keys_read_.contains(key) && safe_.Contains({key, key + '\0'}))
      return key + " is gone, although the dry run did not name its range";
  }
  return "";
}

}  // namespace tikv::sim
