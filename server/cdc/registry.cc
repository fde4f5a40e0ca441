#include "server/cdc/registry.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "server/codec/keys.h"

namespace tikv::server::cdc {
namespace {

using cdcpb::ChangeDataRequest;

constexpr size_t kSubscriptionBytes = 640;  // With its entries in maps, and without its keys.
constexpr size_t kMaxBoundBytes = 64 << 10;
// Each costs every write of the region its own work.
constexpr size_t kMaxPerRegion = 1024;
constexpr size_t kMaxTenantStreams = 1024;  // Each may have some unread messages beyond the budget.

bool IsEncodedBound(std::string_view key) {
  return key.empty() || (DecodeMemcomparable(&key).has_value() && key.empty());
}

size_t BytesOf(const Subscription& s) {
  return kSubscriptionBytes + s.rows.lower.capacity() + s.rows.upper.capacity();
}

const char* LabelOf(const cdcpb::Error& error) {
  if (error.has_congested()) return "congested";
  if (error.has_server_is_busy()) return "busy";
  const bool moved =
      error.has_not_leader() || error.has_region_not_found() || error.has_epoch_not_match();
  return moved ? "region" : "refused";
}

}  // namespace

uint64_t SafePointAbove(const SafePointGuard& safe_points, const RowSelection& rows) {
  return safe_points.Above(rows.after_ts, StripDataPrefix(rows.lower),
                           rows.upper == kDataEnd ? "" : StripDataPrefix(rows.upper));
}

Registry::Registry(const FeedDependencies* deps, Inbox* inbox)
    : deps_(*deps),
      inbox_(*inbox),
      regions_gauge_(deps->metrics->AddGauge("tikv_cdc_captured_region_total",
                                             "Regions that change feeds subscribe to.")),
      memory_gauge_(deps->metrics->AddGauge("tikv_cdc_sink_memory_bytes",
                                            "Memory of subscriptions, locks and unread messages.")),
      quota_gauge_(deps->metrics->AddGauge("tikv_cdc_sink_memory_capacity",
                                           "Memory that change feeds may take.")),
      errors_(deps->metrics->AddCounterFamily("tikv_cdc_subscription_errors_total",
                                              "Subscriptions that were refused or ended.",
                                              {"type"})) {}

void Registry::CloseAll() {
  while (!streams_.empty()) Close(streams_.begin()->first);
}

void Registry::SetMemoryQuota(size_t bytes) {
  inbox_.SetLimit(bytes / 8);  // As much again may have been taken from it.
  output_.limit = bytes / 4;
  state_.limit = bytes / 2;
  for (auto& [tenant, share] : shares_) SetLimits(&share);
  quota_gauge_.Set(static_cast<double>(bytes));
}

void Registry::SetLimits(FeedShare* share) {
  const size_t parts = share->is_tenant ? 8 : 1;
  share->state = {state_.limit / parts, share->state.used, &state_};
  share->output = {output_.limit / parts, share->output.used, &output_};
}

void Registry::Open(uint64_t id, std::unique_ptr<FeedSink> sink, bool multiplexed,
                    const std::string& tenant) {
  FeedShare& share = shares_[tenant];
  share.is_tenant = !tenant.empty();
  ++share.streams;
  SetLimits(&share);
  const bool is_new = streams_.try_emplace(id, std::move(sink), multiplexed, &share).second;
  CHECK(is_new);
}

void Registry::Close(uint64_t id) {
  FeedStream& stream = streams_.at(id);
  while (!stream.subscriptions.empty()) End(stream.subscriptions.begin()->second, std::nullopt);
  if (stream.dirty) std::erase(dirty_, &stream);
  --stream.share().streams;
  streams_.erase(id);
  if (streams_.empty()) UpdateMetrics();
}

FeedStream* Registry::Find(uint64_t id) {
  const auto it = streams_.find(id);
  return it == streams_.end() ? nullptr : &it->second;
}

std::optional<cdcpb::Error> Registry::Check(const FeedStream& stream,
                                            const ChangeDataRequest& request, bool raw) {
  const RegionId region(request.region_id());
  cdcpb::Error error;
  if (stream.checks_cluster_id() && request.header().cluster_id() != deps_.cluster_id) {
    error.mutable_cluster_id_mismatch()->set_current(deps_.cluster_id);
    error.mutable_cluster_id_mismatch()->set_request(request.header().cluster_id());
    return error;
  }
  if (stream.subscriptions.contains(stream.KeyOf(request.request_id(), region))) {
    error.mutable_duplicate_request()->set_region_id(region.value);
    return error;
  }
  if (request.kv_api() != (raw ? ChangeDataRequest::RawKV : ChangeDataRequest::TiDB)) {
    return Refused(request.kv_api() == ChangeDataRequest::RawKV
                       ? "raw keys have no versions to catch up from; use tikv-ctl watch --raw"
                       : "kv_api must be TiDB, which stands for all transactional data");
  }
  if (!raw && deps_.closed_ts == nullptr) {
    return Refused("a change feed needs transactions, and resolved-ts.enable = true");
  }
  const absl::Status format =
      CheckFeatureFormat("a change feed", kCommandKindFormat, deps_.cluster_format());
  if (absl::IsUnavailable(format)) return Busy(Message(format));
  if (!format.ok()) return Refused(std::string(Message(format)));
  const size_t key_bytes = request.start_key().size() + request.end_key().size();
  if (key_bytes > kMaxBoundBytes) return Refused("the start or end key is too long");
  const auto others = by_region_.find(region.value);
  // Locks may fill the budget, but cannot keep all subscribers out.
  const auto is_full = [&](const MemoryBudget& budget) {
    return budget.used + kSubscriptionBytes + key_bytes > budget.limit + budget.limit / 4;
  };
  const FeedShare& share = stream.share();
  if (share.is_tenant && (share.streams > kMaxTenantStreams || is_full(share.state))) {
    return Busy("the tenant has too many watches on this store");
  }
  if (is_full(state_) || OutputExceeds(share, 1) ||
      (others != by_region_.end() && others->second.size() == kMaxPerRegion)) {
    return Busy("too many subscriptions, or cdc.sink-memory-quota is used up");
  }
  return std::nullopt;
}

SubscriptionPtr Registry::Add(FeedStream* stream, const ChangeDataRequest& request) {
  const RegionId region(request.region_id());
  const auto ours = ExtensionOf<replicapb::SubscriptionFields>(request);
  if (std::optional<cdcpb::Error> error = Check(*stream, request, ours.live_raw())) {
    errors_.With({LabelOf(*error)}).Add();
    Output(stream).AddError(request.request_id(), region, *std::move(error));
    return nullptr;
  }
  auto s = std::make_shared<Subscription>(&stream->share().state);
  s->stream = stream;
  s->request_id = request.request_id();
  s->region = region;
  s->version = request.region_epoch().version();
  s->raw = ours.live_raw();
  // Without closed timestamps, only losing its leadership shows that a replica is cut off.
  s->leader_only = ours.leader_only() || deps_.closed_ts == nullptr;
  // The Java consumers send plain keys, and rely on getting the whole region for them.
  const bool bounded =
      s->raw || (IsEncodedBound(request.start_key()) && IsEncodedBound(request.end_key()));
  s->rows = {.lower = DataKey(bounded ? request.start_key() : ""),
             .upper = DataEndKey(bounded ? request.end_key() : ""),
             .after_ts = request.checkpoint_ts(),
             .old_values = request.extra_op() == kvrpcpb::ReadOldValue,
             .filter_loop = request.filter_loop(),
             .all_sources = ours.all_sources()};
  s->charged_bytes = BytesOf(*s);
  stream->share().state.Take(s->charged_bytes);
  stream->subscriptions.emplace(stream->KeyOf(s->request_id, region), s);
  by_region_[region.value].push_back(s);
  inbox_.Watch(region);
  ++size_;
  return s;
}

void Registry::End(SubscriptionPtr subscription, std::optional<cdcpb::Error> error) {
  Subscription& s = *subscription;
  if (s.phase == Phase::kEnded) return;
  if (error) {
    errors_.With({LabelOf(*error)}).Add();
    Output(s).AddError(s.request_id, s.region, *std::move(error));
  }
  s.phase = Phase::kEnded;
  s.locks.Clear();
  s.snapshot = nullptr;
  s.stream->share().state.Return(s.charged_bytes);
  --size_;
  s.stream->subscriptions.erase(s.stream->KeyOf(s.request_id, s.region));
  const auto others = by_region_.find(s.region.value);
  std::erase(others->second, subscription);
  if (!others->second.empty()) return;
  by_region_.erase(others);
  inbox_.Unwatch(s.region);
}

std::vector<SubscriptionPtr> Registry::Of(RegionId region) const {
  const auto it = by_region_.find(region.value);
  return it == by_region_.end() ? std::vector<SubscriptionPtr>() : it->second;
}

FeedStream& Registry::Output(FeedStream* stream) {
  if (std::exchange(stream->dirty, true)) return *stream;
  dirty_.push_back(stream);
  if (dirty_.size() > 1) return *stream;
  deps_.strand->Post([this] {
    for (FeedStream* dirty : std::exchange(dirty_, {})) {
      dirty->dirty = false;
      dirty->Flush();
    }
  });
  return *stream;
}

// Slow consumers leave half of the budget to those that keep up.  These are bounded too, because
// each stream gets its own copy of a row.
bool Registry::HasRoom(const FeedStream& stream, size_t max_pending, size_t bytes) {
  constexpr size_t kAlwaysAllowedBytes = 16 << 10;
  const size_t pending = stream.pending_bytes();
  if (pending + bytes < kAlwaysAllowedBytes) return true;
  const bool keeps_up = pending < 2 * FeedStream::kMessageBytes;
  return pending < max_pending && !OutputExceeds(stream.share(), keeps_up ? 1 : 2);
}

bool Registry::OutputExceeds(const FeedShare& share, size_t divisor) {
  const auto exceeds = [&] {
    return output_.used > output_.limit / divisor ||
           share.output.used > share.output.limit / divisor;
  };
  if (exceeds() &&
      (output_.used >= next_measurement_bytes_ || deps_.clock->Now() >= next_measurement_)) {
    MeasureOutput();
  }
  return exceeds();
}

void Registry::MeasureOutput() {
  output_.used = 0;
  for (auto& [tenant, share] : shares_) share.output.used = 0;
  for (auto& [id, stream] : streams_) stream.share().output.Take(stream.pending_bytes());
  next_measurement_bytes_ = output_.used + (streams_.size() << 10);
  next_measurement_ = deps_.clock->Now() + streams_.size() * std::chrono::microseconds(1);
}

void Registry::UpdateMetrics() {
  MeasureOutput();
  regions_gauge_.Set(static_cast<double>(by_region_.size()));
  memory_gauge_.Set(static_cast<double>(state_.used + output_.used));
}

}  // namespace tikv::server::cdc
