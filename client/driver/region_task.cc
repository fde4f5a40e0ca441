#include "client/driver/region_task.h"

#include "client/driver/refusal.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

constexpr int kMaxImmediate = 3;

// The request itself is refused: no other attempt can do better.
bool Final(const errorpb::Error& e) {
  return e.has_raft_entry_too_large() || e.has_flashbackinprogress() ||
         e.has_flashbacknotprepared();
}

absl::Status StatusOfFinal(const errorpb::Error& e) {
  protocol::Reason reason = protocol::ReasonOf(e, e.message());
  if (auto refusal = RefusalFor(reason, e.message())) return *std::move(refusal);
  if (e.has_raft_entry_too_large()) reason = protocol::Reasons::REQUEST_TOO_LARGE;
  if (e.has_flashbackinprogress()) {
    const protocol::FenceKind fence = protocol::FenceOf(e.flashbackinprogress());
    const bool read_only =
        fence == protocol::FenceKind::kStandby || fence == protocol::FenceKind::kReadOnly;
    reason = read_only ? protocol::Reasons::READ_ONLY : protocol::Reasons::TEMPORARY;
  }
  return InvalidRequest(reason, e.message());
}

}  // namespace

std::chrono::milliseconds RegionTask::Remaining() const {
  if (deadline_.stopped()) return {};
  return std::chrono::duration_cast<std::chrono::milliseconds>(deadline_.time -
                                                               driver_->clock->Now());
}

void RegionTask::Locate() {
  driver_->locator->Find(
      key_, before_, [self = shared_from_this()](absl::StatusOr<Target> target) mutable {
        if (target.ok()) return self->Send(*std::move(target));
        // Neither a foreign key encoding nor a refusal will pass.
        if (absl::IsInvalidArgument(target.status()) || IsRefusal(target.status())) {
          return self->Finish(target.status());
        }
        self->TryLater(target.status());
      });
}

void RegionTask::Send(Target target) {
  target_ = std::move(target);
  if (Mode() == ReadMode::kLeader) return SendToLeader();
  std::optional<ReplicaSelector::Replica> nearest = driver_->replicas->Choose(*target_.region);
  if (!nearest) return SendToLeader();
  // A stale read stays one on the leader, which can then serve it without a lease.
  const bool leads = nearest->peer.id() == target_.region->leader.id();
  if (leads && Mode() == ReadMode::kFollower) return SendToLeader();
  SendToReplica(*std::move(nearest));
}

kvrpcpb::Context RegionTask::ContextFor(const metapb::Peer& peer) const {
  kvrpcpb::Context context;
  context.set_region_id(target_.region->meta.id());
  *context.mutable_region_epoch() = target_.region->meta.region_epoch();
  *context.mutable_peer() = peer;
  context.set_api_version(driver_->api_version == ApiVersion::kV2 ? kvrpcpb::V2 : kvrpcpb::V1);
  context.set_keyspace_id(driver_->keyspace_id);
  return context;
}

void RegionTask::SendToReplica(ReplicaSelector::Replica replica) {
  // Half of the time is kept for the leader.
  const auto timeout = std::min(Remaining() / 2, driver_->replicas->timeout());
  if (timeout.count() <= 0) return SendToLeader();
  kvrpcpb::Context context = ContextFor(replica.peer);
  context.set_replica_read(Mode() == ReadMode::kFollower);
  context.set_stale_read(Mode() == ReadMode::kStale);
  Attempt({target_.region, std::move(replica.address)}, std::move(context), timeout,
          [self = shared_from_this(), store_id = replica.peer.store_id()](
              const absl::StatusOr<std::optional<errorpb::Error>>& result) {
            self->JudgeReplica(store_id, result);
          });
}

// A replica may lag, so the cache learns leaders and epochs only from the leader's answer.
void RegionTask::JudgeReplica(uint64_t store_id,
                              const absl::StatusOr<std::optional<errorpb::Error>>& result) {
  if (result.ok() && !result->has_value()) return Finish(absl::OkStatus());
  PROBE("client: a read falls back to the leader");
  const errorpb::Error& error = result.ok() ? **result : errorpb::Error::default_instance();
  cause_ = result.ok() ? Unavailable("region {}: {}", target_.region->meta.id(), error.message())
                       : result.status();
  const bool store_failed = !result.ok() || error.has_store_not_match();
  if (store_failed || error.has_server_is_busy()) driver_->replicas->Avoid(store_id);
  // The replica may have moved.  The leader would not say so: reads ignore conf_ver.
  if (store_failed || error.has_region_not_found() || error.has_mismatch_peer_id()) {
    driver_->locator->Refresh(target_.region);
  }
  SendToLeader();
}

