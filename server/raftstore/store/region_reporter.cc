#include "server/raftstore/store/region_reporter.h"

#include <utility>

#include "lib/base/check.h"

namespace tikv::server {

void RegionReporter::Heartbeat(pdpb::RegionHeartbeatRequest heartbeat) {
  const auto held = held_.find(heartbeat.region().id());
  if (held == held_.end()) return output_.send_heartbeat(std::move(heartbeat));
  held->second.heartbeats.push_back(std::move(heartbeat));
}

void RegionReporter::Split(std::vector<metapb::Region> regions) {
  CHECK(!regions.empty());
  for (const metapb::Region& region : regions) ++held_[region.id()].splits;
  splits_.push_back(std::move(regions));
  if (splits_.size() == 1) output_.send_split(splits_.front());
}

void RegionReporter::OnSplitAnswered(const absl::Status& status) {
  CHECK(!splits_.empty()) << "an answer to a split report that was never sent";
  do {
    FinishOldestSplit();
  } while (!status.ok() && !splits_.empty());
  if (!splits_.empty()) output_.send_split(splits_.front());
}

void RegionReporter::FinishOldestSplit() {
  for (const metapb::Region& region : splits_.front()) {
    const auto held = held_.find(region.id());
    CHECK(held != held_.end() && held->second.splits > 0) << "region " << region.id();
    if (--held->second.splits > 0) continue;
    for (auto& heartbeat : held->second.heartbeats) output_.send_heartbeat(std::move(heartbeat));
    held_.erase(held);
  }
  splits_.pop_front();
  CHECK(!splits_.empty() || held_.empty()) << "heartbeats wait for no split";
}

}  // namespace tikv::server
