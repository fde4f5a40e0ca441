// The cluster's writes as one sequence, although every replica applies each of them.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "lib/engine/write_batch.h"
#include "server/raftstore/apply/applier.h"

namespace tikv::sim {

// Follows every region with an Applier of its own, and reports the changes of an entry when the
// first replica is about to apply it.  That is before any client can see them.  Not thread-safe.
class AppliedWrites {
 public:
  using Listener = std::function<void(const engine::WriteBatch&)>;

  explicit AppliedWrites(Listener listener) : listener_(std::move(listener)) {}

  // `region` is what the replica knows before it applies `entries`.
  void OnCommitted(const metapb::Region& region, const std::vector<eraftpb::Entry>& entries) {
    for (const eraftpb::Entry& entry : entries) {
      const server::ApplyState first{.applied = entry.index() - 1};
      server::Applier& applier = appliers_.try_emplace(region.id(), region, first).first->second;
      if (entry.index() != applier.state().applied + 1) continue;
      batch_.Clear();
      if (applier.Apply(entry, &batch_).ok() && !batch_.empty()) listener_(batch_);
    }
  }

 private:
  const Listener listener_;
  std::map<uint64_t, server::Applier> appliers_;  // By region.
  engine::WriteBatch batch_;
};

}  // namespace tikv::sim
