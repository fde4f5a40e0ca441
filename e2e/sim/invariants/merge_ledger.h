// What stores promise about merges.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "e2e/sim/invariants/violation.h"
#include "server/raftstore/apply/merge.h"

namespace tikv::sim {

// I19 of README.md, over all stores.  `keys` is a hash of what the store holds in the source's
// range.  Not thread-safe.
class MergeLedger {
 public:
  explicit MergeLedger(Violate violate) : violate_(std::move(violate)) {}

  void OnSourceStage(const std::string& store, const server::MergeState& merge, size_t keys);
  void OnTargetPrepared(const std::string& store, const server::MergeState& merge);
  void OnMerged(const std::string& store, const server::MergeState& merge,
                const metapb::Region& merged, size_t keys);
  // A replica of any region has this epoch now.
  void OnRegion(const std::string& store, const metapb::Region& region);

  // Whether the region has committed a merge as its source.
  bool IsMergedAway(uint64_t region) const { return committed_.contains(region); }
  size_t committed() const { return committed_.size(); }

 private:
  struct Attempt {
    std::optional<size_t> keys;
    std::set<std::string> sources;  // Stores where each has prepared.
    std::set<std::string> targets;
  };
  Attempt& AttemptOf(const server::MergeState& merge);
  void CheckKeys(const std::string& store, const server::MergeState& merge, size_t keys);

  const Violate violate_;
  std::map<std::pair<uint64_t, uint64_t>, Attempt> attempts_;  // By the source's id and version.
  std::map<uint64_t, uint64_t> committed_;                     // Source -> its last version.
};

}  // namespace tikv::sim
