#include "server/raftstore/shard/catch_up.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/raftstore/shard/full_disk.h"

namespace tikv::server {
namespace {

// However small they are, a budget holds no more batches than this; each round looks at them all.
constexpr size_t kMaxBatches = 64;

}  // namespace

void CatchUp::Collect(Replica* replica) {
  Peer& peer = *replica->peer;
  for (const uint64_t id : peer.fetches().TakeNew()) {
    const metapb::Peer* member = FindPeerById(peer.region(), id);
    if (member != nullptr &&
        !WaitsForDiskSpace(context_.disks, peer.region(), member->store_id())) {
      destinations_[StoreId(member->store_id())].waiting.push_back({peer.region_id(), id});
    } else {
      peer.fetches().End(id);
    }
  }
}

void CatchUp::Advance() {
  for (auto it = destinations_.begin(); it != destinations_.end();) {
    Destination& to = it->second;
    to.in_flight.remove_if([this](const Batch& batch) { return !IsInFlight(batch); });
    uint64_t used = 0;
    for (const Batch& batch : to.in_flight) used += batch.bytes;
    const uint64_t budget = context_.ShareOf(context_.config->catch_up_bytes);
    for (; !to.waiting.empty() && used < budget && to.in_flight.size() < kMaxBatches;
         to.waiting.pop_front()) {
      used += StartRead(to.waiting.front(), &to);
    }
    if (!to.waiting.empty()) PROBE("catch-up: a region waits for the budget");
    it = to.waiting.empty() && to.in_flight.empty() ? destinations_.erase(it) : std::next(it);
  }
}

// Within one term, a leader's entries never change.
Replica* CatchUp::FindLeader(const Batch& batch) const {
  Replica* replica = replicas_.Find(batch.to.region);
  if (replica == nullptr) return nullptr;
  const Peer& peer = *replica->peer;
  const bool leads = peer.IsLeader() && !peer.asleep() && peer.term() == batch.term;
  return leads && peer.members().HeardOfLately(batch.to.peer) ? replica : nullptr;
}

bool CatchUp::IsInFlight(const Batch& batch) const {
  if (batch.last_index == 0) return true;
  const Replica* replica = FindLeader(batch);
  return replica != nullptr && replica->peer->raft().IsInFlight(batch.to.peer, batch.last_index);
}

uint64_t CatchUp::StartRead(const Follower& to, Destination* destination) {
  Replica* replica = replicas_.Find(to.region);
  if (replica == nullptr) return 0;
  Peer& peer = *replica->peer;
  const Batch planned{to, peer.term(), context_.ShareOf(context_.config->catch_up_bytes / 4)};
  const uint64_t low = peer.raft().Next(to.peer), high = peer.raft().persisted() + 1;
  if (FindLeader(planned) == nullptr || low == 0 || low >= high) {
    peer.fetches().End(to.peer);  // The follower's next answer makes Raft ask again.
    return 0;
  }
  Batch* batch = &destination->in_flight.emplace_back(planned);
  context_.log_reader->Post([this, batch, planned, low, high] {
    FetchedEntries fetched{.low = low};
    fetched.status = ReadStoredEntries(context_.log(), planned.to.region.value, low, high,
                                       planned.bytes, &fetched.entries);
    context_.strand->Post(
        [this, batch, fetched = std::move(fetched)]() mutable { Send(batch, std::move(fetched)); });
  });
  return planned.bytes;
}

void CatchUp::Send(Batch* batch, FetchedEntries fetched) {
  CHECK_EQ(batch->last_index, 0U);
  batch->last_index = fetched.entries.empty() ? fetched.low : fetched.entries.back().index();
  batch->bytes = 0;
  for (const eraftpb::Entry& entry : fetched.entries) batch->bytes += entry.data().size();
  Replica* replica = replicas_.Find(batch->to.region);
  if (replica == nullptr) return;
  Peer& peer = *replica->peer;
  peer.fetches().End(batch->to.peer);
  if (FindLeader(*batch) == nullptr) return;
  context_.metrics->catch_up_bytes.Add(batch->bytes);
  peer.SendFetched(batch->to.peer, std::move(fetched));
  replicas_.MarkDirty(replica);
}

}  // namespace tikv::server