void RegionTask::SendToLeader() {
  const auto timeout = std::min(
      Remaining(), std::chrono::duration_cast<std::chrono::milliseconds>(driver_->attempt_timeout));
  if (timeout.count() <= 0) return FinishLate();
  Attempt(target_, ContextFor(target_.region->leader), timeout,
          [self = shared_from_this()](absl::StatusOr<std::optional<errorpb::Error>> result) {
            self->Judge(result);
          });
}

void RegionTask::Judge(const absl::StatusOr<std::optional<errorpb::Error>>& result) {
  if (!result.ok()) {
    const absl::Status& s = result.status();
    if (auto refusal = RefusalIn(s)) return Finish(*std::move(refusal));
    // InvalidArgument, Unimplemented: the server's word on the request.
    if (s.code() != absl::StatusCode::kUnavailable && s.code() != absl::StatusCode::kCancelled &&
        s.code() != absl::StatusCode::kDeadlineExceeded &&
        s.code() != absl::StatusCode::kResourceExhausted) {
      return Finish(s);
    }
    if (!Idempotent()) {
      PROBE("client: the answer to a swap is lost");
      return Finish(OutcomeUnknown(Message(s)));
    }
    // The store is gone or stuck: somebody else may lead by now.
    driver_->locator->Forget(target_.region);
    driver_->locator->ForgetStore(target_.region->leader.store_id());
    return TryLater(s);
  }
  if (!result->has_value()) return Finish(absl::OkStatus());
  const errorpb::Error& error = **result;
  // The store proposed it and does not know what became of that.
  if (error.has_stale_command() && !Idempotent()) {
    return Finish(OutcomeUnknown(error.message()));
  }
  if (Final(error)) return Finish(StatusOfFinal(error));
  cause_ = Unavailable("region {}: {}", target_.region->meta.id(), error.message());
  if (ActOn(error) && ++immediate_ <= kMaxImmediate) return Again();
  TryLater(cause_);
}

bool RegionTask::ActOn(const errorpb::Error& e) {
  Locator& locator = *driver_->locator;
  if (e.has_not_leader() && e.not_leader().leader().store_id() != 0) {
    if (locator.SwitchLeader(target_.region, e.not_leader().leader())) return true;
    locator.Forget(target_.region);
    return false;
  }
  if (e.has_epoch_not_match() && e.epoch_not_match().current_regions_size() > 0) {
    PROBE("client: learns of a split from a store");
    locator.Forget(target_.region);
    for (const metapb::Region& region : e.epoch_not_match().current_regions()) {
      for (const metapb::Peer& peer : region.peers()) {
        if (peer.store_id() == target_.region->leader.store_id()) locator.Learn(region, peer);
      }
    }
    return true;
  }
  if (e.has_server_is_busy() || e.has_region_not_initialized() || e.has_read_index_not_ready() ||
      e.has_proposal_in_merging_mode()) {
    return false;  // The right place at a bad time.
  }
  if (e.has_store_not_match()) locator.ForgetStore(target_.region->leader.store_id());
  locator.Forget(target_.region);
  return false;
}

void RegionTask::Again() {
  if (Remaining().count() <= 0) return FinishLate();
  Locate();
}

void RegionTask::TryLater(absl::Status cause) {
  cause_ = std::move(cause);
  immediate_ = 0;
  Duration wait;
  {
    std::lock_guard lock(*driver_->random_mutex);
    wait = backoff_.Next(driver_->random);
  }
  if (deadline_.stopped() || driver_->clock->Now() + wait >= deadline_.time) return FinishLate();
  driver_->timers->PostAfter(wait, [self = shared_from_this()] { self->Locate(); });
}

void RegionTask::FinishLate() {
  if (cause_.ok()) return Finish(DeadlineExceeded("no time left to send the request"));
  Finish(DeadlineExceeded("time is up; last cause: {}", Message(cause_)));
}

}  // namespace tikv::client
