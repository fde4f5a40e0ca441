// What a leader does: appending proposals, replicating, committing.
#include <algorithm>
#include <iterator>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/raft/raft.h"
#include "lib/raft/text.h"

namespace tikv::raft {
namespace {

constexpr int kWithheldRounds = 5;  // It asks again in each round.

}  // namespace

absl::Status Raft::StepLeader(eraftpb::Message& m) {
  if (lead() == nullptr) return absl::OkStatus();  // an answer to what it was before
  Progress* peer = lead()->peers.Find(m.from());
  if (peer == nullptr) {
    RAFT_TELL(config_.log, kDebug, "{} no progress available for {}", id(), m.from());
    return absl::OkStatus();
  }
  if (m.msg_type() == eraftpb::MsgHeartbeatResponse) {
    OnHeartbeatResponse(*peer, m);
    return absl::OkStatus();
  }
  if (!m.reject() && m.index() > log_.last_index()) {
    return InvalidArgument("raft: {} acknowledges entry {} after the last, {}", m.from(), m.index(),
                           log_.last_index());
  }
  peer->recent_active = true;
  m.reject() ? OnAppendRejected(*peer, m) : OnAppendAccepted(*peer, m.index());
  return absl::OkStatus();
}

absl::Status Raft::ProposeAsLeader(eraftpb::Message& m) {
  if (lead()->peers.Find(id()) == nullptr) return Unavailable("raft: removed from the group");
  if (lead()->transferee != 0) {
    RAFT_TELL(config_.log, kDebug,
              "{} [term {}] transfer leadership to {} is in progress; dropping proposal", id(),
              term_, lead()->transferee);
    return Unavailable("raft: leadership is being transferred to {}", lead()->transferee);
  }
  const uint64_t pending_before = lead()->pending_conf_index;
  FilterConfChanges(m);
  std::vector<eraftpb::Entry> entries(std::make_move_iterator(m.mutable_entries()->begin()),
                                      std::make_move_iterator(m.mutable_entries()->end()));
  if (!AppendEntries(std::move(entries))) {
    lead()->pending_conf_index = pending_before;
    RAFT_TELL(config_.log, kWarn,
              "{} appending new entries to log would exceed uncommitted entry size limit; "
              "dropping proposal",
              id());
    return ResourceExhausted("raft: {} bytes of proposals are not committed yet",
                             lead()->uncommitted_bytes);
  }
  BroadcastAppend();
  return absl::OkStatus();
}

bool Raft::AppendEntries(std::vector<eraftpb::Entry> entries) {
  uint64_t payload = 0;
  uint64_t index = log_.last_index();
  for (eraftpb::Entry& entry : entries) {
    entry.set_term(term_);
    entry.set_index(++index);
    payload += PayloadBytes(entry);
  }
  // One proposal of any size always fits when nothing else waits, and so does an empty entry.
  uint64_t& used = lead()->uncommitted_bytes;
  if (used > 0 && payload > 0 && used + payload > config_.max_uncommitted_size) return false;
  used += payload;
  log_.Append(std::move(entries));
  // It acknowledges its own entries when they are durable, as a follower does.
  eraftpb::Message own = To(id(), eraftpb::MsgAppendResponse);
  own.set_index(index);
  Send(std::move(own));
  return true;
}

void Raft::BroadcastAppend() {
  for (Progress& peer : lead()->peers.all()) {
    if (peer.id != id()) SendAppend(peer, /*if_empty=*/true);
  }
}

bool Raft::SendAppend(Progress& peer, bool if_empty) {
  if (peer.paused() || MayObey(peer)) return false;
  const uint64_t previous = peer.next - 1;
  const absl::StatusOr<uint64_t> previous_term = log_.Term(previous);
  if (!previous_term.ok()) {
    if (absl::IsOutOfRange(previous_term.status())) return SendSnapshot(peer, peer.match + 1);
    RAFT_TELL(config_.log, kError, "{} cannot read the term of entry {}: {}", id(), previous,
              Message(previous_term.status()));
    return false;
  }
  // With a full window only an empty append may pass.  It does when a heartbeat's answer prompts
  // it, and its answer empties the window even if all that filled it got lost.
  std::vector<eraftpb::Entry> entries;
  const bool streams = peer.state == ReplicationState::kReplicate;
  const bool has_room = !streams || !peer.inflights.full();
  const bool on_disk = peer.next <= log_.persisted() && !log_.storage()->IsCached(peer.next);
  // A probe goes without them, so nothing is read for a peer that is away.
  if (has_room && on_disk && streams) log_.storage()->RequestFetch(peer.id);
  if (has_room && !on_disk) {
    const uint64_t most =
        BUGGIFY("raft: an append of one entry") ? 0 : config_.max_size_per_message;
    const absl::Status s = log_.Entries(peer.next, log_.last_index() + 1, most, &entries);
    if (absl::IsOutOfRange(s)) return SendSnapshot(peer, peer.match + 1);
    if (!s.ok()) {
      RAFT_TELL(config_.log, kError, "{} cannot read entries from {}: {}", id(), peer.next,
                Message(s));
      if (!absl::IsDataLoss(s)) return false;  // Perhaps next time.
      if (peer.next <= log_.applied()) return SendSnapshot(peer, peer.next);
      log_.SetUnreadable();
      return false;
    }
  }
  if (entries.empty() && !if_empty) return false;
  eraftpb::Message m = To(peer.id, eraftpb::MsgAppend);
  m.set_index(previous);
  m.set_log_term(*previous_term);
  m.set_commit(PublicCommit());
  uint64_t bytes = 0;
  m.mutable_entries()->Reserve(static_cast<int>(entries.size()));
  for (eraftpb::Entry& entry : entries) {
    bytes += EntryBytes(entry);
    m.add_entries()->Swap(&entry);
  }
  Send(std::move(m));
  peer.SentEntries(entries.size(), bytes);
  peer.flow_paused |= on_disk;
  peer.sent_commit = PublicCommit();
  return true;
}

void Raft::ResumeAppends(uint64_t peer_id) {
  Progress* peer = lead() == nullptr ? nullptr : lead()->peers.Find(peer_id);
  if (peer == nullptr || peer->state != ReplicationState::kReplicate) return;
  peer->flow_paused = false;
  while (SendAppend(*peer, /*if_empty=*/false)) {
  }
}

bool Raft::SendSnapshot(Progress& peer, uint64_t at_least) {
  if (at_least > log_.applied()) return false;
  // To one that is not there it would only cost the making.
  if (!peer.recent_active) {
    RAFT_TELL(config_.log, kDebug, "ignore sending snapshot to {} since it is not recently active",
              peer.id);
    return false;
  }
  absl::StatusOr<eraftpb::Snapshot> snapshot =
      log_.storage()->Snapshot(std::max(at_least, log_.first_index() - 1), peer.id);
  if (!snapshot.ok() || snapshot->metadata().index() == 0) {
    RAFT_TELL(config_.log, kDebug, "{} failed to send snapshot to {}: {}", id(), peer.id,
              Message(snapshot.status()));
    return false;
  }
  const eraftpb::SnapshotMetadata& meta = snapshot->metadata();
  RAFT_TELL(config_.log, kDebug,
            "{} [firstindex: {}, commit: {}] sent snapshot[index: {}, term: {}] to {} [{}]", id(),
            log_.first_index(), log_.committed(), meta.index(), meta.term(), peer.id, peer.Text());
  peer.BecomeSnapshot(meta.index());
  RAFT_TELL(config_.log, kDebug, "{} paused sending replication messages to {} [{}]", id(), peer.id,
            peer.Text());
  eraftpb::Message m = To(peer.id, eraftpb::MsgSnapshot);
  m.mutable_snapshot()->Swap(&*snapshot);
  Send(std::move(m));
  return true;
}

void Raft::OnAppendRejected(Progress& peer, const eraftpb::Message& m) {
  RAFT_TELL(config_.log, kDebug,
            "{} received MsgAppResp(rejected, hint: (index {}, term {})) from {} for index {}",
            id(), m.reject_hint(), m.log_term(), m.from(), m.index());
  if (m.request_snapshot() != 0) return MendLogOf(peer, m.request_snapshot());
  // Terms never fall along a log.  If ours has a larger term at an index than the peer has at a
  // later one, the two cannot agree there: one probe per term is enough, not one per entry.
  uint64_t hint = m.reject_hint();
  if (m.log_term() > 0) hint = log_.FindAtMost(hint, m.log_term()).index;
  if (!peer.Decrease(m.index(), hint)) return;
  RAFT_TELL(config_.log, kDebug, "{} decreased progress of {} to [{}]", id(), m.from(),
            peer.Text());
  if (peer.state == ReplicationState::kReplicate) peer.BecomeProbe();
  SendAppend(peer, /*if_empty=*/true);
}

// What a replica has acknowledged may be committed by that, so its log must not be replaced by a
// snapshot of it.  Of entries that it was never sent others hold enough: it gets none for a while,
// if the others can commit without it, and then a snapshot of more than it has.
void Raft::MendLogOf(Progress& peer, uint64_t last) {
  if (last < peer.match || last > log_.last_index()) return;  // An old request, or other entries.
  if (peer.state == ReplicationState::kSnapshot || MayObey(peer)) return;
  // At the first request entries may be on their way.
  if (peer.withheld() && log_.applied() > last) {
    SendSnapshot(peer, last + 1);
    return;
  }
  if (peer.withheld() || !CommitsWithout(peer.id, last)) return;
  peer.withheld_rounds = kWithheldRounds;
  if (log_.last_index() == last) {
    CHECK(AppendEntries(std::vector<eraftpb::Entry>(1))) << "an empty entry was refused";
  }
}

// Whether enough others have all up to `last` and will take what follows.
bool Raft::CommitsWithout(uint64_t peer_id, uint64_t last) const {
  const auto takes_entries = [&](uint64_t voter) -> std::optional<bool> {
    const Progress* peer = leadership()->peers.Find(voter);
    return voter == id() || (voter != peer_id && peer != nullptr && peer->recent_active &&
                             peer->match >= last && !peer->withheld());
  };
  return JointVote(members_.voters, members_.outgoing, takes_entries) == VoteResult::kWon;
}

void Raft::OnAppendAccepted(Progress& peer, uint64_t index) {
  // A probed peer that turns out to hold everything streams again, though nothing new is learned.
  const bool back = peer.match == index && peer.state == ReplicationState::kProbe;
  if (!peer.Update(index) && !back) return;
  if (peer.next > log_.last_index()) peer.refilling = false;
  switch (peer.state) {
    case ReplicationState::kProbe:
      peer.BecomeReplicate();
      break;
    case ReplicationState::kSnapshot:
      // Whichever snapshot it got, and however: what counts is that the log continues from there.
      if (peer.match + 1 >= log_.first_index()) {
        RAFT_TELL(config_.log, kDebug,
                  "{} recovered from needing snapshot, resumed sending replication messages to "
                  "{} [{}]",
                  id(), peer.id, peer.Text());
        peer.BecomeProbe();
        peer.BecomeReplicate();
      }
      break;
    case ReplicationState::kReplicate:
      peer.inflights.FreeTo(index);
      break;
  }
  const bool other = peer.id != id();
  const uint64_t committed_before = log_.committed();
  if (MaybeCommit()) {
    if (!config_.announce_when_applied && MustAnnounce(committed_before)) BroadcastAppend();
  } else if (other && MustAnnounce(peer.sent_commit)) {
    AnnounceCommit(peer);
  }
  if (!other) return;
  // The window has room again, perhaps for several messages.
  while (SendAppend(peer, /*if_empty=*/false)) {
  }
  MaybeFinishTransfer(peer);
}

uint64_t Raft::PublicCommit() const {
  const bool waits = config_.announce_when_applied && leadership() != nullptr;
  return waits ? log_.applied() : log_.committed();
}

bool Raft::MustAnnounce(uint64_t known) const {
  if (!config_.lazy_commit) return true;
  // A change of the configuration concerns followers, one that it removes most of all.
  return known < std::max(leadership()->pending_conf_index, leadership()->announced_index);
}

void Raft::AnnounceCommit(Progress& peer) {
  if (peer.CanBumpCommit(PublicCommit())) SendAppend(peer, /*if_empty=*/true);
}

void Raft::AnnounceCommitOf(uint64_t index) {
  if (lead() != nullptr) lead()->announced_index = std::max(lead()->announced_index, index);
}

void Raft::RetryCommit() {
  if (lead() != nullptr && MaybeCommit()) BroadcastAppend();
}

bool Raft::MaybeCommit() {
  const ProgressTable& peers = lead()->peers;
  const auto match_of = [&peers](uint64_t voter) -> std::optional<uint64_t> {
    const Progress* peer = peers.Find(voter);
    if (peer == nullptr) return std::nullopt;
    return peer->match;
  };
  uint64_t index = JointAcked(members_.voters, members_.outgoing, match_of);
  if (config_.commit_limit != nullptr) index = std::min(index, config_.commit_limit->MaxCommit());
  // Only an entry of its own term commits by counting: an older one on a majority may still be
  // replaced by a leader that has none of this term's (Raft paper, 5.4.2).
  const bool own_term = log_.Matches({index, term_});
  if (index <= log_.committed() || index == kUnbounded || !own_term) {
    return false;
  }
  if (members_.joint()) PROBE("raft: commits by a joint configuration");
  log_.CommitTo(index);
  lead()->committed_in_term = true;
  return true;
}

void Raft::CheckQuorum() {
  ProgressTable& peers = lead()->peers;
  const auto active = [&peers](uint64_t voter) -> std::optional<bool> {
    const Progress* peer = peers.Find(voter);
    return peer != nullptr && peer->recent_active;
  };
  const bool alive = JointVote(members_.voters, members_.outgoing, active) == VoteResult::kWon;
  for (Progress& peer : peers.all()) {
    // A healthy peer must not look dead until it has had the time to answer again.
    constexpr uint8_t kGraceRounds = 3;
    if (peer.id != id() && std::exchange(peer.recent_active, false))
      peer.grace_rounds = kGraceRounds;
  }
  if (alive) return;
  PROBE("raft: a leader without a quorum steps down");
  RAFT_TELL(config_.log, kWarn, "{} stepped down to follower since quorum is not active", id());
  BecomeFollower(term_, 0);
}

void Raft::ReportUnreachable(uint64_t peer_id) {
  if (lead() == nullptr) return;
  Progress* peer = lead()->peers.Find(peer_id);
  if (peer == nullptr) return;
  // What was in flight is probably lost.
  if (peer->state == ReplicationState::kReplicate) peer->BecomeProbe();
  RAFT_TELL(config_.log, kDebug, "{} failed to send message to {} because it is unreachable [{}]",
            id(), peer_id, peer->Text());
}

void Raft::ReportSnapshot(uint64_t peer_id, bool success) {
  if (lead() == nullptr) return;
  Progress* peer = lead()->peers.Find(peer_id);
  if (peer == nullptr || peer->state != ReplicationState::kSnapshot) return;
  if (!success) peer->pending_snapshot = 0;  // else the probe would start where it never came to
  peer->BecomeProbe();
  RAFT_TELL(config_.log, kDebug, "{} snapshot {}, resumed sending replication messages to {} [{}]",
            id(), success ? "succeeded" : "failed", peer_id, peer->Text());
  // Wait for its acknowledgement, or after a failure for the next heartbeat.
  peer->flow_paused = true;
}

}  // namespace tikv::raft
