#include "server/raftstore/peer/peer_core.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::server {
namespace {

log::Level LogLevelOf(raft::EventLog::Level level) {
  constexpr log::Level kLevels[] = {log::Level::kDebug, log::Level::kInfo, log::Level::kWarn,
                                    log::Level::kError};
  return kLevels[static_cast<size_t>(level)];
}

}  // namespace

PeerCore::PeerCore(const PeerContext* context, PeerId id, Applier applier)
    : context_(*context),
      id_(id),
      phase_(applier.region().peers_size() > 0 ? PeerPhase::kNormal : PeerPhase::kUninitialized),
      applier_(std::move(applier)),
      storage_(context->log, region().id(), ConfStateOf(region()), apply_state().applied) {
  CHECK_EQ(initialized(), apply_state().applied > 0) << "region " << region_id().value;
}

absl::Status PeerCore::StartRaft(raft::CommitLimit* limit, bool restarted) {
  CHECK(node_ == nullptr);
  raft::Config config;
  config.id = id_.value;
  config.applied = apply_state().applied;
  config.restarted = restarted;
  config.rolled_back = context_.is_rolled_back && context_.is_rolled_back(region_id(), id_);
  config.election_tick = context_.config->election_ticks;
  config.heartbeat_tick = context_.config->heartbeat_ticks;
  config.lazy_commit = true;
  config.announce_when_applied = true;
  config.max_uncommitted_size = context_.config->max_uncommitted_bytes;
  config.max_committed_size_per_ready = context_.config->apply_batch_bytes;
  config.commit_limit = limit;
  config.log = this;
  config.observer = context_.observer;
  config.group = region_id().value;
  ASSIGN_OR_RETURN(node_, raft::RawNode::Create(config, &storage_, context_.random));
  if (config.applied > 0) {
    ASSIGN_OR_RETURN(const uint64_t term, storage_.Term(config.applied));
    applier_.set_applied_term(term);
  }
  return absl::OkStatus();
}

bool PeerCore::Enabled(Level level) const { return context_.events->Enabled(LogLevelOf(level)); }

void PeerCore::Write(Level level, const std::string& text) {
  // Routine here, where several writes of a log are in flight.
  if (text.ends_with("missing from unstable log; ignoring")) level = Level::kDebug;
  context_.events->Write(LogLevelOf(level), region_id(), id_, text);
}

const metapb::Peer* PeerCore::Leader() const {
  return node_->leader() == 0 ? nullptr : FindKnownPeer(node_->leader());
}

const metapb::Peer* PeerCore::FindKnownPeer(uint64_t id) const {
  if (const metapb::Peer* member = FindPeerById(region(), id)) return member;
  const auto it = std::ranges::find(outsiders_, id, &metapb::Peer::id);
  return it != outsiders_.end() ? &*it : nullptr;
}

void PeerCore::RememberOutsider(const metapb::Peer& peer) {
  constexpr size_t kMaxOutsiders = 16;
  std::erase_if(outsiders_, [&](const metapb::Peer& known) { return known.id() == peer.id(); });
  if (outsiders_.size() == kMaxOutsiders) outsiders_.erase(outsiders_.begin());
  outsiders_.push_back(peer);
}

metapb::Peer PeerCore::Self() const {
  if (const metapb::Peer* peer = FindPeerById(region(), id_.value)) return *peer;
  metapb::Peer self;
  self.set_id(id_.value);
  self.set_store_id(context_.store.value);
  return self;
}

RequestHeader PeerCore::OwnHeader() const {
  return {.region = region_id(),
          .peer = id_,
          .store = context_.store,
          .conf_ver = region().region_epoch().conf_ver(),
          .version = region().region_epoch().version()};
}

raft_serverpb::RaftMessage PeerCore::Envelope(const metapb::Peer& to) const {
  raft_serverpb::RaftMessage out;
  out.set_region_id(region().id());
  *out.mutable_from_peer() = Self();
  *out.mutable_to_peer() = to;
  *out.mutable_region_epoch() = region().region_epoch();
  out.set_disk_usage(static_cast<disk_usage::DiskUsage>(context_.disks->own()));
  if (const Reluctance r = context_.disks->own_reluctance()) out.set_extra_ctx(MarkOf(r));
  return out;
}

RegionError PeerCore::CheckHeader(const RequestHeader& header, CheckKind kind) const {
  const ReplicaState state{.store = context_.store,
                           .peer = id_,
                           .region = &region(),
                           .initialized = initialized(),
                           .applying_snapshot = installing(),
                           .leads = IsLeader(),
                           .leader = Leader(),
                           .term = term()};
  if (RegionError e = CheckReplica(header, state, kind)) return e;
  return VersionMatches(header, region()) ? RegionError() : EpochNotMatch(header.version);
}

RegionError PeerCore::EpochNotMatch(uint64_t known_version) const {
  return RegionError::EpochNotMatch(
      fmt::format("region {} has version {}, but the request has {}", region().id(),
                  region().region_epoch().version(), known_version),
      context_.regions->Around(region(), known_version));
}

// A leader that is handing over, or was elected again, names nobody: the client asks PD.
RegionError PeerCore::LeadershipLost() const {
  return RegionError::NotLeader(region_id(), IsLeader() ? nullptr : Leader());
}

}  // namespace tikv::server
