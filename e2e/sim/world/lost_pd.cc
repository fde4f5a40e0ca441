#include "e2e/sim/world/recovery.h"
#include "lib/base/status.h"
#include "pd/cluster/cluster.h"

namespace tikv::sim {

void LosePd(Cluster* cluster) {
  for (const auto& pd : cluster->pds()) {
    pd->CutPower();
    pd->disk.Empty();
    pd->node.AwaitRecovery();
  }
  cluster->ForgetPdHistory();
  for (const auto& pd : cluster->pds()) pd->Start();
  cluster->Count("PD is lost");
}

std::string RebuildPd(Cluster* cluster) {
  if (cluster->pd() != nullptr) {
    const auto serves = [](const auto& store) {
      return store->node.serving() || store->node.store_id() == 0;
    };
    return std::ranges::all_of(cluster->stores(), serves) ? "" : "a store does not serve";
  }
  std::vector<protocol::RecoveryInfo> stores;
  for (const auto& store : cluster->stores()) {
    if (!store->running()) return store->name() + " does not run";
    // One that has not joined yet knows nothing.
    if (const auto info = store->node.ReadRecoveryInfo(); info.ok()) stores.push_back(*info);
  }
  const auto metadata = protocol::RecoverMetadata(stores, {}, /*nonce=*/0);
  if (!metadata.ok()) return std::string(Message(metadata.status()));
  pd::meta::Txn txn;
  txn.when.push_back(pd::meta::Compare::Missing(protocol::kClusterIdRecord));
  for (const auto& [key, value] : metadata->records)
    txn.then.push_back(pd::meta::Op::Put(key, value));
  if (const PdNode& member = cluster->pds().front()->node; member.running()) {
    member.member().store().Commit(std::move(txn),
                                   [](const absl::StatusOr<pd::meta::TxnResult>&) {});
  }
  return "the rebuilt PD does not serve";
}

}  // namespace tikv::sim
