#include "client/watch/subscriptions.h"

#include <algorithm>
#include <functional>

#include "client/driver/refusal.h"
#include "client/txn/errors.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"

namespace tikv::client {
namespace {

Backoff SweepBackoff() { return {std::chrono::milliseconds(10), std::chrono::milliseconds(500)}; }

// Unavailable if subscribing again may help.
absl::Status StatusOfFeedError(const cdcpb::Error& error) {
  if (error.has_compatibility()) {
    const std::string& reason = error.compatibility().required_version();
    if (protocol::ReasonOf(error, reason) == protocol::Reasons::BELOW_SAFE_POINT) {
      return MakeError(TxnError::kTooOld, reason);
    }
    return FailedPrecondition("a store refuses the watch: {}", reason);
  }
  if (error.has_cluster_id_mismatch()) {
    return FailedPrecondition("the watch is of cluster {}, but a store belongs to cluster {}",
                              error.cluster_id_mismatch().request(),
                              error.cluster_id_mismatch().current());
  }
  if (error.has_duplicate_request()) return Internal("a store saw the same subscription twice");
  if (error.has_congested()) return Unavailable("its rows came faster than they were read");
  if (error.has_server_is_busy()) return Unavailable("{}", error.server_is_busy().reason());
  return Unavailable("it has moved, split or merged, or has no leader");
}

}  // namespace

class Subscriptions::StreamHandler final : public rpc::ClientStreamHandler {
 public:
  StreamHandler(Subscriptions* owner, Store* store)
      : gate_(owner->gate_),
        on_message_(store->guard([=](std::string_view bytes) { owner->OnMessage(store, bytes); })),
        on_closed_(store->guard([=](const absl::Status& why) { owner->Disconnect(store, why); })) {}

  void OnMessage(std::string_view message) override { on_message_(message); }
  void OnClosed(const absl::Status& status) override { on_closed_(status); }

