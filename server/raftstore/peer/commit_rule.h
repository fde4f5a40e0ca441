// CommitRule: which replicas an entry must reach, beyond a majority, before it commits.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "lib/env/clock.h"
#include "lib/raft/raw_node.h"
#include "proto/metapb.pb.h"

namespace tikv::server {

// PD's replication mode as one store knows it (pd/cluster/dr_auto_sync.h).  A plain value.
struct CommitRule {
  enum class Mode : uint8_t {
    kMajority,
    // The others are those of dr-auto-sync.
    kAsync,       // A majority is enough.
    kRecovering,  // As kSync, except in regions whose voters are all in one site.
    kSync,        // The majority must be joined by a voter in each site.
  };

  bool waits_for_both_sites() const { return mode >= Mode::kRecovering; }
  // The highest index that a voter in each site has acknowledged to `leader`; nullopt if all voters
  // are known to be in the same site.  Voters on their way out do not count, so that the others
  // have the data before they go: those that are being demoted, and those that `next` (may be null)
  // lacks.
  std::optional<uint64_t> AckedInBothSites(const metapb::Region& region, const metapb::Region* next,
                                           const raft::RawNode& leader) const;
  // For raft::CommitLimit.
  uint64_t MaxCommit(const metapb::Region& region, const metapb::Region* next,
                     const raft::RawNode& leader) const;

  Mode mode = Mode::kMajority;
  uint64_t state_id = 0;
  std::vector<uint64_t> primary_stores, dr_stores;  // Sorted.  A store in neither counts for none.
  Duration wait_timeout{0};                         // PD's wait-store-timeout.
  // From then on, kAsync and kRecovering give way to kSync: PD stops waiting for a silent store.
  MonotonicTime expires;
};

}  // namespace tikv::server
