// One member's replica of the metadata: Raft, its log, the state machine, leases and leadership on
// one strand.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "pd/meta/bound.h"
#include "pd/meta/replica/compactor.h"
#include "pd/meta/replica/leader_calls.h"
#include "pd/meta/replica/leader_role.h"
#include "pd/meta/replica/member_directory.h"
#include "pd/meta/replica/membership.h"
#include "pd/meta/replica/pending_proposals.h"
#include "pd/meta/replica/pending_reads.h"
#include "pd/meta/replica/raft_driver.h"

namespace tikv::pd::meta {

// Takes requests onto the strand, hands them to its parts, and applies what Raft commits.
// Thread-safe; callbacks run on the strand (or inline, where noted).  After its disk has failed or
// it was removed, requests get "server stopped".
class Replica final : public TransportReceiver {
 public:
  static absl::StatusOr<std::unique_ptr<Replica>> Create(ReplicaOptions options, ReplicaDeps deps,
                                                         uint64_t seed);
  // Begins ticking.
  void Start();

  // Replicates a command; on a follower through the leader.  With `leader_term` it is proposed
  // here in that term or refused; without, it is refused inline when too much waits already.
  // When its turn has come `time_left` is asked how long its client will wait.  Not at all:
  // DEADLINE_EXCEEDED.  Less than changes take, while many are under way: "too many requests".
  void Submit(CommandType type, const google::protobuf::MessageLite& request, uint64_t leader_term,
              Callback<absl::StatusOr<Response>> done,
              std::function<Duration()> time_left = nullptr, WorkLimit limit = WorkLimit::kNone);
  // OK once a read here sees everything that was answered before the call; inline when the lease
  // says so.
  void Linearize(Callback<absl::Status> done);
  // Asks the leader, whose clock counts: kRenewLease or kLeaseRemaining.  NotFound: no such lease.
  void AskLease(CallMethod method, int64_t id, Callback<absl::StatusOr<int64_t>> seconds);
  void ChangeMembership(MembershipOp op, const etcdserverpb::Member& member,
                        Callback<absl::Status> done);
  // Without `to`, to the best other voter.
  void TransferLeader(std::optional<uint64_t> to, Callback<absl::Status> done);
  // OK once this member has removed all that is compacted by now.
  void AwaitCompaction(Callback<absl::Status> done);

  const ReplicaView& view() const { return view_; }
  const MemberDirectory& directory() const { return directory_; }
  const ReplicaOptions& options() const { return options_; }
  uint64_t member_id() const { return options_.member_id; }

  void OnFrame(uint64_t from, Frame frame) override;
  void OnSnapshot(eraftpb::Message message, std::string path) override;
  void OnUnreachable(uint64_t peer) override;
  void OnRemoved() override;
  bool WasRemoved(uint64_t member) override { return directory_.WasRemoved(member); }

 private:
  Replica(ReplicaOptions options, ReplicaDeps deps, uint64_t seed);

  uint64_t NextRequestId() { return request_prefix_ | (next_request_.fetch_add(1) & 0xffffffffff); }

  // All of these run on the strand.
  bool stopped() const { return failed_ || removed_; }
  void Fail(const absl::Status& status);
  absl::Status Tick();
  void TickLater();
  void HandleFrame(uint64_t from, Frame frame);

  void Propose(uint64_t request_id, CallMethod method, std::string payload, uint64_t leader_term,
               Callback<absl::StatusOr<Response>> done);
  // Nobody waits for it: the next tick repeats it if it has failed.
  void ProposeOwn(CommandType type, const google::protobuf::MessageLite& request);
  void ProposeWhatIsDue(bool housekeeping);
  void ProposeCompactionIfDue();
  absl::Status RemoveCompacted();  // One slice now, and the others after short pauses.
  void ServeCall(CallMethod method, const std::string& payload, LeaderCalls::Done done);
  void AskNextLeader(std::string payload, MonotonicTime deadline, LeaderCalls::Done done);

  void Drive();  // Carries out what Raft has ready and updates the view.
  // Drive, once everything that is queued on the strand now has been looked at: one write for all.
  void DriveSoon();
  absl::Status CarryOut(raft::Ready ready);
  absl::Status ApplyEntry(const eraftpb::Entry& entry);
  absl::Status ApplyCommand(const eraftpb::Entry& entry);
  absl::Status ApplyMembership(const eraftpb::Entry& entry);
  void PublishMembers();
  void OnMembersChanged();

  const ReplicaOptions options_;
  const ReplicaDeps deps_;
  Random random_;                  // The strand's own.
  const uint64_t request_prefix_;  // Random per start: ids of different lives never meet.
  std::atomic<uint64_t> next_request_{1};
  Bound unanswered_, received_;  // In bytes; see max_waiting_bytes.
  ReplicaView view_;
  MemberDirectory directory_;

  // The strand's own.
  RaftDriver raft_;
  LeaderRole leader_{&options_, &deps_, &raft_, &view_};
  LeaderCalls calls_;
  PendingProposals proposals_;
  PendingReads reads_;
  Compactor compactor_{&options_, deps_.clock, deps_.machine};
  bool failed_ = false;
  bool removed_ = false;
  bool driving_ = false;
  bool drive_posted_ = false;
  bool removal_posted_ = false;
  size_t submitted_ = 0;  // Since the last Drive.
};

}  // namespace tikv::pd::meta
