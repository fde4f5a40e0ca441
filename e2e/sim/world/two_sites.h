// Checks I46, the promise of dr-auto-sync.
#pragma once

#include <map>
#include <set>
#include <string>

#include "e2e/sim/world/cluster.h"

namespace tikv::sim {

// Finds nothing unless the plan has `two_sites`.  Not thread-safe.
class TwoSites {
 public:
  // Continues the section [replication].
  static constexpr char kPdConfig[] = R"(location-labels = ["zone"]
[replication-mode]
replication-mode = "dr-auto-sync"
dr-auto-sync = {label-key = "zone", primary = "east", dr = "west", wait-store-timeout = "3s"}
)";
  static bool IsDr(uint32_t store_number) { return store_number % 3 == 0; }

  explicit TwoSites(Cluster* cluster) : cluster_(cluster) {}  // It must outlive this object.

  // "" if PD's state is sync.
  std::string WhyNotInSync();
  // "" unless that is so although no replica in the DR site got some committed entry.
  std::string FindUnprotectedCommit();

 private:
  Cluster* cluster_;
  std::map<uint64_t, std::set<PeerId>> dr_replicas_;  // By region, including former ones.
};

}  // namespace tikv::sim
