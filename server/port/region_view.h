// RegionView: the right to read one region, granted by its replica after all checks.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "lib/base/strong_id.h"
#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "server/port/read_flow.h"
#include "server/port/region_error.h"

namespace tikv::server {

// A region as readers need it; immutable.  Keys are user keys.
struct RegionRange {
  RegionId id;
  PeerId peer;
  std::string start;
  std::string end;  // "" = no bound.
  uint64_t conf_ver = 0;
  uint64_t version = 0;
  uint64_t term = 0;
  protocol::FenceKind fence = protocol::FenceKind::kNone;
  // Turns false, for good, before anything about the region changes that a reader must not miss
  // (range, leadership, data deleted).
  mutable std::atomic<bool> current{true};
  // When this replica last gained its range or its leadership, or took its data from a snapshot.
  MonotonicTime since = MonotonicTime::Max();
  // Set by storage once it has a timestamp newer than every read that earlier leaders served.
  mutable std::atomic<bool> max_ts_synced{false};
  // Where readers count what they took, for the region's heartbeat; null: nowhere.
  std::shared_ptr<ReadFlow> flow;
};

// kDirect reads the live engine: no snapshot, for one point read, which counts only when
// StillCurrent() is true afterwards (else ask again through AsyncRead).  kSnapshot reads one
// moment: for scans and several keys.
enum class ReadMode : uint8_t { kDirect, kSnapshot };

// What a view may be taken for.
enum class ViewBasis : uint8_t {
  kLeader,  // This store led the region at some moment after the read began.
  // It probably leads: see RequestHeader::for_write.
  kUnconfirmed,
  kReplica,  // Good for the replica read or stale read that asked for it.
};

// Movable; one thread at a time.  Must not outlive the store.  Keys are user keys; nothing outside
// the region can be seen.
class RegionView {
 public:
  RegionView() = default;
  RegionView(std::shared_ptr<const RegionRange> region, const engine::Reader* reader,
             std::shared_ptr<const engine::Snapshot> snapshot, ViewBasis basis = ViewBasis::kLeader)
      : region_(std::move(region)),
        reader_(reader),
        snapshot_(std::move(snapshot)),
        basis_(basis) {}

  ViewBasis basis() const { return basis_; }
  const RegionRange& region() const { return *region_; }
  const std::shared_ptr<const RegionRange>& shared_region() const { return region_; }
  // The term whose leader (or read index) granted the view; for WriteCommand::expected_term.
  uint64_t term() const { return region_->term; }
  bool Contains(std::string_view key) const;
  RegionError KeyNotInRegion(std::string_view key) const;
  // A scan of [lower, upper) must begin in the region: a client that asks elsewhere has an old map.
  RegionError CheckScan(std::string_view lower, std::string_view upper, bool reverse) const;

  void CountRead(uint64_t keys, uint64_t bytes) const {
    if (region_->flow != nullptr) region_->flow->Add(keys, bytes);
  }

  bool StillCurrent() const {
    if (snapshot_ != nullptr) return true;
    // What was read before must not be read after the flag; the other half is in Lease::End.
    std::atomic_thread_fence(std::memory_order_acquire);
    return region_->current.load(std::memory_order_relaxed);
  }

  // REQUIRES: Contains(key).  False when there is no such key.
  absl::StatusOr<bool> Get(engine::Cf cf, std::string_view key, engine::PinnedValue* value,
                           const engine::ReadOptions& options = {}) const;

  // Iterates over [lower, upper) within the region ("" = the region's bound).  Its keys are data
  // keys ('z' + key); seek targets too (server/codec/keys.h).
  std::unique_ptr<engine::Iterator> NewIterator(
      engine::Cf cf, std::string_view lower, std::string_view upper,
      const engine::ReadOptions& options = {},
      const engine::SummaryFilter* needs_file = nullptr) const;
  // The same, but values must be asked for (keys_only).
  std::unique_ptr<engine::Iterator> NewKeyIterator(engine::Cf cf, std::string_view lower,
                                                   std::string_view upper,
                                                   const engine::ReadOptions& options) const;
  // The same over the write family, for the versions of one key at a time (within_prefix).
  std::unique_ptr<engine::Iterator> NewVersionIterator(std::string_view lower,
                                                       std::string_view upper,
                                                       const engine::ReadOptions& options) const;

 private:
  engine::IteratorOptions Bounded(std::string_view lower, std::string_view upper,
                                  const engine::ReadOptions& read) const;

  std::shared_ptr<const RegionRange> region_;
  const engine::Reader* reader_ = nullptr;
  std::shared_ptr<const engine::Snapshot> snapshot_;  // What `reader_` is, or null in kDirect.
  ViewBasis basis_ = ViewBasis::kLeader;
};

}  // namespace tikv::server
