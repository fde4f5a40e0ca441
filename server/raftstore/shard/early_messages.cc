#include "server/raftstore/shard/early_messages.h"

#include <algorithm>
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

std::vector<raft_serverpb::RaftMessage> EarlyMessages::Take(uint64_t region) {
  std::vector<raft_serverpb::RaftMessage> taken;
  for (auto it = entries_.begin(); it != entries_.end();) {
    if (it->message.region_id() != region) {
      ++it;
      continue;
    }
    taken.push_back(std::move(it->message));
    it = entries_.erase(it);
  }
  return taken;
}

void EarlyMessages::Expire() {
  std::erase_if(entries_, [](const Entry& entry) { return entry.expiring; });
  for (Entry& entry : entries_) entry.expiring = true;
}

}  // namespace tikv::server
