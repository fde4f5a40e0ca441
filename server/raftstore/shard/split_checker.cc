#include "server/raftstore/shard/split_checker.h"

#include <algorithm>
#include <utility>

#include "lib/base/boundaries.h"
#include "lib/base/check.h"

namespace tikv::server {

bool SplitChecker::Tick(MonotonicTime now) {
  if (!passes_.Due(now, context_.config->split_check_interval)) return false;
  // Only time tells what compactions of overwritten values change.
  constexpr Duration kLongest = std::chrono::minutes(10);
  std::vector<Replica*> written, quiet;
  replicas_.ForEachRecent([&](Replica* replica) {
    Replica::Size& size = replica->size;
    if (!replica->peer->IsLeader()) {
      size = {.checking = size.checking};  // Should it lead again, that will be long ago.
    } else if (size.checking) {
      return;
    } else if (HasChanged(*replica)) {
      written.push_back(replica);
    } else if (size.stale || size.measured_at == MonotonicTime() ||
               now - size.measured_at >= kLongest) {
      quiet.push_back(replica);
    }
  });
  // Regions that nobody writes to need not all be measured at once; the oldest figures go first.
  if (const size_t most = 64 + replicas_.size() / 100; quiet.size() > most) {
    std::ranges::stable_sort(quiet, {}, [](const Replica* r) { return r->size.measured_at; });
    quiet.resize(most);
  }
  written.insert(written.end(), quiet.begin(), quiet.end());
  for (Replica* replica : written) Refresh(replica, now);
  context_.metrics->ObserveSince(now, &context_.metrics->event_split_check);
  return true;
}

void SplitChecker::TickAwake(Replica* replica, MonotonicTime now) {
  const Replica::Size& size = replica->size;
  if (!size.inherited || size.checking || !replica->peer->IsLeader()) return;
  const metapb::Region& region = replica->peer->region();
  const std::string &start = region.start_key(), &end = region.end_key();
  if (!start.empty() && !end.empty() && IsDecodable(start) != IsDecodable(end)) {
    Refresh(replica, now);
  }
}

void SplitChecker::Refresh(Replica* replica, MonotonicTime now) {
  replica->size.measured_at = now;
  replica->size.written_bytes = replica->peer->applier().written_bytes();
  replica->size.written_keys = replica->peer->applier().written_keys();
  replica->size.stale = false;
  Measure(replica, /*forced=*/false);
}

// Whether writes may have changed a region's size by an eighth, or by as much as matters.
bool SplitChecker::HasChanged(const Replica& replica) const {
  const RaftStoreConfig& config = *context_.config;
  const Replica::Size& size = replica.size;
  const Applier& applier = replica.peer->applier();
  const auto exceeds = [](uint64_t written, uint64_t known, uint64_t full) {
    // So large a region could not be split, and each look reads all of it.
    if (known / 8 > full) return written > known / 8;
    return written > std::clamp(known / 8, full / 128, full / 16);
  };
  const uint64_t written = applier.written_bytes() - size.written_bytes;
  if (config.split_check_diff != 0) return written >= config.split_check_diff;
  return exceeds(written, size.bytes, config.region_split_bytes) ||
         exceeds(applier.written_keys() - size.written_keys, size.keys, config.region_split_keys);
}

bool SplitChecker::IsSettled(const Replica& replica) const {
  const Replica::Size& size = replica.size;
  if (!replica.peer->IsLeader()) return true;
  const bool too_large = size.bytes > context_.config->region_max_bytes ||
                         size.keys > context_.config->region_max_keys;
  return size.measured_at != MonotonicTime() && !size.checking && !size.stale && !too_large &&
         !HasChanged(replica);
}

void SplitChecker::SplitInHalf(Replica* replica) {
  if (!replica->size.checking) Measure(replica, /*forced=*/true);
}

void SplitChecker::OnDataShrunk(std::string_view start, std::string_view end) {
  for (const RegionId region : context_.regions->Intersecting(start, end)) {
    Replica* replica = replicas_.Find(region);
    if (replica == nullptr || !replica->peer->IsLeader()) continue;
    replica->size.stale = true;
    replicas_.MarkRecent(replica);
  }
}

void SplitChecker::OnSplit(Replica* replica, size_t parts) {
  CHECK_GT(parts, 1U);
  replica->size.bytes /= parts;
  replica->size.keys /= parts;
  replica->size.inherited = true;
  replica->size.measured_at = MonotonicTime();
}

// PD decides on the next merge by the size, so it should hear the new one soon.
void SplitChecker::OnMerged(Replica* replica) {
  replica->size = {.checking = replica->size.checking};
  if (replica->peer->IsLeader() && !replica->size.checking) Measure(replica, /*forced=*/false);
}

void SplitChecker::Measure(Replica* replica, bool forced) {
  CHECK(!replica->size.checking);
  replica->size.checking = true;
  const metapb::Region& region = replica->peer->region();
  context_.output->CheckSplit({RegionId(region.id()), region.region_epoch().version(),
                               region.start_key(), region.end_key(), forced},
                              [this](const SplitCheckResult& result) { OnMeasured(result); });
}

void SplitChecker::OnMeasured(const SplitCheckResult& result) {
  Replica* replica = replicas_.Find(result.region);
  if (replica == nullptr) return;
  Peer& peer = *replica->peer;
  Replica::Size& size = replica->size;
  size.checking = false;
  if (peer.region().region_epoch().version() != result.version || result.bytes == 0) {
    size.measured_at = MonotonicTime();
    return;
  }
  // PD hears at once of a first figure, of a mass deletion, and of changes that matter to a quota.
  constexpr uint64_t kNotableBytes = uint64_t{8} << 20;
  const auto [less, more] = std::minmax(size.bytes, result.bytes);
  if (std::exchange(size.inherited, false) || size.bytes == 0 || result.bytes < size.bytes / 2 ||
      more - less >= kNotableBytes) {
    peer.RequestHeartbeat();
    replicas_.MarkDirty(replica);
  }
  size.bytes = result.bytes;
  size.keys = result.keys;
  context_.metrics->region_size.Observe(static_cast<double>(result.bytes));
  if (!peer.IsLeader() || result.split_keys.empty()) return;
  splitter_.Split(peer.OwnHeader(), result.split_keys, [](const SplitResult&) {});
}

}  // namespace tikv::server
