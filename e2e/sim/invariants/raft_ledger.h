// What Raft promises, checked on each event by one who sees all replicas of all groups.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "e2e/sim/invariants/violation.h"
#include "lib/raft/observer.h"

namespace tikv::sim {

// I1 to I12 and I23 of README.md.  Replicas are known by (group, id); ids are never given twice.
// Groups of different kinds (regions, PD) take ledgers of their own.  Not thread-safe.
class RaftLedger final : public raft::Observer {
 public:
  explicit RaftLedger(Violate violate) : violate_(std::move(violate)) {}

  void OnStart(uint64_t group, const raft::RawNode& node, raft::LogStorage* storage) override;
  void OnReady(uint64_t group, const raft::RawNode& node, const raft::Ready& ready) override;
  void OnPersisted(uint64_t group, const raft::RawNode& node,
                   const raft::AfterPersist& after) override;
  void OnReadIndex(uint64_t group, const raft::RawNode& node, std::string_view context) override;

  // For replicas that apply entries some time after their Ready: it has done so up to `index`.
  void OnApplied(uint64_t group, uint64_t replica, uint64_t index);
  // A replica answers reads from what it has applied; `alone`: without asking anybody.
  void OnRead(uint64_t group, uint64_t replica, bool alone);
  // Right after its Ready a replica may read alone, for a while.
  void OnLease(uint64_t group, uint64_t replica);
  // The checks of OnStart alone, for a start that is only tried out.
  void CheckStart(uint64_t group, const raft::RawNode& node, raft::LogStorage* storage);
  // The same, when nothing is left of a replica that had data.
  void CheckMissing(uint64_t group, uint64_t replica);

  // Its disk has lost something: nothing is demanded of what it remembers when it starts next.
  void Forgive(uint64_t group, uint64_t replica);
  // All groups begin anew.
  void Clear() { groups_.clear(); }
  // How many entries were seen committed, over all groups.
  uint64_t committed() const { return committed_; }
  // The highest index that the group has committed, and that the replica has ever held durably.
  uint64_t CommitIndex(uint64_t group) { return GroupOf(group)->committed; }
  uint64_t DurableIndex(uint64_t group, uint64_t replica);
  // Whether the replica won the latest election of its group.
  bool IsNewestLeader(uint64_t group, uint64_t replica) const;

 private:
  // An entry that was in some log.  By induction over the index, equal (index, term) then mean
  // equal logs up to there.
  struct Version {
    uint64_t term = 0;
    uint64_t previous_term = 0;
    uint64_t hash = 0;
  };
  struct Slot {
    absl::InlinedVector<Version, 1> versions;
    uint64_t committed_term = 0;  // 0: not committed yet.
    uint64_t committed_in = 0;    // The term of who told that first.
  };
  struct Members {
    std::vector<uint64_t> voters;
    std::vector<uint64_t> outgoing;
    bool operator==(const Members&) const = default;
  };
  // A read index that somebody wants.
  struct Asked {
    uint64_t committed = 0;  // By then.
    uint64_t outvoted = 0;   // Most voters had left this term: nobody can confirm it there.
  };
  struct Replica {
    uint64_t id = 0;
    raft::LogStorage* log = nullptr;  // Its own, of its last start.
    uint64_t cut = 0;                 // Where that began when it was last seen.
    uint64_t truncated = 0;           // The index before the log's first,
    uint64_t truncated_term = 0;      // and its term.
    std::deque<uint64_t> terms;       // Of the entries in its log.
    uint64_t durable = 0;             // How much of the log it may vouch for.
    uint64_t term = 0;                // The last in which it promised anything; so its vote.
    uint64_t append_term = 0;         // The last in which it acknowledged entries.
    uint64_t vote_term = 0;
    uint64_t vote = 0;
    uint64_t commit = 0;
    uint64_t applied = 0;               // Or at least handed out to be.
    std::optional<uint64_t> in_engine;  // By OnApplied.
    uint64_t visible() const { return in_engine.value_or(applied); }
    uint64_t conf_index = 0;  // The last conf change in its log.
    uint64_t led_term = 0;    // The last.
    bool leads = false;
    bool installing = false;
    bool forgiven = false;  // See Forgive.
    uint64_t given_up = 0;  // `durable`, before the snapshot that it installs.
    const raft::RawNode* handing_over = nullptr;  // Itself, since it told another to campaign.
    bool members_stale = true;
    uint64_t last_conf_change = 0;  // That it was told to apply.
    Members members;
    Members members_before;  // Something may have been committed by them just before they changed.
    absl::flat_hash_map<std::string, Asked> reads;

    uint64_t last() const { return truncated + terms.size(); }
    // 0: not in the log.
    uint64_t TermAt(uint64_t index) const;
    void ForgetFirst();
  };
  struct Group {
    uint64_t id = 0;
    std::vector<std::unique_ptr<Replica>> replicas;
    std::map<uint64_t, uint64_t> leaders;  // By term.
    uint64_t first_slot = 1;
    std::deque<Slot> slots;
    uint64_t committed = 0;
    uint64_t shown = 0;  // What clients may have been told: leaders applied it, or reads saw it.

    Slot* At(uint64_t index);
    Replica* Find(uint64_t id);
  };

  Group* GroupOf(uint64_t id);
  Replica* ReplicaOf(Group* group, uint64_t id);
  void Fail(std::string_view invariant, const Group& group, uint64_t replica,
            const std::string& what);

  void CheckMemory(const Group& group, const Replica& before, const raft::RawNode& node,
                   raft::LogStorage* storage);
  void TakeEntries(Group* group, Replica* replica, const std::vector<eraftpb::Entry>& entries,
                   const raft::RawNode& node);
  void TakeSnapshot(Group* group, Replica* replica, const eraftpb::SnapshotMetadata& snapshot);
  void Overwrite(Group* group, Replica* replica, uint64_t from, uint64_t term);
  void Compare(Group* group, Replica* replica, const eraftpb::Entry& entry, uint64_t previous_term);
  void TakeLeader(Group* group, Replica* replica, uint64_t term);
  void CheckOwnTerm(const Group& group, const Replica& leader, const raft::RawNode& node);
  void CheckCut(const Group& group, Replica* replica, const raft::RawNode& node);
  void CheckAnswer(const Group& group, const Replica& replica, const eraftpb::Message& answer);
  void TakeCommit(Group* group, Replica* replica, const raft::RawNode& node);
  void TakeApplied(Group* group, Replica* replica, const std::vector<eraftpb::Entry>& entries);
  void TakeVote(Group* group, Replica* replica, const eraftpb::Message& vote);
  void RefreshMembers(Replica* replica, const raft::RawNode& node);
  // Most voters have promised something in a later term.
  static bool Outvoted(Group* group, const std::vector<uint64_t>& voters, uint64_t term);
  bool HeldByQuorum(Group* group, const std::vector<uint64_t>& voters, uint64_t index,
                    uint64_t term);
  void CheckHolds(Group* group, const Replica& leader);

  const Violate violate_;
  absl::flat_hash_map<uint64_t, std::unique_ptr<Group>> groups_;
  uint64_t committed_ = 0;
};

}  // namespace tikv::sim
