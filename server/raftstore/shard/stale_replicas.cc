#include "server/raftstore/shard/stale_replicas.h"

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

// Whether the target's replica on this store may yet take its keys over.
bool IsNeededByTarget(const Replica& replica) {
  return replica.peer->applier().frozen() &&
         (replica.merge == nullptr || !replica.merge->partner_is_absent());
}

}  // namespace

void StaleReplicaCheck::Doubt(Replica* replica) {
  replica->doubt.raised = true;
  hibernation_.Wake(replica);
}

// A sleeping replica that missed its leader's last appends would not notice its removal for hours.
// So every replica that applies the change says so, and the leader repeats it against message loss.
// A longer outage stops the pings, which wakes the replica.
void StaleReplicaCheck::TellRemoved(const Peer& peer, const metapb::Region& before) {
  constexpr Duration kFirstPause = std::chrono::milliseconds(250);
  for (const metapb::Peer& member : before.peers()) {
    if (member.id() == peer.id().value || FindPeerById(peer.region(), member.id()) != nullptr) {
      continue;
    }
    raft_serverpb::RaftMessage notice = peer.Envelope(member);
    notice.set_is_tombstone(true);
    if (peer.IsLeader())
      notices_.emplace(context_.Now() + kFirstPause, Notice{notice, kFirstPause});
    context_.output->Send(std::move(notice));
  }
}

void StaleReplicaCheck::RepeatNotices(MonotonicTime now) {
  constexpr Duration kLastPause = std::chrono::seconds(32);
  while (!notices_.empty() && notices_.begin()->first <= now) {
    auto due = notices_.extract(notices_.begin());
    Notice& notice = due.mapped();
    context_.output->Send(notice.message);
    notice.pause *= 2;
    due.key() = now + notice.pause;
    if (notice.pause <= kLastPause) notices_.insert(std::move(due));
  }
}

void StaleReplicaCheck::Tick(MonotonicTime now) {
  RepeatNotices(now);
  const Duration patience = context_.config->leader_missing_check;
  if (!leaderless_check_.Due(now, patience)) return;
  size_t leaderless = 0;
  replicas_.ForEachAwake([&](Replica* replica) {
    if (replica->peer->IsLeader() || now - replica->peer->members().leader_seen() < patience)
      return;
    ++leaderless;
    replica->doubt.raised = true;
  });
  context_.metrics->stale_checks.Add(leaderless);
  context_.metrics->leader_missing.Add(static_cast<double>(leaderless) -
                                       static_cast<double>(leaderless_));
  leaderless_ = leaderless;
}

// Strangers raise doubts as often as they like, and a store that lost its network has them about
// all its replicas: each is asked about once a second at most, and few at once.
void StaleReplicaCheck::TickAwake(Replica* replica, MonotonicTime now) {
  constexpr size_t kMaxQuestions = 256;
  Replica::Doubt& doubt = replica->doubt;
  if (!doubt.raised || questions_ >= context_.ShareOf(kMaxQuestions) ||
      now - doubt.last_asked < std::chrono::seconds(1)) {
    return;
  }
  doubt.raised = false;
  doubt.last_asked = now;
  ++questions_;
  const RegionId region = replica->peer->region_id();
  context_.output->AskRegion(region, [this, region](const absl::StatusOr<metapb::Region>& known) {
    OnAnswer(region, known);
  });
}

void StaleReplicaCheck::OnAnswer(RegionId region, const absl::StatusOr<metapb::Region>& known) {
  CHECK_GT(questions_, 0U);
  --questions_;
  Replica* replica = replicas_.Find(region);
  if (replica == nullptr) return;
  const bool valid = known.ok() && FindPeerById(*known, replica->peer->id().value) != nullptr;
  context_.metrics->CountValidation(!known.ok() ? "region not found"
                                    : valid     ? "peer valid"
                                                : "peer stale");
  if (valid) return;
  if (IsStale(*replica, known)) {
    if (!lifecycle_.Destroy(replica)) Doubt(replica);
  } else if (absl::IsNotFound(known.status())) {
    CheckMergedAway(*replica);
  }
}

// PD also lacks a region for a moment when it hears of a split's parts one by one.  But a split
// leaves a region its last key, and it gets another one only by a merge that all its replicas have
// prepared.  So a member's region is gone if newer ones own all of its keys, and its source's.
void StaleReplicaCheck::CheckMergedAway(const Replica& replica) {
  const Peer& peer = *replica.peer;
  const RegionPtr& region = peer.applier().shared_region();
  const RegionPtr& range = peer.initialized() ? region : replica.doubt.announced;
  if (range == nullptr) return;
  RangeCheck check{region, {*range}};
  if (peer.merge() != nullptr && !peer.merge()->is_source()) {
    check.left.push_back(peer.merge()->source);
  }
  AskNextRange(std::move(check));
}

void StaleReplicaCheck::AskNextRange(RangeCheck check) {
  CHECK(!check.left.empty());
  ++questions_;
  std::string key = check.left.back().start_key();
  context_.output->AskRegionAt(
      std::move(key),
      [this, check = std::move(check)](const absl::StatusOr<metapb::Region>& owner) mutable {
        OnRangeAnswer(std::move(check), owner);
      });
}

void StaleReplicaCheck::OnRangeAnswer(RangeCheck check,
                                      const absl::StatusOr<metapb::Region>& owner) {
  CHECK_GT(questions_, 0U);
  --questions_;
  Replica* replica = replicas_.Find(RegionId(check.region->id()));
  if (replica == nullptr || replica->peer->applier().shared_region() != check.region) return;
  metapb::Region& range = check.left.back();
  if (!owner.ok() || owner->id() == check.region->id() ||
      !InRange(range.start_key(), owner->start_key(), owner->end_key()) ||
      owner->region_epoch().version() <= range.region_epoch().version()) {
    return;
  }
  range.set_start_key(owner->end_key());
  if (owner->end_key().empty() || !InRange(owner->end_key(), "", range.end_key())) {
    check.left.pop_back();
  }
  if (!check.left.empty()) return AskNextRange(std::move(check));
  if (IsNeededByTarget(*replica)) return;
  PROBE("merge: a replica learns from PD that its region is gone");
  if (!lifecycle_.Destroy(replica)) Doubt(replica);
}

bool StaleReplicaCheck::IsStale(const Replica& replica,
                                const absl::StatusOr<metapb::Region>& known) const {
  const Peer& peer = *replica.peer;
  if (peer.installing() || (peer.stopped() && IsNeededByTarget(replica))) return false;
  // Either a stranger made it up, or its region has just been split off and nobody could tell PD
  // yet: then it may have voted, and would be missing forever.  So it goes only where many such
  // replicas take the room of others.
  if (absl::IsNotFound(known.status())) {
    return !peer.initialized() && peer.raft().leader() == 0 &&
           context_.regions->uninitialized() > RegionMap::kMaxUninitialized / 2;
  }
  if (!known.ok()) return false;
  // Whatever leader it remembers: a learner never stands for election and so forgets none.
  PROBE("store: the placement driver knows a region without this replica");
  // PD may have yet to hear of a replica that was just added.
  const uint64_t known_at = known->region_epoch().conf_ver();
  return known_at > peer.region().region_epoch().conf_ver() && known_at >= replica.doubt.member_at;
}

}  // namespace tikv::server
