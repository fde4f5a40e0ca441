#include "backup/log/handover.h"

#include "backup/cluster/collector.h"
#include "backup/cluster/regions.h"
#include "backup/settings/etcd_keys.h"

namespace tikv::client {
namespace {

absl::Status CheckNothingIsLeftOut(ClusterLink* cluster, const BackupOptions& options) {
  if (options.only.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint32_t kinds, cluster->KeyKinds());
  ASSIGN_OR_RETURN(const bool has_raw_keys,
                   (kinds & protocol::kRawKeys) != 0
                       ? true
                       : FindsData(cluster, {NewBackupRequest(*cluster, kRawPart, 0)}));
  return has_raw_keys
             ? FailedPrecondition(
                   "its raw keys would be lost, since its `backup follow` runs with --only")
             : absl::OkStatus();
}

}  // namespace

HandoverListener::HandoverListener(ClusterLink* cluster, Handshake* handshake)
    : cluster_(cluster->WithPatience(std::chrono::seconds(2))), handshake_(*handshake) {
  thread_ = cluster_.threads().Start("handover", [this] {
    do {
      Poll().IgnoreError();  // The log's own calls report what fails.
    } while (!stop_->Wait(std::chrono::seconds(1)));
  });
}

std::optional<HandoverRequest> HandoverListener::Take() {
  const MutexLock lock(&mutex_);
  return std::exchange(waiting_, std::nullopt);
}

absl::Status HandoverListener::Poll() {
  ASSIGN_OR_RETURN(const std::optional<HandoverRequest> request, handshake_.LastRequest());
  if (!request || request->id == last_id_) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool decided, handshake_.IsDecided(request->id));
  if (!decided) {
    if (!ClusterAnswers()) return absl::OkStatus();
    RETURN_IF_ERROR(handshake_.Acknowledge(request->id));
    const MutexLock lock(&mutex_);
    waiting_ = request;
  }
  last_id_ = request->id;
  return absl::OkStatus();
}

bool HandoverListener::ClusterAnswers() {
  const std::vector<metapb::Store> stores =
      cluster_.Stores().value_or(std::vector<metapb::Store>());
  return absl::IsAlreadyExists(cluster_.threads().ParallelFor(stores.size(), 16, [&](size_t i) {
    return cluster_.IsAlive(stores[i]) ? absl::AlreadyExistsError("one is enough")
                                       : absl::OkStatus();
  }));
}

absl::Status Handover::Run(const std::string& epoch, FinishLog finish_log) {
  absl::Status status = Prepare();
  if (status.ok()) {
    // The rest of the pause is for opening one cluster or the other.
    const std::chrono::milliseconds limit(std::clamp<int64_t>(request_.max_pause_ms, 0, INT32_MAX) *
                                          7 / 10);
    const std::unique_ptr<Signal> ended = cluster_.threads().NewSignal();
    // This thread may be stuck in a call when the time is up.
    const auto watchdog = cluster_.threads().Start("watchdog", [&] {
      if (ended->Wait(limit)) return;
      const std::string reason = fmt::format(
          "writes would have paused for longer than --max-pause; it was still {}", step_.load());
      GiveUp(reason).IgnoreError();
    });
    status = PauseAndOffer(epoch, finish_log);
    ended->Notify();
  }
  if (!status.ok()) GiveUp(Message(status)).IgnoreError();
  return status;
}

absl::Status Handover::Prepare() {
  ASSIGN_OR_RETURN(cluster_, cluster_.Refreshed());
  if (!cluster_.can_hand_over())
    return FailedPrecondition(
        "the primary needs the cluster format of 0.3.0; see `tikv-ctl format`");
  RETURN_IF_ERROR(CheckNothingIsLeftOut(&cluster_, options_));
  options_.rate_limit = 0;  // Under one, the stores would wait for an idle CPU.
  if (request_.min_ts != 0) RETURN_IF_ERROR(cluster_.RaiseTimestamp(request_.min_ts));
  if (request_.needs_increment)
    RETURN_IF_ERROR(CreateBackup(&cluster_, &repository_, options_, &progress_).status());
  RETURN_IF_ERROR(ReachAllRegions(&cluster_));  // Now, while writes go on.
  // PD may have forgotten an offer, even one for this request.  It would lack the writes since.
  ASSIGN_OR_RETURN(const bool cancelled,
                   handshake_.CancelOffers("the primary has lost track of its offer"));
  if (!cancelled) return Cancelled("a standby has taken over already");
  ASSIGN_OR_RETURN(const bool decided, handshake_.IsDecided(request_.id));
  return decided ? Cancelled("the standby has withdrawn its request") : absl::OkStatus();
}

