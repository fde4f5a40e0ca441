#include "server/raftstore/shard/replica_set.h"

#include "lib/base/check.h"

namespace tikv::server {

Replica* ReplicaSet::Find(RegionId region) const {
  const auto it = replicas_.find(region.value);
  return it == replicas_.end() ? nullptr : const_cast<Replica*>(&it->second);
}

Replica* ReplicaSet::Add(std::unique_ptr<Peer> peer) {
  CHECK_EQ(visitors_, 0);
  const uint64_t region = peer->region_id().value;
  const auto [it, fresh] = replicas_.try_emplace(region, std::move(peer));
  CHECK(fresh) << "a second replica of region " << region;
  Replica* replica = &it->second;
  MarkDirty(replica);
  if (!replica->peer->asleep()) MarkAwake(replica);
  return replica;
}

void ReplicaSet::Remove(Replica* replica) {
  CHECK(!replica->peer->progress().in_flight() && !replica->peer->installing());
  CHECK_EQ(visitors_, 0);
  MarkChanged(replica);
  if (replica->dirty_) std::erase(dirty_, replica);
  if (replica->in_awake_) std::erase(awake_, replica);
  if (replica->in_recent_) std::erase(recent_, replica);
  if (replica->leads_) --leaders_;
  const uint64_t region = replica->peer->region_id().value;
  replicas_.erase(region);
}

void ReplicaSet::MarkDirty(Replica* replica) {
  if (!std::exchange(replica->dirty_, true)) dirty_.push_back(replica);
}

void ReplicaSet::TakeDirty(std::vector<Replica*>* out) {
  out->clear();
  out->swap(dirty_);
  for (Replica* replica : *out) {
    replica->dirty_ = false;
    MarkChanged(replica);
  }
}

void ReplicaSet::MarkChanged(Replica* replica) {
  if (lists_changed_ && !std::exchange(replica->changed_, true)) {
    changed_.push_back(replica->peer->region_id());
  }
}

std::vector<RegionId> ReplicaSet::TakeChanged() {
  if (!std::exchange(lists_changed_, true)) ForEach([this](Replica* r) { MarkChanged(r); });
  for (Replica* replica : dirty_) MarkChanged(replica);
  for (const RegionId region : changed_) {
    if (Replica* replica = Find(region)) replica->changed_ = false;
  }
  return std::exchange(changed_, {});
}

void ReplicaSet::MarkAwake(Replica* replica) {
  CHECK(!replica->peer->asleep());
  if (!std::exchange(replica->in_awake_, true)) awake_.push_back(replica);
  MarkRecent(replica);
}

void ReplicaSet::MarkRecent(Replica* replica) {
  if (!std::exchange(replica->in_recent_, true)) recent_.push_back(replica);
}

void ReplicaSet::PruneRecent(absl::FunctionRef<bool(const Replica&)> done) {
  CHECK_EQ(visitors_, 0);
  std::erase_if(recent_, [&](Replica* replica) {
    replica->in_recent_ = !replica->peer->asleep() || !done(*replica);
    return !replica->in_recent_;
  });
}

// These loops go by index, since a visitor may add to the list.
void ReplicaSet::ForEachAwake(Visitor visit) {
  CHECK_EQ(visitors_, 0);
  ++visitors_;
  for (size_t i = 0, count = awake_.size(); i < count; ++i) {
    if (!awake_[i]->peer->asleep()) visit(awake_[i]);
  }
  --visitors_;
  std::erase_if(awake_, [](Replica* replica) {
    replica->in_awake_ = !replica->peer->asleep();
    return !replica->in_awake_;
  });
}

void ReplicaSet::ForEachRecent(Visitor visit) {
  ++visitors_;
  for (size_t i = 0, count = recent_.size(); i < count; ++i) visit(recent_[i]);
  --visitors_;
}

void ReplicaSet::ForEach(Visitor visit) const {
  ++visitors_;
  for (const auto& [region, replica] : replicas_) visit(const_cast<Replica*>(&replica));
  --visitors_;
}

void ReplicaSet::CountRole(Replica* replica) {
  const bool leads = replica->peer->IsLeader();
  if (leads == std::exchange(replica->leads_, leads)) return;
  leads ? ++leaders_ : --leaders_;
  CHECK_LE(leaders_, replicas_.size());
}

}  // namespace tikv::server
