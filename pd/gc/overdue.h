// GcOverdue: how far built-in garbage collection is behind its schedule.
#pragma once

#include <cstdint>
#include <map>

namespace tikv::metrics {
class Samples;
}

namespace tikv::pd {

class Cluster;

// Exports pd_gc_overdue_seconds on the leader: by how much a scope's GC safe point is older than
// the lifetime and the time between two runs explain.  0 where PD does not run GC.  Not
// thread-safe.
class GcOverdue {
 public:
  // `cluster` must outlive it.
  explicit GcOverdue(Cluster* cluster) : cluster_(cluster) {}

  // Takes the cluster's lock.
  void Collect(metrics::Samples* out);

 private:
  std::map<uint32_t, int64_t> OverdueMsByScope();

  Cluster* cluster_;
  // Scopes with a lifetime but no safe point, and when this leader first saw them so.
  std::map<uint32_t, int64_t> waiting_since_ms_;
};

}  // namespace tikv::pd
