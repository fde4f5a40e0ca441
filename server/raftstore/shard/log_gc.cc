#include "server/raftstore/shard/log_gc.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {
namespace {

// A replica is silent while it installs a snapshot.
constexpr Duration kLongestInstall = std::chrono::minutes(1);

// The oldest entry that a member needs to go on from its snapshot.  Without it, a member whose
// snapshot takes longer than the log lasts would get one after another.
uint64_t NeededAfterSnapshots(const Peer& leader, const raft::Status& status) {
  uint64_t needed = status.last_index;
  for (const raft::PeerStatus& member : status.peers) {
    const bool streams = member.state == raft::ReplicationState::kReplicate;
    const uint64_t next = streams ? member.match + 1 : member.next;
    const std::optional<MonotonicTime> alive = leader.members().LastAlive(member.id);
    if (member.refilling && alive.has_value() &&
        leader.members().leader_seen() - *alive < kLongestInstall &&
        next > leader.apply_state().truncated_index) {
      needed = std::min(needed, next);
    }
  }
  return needed;
}

}  // namespace

void LogGc::Tick(MonotonicTime now) {
  const MonotonicTime last_pass = passes_.last();
  if (!passes_.Due(now, context_.config->log_gc_interval)) return;
  replicas_.ForEachRecent([&](Replica* replica) {
    if (replica->peer->asleep() && replica->rest.since < last_pass) return;
    if (replica->peer->IsLeader()) MaybePropose(replica);
  });
  if (!syncing_) EnforceSizeLimit();
  FreeSegments();
  if (!syncing_ && !wanted_.empty()) {
    syncing_ = true;
    Task truncate = [this, covered = std::exchange(wanted_, {})] { Truncate(covered); };
    context_.output->SyncEngine(std::move(truncate));
  }
  context_.metrics->ObserveSince(now, &context_.metrics->event_log_gc);
}

// A busy log reuses the segments that the engine has released, and drops dead ones as it starts new
// ones.  On a full disk no writes come that would do either.  An empty append does both.
void LogGc::FreeSegments() {
  constexpr uint64_t kTrickleBytes = 64 << 10;
  const raftlog::LogStats stats = context_.log().Stats();
  const uint64_t written =
      stats.written_bytes - std::exchange(last_written_bytes_, stats.written_bytes);
  const bool full = context_.disks.own() != DiskUsage::kNormal;
  if (full || (stats.retired_bytes > 0 && written < kTrickleBytes))
    context_.log_writer->Append({}, /*sync=*/true, nullptr, nullptr);
}

void LogGc::MaybePropose(Replica* replica) {
  CHECK(replica->peer->IsLeader());
  const RaftStoreConfig& config = *context_.config;
  Peer& peer = *replica->peer;
  const ApplyState& state = peer.apply_state();
  // A few entries with table files are as large as their region, and go as soon as all have them.
  const bool has_tables = peer.applier().last_ingest_index() > state.truncated_index;
  const uint64_t threshold = has_tables ? 0 : config.log_gc_threshold;
  if (state.applied <= state.truncated_index + threshold) {
    return context_.metrics->log_gc_skipped.Add();
  }
  uint64_t replicated = peer.raft().last_index();
  const raft::Status status = peer.raft().GetStatus();
  for (const raft::PeerStatus& member : status.peers) {
    if (member.id != peer.id().value) replicated = std::min(replicated, member.match);
  }
  const uint64_t first =
      std::max(context_.log().FirstIndex(peer.region_id().value), state.truncated_index + 1);
  uint64_t target = std::min(replicated, state.applied);
  if (state.applied > first + config.log_gc_count_limit ||
      BUGGIFY("peer: leaves a slow replica to a snapshot")) {
    target = state.applied;  // A replica that slow takes a snapshot.
    PROBE("peer: the log is cut before a slow replica has it");
  }
  if (HeldBytes(replica, std::max(replicated, state.truncated_index)) > config.log_gc_size_limit &&
      state.applied > first) {
    // Half of it: a replica that lags by little needs none.
    target = std::max(target, first + (state.applied - first) / 2);
  }
  target = std::min(target, NeededAfterSnapshots(peer, status));  // EnforceSizeLimit bounds it.
  if (target < first + threshold) return context_.metrics->log_gc_skipped.Add();
  const uint64_t last_dropped = has_tables && target <= replicated ? target : target - 1;
  const auto term = context_.log().Term(peer.region_id().value, last_dropped);
  if (!term.ok() || last_dropped <= state.truncated_index) return;
  raft_cmdpb::AdminRequest request;
  request.set_cmd_type(raft_cmdpb::AdminCmdType::CompactLog);
  request.mutable_compact_log()->set_compact_index(last_dropped);
  request.mutable_compact_log()->set_compact_term(*term);
  hibernation_.Wake(replica);
  peer.proposer().ProposeAdmin(request, [](const WriteResult&) {});
}

