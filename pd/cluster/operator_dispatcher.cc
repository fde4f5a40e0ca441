#include "pd/cluster/operator_dispatcher.h"

#include "lib/base/check.h"
#include "pd/meta/meta_store.h"

namespace tikv::pd {

absl::Status OperatorDispatcher::Add(
    absl::FunctionRef<absl::StatusOr<Operator>(const ClusterView&)> build) {
  {
    const LockedState state = leader_->Lock();
    const ClusterView view = View(state);
    ASSIGN_OR_RETURN(Operator op, build(view));
    RETURN_IF_ERROR(operators_.Add(view, std::move(op)));
  }
  SendDueCommands();
  return absl::OkStatus();
}

absl::Status OperatorDispatcher::Scatter(RegionId id, const ScatterOptions& options) {
  const LockedState state = leader_->Lock();
  ClusterMetrics* metrics = leader_->metrics();
  const RegionPtr region = state->regions.ById(id);
  if (region == nullptr) {
    if (metrics != nullptr) metrics->CountScatter("skip", "no-region");
    return NotFound("[PD:region:ErrRegionNotFound]region {} not found", id.value);
  }
  const auto added = scatterer_.Scatter(View(state), region, options, &operators_);
  if (metrics != nullptr && !added.value_or(false)) {
    metrics->CountScatter(added.ok() ? "unnecessary" : "fail", "");
  }
  if (added.ok()) return absl::OkStatus();
  // TiDB and BR retry on this wording.
  return FailedPrecondition("failed to create scatter region operator: {}",
                            Message(added.status()));
}

absl::Status OperatorDispatcher::Cancel(RegionId region, std::string why) {
  const LockedState state = leader_->Lock();
  return operators_.Cancel(region, leader_->NowMs(), std::move(why));
}

void OperatorDispatcher::SendDueCommands() {
  constexpr int64_t kResendMs = 2'000;
  std::vector<std::pair<std::shared_ptr<CommandStream>, pdpb::RegionHeartbeatResponse>> due;
  {
    const LockedState state = leader_->Lock();
    const ClusterView view = View(state);
    for (auto& command : operators_.Resend(view, view.now_ms - kResendMs)) {
      const auto stream = streams_.find(command.target_peer().store_id());
      if (stream == streams_.end() || stream->second == nullptr) continue;
      due.emplace_back(stream->second, std::move(command));
    }
  }
  for (auto& [stream, command] : due) {
    command.mutable_header()->set_cluster_id(leader_->host().meta->cluster_id());
    stream->Send(command);
  }
}

void OperatorDispatcher::CloseStream(const CommandStream* stream) {
  std::vector<std::shared_ptr<CommandStream>> closed;  // Freed outside the lock.
  const LockedState state = leader_->Lock();
  for (auto& [store, bound] : streams_) {
    if (bound.get() == stream) closed.push_back(std::move(bound));
  }
}

void OperatorDispatcher::EndStreams() {
  decltype(streams_) streams;
  {
    const LockedState state = leader_->Lock();
    streams.swap(streams_);
  }
  for (const auto& [store, stream] : streams) {
    if (stream != nullptr) stream->End();
  }
}

void OperatorDispatcher::Reset(const LockedState&) {
  operators_ = OperatorController();
  operators_.Observe(leader_->metrics());
  scatterer_ = Scatterer();
}

ClusterView OperatorDispatcher::View(const LockedState& state) {
  ClusterView view = leader_->View(state);
  view.new_id = [this, &state] { return ids_->TryTake(state); };
  return view;
}

std::optional<pdpb::RegionHeartbeatResponse> OperatorDispatcher::OnRegionHeartbeat(
    const LockedState&, const ClusterView& view, const RegionInfo& region) {
  pdpb::RegionHeartbeatResponse command;
  if (!operators_.OnHeartbeat(view, region, &command)) return std::nullopt;
  return command;
}

void OperatorDispatcher::CancelAll(const LockedState&, const std::string& why) {
  while (!operators_.running().empty()) {
    CHECK_OK(operators_.Cancel(operators_.running().begin()->first, leader_->NowMs(), why));
  }
}

bool OperatorDispatcher::BindStream(const LockedState&, StoreId store,
                                    const std::shared_ptr<CommandStream>& stream) {
  CHECK(stream != nullptr);
  std::shared_ptr<CommandStream>& bound = streams_[store.value];
  if (bound == stream) return false;
  bound = stream;
  return true;
}

void OperatorDispatcher::OnStoreHeartbeat(const LockedState&, StoreId store) {
  const auto stream = streams_.find(store.value);
  if (stream != streams_.end() && stream->second == nullptr) streams_.erase(stream);
}

std::vector<StoreId> OperatorDispatcher::StoresWithBrokenStream(const LockedState&) const {
  std::vector<StoreId> stores;
  for (const auto& [id, stream] : streams_) {
    if (stream == nullptr) stores.emplace_back(id);
  }
  return stores;
}

}  // namespace tikv::pd