 private:
  const std::shared_ptr<FlowGate> gate_;  // The stream's runner must last as long as the stream.
  const std::function<void(std::string_view)> on_message_;
  const std::function<void(absl::Status)> on_closed_;
};

Subscriptions::Subscriptions(const WatchContext* context, Span whole, FeedOptions options,
                             Listener* listener)
    : context_(*context),
      range_(whole.range),
      pd_range_{context->codec->ToPd(range_.start), context->codec->ToPd(range_.end)},
      options_(options),
      listener_(*listener),
      gate_(std::make_shared<FlowGate>(context->strand)),
      spans_(std::move(whole)),
      backoff_(SweepBackoff()) {
  context_.strand->Post(guard_([this] { Sweep(); }));
}

Subscriptions::~Subscriptions() { gate_->Close(); }

// ---- subscribing ----

void Subscriptions::ScheduleSweep() {
  if (sweep_ == SweepState::kThrottled && catching_up_ <= context_.tuning.max_catch_ups / 2) {
    sweep_ = SweepState::kBusy;
    return context_.strand->Post(guard_([this] { Sweep(); }));
  }
  if (all_live()) backoff_ = SweepBackoff();
  if (sweep_ != SweepState::kIdle || spans_.all_claimed()) return;
  sweep_ = SweepState::kBusy;
  context_.strand->PostAfter(backoff_.Next(context_.random), guard_([this] {
                               sweep_from_.clear();
                               unreachable_.clear();
                               Sweep();
                             }));
}

void Subscriptions::Sweep() {
  const std::optional<KeyRange> rest = spans_.Unclaimed(sweep_from_);
  if (!rest || catching_up_ >= context_.tuning.max_catch_ups) {
    sweep_ = rest ? SweepState::kThrottled : SweepState::kIdle;
    return ScheduleSweep();
  }
  context_.cluster->ScanRegions(
      {context_.codec->ToPd(rest->start), context_.codec->ToPd(rest->end)},
      context_.tuning.regions_per_scan,
      guard_([this](const auto& regions) { OnRegions(regions); }));
}

void Subscriptions::OnRegions(const absl::StatusOr<std::vector<PdRegion>>& regions) {
  if (IsRefusal(regions.status())) return listener_.OnFailure(regions.status());
  if (!regions.ok()) last_failure_ = fmt::format("PD: {}", Message(regions.status()));
  std::string reached = sweep_from_;
  for (size_t i = 0; regions.ok() && i < regions->size(); ++i) {
    const PdRegion& region = (*regions)[i];
    const absl::StatusOr<KeyRange> part = WatchedPartOf(region.region);
    if (!part.ok()) return listener_.OnFailure(part.status());
    reached = part->end;
    if (region.leader.store_id() == 0) {
      last_failure_ = fmt::format("PD knows no leader of region {}", region.region.id());
    } else if (!unreachable_.contains(region.leader.store_id())) {
      for (Span& span : spans_.Claim(*part)) Subscribe(region, std::move(span));
    }
  }
  if (reached <= sweep_from_) {  // Also at the end of the key space.
    sweep_ = SweepState::kIdle;
    return ScheduleSweep();
  }
  sweep_from_ = std::move(reached);
  context_.strand->Post(guard_([this] { Sweep(); }));
}

// Boundaries outside the range are not decoded: they may be keys of another kind.
absl::StatusOr<KeyRange> Subscriptions::WatchedPartOf(const metapb::Region& region) const {
  KeyRange part = range_;
  if (region.start_key() > pd_range_.start) {
    ASSIGN_OR_RETURN(part.start, context_.codec->FromPd(region.start_key()));
  }
  if (RangeSet::EndsBefore(region.end_key(), pd_range_.end)) {
    ASSIGN_OR_RETURN(part.end, context_.codec->FromPd(region.end_key()));
  }
  return part;
}

void Subscriptions::Subscribe(const PdRegion& region, Span span) {
  Store& store = StoreOf(region.leader.store_id());
  Ids ids{region.region.id(), 1};
  while (store.subscriptions.contains(ids)) ++ids.second;

  cdcpb::ChangeDataRequest request;
  request.mutable_header()->set_cluster_id(context_.cluster->id());
  request.mutable_header()->set_ticdc_version("8.5.0");  // So that stores check the cluster id.
  request.set_region_id(ids.first);
  request.set_request_id(ids.second);
  *request.mutable_region_epoch() = region.region.region_epoch();
  request.set_checkpoint_ts(span.resolved_ts);
  request.set_start_key(context_.codec->ToPd(span.range.start));
  request.set_end_key(context_.codec->ToPd(span.range.end));
  if (options_.old_values) request.set_extra_op(kvrpcpb::ReadOldValue);
  if (options_.raw) request.set_kv_api(cdcpb::ChangeDataRequest::RawKV);
  replicapb::SubscriptionFields ours;
  ours.set_leader_only(options_.leader_only);
  ours.set_live_raw(options_.raw);
  ours.set_all_sources(true);
  Extend(&request, ours);

  if (store.subscriptions.empty()) store.silent = {};
  store.subscriptions.emplace(ids, Subscription{++last_number_, std::move(span)});
  ++catching_up_;
  if (store.stream == nullptr) return store.unsent.push_back(request.SerializeAsString());
  if (!store.stream->Send(request.SerializeAsString())) store.stream->Cancel();
}

Subscriptions::Store& Subscriptions::StoreOf(uint64_t id) {
  const auto [it, is_new] = stores_.try_emplace(id);
  Store* const store = &it->second;
  if (!is_new) return *store;
  store->id = id;
  context_.strand->Post(store->guard([this, store] {
    context_.cluster->StoreAddress(
        store->id, store->guard([this, store](const auto& address) { Connect(store, address); }));
  }));
  return *store;
}

void Subscriptions::Connect(Store* store, const absl::StatusOr<std::string>& address) {
  if (IsRefusal(address.status())) return Disconnect(store, address.status());
  if (!address.ok()) return Disconnect(store, Unavailable("PD: {}", Message(address.status())));
  store->address = *address;
  rpc::CallOptions call;
  call.metadata = {{"features", "stream-multiplexing"}};
  call.runner = gate_.get();
  store->stream =
      context_.channels->Get(*address)->OpenStream("/cdcpb.ChangeData/EventFeedV2", std::move(call),
                                                   std::make_unique<StreamHandler>(this, store));
  for (std::string& request : std::exchange(store->unsent, {})) {
    if (!store->stream->Send(std::move(request))) return store->stream->Cancel();
  }
}

// ---- receiving ----

void Subscriptions::OnMessage(Store* store, std::string_view bytes) {
  store->silent = {};
  cdcpb::ChangeDataEvent message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return listener_.OnFailure(Internal("store {} sent a malformed message", store->id));
  }
  for (cdcpb::Event& event : *message.mutable_events()) {
    if (absl::Status status = OnEvent(store, &event); !status.ok()) {
      return listener_.OnFailure(std::move(status));
    }
  }
  OnResolved(store, message.resolved_ts());
  ScheduleSweep();
  listener_.OnReceived();
}

absl::Status Subscriptions::OnEvent(Store* store, cdcpb::Event* event) {
  const auto it = store->subscriptions.find({event->region_id(), event->request_id()});
  if (it == store->subscriptions.end()) return absl::OkStatus();
  if (event->has_error()) {
    absl::Status status = StatusOfFeedError(event->error());
    if (!absl::IsUnavailable(status)) return status;
    last_failure_ =
        fmt::format("region {} on store {}: {}", event->region_id(), store->id, Message(status));
    End(&it->second);
    store->subscriptions.erase(it);
    return absl::OkStatus();
  }
  for (cdcpb::Event::Row& row : *event->mutable_entries()->mutable_entries()) {
    RETURN_IF_ERROR(OnRow(&it->second, &row));
  }
  return absl::OkStatus();
}