absl::Status Handover::PauseAndOffer(const std::string& epoch, FinishLog finish_log) {
  constexpr uint64_t kStoresSlack = uint64_t{500}
                                    << kLogicalBits;  // By which a commit may be ahead of PD.
  progress_.Note(fmt::format("stopping writes, to hand over to cluster {}", request_.successor));
  Demotion demotion(&cluster_, &repository_);
  RETURN_IF_ERROR(demotion.StopWrites(request_.id, tenure_.generation, epoch));
  options_.cancelled = [&] { return absl::IsCancelled(demotion.Check()); };
  HandoverOffer offer{.successor = request_.successor};
  step_ = "backing up raw keys and etcd keys, for which its stores must reach the bucket";
  ASSIGN_OR_RETURN(offer.backup, SaveUnloggedData());
  step_ = "writing the end of its log to the bucket";
  ASSIGN_OR_RETURN(const uint64_t now, cluster_.Timestamp());
  RETURN_IF_ERROR(cluster_.RaiseTimestamp(now + kStoresSlack));
  ASSIGN_OR_RETURN(offer.ts, finish_log(now + kStoresSlack, [&] { return demotion.Check(); }));
  RETURN_IF_ERROR(demotion.PrepareToOffer());
  RETURN_IF_ERROR(handshake_.Offer(request_.id, offer));
  step_ = "waiting for the standby to accept its offer";
  for (;; cluster_.threads().Sleep(std::chrono::milliseconds(100))) {
    ASSIGN_OR_RETURN(const bool decided, handshake_.IsDecided(request_.id));
    if (decided) return absl::OkStatus();
    if (given_up_) return DeadlineExceeded("the standby has not answered");
  }
}

// Raw keys and etcd keys are only in backups.
absl::StatusOr<BackupId> Handover::SaveUnloggedData() {
  RETURN_IF_ERROR(CheckNothingIsLeftOut(&cluster_, options_));  // Now that no more can come.
  ASSIGN_OR_RETURN(auto latest, repository_.catalog().Latest(tenure_.folder));
  ASSIGN_OR_RETURN(const bool needed, HasUnloggedData(latest[kTxnPart]));
  if (!needed) return latest[kTxnPart].Id();
  ASSIGN_OR_RETURN(const Manifest last,
                   CreateBackup(&cluster_, &repository_, options_, &progress_));
  return last.Id();
}

absl::StatusOr<bool> Handover::HasUnloggedData(const Manifest& latest) {
  ASSIGN_OR_RETURN(const EtcdKeys etcd_keys, ReadEtcdKeys(&cluster_));
  const absl::StatusOr<BackupDetails> saved = repository_.ReadDetails(latest);
  if (!saved.ok() || saved->etcd_keys != etcd_keys || latest.only != options_.only) return true;
  if (!options_.only.empty()) return false;
  ASSIGN_OR_RETURN(const uint32_t kinds, cluster_.KeyKinds());
  const auto raw = latest.parts.find(kRawPart);
  // Only a backup finds those outside the default column family, and then fails.
  if ((kinds & protocol::kRawKeys) != 0 || (raw != latest.parts.end() && raw->second.size > 0))
    return true;
  return FindsData(&cluster_, {NewBackupRequest(cluster_, kRawPart, 0)});
}

absl::Status Handover::GiveUp(std::string_view reason) {
  given_up_ = true;
  absl::Status status = Demotion(&cluster_, &repository_).Settle(reason).status();
  status.Update(handshake_.Cancel(request_.id, reason).status());
  return status;
}

}  // namespace tikv::client
