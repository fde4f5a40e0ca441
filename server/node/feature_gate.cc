#include "server/node/feature_gate.h"

#include <algorithm>

#include "server/storage/txn/format_gate.h"

namespace tikv::server {

FeatureGate::FeatureGate(PdClient* pd, RaftStore* regions, Executor* strand)
    : pd_(pd), regions_(regions), strand_(strand) {
  strand_->Post([this] { Ask(std::chrono::milliseconds(250)); });
}

void FeatureGate::Ask(Duration pause) {
  pd_->GetAllStores([this, pause](const absl::StatusOr<StoreList>& stores) {
    if (stores.ok() && FindOlderStore(*stores, kHibernationFormat) == nullptr) {
      strand_->Post([this] { regions_->AllowHibernation(); });
    }
    if (stores.ok() && FindOlderStore(*stores, kSnapshotDelegationFormat) == nullptr) {
      strand_->Post([this] { regions_->AllowSnapshotDelegation(); });
    }
    if (stores.ok() && FindOlderStore(*stores, kIngestFormat) == nullptr) {
      allows_tables_ = true;
      return;
    }
    constexpr Duration kLongestPause = std::chrono::seconds(5);
    strand_->PostAfter(pause, [this, next = std::min(2 * pause, kLongestPause)] { Ask(next); });
  });
}

}  // namespace tikv::server
