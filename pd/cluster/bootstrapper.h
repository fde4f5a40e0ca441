// Bootstrapper: creates the cluster from its first store and region.
#pragma once

#include <vector>

#include "pd/cluster/parts.h"

namespace tikv::pd {

// Thread-safe.  Unlike other changes, this one is written first and takes effect afterwards.
// Invariant: whoever is told AlreadyExists finds the cluster when it asks at once.
class Bootstrapper {
 public:
  explicit Bootstrapper(ClusterParts* parts) : parts_(*parts) {}

  void Run(const metapb::Store& store, const metapb::Region& region, Callback<absl::Status> done);

 private:
  struct Records {
    metapb::Cluster cluster;
    int64_t time_s = 0;
    metapb::Store store;
    metapb::Region region;
  };

  void Commit(uint64_t term, Records records, Callback<absl::Status> done);
  void Finish(uint64_t term, const Records& records, absl::Status status,
              Callback<absl::Status> done);

  ClusterParts& parts_;
  // Under the cluster's lock:
  bool running_ = false;
  std::vector<Callback<absl::Status>> waiting_;  // For the one that is running.
};

}  // namespace tikv::pd
