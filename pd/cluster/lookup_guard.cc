#include "pd/cluster/lookup_guard.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/boundaries.h"
#include "lib/base/cluster_format.h"
#include "lib/env/executor.h"
#include "pd/schedule/boundary_repair.h"

namespace tikv::pd {
namespace {

// Whether a split takes the region's encoded keys away from one of its raw boundaries.
bool SplitHelps(const RegionInfo& region) {
  return (!IsDecodable(region.start()) && region.Contains(DecodableAfter(region.start()))) ||
         (!IsDecodable(region.end()) && DecodableBefore(region.end()) > region.start());
}

}  // namespace

// client-go starts a scan of all keys at the encoding of the empty one.
bool LookupGuard::MayBeTxnKey(std::string_view key) { return key.empty() || IsEncodedKey(key, 0); }

bool LookupGuard::MustWait(std::string_view key, std::span<const RegionPtr> found) {
  constexpr int64_t kClientPresenceMs = 60'000;
  constexpr int kMaxRepairsPerLookup = 16;
  const auto is_raw = [](const RegionPtr& r) { return r != nullptr && HasRawBoundary(*r); };
  if (!MayBeTxnKey(key) || std::ranges::none_of(found, is_raw)) return false;

  const LockedState state = leader_->Lock();
  if (leader_->term() == 0 || state->format < kKeyKindsFormat || state->api_v2() ||
      state->halted()) {
    return false;
  }
  const RegionPtr holder = state->regions.ByKey(key);
  if (holder != nullptr && holder->start() != key) {
    txn_client_until_ms_ = leader_->NowMs() + kClientPresenceMs;
  }
  if (!state->decodable() && leader_->NowMs() >= txn_client_until_ms_) return false;
  bool wait = false;
  int repairs = 0;
  for (const RegionPtr& region : found) {
    // A mere read moves no data.  The stores of a raw cluster would split it again, too.
    if (!is_raw(region) || (!state->decodable() && !SplitHelps(*region))) continue;
    wait |= AdvanceRepair(state, region);
    if (++repairs == kMaxRepairsPerLookup) break;
  }
  return wait;
}

// False if the client would wait in vain.
bool LookupGuard::AdvanceRepair(const LockedState& state, RegionPtr region) {
  constexpr int kMaxStepsBack = 64;
  // A region without an encoded key is merged into the one on its left.
  for (int i = 0; region != nullptr && !region->Contains(DecodableAfter(region->start())); ++i) {
    region = i < kMaxStepsBack ? state->regions.Prev(region->start()) : nullptr;
  }
  if (region == nullptr || !HasRawBoundary(*region)) return false;
  const ClusterView view = dispatcher_->View(state);
  absl::StatusOr<Operator> op = RepairBoundary(view, state->operators, region);
  if (!op.ok() && !absl::IsUnavailable(op.status())) return false;
  if (op.ok() && state->prepared) dispatcher_->Start(state, view, *std::move(op)).IgnoreError();
  const metapb::Region& meta = region->meta;
  const std::string& boundary = IsDecodable(meta.start_key()) ? meta.end_key() : meta.start_key();
  return IsWorthWaiting(state, DecodableAfter(boundary));  // The same for a run of merges.
}

// A repair that is long or stuck must not keep raw clients from scanning.
bool LookupGuard::IsWorthWaiting(const LockedState&, const std::string& boundary) {
  constexpr int64_t kPatienceMs = 15'000, kMemoryMs = 10 * 60'000;
  constexpr size_t kMaxAwaited = 1'024;
  const int64_t now_ms = leader_->NowMs();
  if (awaited_since_ms_.size() == kMaxAwaited) awaited_since_ms_.clear();
  int64_t& since_ms = awaited_since_ms_.try_emplace(boundary, now_ms).first->second;
  if (now_ms - since_ms > kMemoryMs) since_ms = now_ms;
  return now_ms - since_ms < kPatienceMs;
}

void LookupGuard::Pause(Callback<bool> retry) {
  constexpr int kMaxPaused = 1'024;
  if (++paused_ > kMaxPaused) {
    --paused_;
    return std::move(retry)(false);
  }
  leader_->host().executor->PostAfter(std::chrono::milliseconds(100),
                                      [this, retry = std::move(retry)]() mutable {
                                        --paused_;
                                        std::move(retry)(true);
                                      });
}

}  // namespace tikv::pd
