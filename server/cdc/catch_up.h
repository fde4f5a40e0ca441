// CatchUp: starts subscriptions, and sends them what has changed since their checkpoints.
#pragma once

#include <deque>
#include <functional>

#include "server/cdc/registry.h"

namespace tikv::server::cdc {

// For each subscription:
//   1. Ask the replica for its range.  Any later change of that comes through the inbox.
//   2. Take a snapshot and its locks.  From here on, the subscription gets live rows too.
//   3. Ask PD for the GC safe point, which then covers all that the snapshot lacks.
//   4. Scan the versions in steps, as fast as the consumer reads them.
//   5. Send INITIALIZED.
// None of this wakes a region.  Belongs to the feed's strand.
class CatchUp {
 public:
  // `drain` works off the inbox.
  CatchUp(const FeedDependencies* deps, Registry* registry, std::function<void()> drain);

  // Starts as many of the stream's waiting subscriptions, and resumes as many scans, as it may.
  void Advance(FeedStream* stream);

 private:
  void OnDescribed(const SubscriptionPtr& s, const absl::StatusOr<RegionDetails>& replica);
  void OnSafePoints(const SubscriptionPtr& s, const absl::Status& status);
  void Scan();
  void OnScanned(const SubscriptionPtr& s, absl::StatusOr<ScanStep> step);
  void Finish(const SubscriptionPtr& s);
  void Fail(const SubscriptionPtr& s, cdcpb::Error error);

  const FeedDependencies& deps_;
  Registry& registry_;
  const std::function<void()> drain_;
  std::deque<SubscriptionPtr> runnable_;  // They take turns.
  size_t scanning_ = 0;
  metrics::Counter& scanned_bytes_;
};

}  // namespace tikv::server::cdc
