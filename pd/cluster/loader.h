// Loader: fills the parts when a term begins or a write has failed, and empties them at its end.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "lib/base/mutex.h"
#include "pd/cluster/parts.h"
#include "pd/cluster/stored_state.h"

namespace tikv::pd {

// Runs on the executor; only error() is thread-safe.  A record that cannot be decoded keeps the
// leader from serving, and it tries again every second: all members have the same records, and the
// etcd API still works for repairing them.
//
// A leader serves after one page of saved regions.  The others follow on the pool, because on the
// executor they would wait behind the stores' calls: it reads them all, sorts them by key, and then
// decodes and adds them on several threads.
class Loader {
 public:
  // `on_serving` runs once in each term, on the executor and under the cluster's lock.
  Loader(ClusterParts* parts, std::function<void(uint64_t term)> on_serving)
      : parts_(*parts), on_serving_(std::move(on_serving)) {}

  void Load(uint64_t term);
  void Unload(uint64_t term);
  // A write has failed, so memory may be ahead of the metadata store.  Replaces what is persisted
  // with the stored records, and keeps the rest: regions, operators, statistics and pauses.
  void Restore();
  // Why this member leads without serving; "" if it does not.
  std::string error() const;

 private:
  struct RegionLoad;

  absl::StatusOr<StoredState> Read();
  std::optional<std::string> ReadRegions(const std::string& from, RegionRecords* out);
  // These two run on the pool, and repeat until their work is done or the load is over.
  void ReadMoreRegions(const std::shared_ptr<RegionLoad>& load, const std::string& from);
  void AddMoreRegions(const std::shared_ptr<RegionLoad>& load);
  TaskRunner* pool() const;
  void FinishRestore(uint64_t term);
  // What Load and Restore share.
  void Adopt(const LockedState& state, StoredState* stored);
  void Resume(const LockedState& state);

  ClusterParts& parts_;
  const std::function<void(uint64_t)> on_serving_;
  mutable Mutex mu_;
  std::string error_ ABSL_GUARDED_BY(mu_);
};

}  // namespace tikv::pd
