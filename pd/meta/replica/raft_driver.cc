#include "pd/meta/replica/raft_driver.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/raft/raft.h"
#include "pd/meta/replica/snapshot_file.h"

namespace tikv::pd::meta {
namespace {

// Clocks of two machines may run apart by this much over an election's time.
constexpr double kClockDrift = 0.05;

// Terms count elections: none rises by more within the time of one.  Forged messages would use up
// those that elections need.
constexpr uint64_t kMaxTermJump = uint64_t{1} << 24;

// For at least this long after a heartbeat, a member votes for nobody else.  Members may differ in
// it, so answers to heartbeats carry it, in nanoseconds as `log_term`, and the Raft log records it.
Duration VoteDelay(const ReplicaOptions& options) {
  return options.tick * (options.election_ticks - 1);
}
constexpr std::string_view kVoteDelayRecord = "vote_delay";

int64_t LeaseNanos(Duration vote_delay) {
  return static_cast<int64_t>(static_cast<double>(vote_delay.count()) * (1 - kClockDrift));
}

// A member of 0.1.0 tells none.  PD cannot serve without a lease, so it is taken to have ours.
void FitLeaseToFollower(Duration own_delay, eraftpb::Message* answer) {
  if (answer->log_term() == 0 || std::cmp_greater_equal(answer->log_term(), own_delay.count()))
    return;
  raft::BackdateStamp(static_cast<uint64_t>(LeaseNanos(own_delay - Duration(answer->log_term()))),
                      answer);
}

}  // namespace

RaftDriver::RaftDriver(const ReplicaOptions* options, const ReplicaDeps* deps,
                       std::function<void(uint64_t, bool)> on_snapshot_sent)
    : options_(*options),
      deps_(*deps),
      on_snapshot_sent_(std::move(on_snapshot_sent)),
      storage_(deps->log, deps->engine, deps->machine) {}

absl::Status RaftDriver::Open(Random* random) {
  CHECK(node_ == nullptr);
  const uint64_t applied = deps_.machine->applied_index();
  if (applied < deps_.log->TruncatedIndex(kRaftGroup)) {
    return DataLoss(
        "the metadata ends at entry {}, but the log begins after entry {}: the data "
        "directory is damaged; bring back meta/db, or replace this member",
        applied, deps_.log->TruncatedIndex(kRaftGroup));
  }
  raft::Config config;
  config.id = options_.member_id;
  config.applied = applied;
  config.election_tick = options_.election_ticks;
  config.heartbeat_tick = options_.heartbeat_ticks;
  // What the clients of three members may have waiting.
  config.max_uncommitted_size = 3 * options_.max_waiting_bytes;
  // With the largest entry on top it still fits into what may wait at the follower.
  config.max_inflight_bytes = options_.max_waiting_bytes / 4;
  config.async_storage = false;
  config.observer = deps_.observer;
  config.group = kRaftGroup;
  // A member that comes back may have acknowledged a heartbeat just before it went.
  config.restarted = deps_.log->GetHardState(kRaftGroup).term != 0;
  ASSIGN_OR_RETURN(node_, raft::RawNode::Create(config, &storage_, random));
  term_limit_ = node_->term() + kMaxTermJump;
  const std::string record = deps_.log->Get(kRaftGroup, kVoteDelayRecord).value_or("");
  const Duration excess = Duration(record.size() == 8 ? GetBig64(record) : 0) - VoteDelay(options_);
  if (excess > Duration(0)) held_ticks_ = excess / options_.tick + 1;
  if (excess < Duration(0)) RETURN_IF_ERROR(RecordVoteDelay());
  return absl::OkStatus();
}

absl::Status RaftDriver::RecordVoteDelay() {
  std::string record;
  PutBig64(&record, static_cast<uint64_t>(VoteDelay(options_).count()));
  raftlog::LogBatch batch;
  batch.Put(kRaftGroup, kVoteDelayRecord, record);
  return deps_.log->Append(&batch, /*sync=*/true);
}

int64_t RaftDriver::LeaseExpiry() const {
  const uint64_t stamp = node_->LeaseStamp();
  // BackdateStamp stops at 1, which is not old enough just after the machine has booted.
  return stamp > 1 ? static_cast<int64_t>(stamp - 1) + LeaseNanos(VoteDelay(options_)) : 0;
}

void RaftDriver::Start() {
  PublishPeers();
  Stamp();
  // A cluster of one need not wait for anybody.
  const eraftpb::ConfState conf = node_->conf_state();
  if (conf.voters_size() == 1 && conf.voters(0) == options_.member_id) node_->Campaign();
}

absl::Status RaftDriver::Tick() {
  Stamp();
  if (held_ticks_ == 0 || node_->IsLeader()) node_->Tick();
  if (held_ticks_ > 0 && --held_ticks_ == 0) RETURN_IF_ERROR(RecordVoteDelay());
  if (++ticks_ % static_cast<uint64_t>(options_.election_ticks) == 0) {
    term_limit_ = node_->term() + kMaxTermJump;
  }
  return absl::OkStatus();
}

void RaftDriver::Stamp() {
  // Not 0, which means none.
  node_->SetStamp(static_cast<uint64_t>(deps_.clock->Now().nanos) + 1);
}

// Who joined while this member was away is a stranger to it, and may lead by now: strangers are
// heard as soon as the leader is not.
bool RaftDriver::Hears(uint64_t from) const {
  const auto& members = deps_.machine->members();
  if (members.empty() || members.contains(from) || from == node_->leader()) return true;
  const auto silent_ticks = static_cast<int>(ticks_ - leader_heard_tick_);
  return !node_->IsLeader() && (node_->leader() == 0 || silent_ticks >= options_.election_ticks);
}

void RaftDriver::Step(eraftpb::Message message) {
  Stamp();
  const uint64_t from = message.from();
  if (!Hears(from)) return;
  if (message.msg_type() == eraftpb::MsgHeartbeatResponse) {
    if (node_->IsLeader()) TimeRoundTrip(message);
    FitLeaseToFollower(VoteDelay(options_), &message);
  }
  if (message.term() > term_limit_) {
    if (node_->term() >= term_limit_) return;
    // It lifts the term up to the limit and does nothing else, so that members which were lifted
    // apart come together again.  A transfer in a term that has no leader does just that.
    message.Clear();
    message.set_msg_type(eraftpb::MsgTransferLeader);
    message.set_from(options_.member_id);
    message.set_to(options_.member_id);
    message.set_term(term_limit_);
  }
  node_->Step(std::move(message)).IgnoreError();  // Unusable messages are the network's.
  if (from == node_->leader()) leader_heard_tick_ = ticks_;
}

// A heartbeat's answer brings back the stamp that the heartbeat went with.
void RaftDriver::TimeRoundTrip(const eraftpb::Message& answer) {
  const std::optional<raft::Round> round = raft::DecodeRound(answer.context());
  if (!round || round->stamp == 0) return;
  const Duration took = deps_.clock->Now() - MonotonicTime{static_cast<int64_t>(round->stamp - 1)};
  if (took >= Duration::zero()) deps_.timings->OnRoundTrip(answer.from(), took);
}

void RaftDriver::StepSnapshot(eraftpb::Message message, std::string path) {
  CHECK(!received_) << "snapshot " << received_->index << " was not discarded";
  received_ = {message.snapshot().metadata().index(), std::move(path)};
  Step(std::move(message));
}

void RaftDriver::DiscardSnapshot() {
  if (received_) deps_.fs->Remove(received_->path).IgnoreError();
  received_.reset();
}

absl::Status RaftDriver::InstallSnapshot(const eraftpb::SnapshotMetadata& metadata) {
  if (!received_ || received_->index != metadata.index()) {
    return Internal("snapshot {} has no file", metadata.index());
  }
  // After a failure the file stays, because the next start finishes the installation from it.
  const std::string path = std::exchange(received_, std::nullopt)->path;
  RETURN_IF_ERROR(deps_.machine->Replace([&] {
    return InstallSnapshotFile(deps_.fs, deps_.engine, path, metadata.index(), metadata.term());
  }));
  deps_.fs->Remove(path).IgnoreError();
  return absl::OkStatus();
}

void RaftDriver::Send(std::vector<eraftpb::Message> messages) {
  for (eraftpb::Message& message : messages) {
    if (message.msg_type() == eraftpb::MsgHeartbeatResponse)
      message.set_log_term(static_cast<uint64_t>(VoteDelay(options_).count()));
    if (message.to() == options_.member_id) {
      node_->Step(std::move(message)).IgnoreError();
    } else if (message.msg_type() == eraftpb::MsgSnapshot) {
      auto report = [this, to = message.to()](bool success) { on_snapshot_sent_(to, success); };
      std::shared_ptr<const engine::Snapshot> state = storage_.TakeState(message.to());
      state == nullptr ? report(false)
                       : deps_.transport->SendSnapshot(message, std::move(state), report);
    } else {
      deps_.transport->Send(
          message.to(), Frame{.type = FrameType::kRaft, .payload = message.SerializeAsString()});
    }
  }
}

absl::Status RaftDriver::Persist(raft::Ready* ready) {
  if (!ready->NothingToWrite()) RETURN_IF_ERROR(Write(*ready));
  Send(node_->OnPersisted(std::move(ready->after_persist)));
  return absl::OkStatus();
}

absl::Status RaftDriver::Write(const raft::Ready& ready) {
  batch_.Clear();
  if (ready.snapshot) {
    const auto& metadata = ready.snapshot->metadata();
    BeginLogAt(*deps_.log, metadata.index(), metadata.term(), &batch_);
  }
  for (const eraftpb::Entry& entry : ready.entries) {
    batch_.AppendEntry(kRaftGroup, entry.index(), entry.term(), entry.SerializeAsString());
  }
  if (ready.hard_state) {
    batch_.SetHardState(kRaftGroup, {ready.hard_state->term(), ready.hard_state->vote(),
                                     ready.hard_state->commit()});
  }
  const bool sync = ready.must_sync || ready.snapshot.has_value();
  const MonotonicTime begun = deps_.clock->Now();
  RETURN_IF_ERROR(deps_.log->Append(&batch_, sync));
  if (sync) deps_.timings->OnLogWritten(deps_.clock->Now() - begun);
  return absl::OkStatus();
}

void RaftDriver::PublishPeers() {
  PeerUrls peers;
  for (const auto& [id, member] : deps_.machine->members()) {
    if (id == options_.member_id) continue;
    peers[id].assign(member.peerurls().begin(), member.peerurls().end());
  }
  // A member that just joined knows nobody until the first snapshot: the addresses it was given
  // at start stay.
  if (!deps_.machine->members().empty()) deps_.transport->SetPeers(peers);
}

void RaftDriver::SendAlive() {
  const Frame alive{.type = FrameType::kAlive};
  for (const auto& [id, member] : deps_.machine->members()) {
    if (id != options_.member_id) deps_.transport->Send(id, alive);
  }
  // One that joins and has no list yet may have been removed again: whom it knows will say so.
  if (deps_.machine->members().empty()) {
    for (uint64_t id : options_.first_known) deps_.transport->Send(id, alive);
  }
}

absl::Status RaftDriver::TruncateLog() {
  constexpr uint64_t kMaxTruncationLag = 1'000;
  // Kept in any case, so that a short absence costs no snapshot.
  constexpr uint64_t kLeastKept = 16;
  const uint64_t applied = deps_.machine->applied_index();
  const uint64_t truncated = deps_.log->TruncatedIndex(kRaftGroup);
  CHECK_LE(truncated, applied);
  const bool large = deps_.log->Stats().disk_bytes > options_.max_log_bytes;
  const uint64_t keep = large ? kLeastKept : options_.keep_entries;
  const uint64_t lag = large ? 1 : std::min(keep, kMaxTruncationLag);
  if (applied < truncated + keep + lag) return absl::OkStatus();
  const uint64_t index = applied - keep;
  ASSIGN_OR_RETURN(const uint64_t term, deps_.log->Term(kRaftGroup, index));
  // What the log forgets, the engine must remember over a power cut.
  RETURN_IF_ERROR(deps_.engine->Sync());
  raftlog::LogBatch batch;
  batch.CompactTo(kRaftGroup, index, term);
  return deps_.log->Append(&batch, /*sync=*/false);
}

}  // namespace tikv::pd::meta
