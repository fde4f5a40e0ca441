// Runs operators: admits them, sends their orders when regions report, and sees them end.
#pragma once

#include <absl/status/status.h>

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "pd/schedule/observer.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/store_limits.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// What the running operators will add to (take from) a store once they are done.
struct Influence {
  int64_t leaders = 0;
  int64_t region_size_mib = 0;
  int64_t regions = 0;
};

inline constexpr char kBalanceRegion[] = "balance-region";

// At most one operator per region.  Pure: calls in, orders out.  Not thread-safe; Cluster guards
// it.  Finished operators are remembered for ten minutes.
//
// Adding a merge also adds a passive operator for its target.  The two start and end together.
class OperatorController {
 public:
  // Takes the operator up.  FailedPrecondition when the region changed since it was made, has an
  // operator of the same or a higher priority, or a store's limit is used up; NotFound when the
  // region is gone.  An operator of lower priority is replaced; see also YieldsToRepair.
  absl::Status Add(const ClusterView& view, Operator op);
  // The region has reported: ends or advances its operator.  True when `order` was filled.
  bool OnHeartbeat(const ClusterView& view, const RegionInfo& region,
                   pdpb::RegionHeartbeatResponse* order);
  // Orders of the operators that were sent last before `before_ms`, again; ends those that ran out
  // of time or whose region is gone.
  std::vector<pdpb::RegionHeartbeatResponse> Resend(const ClusterView& view, int64_t before_ms);
  // FailedPrecondition when the region has none.
  absl::Status Cancel(RegionId region, int64_t now_ms, std::string why);
  void Clear();

  // Null: nobody.  It must outlive the controller.
  void Observe(OperatorObserver* observer) { observer_ = observer; }

  const Operator* Running(RegionId region) const;
  // Running, or the last one that ended.
  const Operator* Latest(RegionId region) const;
  const std::map<RegionId, Operator>& running() const { return running_; }
  const std::deque<Operator>& records() const { return records_; }
  // How many of the running operators are of this kind.
  size_t Count(uint32_t kind) const;
  const Influence& Of(StoreId store) const;
  // Whether the store's limit has room for this work on the region.
  bool HasLimit(const ClusterView& view, StoreId store, StoreWork work,
                const RegionInfo& region) const {
    return limits_.Allows(view, store, work, region.approximate_size_mib);
  }
  // The same for sending a copy of it.
  bool CanSend(const ClusterView& view, const RegionInfo& region) const {
    return HasLimit(view, StoreId(region.leader.store_id()), StoreWork::kSend, region);
  }
  // What the store has gained, less what it has lost, since it last reported its free space.
  int64_t UnreportedMib(const StoreInfo& store) const;
  // Whether balance-region is adding replicas to the store (kAdd) or removing some (kRemove), or
  // has done so since `since_ms`.
  bool Balances(StoreId store, StoreWork work, int64_t since_ms) const;

 private:
  struct Unreported {
    int64_t heartbeat_ms = 0;  // Of the report that lacks it.
    int64_t mib = 0;
  };
  struct Balancing {
    int running = 0;
    int64_t last_done_ms = INT64_MIN;
  };

  absl::Status Admit(const ClusterView& view, const Operator& op) const;
  void Start(const ClusterView& view, Operator op);
  void OnRegionGone(const ClusterView& view, RegionId region);
  void End(std::map<RegionId, Operator>::iterator it, OperatorStatus status, int64_t now_ms,
           std::string why);
  void Apply(const Operator& op, int sign);
  void NoteDone(const ClusterView& view, const Operator& op);
  void TakeTokens(const ClusterView& view, const Operator& op);
  absl::Status CheckLimits(const ClusterView& view, const Operator& op) const;

  OperatorObserver* observer_ = nullptr;
  std::map<RegionId, Operator> running_;
  std::deque<Operator> records_;      // The latest at the back.
  std::map<uint32_t, size_t> kinds_;  // How many are running, by their set of kinds.
  std::map<StoreId, Influence> influence_;
  std::map<StoreId, Unreported> unreported_;
  std::map<std::pair<StoreId, StoreWork>, Balancing> balancing_;
  StoreLimits limits_;
};

}  // namespace tikv::pd
