#include "server/raftstore/shard/splitter.h"

#include <algorithm>
#include <utility>

#include "lib/base/boundaries.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/key_kinds.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

raft_cmdpb::AdminRequest SplitRequest(const std::vector<std::string>& keys,
                                      const std::vector<pdpb::SplitID>& ids) {
  CHECK_EQ(keys.size(), ids.size());
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(raft_cmdpb::AdminCmdType::BatchSplit);
  request.mutable_splits()->set_right_derive(true);
  for (size_t i = 0; i < keys.size(); ++i) {
    auto* part = request.mutable_splits()->add_requests();
    part->set_split_key(keys[i]);
    part->set_new_region_id(ids[i].new_region_id());
    for (const uint64_t id : ids[i].new_peer_ids()) part->add_new_peer_ids(id);
  }
  return request;
}

// A PD that has gone back to older data gives out ids again.  A replica that finds a child's id
// taken drops the child's keys, and all replicas must apply an entry alike, so only the leader can
// refuse.
RegionError CheckIdsAreNew(const engine::Reader& engine, const std::vector<pdpb::SplitID>& ids) {
  for (const pdpb::SplitID& id : ids) {
    const auto state = ReadRegionState(engine, RegionId(id.new_region_id()));
    // Anybody's message can make up a replica, which never gets an epoch.
    if (!state || state->region().region_epoch().version() == 0) continue;
    return RegionError::FromMessage(
        fmt::format("cannot split: PD gave out region id {} a second time", id.new_region_id()));
  }
  return {};
}

}  // namespace

// Sorts and cleans *keys.
RegionError Splitter::Check(const RequestHeader& header, std::vector<std::string>* keys) const {
  const Replica* replica = replicas_.Find(header.region);
  if (replica == nullptr) return RegionError::RegionNotFound(header.region);
  if (RegionError error = replica->peer->proposer().CheckAdmin(header)) return error;
  const metapb::Region& region = replica->peer->region();
  for (const std::string& key : *keys) {
    if (!InRange(key, region.start_key(), region.end_key())) {
      return RegionError::KeyNotInRegion(key, header.region, region.start_key(), region.end_key());
    }
  }
  std::sort(keys->begin(), keys->end());
  keys->erase(std::unique(keys->begin(), keys->end()), keys->end());
  std::erase(*keys, region.start_key());
  if (keys->empty()) return RegionError::FromMessage("no valid key found for split.");
  return {};
}

void Splitter::Split(const RequestHeader& header, std::vector<std::string> keys,
                     Callback<SplitResult> done) {
  constexpr size_t kMaxWaiting = 1024;
  RegionError error = Check(header, &keys);
  if (!error && awaiting_ids_.size() + deferred_.size() >= context_.ShareOf(kMaxWaiting)) {
    error = context_.admission->Reject(Overload::kRegionQueue);
  }
  if (error) return std::move(done)({std::move(error), {}});
  const uint64_t token = next_token_++;
  const auto count = static_cast<uint32_t>(keys.size());
  awaiting_ids_[token] = {header, std::move(keys), std::move(done)};
  context_.output->AskSplitIds(replicas_.Find(header.region)->peer->region(), count,
                               [this, token](auto ids) { OnIds(token, std::move(ids)); });
}

void Splitter::OnIds(uint64_t token, absl::StatusOr<std::vector<pdpb::SplitID>> ids) {
  auto waiting = awaiting_ids_.extract(token);
  if (waiting.empty()) return;
  Pending split = std::move(waiting.mapped());
  if (!ids.ok()) {
    return std::move(split.done)(
        {RegionError::FromMessage(
             fmt::format("cannot allocate ids for a split: {}", Message(ids.status()))),
         {}});
  }
  if (RegionError error = CheckIdsAreNew(context_.engine(), *ids)) {
    context_.events.Write(log::Level::kWarn, split.header.region, split.header.peer,
                          error.message());
    return std::move(split.done)({std::move(error), {}});
  }
  split.ids = *std::move(ids);
  if (!split.ids.empty() && (KeyKindsIn(split.ids.front()) & protocol::kTxnKeys) != 0) {
    if (RegionError error = RoundKeys(&split)) return std::move(split.done)({std::move(error), {}});
  }
  ProposeOrDefer(std::move(split));
}

RegionError Splitter::RoundKeys(Pending* split) const {
  if (RegionError error = Check(split->header, &split->keys)) return error;
  const metapb::Region& region = replicas_.Find(split->header.region)->peer->region();
  split->keys = RoundSplitKeys(region.start_key(), region.end_key(), split->keys);
  split->ids.resize(std::min(split->ids.size(), split->keys.size()));
  if (!split->keys.empty()) return {};
  return RegionError::FromMessage(
      "no valid key found for split: in a cluster with transactional data, raw keys with the same "
      "first 8 bytes stay in one region");
}

void Splitter::Tick() {
  for (Pending& split : std::exchange(deferred_, {})) ProposeOrDefer(std::move(split));
}

void Splitter::ProposeOrDefer(Pending split) {
  const Replica* replica = replicas_.Find(split.header.region);
  if (replica != nullptr && replica->peer->IsLeader() &&
      !replica->peer->transfer().MayHandOver(split.waited_ticks++)) {
    return deferred_.push_back(std::move(split));
  }
  if (RegionError error = Propose(&split)) std::move(split.done)({std::move(error), {}});
}

// Takes the callback unless it fails.
RegionError Splitter::Propose(Pending* split) {
  // The region may have changed while the ids were on their way.
  if (RegionError error = Check(split->header, &split->keys)) return error;
  if (split->ids.size() != split->keys.size()) {
    return RegionError::FromMessage("wrong number of ids for a split");
  }
  Replica* replica = replicas_.Find(split->header.region);
  const raft_cmdpb::AdminRequest request = SplitRequest(split->keys, split->ids);
  auto regions = SplitRegions(replica->peer->region(), request.splits());
  if (!regions.ok()) return RegionError::FromMessage(std::string(Message(regions.status())));
  hibernation_.Wake(replica);
  replica->peer->proposer().ProposeAdmin(
      request,
      [regions = *std::move(regions), done = std::move(split->done)](WriteResult result) mutable {
        if (result.error) return std::move(done)({std::move(result.error), {}});
        std::move(done)({{}, std::move(regions)});
      });
  return {};
}

void Splitter::FailAll(absl::FunctionRef<RegionError()> error) {
  for (auto& [token, split] : std::exchange(awaiting_ids_, {})) {
    std::move(split.done)({error(), {}});
  }
  for (Pending& split : std::exchange(deferred_, {})) std::move(split.done)({error(), {}});
}

}  // namespace tikv::server
