#include "pd/meta/replica/replica.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/meta/errors.h"
#include "pd/meta/mvcc/layout.h"

namespace tikv::pd::meta {
namespace {

// Of changes in one write of the log.  Those behind them can still be left out when their clients
// give up meanwhile.
constexpr size_t kMaxPerRound = 48;

bool RemovesMember(CallMethod method, const std::string& payload, uint64_t member) {
  if (method != CallMethod::kMembership) return false;
  absl::StatusOr<MembershipEntry> entry = DecodeMembership(payload);
  return entry.ok() && entry->op == MembershipOp::kRemove && entry->member.id() == member;
}

}  // namespace

Replica::Replica(ReplicaOptions options, ReplicaDeps deps, uint64_t seed)
    : options_(std::move(options)),
      deps_(deps),
      random_(seed, "meta-replica"),
      request_prefix_(random_.Next() << 40),
      unanswered_(options_.max_waiting_bytes),
      received_(options_.max_waiting_bytes),
      directory_(member_id(), deps.clock),
      raft_(&options_, &deps_,
            [this](uint64_t to, bool success) {
              deps_.strand->Post([this, to, success] {
                if (!failed_) raft_.node().ReportSnapshot(to, success);
                Drive();
              });
            }),
      calls_(member_id(), deps.transport, std::bind_front(&Replica::ServeCall, this)),
      reads_(request_prefix_ ^ member_id(),
             [this](std::string context) { raft_.node().ReadIndex(std::move(context)); }) {}

absl::StatusOr<std::unique_ptr<Replica>> Replica::Create(ReplicaOptions options, ReplicaDeps deps,
                                                         uint64_t seed) {
  std::unique_ptr<Replica> replica(new Replica(std::move(options), deps, seed));
  RETURN_IF_ERROR(replica->raft_.Open(&replica->random_));
  replica->PublishMembers();
  return replica;
}

void Replica::Start() {
  deps_.strand->Post([this] {
    raft_.Start();
    Drive();
    TickLater();
  });
}

void Replica::Fail(const absl::Status& status) {
  CHECK(!status.ok());
  if (std::exchange(failed_, true)) return;
  // Not a promise more: whoever fails to write must not be believed to lead.
  leader_.StepDown();
  deps_.events->OnFailed(status);
}

// --- The clock ----------------------------------------------------------------------------------

void Replica::TickLater() {
  deps_.strand->PostAfter(options_.tick, [this] {
    if (stopped()) return;
    TickLater();
    if (const absl::Status status = Tick(); !status.ok()) return Fail(status);
    Drive();
  });
}

absl::Status Replica::Tick() {
  constexpr uint64_t kTicksPerHousekeeping = 10;
  RETURN_IF_ERROR(raft_.Tick());
  const bool housekeeping = raft_.ticks() % kTicksPerHousekeeping == 0;
  if (housekeeping) {
    raft_.SendAlive();
    RETURN_IF_ERROR(raft_.TruncateLog());
    ProposeCompactionIfDue();
  }
  if (housekeeping || compactor_.pending()) RETURN_IF_ERROR(RemoveCompacted());
  if (view_.leading()) ProposeWhatIsDue(housekeeping);
  const MonotonicTime now = deps_.clock->Now();
  proposals_.Expire(now);
  calls_.Expire(now);
  reads_.Tick(now);
  return absl::OkStatus();
}

void Replica::ProposeCompactionIfDue() {
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(compactor_.Target(deps_.clock->Now()));
  if (view_.leading() && compaction.revision() != 0) {
    ProposeOwn(CommandType::kCompaction, compaction);
  }
}

absl::Status Replica::RemoveCompacted() {
  RETURN_IF_ERROR(compactor_.RemoveSome());
  if (!compactor_.pending() || std::exchange(removal_posted_, true)) return absl::OkStatus();
  deps_.strand->PostAfter(std::chrono::milliseconds(2), [this] {
    removal_posted_ = false;
    if (stopped()) return;
    if (const absl::Status status = RemoveCompacted(); !status.ok()) Fail(status);
  });
  return absl::OkStatus();
}

void Replica::ProposeWhatIsDue(bool housekeeping) {
  for (const int64_t id : leader_.TakeExpiredLeases()) {
    deps_.events->OnLeaseExpired(id, view_.leader_term);
  }
  if (const etcdserverpb::Member* learner = leader_.LearnerToPromote()) {
    const uint64_t id = NextRequestId();
    Propose(id, CallMethod::kMembership, EncodeMembership({id, MembershipOp::kPromote, *learner}),
            0, [](absl::StatusOr<Response>) {});
  }
  if (!housekeeping || !leader_.ExceedsQuota()) return;
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_memberid(member_id());
  alarm.set_alarm(etcdserverpb::NOSPACE);
  ProposeOwn(CommandType::kAlarm, alarm);
}

// --- Requests -----------------------------------------------------------------------------------

void Replica::Submit(CommandType type, const google::protobuf::MessageLite& request,
                     uint64_t leader_term, Callback<absl::StatusOr<Response>> done,
                     std::function<Duration()> time_left, WorkLimit limit) {
  const uint64_t id = NextRequestId();
  std::string payload = EncodeCommand(id, type, request, limit);
  // PD's own changes go on: they are small, and timestamps rest on them.
  if (leader_term == 0) {
    const size_t bytes = payload.size();
    if (!unanswered_.Take(bytes)) return std::move(done)(ErrTooManyRequests());
    done = [this, bytes, done = std::move(done)](absl::StatusOr<Response> response) mutable {
      unanswered_.Return(bytes);
      std::move(done)(std::move(response));
    };
  }
  deps_.strand->Post([this, id, leader_term, payload = std::move(payload), done = std::move(done),
                      time_left = std::move(time_left)]() mutable {
    if (time_left) {
      const absl::Status late = proposals_.CheckInTime(time_left());
      if (!late.ok()) return std::move(done)(late);
    }
    Propose(id, CallMethod::kPropose, std::move(payload), leader_term, std::move(done));
    if (++submitted_ >= kMaxPerRound) Drive();
  });
}

void Replica::ChangeMembership(MembershipOp op, const etcdserverpb::Member& member,
                               Callback<absl::Status> done) {
  const uint64_t id = NextRequestId();
  deps_.strand->Post(
      [this, id, payload = EncodeMembership({id, op, member}), done = std::move(done)]() mutable {
        Propose(id, CallMethod::kMembership, std::move(payload), 0,
                [done = std::move(done)](absl::StatusOr<Response> response) mutable {
                  std::move(done)(response.status());
                });
      });
}

void Replica::ProposeOwn(CommandType type, const google::protobuf::MessageLite& request) {
  const uint64_t id = NextRequestId();
  Propose(id, CallMethod::kPropose, EncodeCommand(id, type, request), 0,
          [](absl::StatusOr<Response>) {});
}

void Replica::Propose(uint64_t request_id, CallMethod method, std::string payload,
                      uint64_t leader_term, Callback<absl::StatusOr<Response>> done) {
  if (stopped()) return std::move(done)(ErrStopped());
  const raft::RawNode& node = raft_.node();
  // Raft is asked too: it may have stepped down with the view not yet updated, and the command
  // would go to the next leader, who would take it for one of its own term.
  if (leader_term != 0 &&
      (view_.leader_term != leader_term || !node.IsLeader() || node.term() != leader_term)) {
    return std::move(done)(ErrPdNotLeader());
  }
  if (proposals_.full()) return std::move(done)(ErrTooManyRequests());
  const MonotonicTime now = deps_.clock->Now();
  proposals_.Add(request_id, RemovesMember(method, payload, member_id()), now, std::move(done));
  const auto on_proposed = [this, request_id](const absl::StatusOr<std::string>& position) {
    proposals_.OnProposed(request_id, position, deps_.machine->applied_index());
  };
  if (leader_term != 0) {
    on_proposed(leader_.Propose(payload, /*own=*/true));
  } else {
    calls_.Send(node.leader(), {method, std::move(payload), now + kRequestTimeout, on_proposed});
  }
  DriveSoon();
}

void Replica::Linearize(Callback<absl::Status> done) {
  // Order: the commit index is read before the lease, so that a lease which still holds covers it.
  const uint64_t commit = view_.commit.load(std::memory_order_acquire);
  if (view_.leading() && view_.applied.load(std::memory_order_acquire) >= commit &&
      view_.HoldsLease(deps_.clock)) {
    return std::move(done)(absl::OkStatus());
  }
  deps_.strand->Post([this, done = std::move(done)]() mutable {
    if (stopped()) return std::move(done)(ErrStopped());
    reads_.Add(deps_.clock->Now(), std::move(done));
    DriveSoon();
  });
}

void Replica::AskLease(CallMethod method, int64_t id, Callback<absl::StatusOr<int64_t>> seconds) {
  CHECK(method == CallMethod::kRenewLease || method == CallMethod::kLeaseRemaining);
  auto done = [seconds = std::move(seconds)](absl::StatusOr<std::string> reply) mutable {
    uint64_t left, unused;
    if (!reply.ok()) return std::move(seconds)(reply.status());
    if (!DecodeNumbers(*reply, &left, &unused)) return std::move(seconds)(ErrNotCapable());
    std::move(seconds)(static_cast<int64_t>(left));
  };
  deps_.strand->Post([this, method, id, done = std::move(done)]() mutable {
    if (stopped()) return done(ErrStopped());
    calls_.Send(raft_.node().leader(), {method, EncodeNumbers(static_cast<uint64_t>(id)),
                                        deps_.clock->Now() + kRequestTimeout, std::move(done)});
  });
}

void Replica::TransferLeader(std::optional<uint64_t> to, Callback<absl::Status> done) {
  deps_.strand->Post([this, to, done = std::move(done)]() mutable {
    if (failed_ || !raft_.node().IsLeader()) return std::move(done)(ErrPdNotLeader());
    const uint64_t best = leader_.BestTransferee();
    if (!to && best == 0) {
      return std::move(done)(FailedPrecondition("no other member can take over the leadership"));
    }
    leader_.Transfer(to.value_or(best), std::move(done));
    Drive();  // The lease is void from this moment, and so must be what others see of it.
  });
}

void Replica::AwaitCompaction(Callback<absl::Status> done) {
  deps_.strand->Post([this, done = std::move(done)]() mutable {
    if (stopped()) return std::move(done)(ErrStopped());
    compactor_.Await(std::move(done));
  });
}

void Replica::ServeCall(CallMethod method, const std::string& payload, LeaderCalls::Done done) {
  const raft::RawNode& node = raft_.node();
  if (!node.IsLeader() || !RemovesMember(method, payload, member_id()) ||
      node.conf_state().voters_size() <= 1) {
    return std::move(done)(leader_.Serve(method, payload));
  }
  // Our own removal: another leads first, so that it costs no election, and removes us then.
  const absl::Status allowed = CheckMembership(node, *deps_.machine, MembershipOp::kRemove,
                                               DecodeMembership(payload)->member);
  if (!allowed.ok()) return std::move(done)(allowed);
  const uint64_t to = leader_.BestTransferee();
  if (to == 0) return std::move(done)(ErrUnhealthy());
  leader_.Transfer(to, [this, payload, done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return std::move(done)(std::move(status));
    AskNextLeader(payload, deps_.clock->Now() + kRequestTimeout, std::move(done));
  });
  Drive();
}

void Replica::AskNextLeader(std::string payload, MonotonicTime deadline, LeaderCalls::Done done) {
  static constexpr Duration kPause = std::chrono::milliseconds(50);
  auto retry = [this, payload, deadline,
                done = std::move(done)](absl::StatusOr<std::string> position) mutable {
    // It may not have heard from a majority yet, nor applied what it inherited.
    if (!absl::IsUnavailable(position.status()) || deps_.clock->Now() >= deadline) {
      return std::move(done)(std::move(position));
    }
    deps_.strand->PostAfter(kPause, [this, payload, deadline, done = std::move(done)]() mutable {
      if (stopped()) return std::move(done)(ErrStopped());
      AskNextLeader(payload, deadline, std::move(done));
      DriveSoon();
    });
  };
  calls_.Send(raft_.node().leader(),
              {CallMethod::kMembership, std::move(payload), deadline, std::move(retry)});
}

// --- Other members ------------------------------------------------------------------------------

void Replica::OnFrame(uint64_t from, Frame frame) {
  directory_.OnHeard(from);
  if (frame.type == FrameType::kAlive) return;
  // Past either bound frames are lost, as on any network.
  const size_t bytes = frame.payload.size();
  if (!received_.Take(bytes)) return;
  Task task = [this, from, bytes, frame = std::move(frame)]() mutable {
    received_.Return(bytes);
    if (!stopped()) HandleFrame(from, std::move(frame));
  };
  if (!deps_.strand->TryPost(std::move(task))) received_.Return(bytes);
}

void Replica::HandleFrame(uint64_t from, Frame frame) {
  if (frame.type == FrameType::kRaft) {
    eraftpb::Message message;
    if (!message.ParseFromString(frame.payload) || message.from() != from) return;
    // Snapshots come with their file, by OnSnapshot; one without could not be installed.
    if (message.msg_type() == eraftpb::MsgSnapshot) return;
    raft_.Step(std::move(message));
    DriveSoon();
  } else if (frame.type == FrameType::kCall) {
    if (!raft_.Hears(from)) return;
    ServeCall(frame.method, frame.payload,
              [this, from, id = frame.id](absl::StatusOr<std::string> result) {
                Frame reply{.type = FrameType::kReply, .id = id, .status = result.status()};
                if (result.ok()) reply.payload = *std::move(result);
                deps_.transport->Send(from, reply);
              });
    DriveSoon();
  } else if (frame.type == FrameType::kReply) {
    calls_.OnReply(std::move(frame));
  }
}

void Replica::OnSnapshot(eraftpb::Message message, std::string path) {
  deps_.strand->Post([this, message = std::move(message), path = std::move(path)]() mutable {
    if (stopped()) return;
    raft_.StepSnapshot(std::move(message), std::move(path));
    Drive();
    raft_.DiscardSnapshot();
  });
}

void Replica::OnUnreachable(uint64_t peer) {
  deps_.strand->Post([this, peer] {
    if (!failed_) raft_.node().ReportUnreachable(peer);
    Drive();
  });
}

void Replica::OnRemoved() {
  deps_.strand->Post([this] {
    if (std::exchange(removed_, true)) return;
    leader_.StepDown();
    proposals_.OnRemoved();
    deps_.events->OnRemoved();
  });
}

// --- Raft's output ------------------------------------------------------------------------------

void Replica::DriveSoon() {
  if (std::exchange(drive_posted_, true)) return;
  deps_.strand->Post([this] { Drive(); });
}

void Replica::Drive() {
  drive_posted_ = false;
  submitted_ = 0;
  // Applying may call back into us; one loop takes it all.
  if (failed_ || std::exchange(driving_, true)) return;
  while (!failed_ && raft_.node().HasReady()) {
    if (absl::Status status = CarryOut(raft_.node().TakeReady()); !status.ok()) Fail(status);
  }
  driving_ = false;
  if (failed_) return;
  leader_.Update(/*may_lead=*/!removed_);
  reads_.OnApplied(deps_.machine->applied_index());
  if (calls_.Flush(raft_.node().leader())) DriveSoon();
  leader_.FinishTransfers();
}

absl::Status Replica::CarryOut(raft::Ready ready) {
  // Published before messages leave: whoever learns of a commit from us, and then reads here,
  // must find that we know of it too.
  view_.commit.store(raft_.node().commit(), std::memory_order_release);
  // So is the lease: with an order to take over that leaves now it is void, and the write below
  // may take longer than the other needs to serve.
  leader_.PublishLease();
  raft_.Send(std::move(ready.messages));
  if (ready.snapshot) {
    RETURN_IF_ERROR(raft_.InstallSnapshot(ready.snapshot->metadata()));
    deps_.events->OnReplaced();
    deps_.hub->OnReplaced();
    OnMembersChanged();
  }
  RETURN_IF_ERROR(raft_.Persist(&ready));
  if (ready.snapshot) raft_.node().OnApplied(ready.snapshot->metadata().index());
  for (const eraftpb::Entry& entry : ready.committed_entries) {
    RETURN_IF_ERROR(ApplyEntry(entry));
  }
  if (!ready.committed_entries.empty())
    raft_.node().OnApplied(ready.committed_entries.back().index());
  view_.applied.store(deps_.machine->applied_index(), std::memory_order_release);
  view_.commit.store(raft_.node().commit(), std::memory_order_release);
  for (const raft::ReadState& state : ready.read_states) reads_.OnReadState(state);
  return absl::OkStatus();
}

absl::Status Replica::ApplyEntry(const eraftpb::Entry& entry) {
  CHECK_GT(entry.index(), deps_.machine->applied_index()) << "Raft starts from the engine's index";
  proposals_.OnCommitted(entry.index(), entry.term());
  if (entry.entry_type() == eraftpb::EntryConfChange) return ApplyMembership(entry);
  CHECK(entry.entry_type() == eraftpb::EntryNormal) << "nobody proposes joint changes here";
  if (entry.data().empty()) return deps_.machine->ApplyNothing(entry.index());
  return ApplyCommand(entry);
}

absl::Status Replica::ApplyCommand(const eraftpb::Entry& entry) {
  ASSIGN_OR_RETURN(Command command, DecodeCommand(entry.data()));
  const MonotonicTime begun = deps_.clock->Now();
  ASSIGN_OR_RETURN(Applied applied, deps_.machine->Apply(entry.index(), command));
  deps_.timings->OnApplied(deps_.clock->Now() - begun);
  // Read by others when they see the completion.
  view_.applied.store(deps_.machine->applied_index(), std::memory_order_release);
  if (!applied.events.empty()) {
    const int64_t revision = applied.events[0].kv.mod_revision;
    deps_.events->OnApplied(applied.events);
    deps_.hub->OnApplied(revision, std::move(applied.events));
  }
  if (applied.response.ok()) {
    if (command.type == CommandType::kLeaseGrant) {
      const auto& granted = std::get<etcdserverpb::LeaseGrantResponse>(*applied.response);
      leader_.lessor().Grant(granted.id(), granted.ttl(), deps_.clock->Now());
    } else if (command.type == CommandType::kLeaseRevoke) {
      etcdserverpb::LeaseRevokeRequest request;
      CHECK(request.ParseFromString(command.payload));
      leader_.lessor().Remove(request.id());
      if (std::holds_alternative<Unfinished>(*applied.response)) {
        leader_.lessor().Grant(request.id(), kRevokedTtl, deps_.clock->Now());
      }
    } else if (command.type == CommandType::kCompaction) {
      compactor_.OnCompactionApplied();
    } else if (command.type == CommandType::kMemberUpdate) {
      OnMembersChanged();
    } else if (command.type == CommandType::kAlarm) {
      PublishMembers();
    }
  }
  proposals_.OnApplied(command.request_id, std::move(applied.response), deps_.clock->Now());
  return absl::OkStatus();
}

absl::Status Replica::ApplyMembership(const eraftpb::Entry& entry) {
  eraftpb::ConfChange change;
  if (!change.ParseFromString(entry.data())) {
    return DataLoss("cannot parse a membership change in the log");
  }
  ASSIGN_OR_RETURN(MembershipEntry decoded, DecodeMembership(change.context()));
  ASSIGN_OR_RETURN(eraftpb::ConfState conf, raft_.node().ApplyConfChange(change));
  MembershipChange effect;
  const uint64_t id = decoded.member.id();
  if (decoded.op == MembershipOp::kRemove) {
    effect.remove = id;
  } else if (decoded.op == MembershipOp::kPromote) {
    // What the member has told of itself meanwhile stays.
    if (auto it = deps_.machine->members().find(id); it != deps_.machine->members().end()) {
      effect.add = it->second;
      effect.add->set_islearner(false);
    }
  } else {
    effect.add = decoded.member;
  }
  RETURN_IF_ERROR(deps_.machine->ApplyMembership(entry.index(), conf, effect));
  OnMembersChanged();
  proposals_.OnApplied(decoded.request_id, Response(), deps_.clock->Now());
  if (effect.remove == options_.member_id) OnRemoved();
  return absl::OkStatus();
}

void Replica::PublishMembers() {
  const eraftpb::ConfState conf = raft_.node().conf_state();
  view_.voter.store(std::ranges::count(conf.voters(), member_id()) > 0, std::memory_order_release);
  directory_.Publish(*deps_.machine);
  view_.no_space.store(!deps_.machine->alarms().empty(), std::memory_order_release);
}

void Replica::OnMembersChanged() {
  PublishMembers();
  raft_.PublishPeers();
  deps_.events->OnMembersChanged();
}

}  // namespace tikv::pd::meta
