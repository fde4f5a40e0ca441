// Lease: a leader's right to read without asking others, and the views that a replica grants.
#pragma once

#include <memory>

#include "server/raftstore/peer/peer_core.h"

namespace tikv::server {

// While the lease may be used, a ReadDelegate is published, by which RPC threads read on their own.
// Not thread-safe.
class Lease {
 public:
  explicit Lease(const PeerCore* peer) : peer_(*peer) {}

  bool IsValid(MonotonicTime now) const;
  // Renews or ends what RPC threads see.  Call it whenever Raft or the region may have changed.
  void Refresh();
  void End();

  // Call when the replica gets a new role or range (RegionRange::since).
  void RestartViews();
  std::shared_ptr<RegionRange> NewRange() const;
  // Takes a snapshot.  REQUIRES: the replica has its data, and the caller has the right to read.
  RegionView MakeView(ViewBasis basis);
  const ReadFlow& read_flow() const { return *read_flow_; }

 private:
  bool IsAllowed() const;
  int64_t ExpiresAt() const;

  const PeerCore& peer_;
  std::shared_ptr<ReadDelegate> delegate_;
  std::shared_ptr<const RegionRange> range_;  // For MakeView.
  MonotonicTime views_since_;
  const std::shared_ptr<ReadFlow> read_flow_ = std::make_shared<ReadFlow>();
};

}  // namespace tikv::server
