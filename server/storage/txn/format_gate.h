// FormatGate: whether every store of the cluster can read the newer lock records.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "proto/metapb.pb.h"

namespace tikv::server {

// The newest format that this store reads and writes (docs/upgrading.md).
inline constexpr int kFormatVersion = 7;
// The formats that brought each feature.
inline constexpr int kNewLocksFormat = 2;
inline constexpr int kHibernationFormat = 3;
inline constexpr int kFlashbackFormat = 5;
inline constexpr int kSnapshotDelegationFormat = 6;
inline constexpr int kIngestFormat = 7;

// Puts kFormatVersion into the metadata that a store registers with PD.  It goes into `git_hash`,
// which stores of format 1 leave empty and which PD, unlike labels, replaces at every registration.
// So a store that goes back to an older release stops announcing it.
void AnnounceFormatVersion(metapb::Store* store);

using StoreList = std::vector<metapb::Store>;
// A store that announces an older format than `version`; null if there is none.  Tombstones do not
// count, but stores that are down do, since they may return.
const metapb::Store* FindOlderStore(const StoreList& stores, int version);
// Asks PD for all stores; answers once, on any thread.
using StoreListSource = std::function<void(Callback<absl::StatusOr<StoreList>>)>;

// Open while all stores but tombstones announce at least kNewLocksFormat.  PD is asked only on
// demand.  Thread-safe; `strand` is stopped before the gate is destroyed.
class FormatGate {
 public:
  // How long an open gate is trusted, and so how late an older store that joins is noticed.
  static constexpr std::chrono::seconds kTrustFor{1};
  static constexpr size_t kMaxWaiters = 50'000;

  FormatGate(StoreListSource source, Clock* clock, Executor* strand)
      : source_(std::move(source)), clock_(clock), strand_(strand) {}

  // False also when PD has not been asked lately.
  bool IsOpen() const { return clock_->Now().nanos < open_until_nanos_; }
  // Asks PD; concurrent checks share one call.  `done` runs on the strand, with FailedPrecondition
  // if a store is older, and with Unavailable if there is no answer.
  void Check(Callback<absl::Status> done);

 private:
  void OnStores(MonotonicTime asked, const absl::StatusOr<StoreList>& stores);

  const StoreListSource source_;
  Clock* const clock_;
  Executor* const strand_;
  std::atomic<int64_t> open_until_nanos_{INT64_MIN};
  std::vector<Callback<absl::Status>> waiters_;  // On the strand; not empty while PD is asked.
};

}  // namespace tikv::server
