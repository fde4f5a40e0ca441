// Splitter: proposes splits at given keys.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/port/region_admin.h"
#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/hibernation.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// A split gets its ids from PD, waits for the HandoverCheck, and is proposed if the region is still
// the same.  Every split passes here, so this is where keys are rounded if PD's answer says that
// the cluster has transactional data (lib/base/boundaries.h).
class Splitter {
 public:
  Splitter(ShardContext* context, ReplicaSet* replicas, Hibernation* hibernation)
      : context_(*context), replicas_(*replicas), hibernation_(*hibernation) {}

  void Split(const RequestHeader& header, std::vector<std::string> keys,
             Callback<SplitResult> done);
  void Tick();
  void FailAll(absl::FunctionRef<RegionError()> error);

 private:
  struct Pending {
    RequestHeader header;
    std::vector<std::string> keys;
    Callback<SplitResult> done;
    std::vector<pdpb::SplitID> ids;
    int waited_ticks = 0;  // For the HandoverCheck.
  };
  RegionError Check(const RequestHeader& header, std::vector<std::string>* keys) const;
  void OnIds(uint64_t token, absl::StatusOr<std::vector<pdpb::SplitID>> ids);
  RegionError RoundKeys(Pending* split) const;
  void ProposeOrDefer(Pending split);
  RegionError Propose(Pending* split);

  ShardContext& context_;
  ReplicaSet& replicas_;
  Hibernation& hibernation_;
  uint64_t next_token_ = 0;
  std::map<uint64_t, Pending> awaiting_ids_;
  std::vector<Pending> deferred_;
};

}  // namespace tikv::server