absl::Status Subscriptions::OnRow(Subscription* subscription, cdcpb::Event::Row* row) {
  const Span& span = subscription->span;
  if (row->type() == cdcpb::Event::INITIALIZED) {
    if (std::exchange(subscription->live, true)) return absl::OkStatus();
    --catching_up_;
    listener_.OnLive(subscription->number, span.range);
    return absl::OkStatus();
  }
  if (row->type() != cdcpb::Event::COMMITTED) {
    return Unimplemented(
        "a store sends uncommitted rows, as the original TiKV does; it cannot be watched");
  }
  if (row->key() < span.range.start || !RangeSet::Before(row->key(), span.range.end)) {
    return Internal("a store sent key {}, which was not asked for", Quoted(row->key()));
  }
  if (!options_.raw && row->commit_ts() <= span.resolved_ts) {
    return Internal("a store sent key {} with commit timestamp {} after resolved timestamp {}",
                    Quoted(row->key()), row->commit_ts(), span.resolved_ts);
  }
  WatchRow out{.key = context_.codec->User(row->key()),
               .old_value = std::move(*row->mutable_old_value()),
               .start_ts = row->start_ts(),
               .commit_ts = row->commit_ts(),
               .expires_at = row->expire_ts_unix_secs()};
  if (row->op_type() != cdcpb::Event::Row::DELETE) out.value = std::move(*row->mutable_value());
  listener_.OnRow(subscription->number, subscription->live, std::move(out));
  return absl::OkStatus();
}

void Subscriptions::OnResolved(Store* store, const cdcpb::ResolvedTs& resolved) {
  for (const uint64_t region : resolved.regions()) {
    const auto it = store->subscriptions.find({region, resolved.request_id()});
    if (it == store->subscriptions.end() || !it->second.live) continue;
    if (spans_.Advance(&it->second.span, resolved.ts())) it->second.stalled = {};
  }
}

void Subscriptions::End(Subscription* subscription) {
  if (!subscription->live) --catching_up_;
  spans_.Release(std::move(subscription->span));
  listener_.OnEnded(subscription->number);
}

void Subscriptions::Disconnect(Store* store, const absl::Status& cause) {
  const uint64_t id = store->id;
  last_failure_ = fmt::format("store {} at {}: {}", id, store->address,
                              cause.ok() ? "it has ended the stream" : Message(cause));
  if (absl::IsUnimplemented(cause)) {
    listener_.OnFailure(
        Unimplemented("store {} at {} has no change feed: upgrade it", id, store->address));
  } else if (IsRefusal(cause)) {
    listener_.OnFailure(RefusalIn(cause).value_or(cause));
  } else if (absl::IsUnauthenticated(cause)) {
    listener_.OnFailure(FailedPrecondition("{}", last_failure_));
  }
  for (auto& [ids, subscription] : store->subscriptions) End(&subscription);
  stores_.erase(id);
  unreachable_.insert(id);
  ScheduleSweep();
}

// ---- time ----

std::vector<Span> Subscriptions::Tick() {
  std::vector<Span> stalled;
  if (gate_->paused()) return stalled;
  const WatchTuning& tuning = context_.tuning;
  for (auto it = stores_.begin(); it != stores_.end();) {
    Store& store = (it++)->second;
    Duration limit = Duration::max();  // Live raw subscriptions are silent when nothing is written.
    for (auto& [ids, s] : store.subscriptions) {
      if (!s.live) limit = std::min(limit, tuning.catch_up_silence);
      if (!s.live || options_.raw) continue;
      limit = std::min(limit, tuning.live_silence);
      s.stalled += tuning.tick;
      if (s.stalled % tuning.lock_patience < tuning.tick) stalled.push_back(s.span);
    }
    store.silent = limit == Duration::max() ? Duration(0) : store.silent + tuning.tick;
    if (store.silent > limit) Disconnect(&store, Unavailable("it has gone silent"));
  }
  return stalled;
}

std::string Subscriptions::Obstacle() const {
  if (!spans_.all_claimed() && sweep_ != SweepState::kThrottled && !last_failure_.empty()) {
    return "cannot subscribe: " + last_failure_;
  }
  if (!all_live()) return fmt::format("waiting for stores to catch up on {} regions", catching_up_);
  for (const auto& [id, store] : stores_) {
    for (const auto& [ids, s] : store.subscriptions) {
      if (s.span.resolved_ts != resolved_ts() || s.stalled < context_.tuning.lock_patience)
        continue;
      return fmt::format(
          "region {} on store {} stands still; `tikv-ctl locks --old` names the transactions that "
          "can cause that",
          ids.first, id);
    }
  }
  return "";
}

}  // namespace tikv::client