// About how many bytes the log holds beyond what all replicas have, since this one led.
uint64_t LogGc::HeldBytes(Replica* replica, uint64_t replicated) const {
  auto& sizes = replica->log_sizes;
  const uint64_t written = replica->peer->applier().written_bytes();
  if (sizes.empty() || written - sizes.back().second > context_.config->log_gc_size_limit / 64) {
    sizes.emplace_back(replica->peer->apply_state().applied, written);
  }
  while (sizes.size() > 1 && sizes[1].first <= replicated) sizes.erase(sizes.begin());
  return written - sizes.front().second;
}

void LogGc::OnCompacted(const Peer& peer) {
  Want(peer, peer.apply_state().truncated_index, peer.apply_state().truncated_term);
}

void LogGc::Want(const Peer& peer, uint64_t index, uint64_t term) {
  CHECK_LE(index, peer.apply_state().applied);
  Truncation& wanted = wanted_[peer.region_id()];
  if (wanted.peer != peer.id() || wanted.index < index) wanted = {peer.id(), index, term};
}

// The older entries are, the less is kept of them: first what a member may lack, then only so much
// of that as is cheap for the log to copy forward, and nothing if it keeps growing beyond twice the
// limit.
void LogGc::EnforceSizeLimit() {
  constexpr uint64_t kUsualBytes = uint64_t{2} << 30;  // A restart replays the whole log.
  const RaftStoreConfig& config = *context_.config;
  const raftlog::LogStats stats = context_.log().Stats();
  uint64_t limit = config.max_log_bytes;
  const bool full = context_.disks.own() != DiskUsage::kNormal;
  if (full) limit /= 4;
  if (stats.entries > config.max_log_entries) limit = std::min(limit, stats.disk_bytes / 8 * 7);
  const uint64_t little = std::min({config.region_split_bytes / 64, limit / 64, uint64_t{4} << 20});
  if (limit > kUsualBytes) CutOlderThan(kUsualBytes, UINT64_MAX);
  CutOlderThan(limit, little);
  // Many regions that each miss little can fill the memory with the log's index.
  if (stats.entries > config.max_log_entries / 4 * 5) CutOlderThan(limit, 0);
  // A burst may pass both limits between two looks, before the log could copy anything forward.
  const uint64_t before = std::exchange(last_log_bytes_, stats.disk_bytes);
  if (full || (before > 2 * limit && stats.disk_bytes > before)) CutOlderThan(2 * limit, 0);
}

// A follower does not know how far the others are, but may come to lead one that is away.
uint64_t LogGc::ReplicatedIndex(const Peer& peer) const {
  uint64_t index = peer.apply_state().applied;
  for (const metapb::Peer& member : peer.region().peers()) {
    if (member.id() == peer.id().value) continue;
    if (peer.IsLeader() || !hibernation_.IsLive(StoreId(member.store_id()))) {
      index = std::min(index, peer.raft().Match(member.id()));
    }
  }
  return index;
}

void LogGc::CutOlderThan(uint64_t log_bytes, uint64_t kept_bytes) {
  for (const auto& [region, last] : context_.log().OlderThan(log_bytes)) {
    const Replica* replica = replicas_.Find(RegionId(region));
    if (replica == nullptr || replica->peer->installing()) continue;
    uint64_t unneeded = ReplicatedIndex(*replica->peer);
    if (unneeded < last && kept_bytes != UINT64_MAX) {
      unneeded = std::max(unneeded, context_.log().IndexBeforeLast(region, kept_bytes));
    }
    const uint64_t index = std::min({last, unneeded, replica->peer->apply_state().applied});
    const auto term = context_.log().Term(region, index);
    if (!term.ok() || index <= context_.log().TruncatedIndex(region)) continue;
    PROBE("store: a log that has grown too large is cut");
    Want(*replica->peer, index, *term);
  }
}

void LogGc::Truncate(const std::map<RegionId, Truncation>& truncations) {
  CHECK(syncing_);
  syncing_ = false;
  raftlog::LogBatch batch;
  for (const auto& [region, to] : truncations) {
    const Replica* replica = replicas_.Find(region);
    if (replica == nullptr || replica->peer->id() != to.peer) continue;
    batch.CompactTo(region.value, to.index, to.term);
  }
  if (batch.empty()) return;
  context_.log_writer->Append(std::move(batch), /*sync=*/false, context_.strand,
                              [this](const LogWritten& written) {
                                context_.metrics->log_gc.Observe(written.end - written.begin);
                              });
}

}  // namespace tikv::server
