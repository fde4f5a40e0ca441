// What a store does by the clock: Raft's ticks, heartbeats, log garbage, split checks.
#include <algorithm>
#include <utility>

#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/engine/engine.h"
#include "server/raftstore/store/store.h"

namespace tikv::server {

bool Store::Due(MonotonicTime now, MonotonicTime* last, Duration interval) {
  if (now - *last < interval) return false;
  *last = now;
  return true;
}

// Exactly, for what is timed; `now` where nobody counts.
MonotonicTime Store::Now(MonotonicTime now) const {
  return context_.metrics != nullptr ? context_.metrics->Now() : now;
}

void Store::Tick(MonotonicTime now) {
  if (failed_) return;
  const MonotonicTime begin = Now(now);
  if (returned_at_.has_value()) SettleIn(now);
  TickDeferredSplits();
  for (auto& [id, peer] : peers_) {
    peer->Tick(now);
    if (peer->HasReady() || peer->stats.heartbeat_due) MarkDirty(peer.get());
    if (peer->IsLeader()) peer->stats.leader_seen = now;
    if (peer->stats.doubted) AskWhetherWanted(peer.get(), now);
    // The placement driver waits for newcomers to catch up: say soon when they have.
    constexpr Duration kPendingInterval = std::chrono::milliseconds(500);
    const Duration interval = peer->stats.pending_reported
                                  ? kPendingInterval
                                  : Duration(context_.config->region_heartbeat_interval);
    if (peer->IsLeader() && now - peer->stats.last_heartbeat >= interval) {
      peer->stats.heartbeat_due = true;
      MarkDirty(peer.get());
    }
  }
  if (Due(now, &last_log_gc_, context_.config->log_gc_interval)) {
    const MonotonicTime start = Now(now);
    CompactLogs();
    TruncateLogs();
    if (context_.metrics != nullptr) {
      context_.metrics->ObserveSince(start, &context_.metrics->event_log_gc);
    }
  }
  if (Due(now, &last_split_check_, context_.config->split_check_interval)) {
    const MonotonicTime start = Now(now);
    CheckSplits(now);
    if (context_.metrics != nullptr) {
      context_.metrics->ObserveSince(start, &context_.metrics->event_split_check);
    }
  }
  if (Due(now, &last_leaderless_check_, context_.config->leader_missing_check)) {
    CheckLeaderless(now);
  }
  constexpr Duration kDiskInterval = std::chrono::seconds(1);
  if (disks_.own() != DiskUsage::kNormal && Due(now, &last_disk_check_, kDiskInterval)) {
    LeaveFullDisk();
  }
  constexpr Duration kSnapshotLife = std::chrono::seconds(30);
  if (Due(now, &last_snapshot_drop_, kSnapshotLife)) {
    for (auto& [id, peer] : peers_) peer->storage().DropIdleSnapshot();
    early_messages_.Expire();
  }
  if (context_.metrics != nullptr) {
    context_.metrics->ObserveSince(begin, &context_.metrics->process_tick);
  }
}

void Store::Heartbeat(Peer* peer, MonotonicTime now) {
  if (!peer->IsLeader()) {
    peer->stats.heartbeat_due = false;
    return;
  }
  peer->stats.heartbeat_due = false;
  const raft::Status status = peer->node().GetStatus();
  pdpb::RegionHeartbeatRequest heartbeat;
  *heartbeat.mutable_region() = peer->region();
  *heartbeat.mutable_leader() = peer->Self();
  heartbeat.set_term(peer->node().term());
  const auto max_down = Duration(context_.config->max_peer_down);
  for (const raft::PeerStatus& other : status.peers) {
    const metapb::Peer* meta = FindPeerById(peer->region(), other.id);
    if (meta == nullptr || other.id == peer->id().value) continue;
    if (context_.metrics != nullptr && status.last_index >= other.match) {
      context_.metrics->log_lag.Observe(static_cast<double>(status.last_index - other.match));
    }
    // It cannot follow from the log alone: a snapshot is missing or on its way.
    if (other.match < peer->apply_state().truncated_index ||
        other.state == raft::ReplicationState::kSnapshot || other.match == 0) {
      *heartbeat.add_pending_peers() = *meta;
    }
    const MonotonicTime seen = peer->last_active.try_emplace(other.id, now).first->second;
    if (!other.recent_active && now - seen >= max_down) {
      auto* down = heartbeat.add_down_peers();
      *down->mutable_peer() = *meta;
      down->set_down_seconds(static_cast<uint64_t>(
          std::chrono::duration_cast<std::chrono::seconds>(now - seen).count()));
    }
  }
  heartbeat.set_approximate_size(peer->stats.approximate_bytes);
  heartbeat.set_approximate_keys(peer->stats.approximate_keys);
  const uint64_t bytes = peer->applier().written_bytes();
  const uint64_t keys = peer->applier().written_keys();
  heartbeat.set_bytes_written(bytes - peer->stats.reported_bytes);
  heartbeat.set_keys_written(keys - peer->stats.reported_keys);
  if (context_.metrics != nullptr) {
    context_.metrics->region_written_bytes.Observe(static_cast<double>(heartbeat.bytes_written()));
    context_.metrics->region_written_keys.Observe(static_cast<double>(heartbeat.keys_written()));
  }
  peer->stats.reported_bytes = bytes;
  peer->stats.reported_keys = keys;
  const uint64_t read_bytes = peer->read_flow().bytes();
  const uint64_t read_keys = peer->read_flow().keys();
  heartbeat.set_bytes_read(read_bytes - std::exchange(peer->stats.reported_read_bytes, read_bytes));
  heartbeat.set_keys_read(read_keys - std::exchange(peer->stats.reported_read_keys, read_keys));
  if (peer->stats.last_heartbeat != MonotonicTime()) {
    // Its length: what the time of day is, the shell knows.
    const auto elapsed =
        std::chrono::round<std::chrono::seconds>(now - peer->stats.last_heartbeat).count();
    heartbeat.mutable_interval()->set_end_timestamp(std::max<uint64_t>(1, elapsed));
  }
  peer->stats.last_heartbeat = now;
  peer->stats.pending_reported = heartbeat.pending_peers_size() > 0;
  output_->ReportRegion(std::move(heartbeat));
}

void Store::OnPdReconnected() {
  for (auto& [id, peer] : peers_) {
    if (!peer->IsLeader()) continue;
    peer->stats.heartbeat_due = true;
    MarkDirty(peer.get());
  }
}

void Store::CompactLogs() {
  for (auto& [id, peer] : peers_) {
    peer->MaybeCompactLog();
    // A joint state that nobody leaves blocks every later change: its leader sees to it.
    if (peer->IsLeader() && InJointState(peer->region()) && !peer->node().HasPendingConfChange()) {
      raft_cmdpb::AdminRequest leave;
      leave.set_cmd_type(raft_cmdpb::AdminCmdType::ChangePeerV2);
      leave.mutable_change_peer_v2();
      peer->ProposePeers(leave, [](WriteResult) {});
    }
    if (peer->HasReady()) MarkDirty(peer.get());
  }
}

// The log of a store has a size.  What is that old every replica that keeps up has long received;
// one that does not takes a snapshot.
void Store::ShrinkLog() {
  for (const auto& [id, last] : context_.log->OlderThan(context_.config->max_log_bytes)) {
    const Peer* peer = FindPeer(RegionId(id));
    if (peer == nullptr || peer->installing()) continue;
    const uint64_t index = std::min(last, peer->apply_state().applied);
    const auto term = context_.log->Term(id, index);
    if (!term.ok() || index <= context_.log->TruncatedIndex(id)) continue;
    PROBE("store: a log that has grown too large is cut");
    std::pair<uint64_t, uint64_t>& wanted = truncate_wanted_[id];
    wanted = std::max(wanted, {index, *term});
  }
}

// What the engine holds must be durable before the log that could rebuild it goes.
void Store::TruncateLogs() {
  if (syncing_engine_) return;
  ShrinkLog();
  if (truncate_wanted_.empty()) return;
  truncate_syncing_ = std::move(truncate_wanted_);
  truncate_wanted_.clear();
  syncing_engine_ = true;
  output_->SyncEngine();
}

void Store::OnEngineSynced(const absl::Status& status) {
  syncing_engine_ = false;
  if (failed_) return;
  if (!status.ok()) return Fail(Annotate(status, "engine"));
  for (const auto& [region, position] : truncate_syncing_) {
    log_batch_.CompactTo(region, position.first, position.second);
  }
  truncate_syncing_.clear();
  if (log_batch_.empty()) return;
  const MonotonicTime begin =
      context_.metrics != nullptr ? context_.metrics->Now() : MonotonicTime();
  if (absl::Status s = context_.log->Append(&log_batch_, false); !s.ok()) {
    return Fail(Annotate(s, "raft log"));
  }
  if (context_.metrics != nullptr) {
    context_.metrics->ObserveSince(begin, &context_.metrics->log_gc);
  }
}

// Whether writes may have changed a region's size by an eighth, or by as much as matters.
bool Store::HasChanged(const Peer& peer) const {
  const RaftStoreConfig& config = *context_.config;
  const Peer::Statistics& known = peer.stats;
  const auto exceeds = [](uint64_t written, uint64_t size, uint64_t full) {
    return written > std::clamp(size / 8, full / 128, full / 16);
  };
  const uint64_t written = peer.applier().written_bytes() - known.measured_bytes;
  if (config.split_check_diff != 0) return written >= config.split_check_diff;
  return exceeds(written, known.approximate_bytes, config.region_split_bytes) ||
         exceeds(peer.applier().written_keys() - known.measured_keys, known.approximate_keys,
                 config.region_split_keys);
}

void Store::OnDataShrunk(std::string_view begin, std::string_view end) {
  for (auto it = ranges_.upper_bound(std::string(begin)); it != ranges_.end(); ++it) {
    peers_.at(it->second)->stats.size_stale = true;
    if (it->first >= end) break;
  }
}

void Store::CheckSplits(MonotonicTime now) {
  // Only time tells what compactions of overwritten values change.
  constexpr Duration kLongest = std::chrono::minutes(10);
  std::vector<Peer*> written, quiet;
  for (auto& [id, peer] : peers_) {
    Peer::Statistics& known = peer->stats;
    if (!peer->IsLeader()) {
      known.measured_at = MonotonicTime();  // Should it lead again, that will be long ago.
      known.approximate_bytes = known.approximate_keys = 0;
      continue;
    }
    if (known.split_check_running || peer->installing()) continue;
    const bool old = known.measured_at == MonotonicTime() || now - known.measured_at >= kLongest;
    if (HasChanged(*peer)) {
      written.push_back(peer.get());
    } else if (old || known.size_stale) {
      quiet.push_back(peer.get());
    }
  }
  // Regions that nobody writes to need not all be measured at once; the oldest figures go first.
  if (const size_t most = 64 + peers_.size() / 32; quiet.size() > most) {
    std::ranges::stable_sort(quiet, {}, [](const Peer* peer) { return peer->stats.measured_at; });
    quiet.resize(most);
  }
  written.insert(written.end(), quiet.begin(), quiet.end());
  for (Peer* peer : written) {
    peer->stats.measured_at = now;
    peer->stats.measured_bytes = peer->applier().written_bytes();
    peer->stats.measured_keys = peer->applier().written_keys();
    peer->stats.size_stale = false;
    FindSplitKeys(peer, false);
  }
}

void Store::SettleIn(MonotonicTime now) {
  if (disks_.own_reluctance() == kLeaving) return;
  constexpr Duration kUnit = std::chrono::milliseconds(500);
  const auto left = (*returned_at_ + context_.config->return_time - now + kUnit) / kUnit;
  disks_.SetOwnReluctance(static_cast<Reluctance>(std::clamp<int64_t>(left, 0, kLeaving - 1)));
  if (left <= 0) returned_at_.reset();
}

// A leader elsewhere can go on writing as long as a quorum has room.
void Store::LeaveFullDisk() {
  for (auto& [id, peer] : peers_) {
    if (!peer->IsLeader()) continue;
    const uint64_t to = Successor(*peer, DiskUsage::kNormal);
    if (to == 0 || !peer->TransferLeader(PeerId(to)).ok()) continue;
    MarkDirty(peer.get());
  }
}

void Store::CheckLeaderless(MonotonicTime now) {
  size_t without = 0;
  for (auto& [id, peer] : peers_) {
    const Duration missing = now - peer->stats.leader_seen;
    if (peer->IsLeader() || missing < context_.config->leader_missing_check) continue;
    ++without;
    peer->stats.doubted = true;
  }
  if (context_.metrics != nullptr) {
    context_.metrics->stale_checks.Add(without);
    context_.metrics->leader_missing.Set(static_cast<double>(without));
  }
}

// Strangers raise doubts as often as they like, and a store that lost its network has them about
// all its replicas: each is asked about once a second at most, and few at once.
void Store::AskWhetherWanted(Peer* peer, MonotonicTime now) {
  constexpr size_t kMostQuestions = 256;
  constexpr Duration kQuestionInterval = std::chrono::seconds(1);
  if (questions_ >= kMostQuestions || !Due(now, &peer->stats.last_question, kQuestionInterval)) {
    return;
  }
  peer->stats.doubted = false;
  ++questions_;
  output_->AskRegion(peer->region_id());
}

// The placement driver knows the region without this replica: it was removed while it was away,
// and those who could have told it are gone too.
void Store::OnRegionInfo(RegionId region, const absl::StatusOr<metapb::Region>& info) {
  --questions_;
  Peer* peer = FindPeer(region);
  if (failed_ || peer == nullptr) return;
  if (context_.metrics != nullptr) {
    const bool valid = info.ok() && FindPeerById(*info, peer->id().value) != nullptr;
    context_.metrics->CountValidation(!info.ok() ? "region not found"
                                      : valid    ? "peer valid"
                                                 : "peer stale");
  }
  if (peer->installing()) return;
  // Either a stranger made it up, or its region has just been split off and nobody could tell the
  // driver yet: then it may have voted, and would be missing for ever.  So it goes only where many
  // such replicas take the room of others.
  if (absl::IsNotFound(info.status()) && !peer->initialized() && peer->node().leader() == 0 &&
      Newcomers() > kMaxNewcomers / 2) {
    return DestroyPeer(peer);
  }
  if (!info.ok()) return;
  // Whatever leader it remembers: a learner never stands for election and so forgets none.
  if (FindPeerById(*info, peer->id().value) != nullptr) return;
  PROBE("store: the placement driver knows a region without this replica");
  const uint64_t known_at = info->region_epoch().conf_ver();
  if (known_at <= peer->region().region_epoch().conf_ver()) return;
  // The driver may have yet to hear of a replica that was just added.
  if (known_at < peer->stats.named_at) return;
  DestroyPeer(peer);
}

}  // namespace tikv::server
