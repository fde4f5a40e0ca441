#include "server/raftstore/shard/ready_loop.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/env/wake_later.h"
#include "server/raftstore/apply/snapshot_header.h"
#include "server/raftstore/shard/full_disk.h"

namespace tikv::server {
namespace {

// A round's entries are divided among the apply workers in pieces of about this size.
constexpr size_t kApplyPieceBytes = 256 << 10;
constexpr size_t kReadyOverhead = 256;  // Memory of a Ready that waits for the log.
constexpr Duration kLongestStall = std::chrono::seconds(30);

}  // namespace

Backlog::Ticket Backlog::Add(size_t bytes, MonotonicTime now) {
  items_.emplace_hint(items_.end(), next_, Item{bytes, ticks_, now});
  bytes_ += bytes;
  return next_++;
}

void Backlog::Remove(Ticket ticket, MonotonicTime now) {
  const auto it = items_.find(ticket);
  CHECK(it != items_.end());
  bytes_ -= it->second.bytes;
  longest_ = std::max(longest_.value_or(Duration(0)), now - it->second.added);
  items_.erase(it);
}

std::optional<Duration> Backlog::TakeDelay(MonotonicTime now) {
  const std::optional<Duration> finished = std::exchange(longest_, std::nullopt);
  if (items_.empty()) return finished;
  return std::max(finished.value_or(Duration(0)), now - items_.begin()->second.added);
}

PipelineHealth ReadyLoop::Tick(MonotonicTime now) {
  if (const auto delay = log_backlog_.TakeDelay(now))
    context_.health->Observe(Dependency::kLog, *delay);
  if (const auto delay = apply_backlog_.TakeDelay(now))
    context_.health->Observe(Dependency::kEngine, *delay);
  log_backlog_.Tick();
  apply_backlog_.Tick();
  const RaftStoreConfig& config = *context_.config;
  const Duration log = config.tick_interval * log_backlog_.WaitedTicks();
  const Duration apply = config.tick_interval * apply_backlog_.WaitedTicks();
  const Duration patience = std::max<Duration>(config.election_timeout(), std::chrono::seconds(1));
  // RocksDB stalls on purpose, and a sync on a saturated disk takes a second now and then.  If both
  // stop at once, the disk hangs.
  constexpr Duration kLongestSync = std::chrono::seconds(3);
  if (std::min(log, apply) >= patience || log >= std::max(patience, kLongestSync) ||
      apply >= std::max(patience, kLongestStall))
    return PipelineHealth::kHung;
  return apply >= patience ? PipelineHealth::kStalled : PipelineHealth::kRunning;
}

void ReadyLoop::Round(MonotonicTime now) {
  CHECK(tasks_.empty() && unpersisted_.empty()) << "left over from the last round";
  if (!replicas_.has_dirty()) return context_.output->FlushMessages();
  StoreMetrics& metrics = *context_.metrics;
  size_t replicas = 0, passes = 0;
  for (; replicas_.has_dirty(); ++passes) {
    replicas_.TakeDirty(&pass_);
    replicas = std::max(replicas, pass_.size());
    for (Replica* replica : pass_) Process(replica, now);
  }
  const MonotonicTime gathered = context_.Now();
  SubmitApply(gathered);
  SubmitLog(gathered);
  context_.output->FlushMessages();  // A leader's appends travel while it writes its own copy.
  const double seconds = std::chrono::duration<double>(gathered - now).count();
  metrics.process_ready.Observe(seconds);
  metrics.round_seconds.Observe(seconds);
  metrics.gather.Observe(seconds);
  metrics.round_replicas.Observe(static_cast<double>(replicas));
  metrics.round_passes.Observe(static_cast<double>(passes));
}

void ReadyLoop::Process(Replica* replica, MonotonicTime now) {
  Peer& peer = *replica->peer;
  peer.Flush(now);
  ProvideSnapshot(*replica);
  const bool has_budget = HasApplyBudget() && !(apply_backlog_.bytes() > 0 &&
                                                BUGGIFY("shard: has no apply budget left"));
  if (peer.HasReady(has_budget)) TakeReady(replica, now);
  if (!has_budget && peer.raft().applied() < peer.raft().commit() &&
      !std::exchange(replica->waits_for_apply_budget, true)) {
    PROBE("shard: committed entries wait in the log for the apply workers");
    waiting_for_budget_.push_back(peer.region_id());
  }
  if (std::optional<ApplyTask> task = peer.TakeApplyTask()) {
    for (const eraftpb::Entry& entry : task->entries) task_bytes_ += entry.data().size();
    tasks_.push_back(*std::move(task));
    if (task_bytes_ >= kApplyPieceBytes) SubmitApply(now);
  }
  peer.RefreshLease();
  replicas_.CountRole(replica);
  listener_.OnProcessed(replica, now);
}

void ReadyLoop::TakeReady(Replica* replica, MonotonicTime now) {
  Peer& peer = *replica->peer;
  const bool earlier_writes = peer.progress().persisting();
  raft::Ready ready = peer.TakeReady();
  Send(&peer, std::move(ready.messages));
  if (ready.soft_state && !peer.IsLeader()) context_.Announce(peer, ReplicaChange::kFollows);
  if (ready.snapshot.has_value()) return listener_.OnSnapshot(replica, std::move(ready));
  PeerStorage::AddTo(peer.region_id().value, ready, &log_batch_);
  if (context_.IsRolledBack(peer.region_id(), peer.id()) && !peer.raft().GetStatus().rolled_back) {
    PutRollback(peer.region_id().value, context_.rollback_id, &log_batch_);
    ready.must_sync = true;
  }
  must_sync_ |= ready.must_sync;
  // Even without a write of its own, an acknowledgement may rest on an earlier one.
  if (!ready.must_sync && ready.after_persist.messages.empty()) {
    peer.SkipPersist();
  } else if (ready.must_sync || earlier_writes) {
    unpersisted_.push_back(
        {peer.region_id(), std::move(ready.after_persist), peer.raft().last_index()});
  } else {
    Send(&peer, peer.OnPersisted(std::move(ready.after_persist), 0, now, now));
  }
  if (HasWork(&peer)) replicas_.MarkDirty(replica);
}

// While no apply task is in flight, the engine holds exactly the state of the applied index.
void ReadyLoop::ProvideSnapshot(const Replica& replica) {
  Peer& peer = *replica.peer;
  if (!peer.snapshot_offer().wanted() || peer.progress().in_flight()) return;
  if (peer.installing() || peer.stopped()) return;
  OutgoingSnapshot out{EncodeSnapshotHeader(peer.applier(), replica.size.bytes),
                       context_.engine().GetSnapshot()};
  *out.header.mutable_metadata()->mutable_conf_state() = ConfStateOf(peer.region());
  peer.snapshot_offer().Provide(std::move(out));
}

void ReadyLoop::SubmitLog(MonotonicTime now) {
  if (unpersisted_.empty()) {
    CHECK(log_batch_.empty() && !must_sync_);
    return;
  }
  const Backlog::Ticket ticket =
      log_backlog_.Add(log_batch_.byte_size() + unpersisted_.size() * kReadyOverhead, now);
  context_.log_writer->Append(
      std::exchange(log_batch_, {}), std::exchange(must_sync_, false), context_.strand,
      [this, ticket, readies = std::exchange(unpersisted_, {})](LogWritten written) mutable {
        log_backlog_.Remove(ticket, written.end);
        OnLogWritten(std::move(readies), std::move(written));
      });
}

// A peer that has gone meanwhile cannot have a successor yet: that takes a later write to the log.
void ReadyLoop::OnLogWritten(std::vector<Unpersisted> readies, LogWritten written) {
  CHECK(log_batch_.empty());
  log_batch_ = std::move(written.spare);
  for (Unpersisted& ready : readies) {
    Replica* replica = replicas_.Find(ready.region);
    if (replica == nullptr) continue;
    Peer& peer = *replica->peer;
    Send(&peer,
         peer.OnPersisted(std::move(ready.after), ready.last_index, written.begin, written.end));
    replicas_.MarkDirty(replica);
  }
}

void ReadyLoop::SubmitApply(MonotonicTime now) {
  if (tasks_.empty()) return;
  const Backlog::Ticket ticket = apply_backlog_.Add(std::exchange(task_bytes_, 0), now);
  const auto done = [this, ticket, now](std::vector<ApplyTask> tasks) {
    const MonotonicTime applied = context_.Now();
    apply_backlog_.Remove(ticket, applied);
    // These go first, or busy regions would keep the budget to themselves.
    for (const RegionId region : std::exchange(waiting_for_budget_, {})) {
      Replica* replica = replicas_.Find(region);
      if (replica == nullptr) continue;
      replica->waits_for_apply_budget = false;
      replicas_.MarkDirty(replica);
    }
    const WakeLater together;  // One wake-up for all answers to a thread.
    for (ApplyTask& task : tasks) OnApplied(&task, now, applied);
  };
  context_.NextWorker().Apply(std::exchange(tasks_, {}), context_.strand, done);
}

void ReadyLoop::OnApplied(ApplyTask* task, MonotonicTime committed, MonotonicTime applied) {
  Replica* replica = replicas_.Find(RegionId(task->applier.region().id()));
  CHECK(replica != nullptr) << "a replica was destroyed with an apply task in flight";
  Peer& peer = *replica->peer;
  const bool has_effect = !std::holds_alternative<std::monostate>(task->effect);
  const RegionPtr before = has_effect ? peer.applier().shared_region() : nullptr;
  if (const absl::Status s = peer.FinishApply(task); !s.ok()) {
    return context_.pipeline->fatal(
        Annotate(s, fmt::format("apply of region {}", peer.region_id().value)));
  }
  if (has_effect) listener_.OnEffect(replica, before, task);
  peer.AnswerApplied(task->applied, committed, applied);
  if (!has_effect || FindPeerById(peer.region(), peer.id().value) != nullptr) {
    return replicas_.MarkDirty(replica);
  }
  // A leader that removed itself has yet to tell the others that this is committed.
  if (peer.HasReady(/*may_apply=*/false)) Send(&peer, peer.TakeReady().messages);
  listener_.OnRemoved(replica);
}

void ReadyLoop::Send(Peer* peer, std::vector<eraftpb::Message> messages) {
  for (eraftpb::Message& message : messages) SendOne(peer, std::move(message));
}

void ReadyLoop::SendOne(Peer* peer, eraftpb::Message message) {
  const bool snapshot = message.msg_type() == eraftpb::MsgSnapshot;
  const uint64_t to = message.to();
  std::shared_ptr<const engine::Snapshot> data;
  if (snapshot) data = peer->snapshot_offer().DataOf(message.snapshot().metadata());
  auto wrapped = peer->Wrap(std::move(message));
  if (!wrapped.has_value()) return;
  if (HeldBackByDisk(*peer, *wrapped)) {
    context_.metrics->dropped_messages.Add();
    if (snapshot) peer->ReportSnapshot(to, false);
    return;
  }
  context_.metrics->CountSent(wrapped->message().msg_type());
  if (!snapshot) return context_.output->Send(*std::move(wrapped));
  if (listener_.DelegateSnapshot(*peer, *wrapped)) return;
  if (data == nullptr) return peer->ReportSnapshot(to, false);
  context_.output->SendSnapshot(*std::move(wrapped), std::move(data));
}

bool ReadyLoop::HeldBackByDisk(const Peer& peer, const raft_serverpb::RaftMessage& message) const {
  const eraftpb::Message& inner = message.message();
  const bool grows = inner.entries_size() > 0 && inner.msg_type() == eraftpb::MsgAppend;
  if (!grows && inner.msg_type() != eraftpb::MsgSnapshot) return false;
  return WaitsForDiskSpace(context_.disks, peer.region(), message.to_peer().store_id());
}

}  // namespace tikv::server
