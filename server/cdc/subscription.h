// Subscription: one consumer's interest in a part of one region.
#pragma once

#include <memory>

#include "lib/base/strong_id.h"
#include "lib/env/clock.h"
#include "server/cdc/lock_set.h"
#include "server/cdc/rows.h"

namespace tikv::server::cdc {

class FeedStream;

// Of a subscription, in this order.
enum class Phase : uint8_t {
  kWaiting,     // For its turn to catch up.  Commands pass it by.
  kCatchingUp,  // It has a snapshot, and gets the commands after that.
  kLive,
  kEnded,  // `stream` may be gone.
};

// Belongs to the feed's strand.  Work under way keeps it alive, and must look at `phase` again.
struct Subscription {
  explicit Subscription(MemoryBudget* budget) : locks(budget) {}

  FeedStream* stream = nullptr;
  uint64_t request_id = 0;
  RegionId region;
  uint64_t version = 0;
  PeerId peer;  // From kCatchingUp on.
  Phase phase = Phase::kWaiting;
  bool raw = false;
  bool leader_only = false;
  // Live rows were dropped during the catch-up, so it ends with that.
  bool congested = false;
  bool oldest_lock_missing = false;  // At the last look into the engine.
  bool sent_old_values = false;      // With live rows, which GC may have overtaken.
  RowSelection rows;                 // Its after_ts is the resolved timestamp.
  LockSet locks;
  size_t charged_bytes = 0;  // To the budget, without the locks.

  // Of the catch-up.
  std::shared_ptr<const engine::Snapshot> snapshot;
  uint64_t snapshot_resolved_ts = 0;
  std::string scan_from;  // "": the beginning.
  bool scanned_rows = false;

  // The replica's closed timestamp, and for how long that and the resolved one have stood still.
  uint64_t closed_ts = 0;
  int rounds_unclosed = 0;
  MonotonicTime closed_at;
  MonotonicTime resolved_at;  // During the catch-up: its last step.
};

using SubscriptionPtr = std::shared_ptr<Subscription>;

// Errors after which consumers subscribe again.
cdcpb::Error NotLeader(RegionId region);
cdcpb::Error RegionNotFound(RegionId region);
cdcpb::Error EpochNotMatch();
cdcpb::Error Busy(std::string_view reason);
cdcpb::Error Congested(RegionId region);
// One after which they give up.
cdcpb::Error Refused(std::string reason);
cdcpb::Error BelowSafePoint(uint64_t ts, uint64_t safe_point);

}  // namespace tikv::server::cdc
