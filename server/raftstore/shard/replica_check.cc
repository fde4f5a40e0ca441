#include "server/raftstore/shard/replica_check.h"

#include <algorithm>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "server/raftstore/shard/extra_messages.h"

namespace tikv::server {
namespace {

using replicapb::ReplicaChecksum;

constexpr auto kAskChecksum = TypeFor(replicapb::CHECKSUM_REQUEST);
constexpr auto kTellChecksum = TypeFor(replicapb::CHECKSUM_RESPONSE);

constexpr size_t kMaxRuns = 8;
constexpr size_t kMaxComputing = 32;  // Each one pins a snapshot of the engine.
constexpr Duration kCheckTimeout = std::chrono::minutes(2);
constexpr Duration kBeforeRepeat = std::chrono::seconds(3);
// Compactions drop expired values at different times, so values that expire this soon are left out.
constexpr int64_t kExpiryMarginSeconds = 3600;

raft_serverpb::RaftMessage ChecksumMessage(const Peer& from, const metapb::Peer& to,
                                           raft_serverpb::ExtraMessageType type, uint64_t index) {
  raft_serverpb::RaftMessage message = from.Envelope(to);
  message.mutable_extra_msg()->set_type(type);
  message.mutable_extra_msg()->set_index(index);
  return message;
}

// Those that were read come as EQUAL.
void MarkMinority(replicapb::CheckResponse* response) {
  std::multiset<uint64_t> checksums;
  for (const ReplicaChecksum& replica : response->replicas()) {
    if (replica.verdict() == ReplicaChecksum::EQUAL) checksums.insert(replica.checksum());
  }
  for (ReplicaChecksum& replica : *response->mutable_replicas()) {
    if (replica.verdict() == ReplicaChecksum::EQUAL &&
        2 * checksums.count(replica.checksum()) <= checksums.size()) {
      replica.set_verdict(ReplicaChecksum::DIFFERENT);
    }
  }
}

}  // namespace

void ReplicaCheck::Start(RegionId region, Done done) {
  Replica* replica = replicas_.Find(region);
  if (!allowed_) {
    return std::move(done)(FailedPrecondition(
        "replicas can be compared only once the upgrade is complete; see `tikv-ctl format show`"));
  }
  if (replica == nullptr || !replica->peer->IsEstablishedLeader()) {
    return std::move(done)(Unavailable("this store does not lead region {}", region.value));
  }
  if (runs_.contains(region) || runs_.size() >= kMaxRuns) {
    return std::move(done)(Unavailable("other checks are running"));
  }
  Run& run = runs_[region] = {.done = std::move(done), .term = replica->peer->term()};
  Propose(replica, &run);
}

void ReplicaCheck::Propose(Replica* replica, Run* run) {
  run->began = context_.Now();
  run->repeat_at.reset();
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(raft_cmdpb::AdminCmdType::ComputeHash);
  PutBig64(
      request.mutable_compute_hash()->mutable_context(),
      static_cast<uint64_t>(context_.pipeline->clock->Wall().seconds() + kExpiryMarginSeconds));
  hibernation_.Wake(replica);
  replica->peer->proposer().ProposeAdmin(
      request, [this, region = replica->peer->region_id()](const WriteResult& result) {
        if (result.error) Finish(region, Unavailable("{}", result.error.message()));
      });
}

void ReplicaCheck::OnApplied(const Peer& peer, const ChecksumRequested& request) {
  CHECK(!peer.progress().in_flight());
  const RegionId region = peer.region_id();
  const uint64_t index = peer.apply_state().applied;
  if (const auto run = runs_.find(region); run != runs_.end() && run->second.region == nullptr) {
    run->second.region = peer.applier().shared_region();
    run->second.index = index;
  }
  if (!peer.IsLeader()) {  // The leader's verdict replaces what this store found when it led.
    for (const metapb::Peer& member : peer.region().peers()) Publish(region, member, false);
  }
  if (computing_ >= kMaxComputing) return;
  ++computing_;
  context_.output->Checksum(
      {peer.applier().shared_region(), context_.engine().GetSnapshot(), request.expiry_horizon},
      [this, region, index](ReplicaChecksum checksum) {
        --computing_;
        checksum.set_store_id(context_.store.value);
        const Replica* replica = replicas_.Find(region);
        if (replica == nullptr || results_[region].index > index) return;
        Answer(*replica->peer, results_[region] = {index, context_.Now(), std::move(checksum)});
      });
}

void ReplicaCheck::Answer(const Peer& peer, const Result& result) {
  if (peer.IsLeader()) return Take(peer.region_id(), result.index, result.checksum);
  if (peer.Leader() == nullptr || peer.stopped()) return;
  auto message = ChecksumMessage(peer, *peer.Leader(), kTellChecksum, result.index);
  message.mutable_extra_ctx()->resize(1);
  result.checksum.AppendToString(message.mutable_extra_ctx());
  context_.output->Send(std::move(message));
}

void ReplicaCheck::OnExtraMessage(const Peer& peer, const raft_serverpb::RaftMessage& message) {
  const uint64_t index = message.extra_msg().index();
  if (message.extra_msg().type() == kAskChecksum) {
    const auto result = results_.find(peer.region_id());
    if (result != results_.end() && result->second.index == index) Answer(peer, result->second);
  } else if (message.extra_msg().type() == kTellChecksum && !message.extra_ctx().empty()) {
    ReplicaChecksum checksum;
    if (!checksum.ParseFromString(message.extra_ctx().substr(1))) return;
    checksum.set_store_id(message.from_peer().store_id());
    Take(peer.region_id(), index, checksum);
  }
}

void ReplicaCheck::Take(RegionId region, uint64_t index, const ReplicaChecksum& checksum) {
  const auto it = runs_.find(region);
  if (it == runs_.end() || it->second.region == nullptr || it->second.index != index) return;
  Run& run = it->second;
  if (FindPeerOnStore(*run.region, checksum.store_id()) == nullptr) return;
  run.answers[checksum.store_id()] = checksum;
  if (std::ssize(run.answers) == run.region->peers_size()) Conclude(region);
}

void ReplicaCheck::Poll(RegionId region, MonotonicTime now) {
  Run& run = runs_.at(region);
  Replica* replica = replicas_.Find(region);
  if (replica == nullptr || !replica->peer->IsLeader() || replica->peer->term() != run.term) {
    return Finish(region, Unavailable("region {} has another leader now", region.value));
  }
  if (run.repeat_at && now >= *run.repeat_at) return Propose(replica, &run);
  const bool late = now - run.began > kCheckTimeout;
  if (run.region == nullptr) {
    if (late && !run.repeat_at)
      Finish(region, Unavailable("region {} takes no writes", region.value));
    return;
  }
  const Peer& peer = *replica->peer;
  hibernation_.RefreshMembers(*replica);
  bool waits = !run.answers.contains(context_.store.value);
  for (const metapb::Peer& member : run.region->peers()) {
    if (run.answers.contains(member.store_id()) || !peer.members().HeardOfLately(member.id()))
      continue;
    waits = true;
    context_.output->Send(ChecksumMessage(peer, member, kAskChecksum, run.index));
  }
  if (late || !waits) Conclude(region);
}

void ReplicaCheck::Conclude(RegionId region) {
  Run& run = runs_.at(region);
  replicapb::CheckResponse response;
  response.set_index(run.index);
  response.set_start_key(run.region->start_key());
  response.set_end_key(run.region->end_key());
  for (const metapb::Peer& member : run.region->peers()) {
    ReplicaChecksum& replica = *response.add_replicas() = run.answers[member.store_id()];
    replica.set_store_id(member.store_id());
  }
  MarkMinority(&response);
  const auto is_bad = [](const ReplicaChecksum& r) { return r.verdict() > ReplicaChecksum::EQUAL; };
  const bool any_bad = std::ranges::any_of(response.replicas(), is_bad);
  if (any_bad && !std::exchange(run.repeated, true)) {
    run.repeat_at = context_.Now() + kBeforeRepeat;
    run.region = nullptr;
    return run.answers.clear();
  }
  PROBE("check: compares the replicas of a region");
  context_.metrics->replica_checks.Add();
  for (int i = 0; i < response.replicas_size(); ++i) {
    const ReplicaChecksum& replica = response.replicas(i);
    if (replica.verdict() != ReplicaChecksum::NO_ANSWER)
      Publish(region, run.region->peers(i), is_bad(replica));
  }
  Finish(region, std::move(response));
}

void ReplicaCheck::Finish(RegionId region, absl::StatusOr<replicapb::CheckResponse> outcome) {
  if (auto run = runs_.extract(region)) std::move(run.mapped().done)(std::move(outcome));
}

void ReplicaCheck::Publish(RegionId region, const metapb::Peer& member, bool differs) {
  constexpr size_t kMaxSeries = 100;
  const std::string region_label = std::to_string(region.value),
                    store_label = std::to_string(member.store_id());
  const std::pair key(region, member.store_id());
  auto& gauges = context_.metrics->inconsistent_replicas;
  if (!differs) {
    if (different_.erase(key) > 0) gauges.Remove({region_label, store_label});
    return;
  }
  context_.events.Write(
      log::Level::kError, region, PeerId(member.id()),
      fmt::format("the replica on store {} differs from the others or is unreadable", store_label));
  if (different_.size() >= kMaxSeries) return;
  different_[key] = member;
  gauges.With({region_label, store_label}).Set(1);
}

void ReplicaCheck::ForgetOld(MonotonicTime now) {
  std::erase_if(results_,
                [now](const auto& result) { return now - result.second.at > kCheckTimeout; });
  for (const auto& [key, member] : std::map(different_)) {
    const Replica* replica = replicas_.Find(key.first);
    if (replica == nullptr || FindPeerById(replica->peer->region(), member.id()) == nullptr)
      Publish(key.first, member, false);
  }
}

void ReplicaCheck::Tick(MonotonicTime now) {
  if (!polls_.Due(now, std::chrono::seconds(1))) return;
  for (auto next = runs_.begin(); next != runs_.end();) Poll((next++)->first, now);
  ForgetOld(now);
  TickPass(now);
}

// The checks are spread evenly over the interval, in random order, so that a store that restarts
// often does not begin with the same regions each time.
void ReplicaCheck::TickPass(MonotonicTime now) {
  const Duration interval = context_.config->consistency_check_interval;
  if (!allowed_ || interval == Duration(0) || replicas_.leaders() == 0 || !runs_.empty()) return;
  if (!last_pass_step_) last_pass_step_ = now;
  if (now - *last_pass_step_ < interval / static_cast<int64_t>(replicas_.leaders())) return;
  last_pass_step_ = now;
  if (pass_.empty())
    replicas_.ForEach([this](Replica* r) { pass_.push_back(r->peer->region_id()); });
  while (!pass_.empty() && runs_.empty()) {
    std::swap(pass_[context_.random->Uniform(pass_.size())], pass_.back());
    Start(pass_.back(), [](const auto&) {});
    pass_.pop_back();
  }
}

}  // namespace tikv::server
