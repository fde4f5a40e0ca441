#include "server/raftstore/peer/read_path.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {
namespace {

// Then a later leader needs the vote of one of the two, and neither had cast it when the read
// began.
bool FormsQuorumWith(const PeerCore& leader, const ReadContext& read) {
  const metapb::Region& region = leader.region();
  if (read.term != leader.term() || InJointState(region)) return false;
  int voters = 0, present = 0;
  for (const metapb::Peer& member : region.peers()) {
    if (member.role() == metapb::PeerRole::Learner) continue;
    ++voters;
    if (member.id() == read.peer || member.id() == leader.id().value) ++present;
  }
  return 2 * present > voters;
}

}  // namespace

ReadPath::ReadPath(PeerCore* peer, const MemberStatus* members, Lease* lease)
    : peer_(*peer),
      members_(*members),
      lease_(*lease),
      queue_(peer->id().value, peer->context().random->Next()) {}

RegionError ReadPath::Check(const RequestHeader& header) const {
  const bool replica = header.replica_read || header.stale_read;
  const CheckKind kind = replica ? CheckKind::kReplicaRead : CheckKind::kLeaderRequest;
  if (RegionError e = peer_.CheckHeader(header, kind)) return e;
  const RegionId region = peer_.region_id();
  if (peer_.applier().frozen()) return RegionError::Merging(region);
  if (header.closed || peer_.IsLeader()) return CheckFlashbackForRead(header, peer_.region());
  if (header.stale_read) return RegionError::DataIsNotReady(region, peer_.id(), header.closed_ts);
  if (peer_.raft().leader() == 0) return RegionError::NotLeader(region, nullptr);
  // One that has the entries gets until its next tick to apply them.
  const bool lacks_entries = peer_.raft().last_index() < members_.due_index().value_or(0);
  return lacks_entries ? TooFarBehind() : RegionError();
}

RegionError ReadPath::TooFarBehind() const {
  return RegionError::ReadIndexNotReady(peer_.region_id(),
                                        "the replica is too far behind its leader");
}

ReadResult ReadPath::ReadClosed(const RequestHeader& header) {
  CHECK(header.closed && header.stale_read);
  if (RegionError error = Check(header)) return {std::move(error), {}};
  peer_.context().metrics->stale_reads_served.Add();
  PROBE("peer: serves a stale read by itself");
  return {{}, lease_.MakeView(ViewBasis::kReplica)};
}

void ReadPath::Read(const RequestHeader& header, MonotonicTime now, Callback<ReadResult> done) {
  CHECK(!peer_.asleep() && !peer_.stopped());
  if (RegionError error = Check(header)) return std::move(done)({std::move(error), {}});
  const bool asks = BUGGIFY("peer: asks others although it holds a lease");
  if (!asks && lease_.IsValid(now)) {
    peer_.context().observer->OnRead(peer_.region_id(), peer_.id(), true);
    return std::move(done)({{}, lease_.MakeView(ViewBasis::kLeader)});
  }
  if (header.for_write && peer_.IsEstablishedLeader()) {
    PROBE("peer: lets a write read without a lease");
    return std::move(done)({{}, lease_.MakeView(ViewBasis::kUnconfirmed)});
  }
  if (queue_.size() >= peer_.config().max_reads_per_region) {
    return std::move(done)({peer_.context().admission->Reject(Overload::kRegionQueue), {}});
  }
  queue_.Add({header, std::move(done)});
}

void ReadPath::AnswerFollower(const ReadContext& read, MonotonicTime now) {
  CHECK(peer_.IsLeader() && !peer_.asleep());
  if (lease_.IsValid(now) || (peer_.IsEstablishedLeader() && FormsQuorumWith(peer_, read))) {
    PROBE("peer: gives a follower a read index without a round of heartbeats");
    return peer_.node().GrantReadIndex(read.peer, read.Encode());
  }
  eraftpb::Message request;
  request.set_msg_type(eraftpb::MsgReadIndex);
  request.set_from(read.peer);
  request.set_to(peer_.id().value);
  request.add_entries()->set_data(read.Encode());
  peer_.node().Step(std::move(request)).IgnoreError();
}

void ReadPath::Flush(MonotonicTime now) {
  if (auto context = queue_.StartBatch(now, peer_.term())) {
    peer_.node().ReadIndex(*std::move(context));
  }
}

void ReadPath::Tick(MonotonicTime now) {
  if (queue_.empty()) return;
  if (!peer_.IsLeader() && members_.IsBehind()) {
    return queue_.FailIf([this](const RequestHeader&) { return TooFarBehind(); });
  }
  queue_.FailIf([now](const RequestHeader& header) {
    return now < header.deadline ? RegionError()
                                 : RegionError::ServerIsBusy("deadline is exceeded");
  });
  // A read index includes writes that a stalled engine has yet to apply.  A lease does not wait.
  if (lease_.IsValid(now)) {
    for (PendingRead& read : queue_.TakeAll()) {
      PROBE("peer: serves a waiting read by a renewed lease");
      Read(read.header, now, std::move(read.done));
    }
  }
  const Duration retry_after = peer_.config().tick_interval * peer_.config().read_index_retry_ticks;
  for (std::string& context : queue_.Overdue(now - retry_after, now)) {
    peer_.node().ReadIndex(std::move(context));
  }
}

// Restores the context that was sent.  A leader of an older release knows no fences, so
// transactional reads must go to it instead.
void ReadPath::CheckFenced(eraftpb::Message* answer) {
  if (answer->entries_size() != 1) return;
  std::optional<ReadContext> context = ReadContext::Decode(answer->entries(0).data());
  if (!context.has_value() || !context->fence.has_value()) return;
  if (std::exchange(context->fenced, false)) {
    return answer->mutable_entries(0)->set_data(context->Encode());
  }
  queue_.FailIf([this](const RequestHeader& header) {
    return header.fence == nullptr ? RegionError() : peer_.LeadershipLost();
  });
}

void ReadPath::Serve() {
  if (queue_.empty()) return;
  for (PendingRead& read : queue_.TakeReady(peer_.apply_state().applied)) {
    // The region may have changed while the read waited.
    RegionError error = CheckFlashbackForRead(read.header, peer_.region());
    if (peer_.installing()) {
      error = RegionError::ReadIndexNotReady(peer_.region_id(), "applying a snapshot");
    }
    if (!VersionMatches(read.header, peer_.region())) {
      error = peer_.EpochNotMatch(read.header.version);
    }
    if (error) {
      std::move(read.done)({std::move(error), {}});
      continue;
    }
    peer_.context().observer->OnRead(peer_.region_id(), peer_.id(), false);
    if (!peer_.IsLeader()) peer_.context().metrics->follower_reads_served.Add();
    const bool as_replica = read.header.replica_read && !peer_.IsEstablishedLeader();
    std::move(read.done)(
        {{}, lease_.MakeView(as_replica ? ViewBasis::kReplica : ViewBasis::kLeader)});
  }
}

}  // namespace tikv::server
