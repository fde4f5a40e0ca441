#include "e2e/sim/invariants/raft_ledger.h"

#include <absl/hash/hash.h>
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "lib/raft/raw_node.h"

namespace tikv::sim {
namespace {

// Entries remembered per group; a replica that lags by more is fed by a snapshot anyhow.
constexpr size_t kMaxSlots = 20'000;
constexpr size_t kMaxLeaders = 64;
constexpr size_t kMaxReads = 10'000;

uint64_t HashOf(const eraftpb::Entry& entry) {
  return absl::HashOf(entry.entry_type(), std::string_view(entry.data()));
}

bool IsGrant(const eraftpb::Message& m) {
  return m.msg_type() == eraftpb::MsgRequestVoteResponse && !m.reject();
}

std::vector<uint64_t> ToVector(const auto& ids) { return {ids.begin(), ids.end()}; }

}  // namespace

uint64_t RaftLedger::Replica::TermAt(uint64_t index) const {
  if (index == truncated) return truncated_term;
  return index > truncated && index <= last() ? terms[index - truncated - 1] : 0;
}

void RaftLedger::Replica::ForgetFirst() {
  ++truncated;
  truncated_term = terms.front();
  terms.pop_front();
}

RaftLedger::Slot* RaftLedger::Group::At(uint64_t index) {
  if (index < first_slot) return nullptr;
  if (slots.empty() || index >= first_slot + slots.size() + kMaxSlots) {
    slots.clear();
    first_slot = index;
  }
  while (first_slot + slots.size() <= index) slots.emplace_back();
  while (slots.size() > kMaxSlots) {
    slots.pop_front();
    ++first_slot;
  }
  return index < first_slot ? nullptr : &slots[index - first_slot];
}

RaftLedger::Replica* RaftLedger::Group::Find(uint64_t replica_id) {
  for (const auto& replica : replicas) {
    if (replica->id == replica_id) return replica.get();
  }
  return nullptr;
}

RaftLedger::Group* RaftLedger::GroupOf(uint64_t id) {
  std::unique_ptr<Group>& group = groups_[id];
  if (group == nullptr) {
    group = std::make_unique<Group>();
    group->id = id;
  }
  return group.get();
}

RaftLedger::Replica* RaftLedger::ReplicaOf(Group* group, uint64_t id) {
  if (Replica* known = group->Find(id)) return known;
  group->replicas.push_back(std::make_unique<Replica>());
  group->replicas.back()->id = id;
  return group->replicas.back().get();
}

void RaftLedger::Fail(std::string_view invariant, const Group& group, uint64_t replica,
                      const std::string& what) {
  violate_(invariant, fmt::format("group {}, replica {}: {}", group.id, replica, what));
}

// ---- logs --------------------------------------------------------------------------------------

void RaftLedger::TakeEntries(Group* group, Replica* replica,
                             const std::vector<eraftpb::Entry>& entries,
                             const raft::RawNode& node) {
  if (entries.empty()) return;
  const uint64_t from = entries.front().index();
  if (from <= replica->last()) Overwrite(group, replica, from, node.term());
  if (from != replica->last() + 1) {
    return Fail("I9", *group, replica->id,
                fmt::format("a gap in the log: {} after {}", from, replica->last()));
  }
  for (const eraftpb::Entry& entry : entries) {
    Compare(group, replica, entry, replica->TermAt(entry.index() - 1));
    replica->terms.push_back(entry.term());
    if (replica->terms.size() > kMaxSlots) replica->ForgetFirst();
    if (entry.entry_type() == eraftpb::EntryNormal) continue;
    const bool own = replica->leads && entry.term() == node.term();
    if (own && replica->conf_index > node.applied()) {
      Fail("I10", *group, replica->id,
           fmt::format("conf change {} while {} is not applied", entry.index(),
                       replica->conf_index));
    }
    replica->conf_index = entry.index();
  }
}

void RaftLedger::Overwrite(Group* group, Replica* replica, uint64_t from, uint64_t term) {
  const auto leader = group->leaders.find(term);
  const bool led = leader != group->leaders.end() && leader->second == replica->id;
  for (uint64_t index = std::max(from, replica->truncated + 1); index <= replica->last(); ++index) {
    const Slot* slot = group->At(index);
    const uint64_t old = replica->TermAt(index);
    if (led && old == term) {
      Fail("I2", *group, replica->id, fmt::format("rewrites its own entry {}", index));
    }
    // An earlier leader may not have had it, and who still follows that one did not count.
    if (slot != nullptr && slot->committed_term == old && slot->committed_in <= term) {
      Fail("I4", *group, replica->id, fmt::format("removes entry {}, which is committed", index));
    }
  }
  replica->terms.resize(from > replica->truncated ? from - replica->truncated - 1 : 0);
  replica->durable = std::min(replica->durable, replica->last());
  if (replica->conf_index >= from) replica->conf_index = 0;
}

void RaftLedger::Compare(Group* group, Replica* replica, const eraftpb::Entry& entry,
                         uint64_t previous_term) {
  Slot* slot = group->At(entry.index());
  if (slot == nullptr) return;
  const uint64_t hash = HashOf(entry);
  for (const Version& version : slot->versions) {
    if (version.term != entry.term()) continue;
    // 0: the log begins here, and does not remember.
    const bool follows =
        version.previous_term == previous_term || version.previous_term == 0 || previous_term == 0;
    if (version.hash != hash || !follows) {
      Fail("I3", *group, replica->id,
           fmt::format("entry {} of term {} is not what others have there", entry.index(),
                       entry.term()));
    }
    return;
  }
  slot->versions.push_back({entry.term(), previous_term, hash});
}

void RaftLedger::TakeSnapshot(Group* group, Replica* replica,
                              const eraftpb::SnapshotMetadata& snapshot) {
  if (snapshot.index() <= replica->commit) {
    Fail("I11", *group, replica->id,
         fmt::format("installs a snapshot of {}, has committed {}", snapshot.index(),
                     replica->commit));
  }
  const Slot* slot = group->At(snapshot.index());
  if (slot != nullptr && slot->committed_term != 0 && slot->committed_term != snapshot.term()) {
    Fail("I5", *group, replica->id,
         fmt::format("a snapshot of {} in term {}, committed was term {}", snapshot.index(),
                     snapshot.term(), slot->committed_term));
  }
  replica->terms.clear();
  replica->truncated = snapshot.index();
  replica->truncated_term = snapshot.term();
  replica->applied = snapshot.index();
  replica->given_up = std::exchange(replica->durable, 0);
  replica->conf_index = 0;
  replica->installing = true;
  replica->members_stale = true;
}

// ---- what a replica wants ----------------------------------------------------------------------

void RaftLedger::OnReady(uint64_t group_id, const raft::RawNode& node, const raft::Ready& ready) {
  Group* group = GroupOf(group_id);
  Replica* replica = ReplicaOf(group, node.id());
  if (ready.snapshot.has_value()) TakeSnapshot(group, replica, ready.snapshot->metadata());
  const bool elected = node.IsLeader() && replica->led_term != node.term();
  replica->leads = node.IsLeader();
  if (elected) TakeLeader(group, replica, node.term());
  TakeEntries(group, replica, ready.entries, node);
  if (elected) CheckHolds(group, *replica);
  RefreshMembers(replica, node);
  if (replica->leads && !elected) CheckOwnTerm(*group, *replica, node);
  CheckCut(*group, replica, node);
  TakeCommit(group, replica, node);
  TakeApplied(group, replica, ready.committed_entries);
  if (!replica->leads || elected) replica->handing_over = nullptr;
  for (const eraftpb::Message& m : ready.messages) {
    CheckAnswer(*group, *replica, m);
    if (m.msg_type() == eraftpb::MsgTimeoutNow) replica->handing_over = &node;
    const bool early_ack =
        m.msg_type() == eraftpb::MsgAppendResponse && !m.reject() && m.index() > replica->durable;
    const bool early_vote =
        IsGrant(m) && (replica->vote_term != m.term() || replica->vote != m.to());
    if (!early_ack && !early_vote) continue;
    Fail("I8", *group, replica->id,
         early_ack ? fmt::format("acknowledges {}, durable is {}", m.index(), replica->durable)
                   : fmt::format("votes for {} before that is durable", m.to()));
  }
  for (const raft::ReadState& read : ready.read_states) {
    const auto asked = replica->reads.find(read.context);
    if (asked == replica->reads.end()) continue;
    const bool outvoted = replica->leads && asked->second.outvoted == node.term();
    if (read.index < asked->second.committed || outvoted) {
      Fail("I23", *group, replica->id,
           fmt::format("read index {}; when it was asked {} was committed{}", read.index,
                       asked->second.committed,
                       outvoted ? ", and most voters had left its term" : ""));
    }
    replica->reads.erase(asked);
  }
}

void RaftLedger::TakeLeader(Group* group, Replica* replica, uint64_t term) {
  const auto [at, first] = group->leaders.try_emplace(term, replica->id);
  if (!first && at->second != replica->id) {
    Fail("I1", *group, replica->id,
         fmt::format("leads term {}, as does replica {}", term, at->second));
  }
  if (group->leaders.size() > kMaxLeaders) group->leaders.erase(group->leaders.begin());
  replica->led_term = term;
  replica->members_stale = true;
}

// A leader has whatever was committed in earlier terms.  Votes that were long on their way elect it
// after later terms have begun: what these committed it need not have.
void RaftLedger::CheckHolds(Group* group, const Replica& leader) {
  const Slot* slot = group->committed == 0 ? nullptr : group->At(group->committed);
  if (slot == nullptr || slot->committed_term == 0 || leader.truncated >= group->committed) return;
  if (slot->committed_term > leader.led_term) return;
  if (leader.TermAt(group->committed) == slot->committed_term) return;
  Fail("I4", *group, leader.id,
       fmt::format("leads without entry {} of term {}, which is committed", group->committed,
                   slot->committed_term));
}

void RaftLedger::RefreshMembers(Replica* replica, const raft::RawNode& node) {
  if (!replica->members_stale) return;
  // What a Ready has to be applied may be applied some Readies later.
  replica->members_stale = node.applied() < replica->last_conf_change;
  const eraftpb::ConfState conf = node.conf_state();
  Members members{ToVector(conf.voters()), ToVector(conf.voters_outgoing())};
  if (members == replica->members) return;
  replica->members_before = std::exchange(replica->members, std::move(members));
}

bool RaftLedger::Outvoted(Group* group, const std::vector<uint64_t>& voters, uint64_t term) {
  const auto left = std::ranges::count_if(voters, [&](uint64_t id) {
    const Replica* voter = group->Find(id);
    return voter != nullptr && voter->term > term;
  });
  return static_cast<size_t>(left) > voters.size() / 2;
}

bool RaftLedger::HeldByQuorum(Group* group, const std::vector<uint64_t>& voters, uint64_t index,
                              uint64_t term) {
  size_t held = 0;
  for (const uint64_t id : voters) {
    const Replica* voter = group->Find(id);
    if (voter == nullptr) continue;
    // What it truncated it had applied.
    const bool has =
        voter->durable >= index && (index < voter->truncated || voter->TermAt(index) == term);
    // While it installs a snapshot its log is still there.
    const bool had = voter->installing && voter->given_up >= index && index <= voter->truncated;
    held += has || had ? 1 : 0;
  }
  return held >= voters.size() / 2 + 1 || voters.empty();
}

// What a leader commits by counting is of its own term; the rest comes with that.  An older entry
// that a quorum holds may still be replaced (section 5.4.2 of the paper).
void RaftLedger::CheckOwnTerm(const Group& group, const Replica& leader,
                              const raft::RawNode& node) {
  const uint64_t commit = node.commit();
  if (commit <= leader.commit || leader.TermAt(commit) == node.term()) return;
  Fail("I6", group, leader.id,
       fmt::format("leads term {} and commits entry {} of term {} alone", node.term(), commit,
                   leader.TermAt(commit)));
}

// Whether what it had applied was durable when the log was cut, starts show.
void RaftLedger::CheckCut(const Group& group, Replica* replica, const raft::RawNode& node) {
  const uint64_t cut = replica->log->FirstIndex() - 1;
  if (cut < replica->cut || cut > node.applied()) {
    Fail("I9", group, replica->id,
         fmt::format("its log began after {} and begins after {}, applied is {}", replica->cut, cut,
                     node.applied()));
  }
  replica->cut = cut;
}

// Entries are acknowledged to the leader of that term; one of an earlier term only hears of it.
void RaftLedger::CheckAnswer(const Group& group, const Replica& replica,
                             const eraftpb::Message& answer) {
  if (answer.msg_type() != eraftpb::MsgAppendResponse || answer.index() == 0) return;
  const auto leader = group.leaders.find(answer.term());
  if (leader == group.leaders.end() || leader->second == answer.to()) return;
  Fail("I12", group, replica.id,
       fmt::format("follows {} in term {}, which {} leads", answer.to(), answer.term(),
                   leader->second));
}

void RaftLedger::TakeCommit(Group* group, Replica* replica, const raft::RawNode& node) {
  const uint64_t commit = node.commit();
  if (commit < replica->commit) {
    Fail("I9", *group, replica->id,
         fmt::format("its commit index goes from {} back to {}", replica->commit, commit));
  }
  replica->commit = commit;
  if (commit <= group->committed) return;
  const uint64_t term = replica->TermAt(commit);
  const auto held = [&](const Members& members) {
    return !members.voters.empty() && HeldByQuorum(group, members.voters, commit, term) &&
           HeldByQuorum(group, members.outgoing, commit, term);
  };
  // The first that is seen of a group comes from a disk, or with a split.
  const bool first = group->committed == 0;
  if (!first && !held(replica->members) && !held(replica->members_before)) {
    Fail("I6", *group, replica->id,
         fmt::format("commits entry {} of term {}, which no quorum holds", commit, term));
  }
  const uint64_t from = first ? replica->truncated + 1 : group->committed + 1;
  for (uint64_t index = from; index <= commit; ++index) {
    Slot* slot = group->At(index);
    if (slot == nullptr) continue;
    slot->committed_term = replica->TermAt(index);
    slot->committed_in = node.term();
  }
  committed_ += commit - group->committed;
  group->committed = commit;
  for (const auto& other : group->replicas) {
    if (other->leads && other->id != replica->id && other->term > node.term()) {
      CheckHolds(group, *other);
    }
  }
}

void RaftLedger::TakeApplied(Group* group, Replica* replica,
                             const std::vector<eraftpb::Entry>& entries) {
  for (const eraftpb::Entry& entry : entries) {
    if (entry.index() != replica->applied + 1) {
      Fail("I9", *group, replica->id,
           fmt::format("applies {} after {}", entry.index(), replica->applied));
    }
    if (entry.index() > replica->commit) {
      Fail("I9", *group, replica->id,
           fmt::format("applies {}, and has committed {}", entry.index(), replica->commit));
    }
    replica->applied = entry.index();
    const Slot* slot = group->At(entry.index());
    if (slot != nullptr && slot->committed_term != 0 && slot->committed_term != entry.term()) {
      Fail("I5", *group, replica->id,
           fmt::format("applies entry {} of term {}, others that of term {}", entry.index(),
                       entry.term(), slot->committed_term));
    }
    if (entry.entry_type() != eraftpb::EntryNormal) {
      replica->members_stale = true;
      replica->last_conf_change = entry.index();
    }
  }
  if (replica->leads) group->shown = std::max(group->shown, replica->visible());
}

void RaftLedger::OnApplied(uint64_t group_id, uint64_t replica_id, uint64_t index) {
  Group* group = GroupOf(group_id);
  Replica* replica = ReplicaOf(group, replica_id);
  if (index > replica->applied) {
    Fail("I9", *group, replica_id,
         fmt::format("has applied {}, and was given entries up to {}", index, replica->applied));
  }
  replica->in_engine = index;
  if (replica->leads) group->shown = std::max(group->shown, index);
}

// ---- what it promises --------------------------------------------------------------------------

void RaftLedger::OnPersisted(uint64_t group_id, const raft::RawNode& node,
                             const raft::AfterPersist& after) {
  Group* group = GroupOf(group_id);
  Replica* replica = ReplicaOf(group, node.id());
  if (after.ack.has_value()) {
    const raft::AppendAck& ack = *after.ack;
    if (ack.snapshot_index != 0) {
      replica->installing = false;
      replica->durable = std::max(replica->durable, ack.snapshot_index);
    }
    // Of what was written, a later leader may have replaced the end meanwhile.
    uint64_t same = std::min(ack.index, replica->last());
    while (same > replica->durable && replica->TermAt(same) != ack.log_term) --same;
    replica->durable = std::max(replica->durable, same);
  }
  // Until a snapshot is installed the log has what it had, and a write from before may end.
  if (replica->installing && after.ack.has_value()) {
    replica->given_up = std::max(replica->given_up, after.ack->index);
  }
  const uint64_t durable =
      replica->installing ? std::max(replica->durable, replica->given_up) : replica->durable;
  for (const eraftpb::Message& m : after.messages) {
    CheckAnswer(*group, *replica, m);
    if (IsGrant(m)) TakeVote(group, replica, m);
    const bool promises = IsGrant(m) || m.msg_type() == eraftpb::MsgAppendResponse;
    if (promises) replica->term = std::max(replica->term, m.term());
    if (m.msg_type() == eraftpb::MsgAppendResponse && !m.reject()) {
      replica->append_term = std::max(replica->append_term, m.term());
    }
    // In a later term its leader may be replacing these entries already; nobody heeds the answer.
    const bool counts = m.msg_type() == eraftpb::MsgAppendResponse && m.term() == node.term();
    if (counts && !m.reject() && m.index() > durable) {
      Fail("I8", *group, replica->id,
           fmt::format("acknowledges {}, durable is {}", m.index(), replica->durable));
    }
  }
}

void RaftLedger::TakeVote(Group* group, Replica* replica, const eraftpb::Message& vote) {
  const bool again = vote.term() == replica->vote_term && vote.to() != replica->vote;
  if (again || vote.term() < replica->vote_term) {
    Fail("I7", *group, replica->id,
         fmt::format("votes for {} in term {}, and for {} in term {} before", vote.to(),
                     vote.term(), replica->vote, replica->vote_term));
  }
  replica->vote_term = vote.term();
  replica->vote = vote.to();
}

void RaftLedger::OnRead(uint64_t group_id, uint64_t replica_id, bool alone) {
  Group* group = GroupOf(group_id);
  const Replica* replica = ReplicaOf(group, replica_id);
  if (alone && replica->visible() < group->shown) {
    Fail("I21", *group, replica_id,
         fmt::format("reads by itself at entry {}, and clients have been shown {}",
                     replica->visible(), group->shown));
  }
  group->shown = std::max(group->shown, replica->visible());
}

void RaftLedger::OnLease(uint64_t group_id, uint64_t replica_id) {
  Group* group = GroupOf(group_id);
  const raft::RawNode* node = ReplicaOf(group, replica_id)->handing_over;
  if (node == nullptr || node->GetStatus().transferee == 0) return;
  Fail("I22", *group, replica_id, "may read by itself while another one was told to campaign");
}

void RaftLedger::OnReadIndex(uint64_t group_id, const raft::RawNode& node,
                             std::string_view context) {
  Group* group = GroupOf(group_id);
  Replica* replica = ReplicaOf(group, node.id());
  if (replica->reads.size() > kMaxReads) replica->reads.clear();  // Most were given up.
  const bool outvoted =
      node.IsLeader() && (Outvoted(group, replica->members.voters, node.term()) ||
                          Outvoted(group, replica->members.outgoing, node.term()));
  replica->reads.try_emplace(std::string(context),
                             Asked{group->committed, outvoted ? node.term() : 0});
}

bool RaftLedger::IsNewestLeader(uint64_t group, uint64_t replica) const {
  const auto found = groups_.find(group);
  if (found == groups_.end() || found->second->leaders.empty()) return false;
  return found->second->leaders.rbegin()->second == replica;
}

uint64_t RaftLedger::DurableIndex(uint64_t group, uint64_t replica) {
  const Replica* found = GroupOf(group)->Find(replica);
  return found == nullptr ? 0 : std::max(found->durable, found->given_up);
}

}  // namespace tikv::sim
