#include "server/raftstore/store/early_messages.h"

#include <algorithm>
#include <set>
#include <utility>

namespace tikv::server {

void EarlyMessages::Add(raft_serverpb::RaftMessage message) {
  if (entries_.size() == kCapacity) entries_.pop_front();
  entries_.push_back({std::move(message)});
}

bool EarlyMessages::HasFrom(uint64_t region, uint64_t from) const {
  return std::ranges::any_of(entries_, [&](const Entry& entry) {
    return entry.message.region_id() == region && entry.message.message().from() == from;
  });
}

std::vector<raft_serverpb::RaftMessage> EarlyMessages::Take(
    const std::vector<metapb::Region>& regions) {
  std::set<uint64_t> ids;
  for (const metapb::Region& region : regions) ids.insert(region.id());
  std::vector<raft_serverpb::RaftMessage> taken;
  std::deque<Entry> kept;
  for (Entry& entry : entries_) {
    if (ids.contains(entry.message.region_id())) {
      taken.push_back(std::move(entry.message));
    } else {
      kept.push_back(std::move(entry));
    }
  }
  entries_ = std::move(kept);
  return taken;
}

void EarlyMessages::Expire() {
  std::erase_if(entries_, [](const Entry& entry) { return entry.expiring; });
  for (Entry& entry : entries_) entry.expiring = true;
}

}  // namespace tikv::server
