// Which stores may give or take what, and how well peers are spread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "pd/schedule/view.h"

namespace tikv::pd {

// nullptr = the store may; else why not, a word for diagnostics ("down", "busy", ...).
// A leader may move away from / to the store:
const char* LeaderSourceObstacle(const ClusterView& view, const StoreInfo& store);
const char* LeaderTargetObstacle(const ClusterView& view, const StoreInfo& store);
// A peer may move away from / to the store:
const char* RegionSourceObstacle(const ClusterView& view, const StoreInfo& store);
const char* RegionTargetObstacle(const ClusterView& view, const StoreInfo& store);
// Only the obstacles that do not pass by themselves.  A store without one is worth waiting for.
const char* LastingTargetObstacle(const ClusterView& view, const StoreInfo& store);

// Whether the store has been silent for max-store-down-time, so that its peers are to be replaced.
bool IsLost(const ClusterView& view, const StoreInfo& store);

// Whether there is no obstacle; one that there is the view's observer hears of, as met by
// `scheduler` when it looked for a source or else a target.
bool Passes(const ClusterView& view, std::string_view scheduler, bool source,
            const StoreInfo& store, const char* obstacle);
// Whether no more operators of the kind may be under way than `running`; told likewise.
bool AtLimit(const ClusterView& view, std::string_view scheduler, uint32_t kind, size_t running,
             size_t limit);

// How far apart peers on `a` and `b` are: 100^(labels - 1 - index of the first label that
// differs); 0 when all are equal.
double IsolationScore(const std::vector<std::string>& labels, const StoreInfo& a,
                      const StoreInfo& b);
// The score of two stores that differ in the first label.
double BestIsolationScore(const std::vector<std::string>& labels);

// Whether the store's last heartbeat said that it cannot read some of the region's data.
bool ReportsDamage(const StoreInfo& store, const RegionInfo& region);
// The same for the store of a peer.
bool IsDamaged(const ClusterView& view, const RegionInfo& region, const metapb::Peer& peer);
// Whether a peer is known to follow its leader: not down, behind or damaged, on a store that
// reports.
bool IsSound(const ClusterView& view, const RegionInfo& region, const metapb::Peer& peer);
// A peer that can take over the lead: of those that the placement rules like best, even if that is
// not at all, the one on the store with the lowest leader score.  nullptr without any.
const metapb::Peer* BestLeader(const ClusterView& view, const RegionInfo& region,
                               const std::function<bool(const metapb::Peer&)>& allowed);

// Scores that balancing compares; `delta` is added to what the store holds (MiB for regions).
double LeaderScore(const ClusterView& view, const StoreInfo& store, double delta);
// `unreported_mib`: what it holds already, but its report of free space does not show yet.
double RegionScore(const ClusterView& view, const StoreInfo& store, double delta,
                   int64_t unreported_mib = 0);
// An estimate of what each live store holds once the regions are balanced.  It ignores placement
// rules.
std::map<StoreId, double> FairSharesMib(const ClusterView& view);

}  // namespace tikv::pd
