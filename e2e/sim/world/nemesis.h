// Carries out the faults and orders of a plan.
#pragma once

#include <memory>
#include <set>
#include <vector>

#include "e2e/sim/plan/plan.h"
#include "e2e/sim/world/cluster.h"

namespace tikv::sim {

// Works on the cluster's own strand, so no task of a machine is ever on the stack.  Not
// thread-safe; the cluster outlives it.
class Nemesis {
 public:
  // `report` hears what befalls whom, for the timeline.
  Nemesis(Cluster* cluster, std::function<void(std::string_view)> report);

  // Times of the plan count from now.
  void Begin();
  // Ends what has not ended, so that the cluster can get well: everything runs, sees and hears.
  void EndAll();

  // A process ended by itself although nothing was done to its disk; "" if none did.
  const std::string& unexplained_end() const { return unexplained_end_; }

 private:
  // An episode that has begun, with those that it found.
  struct Active {
    const Episode* episode;
    MonotonicTime end;
    Random random;
    std::vector<Machine*> whom, others;
    std::vector<Host*> hosts;  // Those of `whom` that are servers.
    bool over = false;
  };
  using ActivePtr = std::shared_ptr<Active>;

  void Strike(const Episode& episode);
  void End(const ActivePtr& active);
  void Refresh(const Active& changed);  // After it has begun or ended.
  void RefreshRequests();
  std::vector<Machine*> Find(const std::vector<Node>& nodes);
  std::vector<Machine*> Everybody();

  // nemesis_network.cc: links are what the plan's options and the active episodes make of them.
  void RefreshLinks();
  void ForgetConnections(const Active& active);
  void Worsen(const Active& active, Machine* from, Machine* to, LinkQuality* quality) const;
  static bool Cuts(const Active& active, const Machine* from, const Machine* to);

  // nemesis_hosts.cc
  void StopHost(const ActivePtr& active, Host* host);
  void BringDown(Host* host, bool power_cut, Duration lasts);
  void BringUp(Host* host);
  void Watch();  // Starts again what has ended by itself.
  void RefreshDisk(Host* host);
  void RefreshClock(Host* host);
  void RefreshEngines();

  // orders.cc
  void Order(const ActivePtr& active);

  Cluster* const cluster_;
  const std::function<void(std::string_view)> report_;
  std::vector<ActivePtr> active_;
  MonotonicTime storm_end_;
  bool ended_ = false;
  std::string unexplained_end_;
};

}  // namespace tikv::sim
