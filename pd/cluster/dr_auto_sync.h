// DrAutoSync: the state machine of the replication mode for two data centers
// (docs/operate/zones.md).
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "pd/core/dr_config.h"
#include "pd/core/region_table.h"
#include "proto/pdpb.pb.h"

namespace tikv::pd {

// Invariant: while the stored phase is kSync, each site has every committed entry.
//
//   phase        stores commit with                      ends when
//   kAsync       a majority                              the lost site is back
//   kCatchingUp  a majority                              both sites follow every region closely
//   kPlacing     both sites, where a region is in both   every region is in both
//   kAnnouncing  both sites                              every store obeys
//   kVerifying   both sites                              both have all that every region committed
//   kSync        both sites
//
// The mode begins in kPlacing, and returns there when a region leaves a site.  The loss of a site
// leads from any phase to kAsync.  Each change has a new state id, and stores hear of it only once
// it is durable.  A store that PD has not answered for wait-store-timeout waits for both sites by
// itself, so a silent one does not hold kAnnouncing up, once it has heard of the mode at all.
//
// Pure, and not thread-safe.  Methods that return bool say whether Record() has changed.
class DrAutoSync {
 public:
  enum class Phase : uint8_t {
    kOff,
    kAsync,
    kCatchingUp,
    kPlacing,
    kAnnouncing,
    kVerifying,
    kSync
  };

  // Advance and WaitingFor need the counts of `regions` up to date with `stores` and `config`.
  struct View {
    const DrConfig& config;
    const StoreTable& stores;
    const RegionTable& regions;
    int64_t now_ms, leader_since_ms;
    int cluster_format;
  };

  // Starts, restarts or ends the mode.
  bool FollowConfig(const View& view);
  bool OnStoreHeartbeat(const View& view, const pdpb::StoreHeartbeatRequest& heartbeat);
  // Has every store acknowledge again, as when one has changed its site.
  bool Reannounce(const View& view);
  // Takes at most one step.  REQUIRES: most regions have reported to this leader.
  bool Advance(const View& view);

  // What stores are told.
  replication_modepb::ReplicationStatus Status(const View& view) const;
  // What keeps the phase from ending; "" if nothing does.
  std::string WaitingFor(const View& view) const;
  uint64_t SyncedRegions(const RegionTable& regions) const;
  double Progress(const RegionTable& regions) const;  // From 0 to 1.
  Phase phase() const { return phase_; }
  uint64_t state_id() const { return state_id_; }
  // As upstream PD names them: "sync", "async" or "sync_recover"; "" in kOff.
  std::string_view state() const;

  std::string Record() const;
  absl::Status Load(std::string_view record);

 private:
  bool Enter(Phase phase, const View& view);
  bool HasLostSite(const View& view) const;
  const StoreInfo* FindUninformedStore(const View& view) const;

  Phase phase_ = Phase::kOff;
  uint64_t state_id_ = 0;
  int64_t since_ms_ = 0;
  std::string sites_;               // The settings that the phase refers to.
  bool stores_know_mode_ = false;   // Each has, at some time, acknowledged a state.
  int64_t longest_timeout_ms_ = 0;  // That a store may have been given since the last kAnnouncing.
  std::map<StoreId, uint64_t> acknowledged_;  // State ids; not stored.
};

}  // namespace tikv::pd
