#include "server/cdc/change_feed.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"

namespace tikv::server::cdc {
namespace {

using namespace std::chrono_literals;

constexpr Duration kGather = 4ms;  // Rows of this time share a wake-up and a message.
constexpr size_t kMaxPendingForRows = 32 << 20;
constexpr size_t kMaxPendingForRequests = 1 << 20;
// Rounds are left out to keep their cost at a few per cent of a core.
constexpr Duration kRoundIntervalPerSubscription = 25us;
constexpr Duration kMaxRoundInterval = 2s;  // Consumers take a longer silence for a stuck lock.

bool Overlaps(const RowSelection& rows, const WriteOperation& range) {
  return range.data_key < rows.upper && rows.lower < range.value;
}

}  // namespace

ChangeFeed::ChangeFeed(FeedDependencies deps)
    : deps_(std::move(deps)),
      inbox_([this] { deps_.strand->PostAfter(kGather, [this] { Drain(); }); }),
      live_rows_(deps_.metrics->AddCounter("tikv_cdc_live_rows_total",
                                           "Rows that change feeds have sent as they committed.")),
      lag_ms_(
          deps_.metrics->AddGauge("tikv_cdc_min_resolved_ts_lag",
                                  "Age of the change feeds' lowest resolved timestamp in ms.")) {
  registry_.SetMemoryQuota(kDefaultMemoryQuota);
}

void ChangeFeed::SetMemoryQuota(size_t bytes) {
  deps_.strand->Post([this, bytes] { registry_.SetMemoryQuota(bytes); });
}

// ---- streams ----

uint64_t ChangeFeed::Open(std::unique_ptr<FeedSink> sink, bool multiplexed, std::string tenant) {
  const uint64_t id = next_stream_++;
  ++open_streams_;
  deps_.strand->Post(
      [this, id, multiplexed, sink = std::move(sink), tenant = std::move(tenant)]() mutable {
        registry_.Open(id, std::move(sink), multiplexed, tenant);
      });
  return id;
}

void ChangeFeed::Close(uint64_t stream) {
  deps_.strand->Post([this, stream] {
    registry_.Close(stream);
    if (--open_streams_ == 0) lag_ms_.Set(0);
  });
}

void ChangeFeed::OnRequests(uint64_t stream, std::vector<cdcpb::ChangeDataRequest> requests) {
  deps_.strand->Post([this, stream, requests = std::move(requests)] {
    FeedStream* const open = registry_.Find(stream);
    if (open == nullptr) return;
    for (const cdcpb::ChangeDataRequest& request : requests) Handle(open, request);
    open->paused = true;
    Proceed(open);
  });
}

void ChangeFeed::OnHalfClose(uint64_t stream) {
  deps_.strand->Post([this, stream] {
    FeedStream* const open = registry_.Find(stream);
    if (open == nullptr) return;
    open->half_closed = true;
    Proceed(open);
  });
}

void ChangeFeed::OnDrained(uint64_t stream) {
  deps_.strand->Post([this, stream] {
    if (FeedStream* open = registry_.Find(stream)) Proceed(open);
  });
}

void ChangeFeed::Handle(FeedStream* stream, const cdcpb::ChangeDataRequest& request) {
  stream->NoteVersion(request.header().ticdc_version());
  if (request.has_notify_txn_status()) return;
  if (!request.has_deregister()) {
    if (SubscriptionPtr s = registry_.Add(stream, request)) stream->waiting.push_back(std::move(s));
    return;
  }
  const RegionId region(request.region_id());
  const FeedStream::Key first = stream->KeyOf(request.request_id(), region);
  auto it = stream->subscriptions.lower_bound(first);
  while (it != stream->subscriptions.end() && it->first.first == first.first &&
         (region == RegionId() || it->first == first)) {
    const SubscriptionPtr s = (it++)->second;
    if (s->request_id == request.request_id()) registry_.End(s, std::nullopt);
  }
}

void ChangeFeed::Proceed(FeedStream* stream) {
  // Ended ones count towards no budget, so they must not pile up.
  if (stream->waiting.size() > 2 * stream->subscriptions.size()) {
    std::erase_if(stream->waiting, [](const auto& s) { return s->phase == Phase::kEnded; });
  }
  catch_up_.Advance(stream);
  if (stream->paused && registry_.HasRoom(*stream, kMaxPendingForRequests)) {
    stream->paused = false;
    stream->sink().Resume();
  }
  if (stream->subscriptions.empty() && std::exchange(stream->half_closed, false)) {
    stream->Flush();
    stream->sink().Finish();
  }
}

// ---- rows ----

void ChangeFeed::Drain() {
  const std::vector<RegionEvent> events = inbox_.Take();
  RowReader reader(deps_.engine);
  for (const RegionEvent& event : events) {
    for (const SubscriptionPtr& s : registry_.Of(event.region)) {
      if (event.change) {
        OnChange(s, *event.change);
      } else if (s->phase == Phase::kWaiting || s->congested) {
        continue;
      } else if (event.overflowed || event.kind == CommandKind::kUnknown) {
        OnCongested(s);  // A catch-up finds what it has missed.
      } else {
        s->raw ? OnRawCommands(s, event) : OnTxnCommands(s, event, &reader);
      }
    }
  }
}

void ChangeFeed::OnChange(const SubscriptionPtr& s, ReplicaChange change) {
  if (change == ReplicaChange::kFollows && !s->leader_only) return;
  const bool held_a_turn = s->phase != Phase::kLive;
  registry_.End(s, change == ReplicaChange::kNewVersion ? EpochNotMatch()
                   : change == ReplicaChange::kFollows  ? NotLeader(s->region)
                                                        : RegionNotFound(s->region));
  if (held_a_turn) catch_up_.Advance(s->stream);
}

// A commit's row is sent before its lock is forgotten, so no resolved timestamp overtakes it.
void ChangeFeed::OnTxnCommands(const SubscriptionPtr& s, const RegionEvent& event,
                               RowReader* reader) {
  if (event.kind != CommandKind::kTransaction) return;
  std::string_view commands = event.commands;
  while (const std::optional<WriteOperation> op = WriteOperation::Take(&commands)) {
    const bool is_range = op->kind == WriteOperation::kDeleteRange;
    if (!is_range && !s->rows.Contains(op->data_key)) continue;
    if (op->cf == engine::Cf::kLock) s->locks.Apply(*op);
    if (op->cf != engine::Cf::kWrite || op->kind != WriteOperation::kPut) continue;
    Row row;
    const absl::StatusOr<bool> is_row = reader->Read(s->rows, op->data_key, op->value, &row);
    // An old value that was deleted with its replica looks like one that never existed.
    if (const auto change = s->rows.old_values ? inbox_.ChangeAfter(event) : std::nullopt) {
      PROBE("cdc: a replica changes before an old value is read");
      return OnChange(s, *change);
    }
    if (!is_row.ok()) return OnCongested(s);  // The catch-up will say why, if the error lasts.
    if (*is_row && !Send(s, std::move(row))) return;
  }
}

void ChangeFeed::OnRawCommands(const SubscriptionPtr& s, const RegionEvent& event) {
  if (event.kind == CommandKind::kImport) return registry_.End(s, Busy("keys were imported"));
  const RawCodec codec(deps_.api);
  std::string buffer;
  std::string_view commands = event.commands;
  while (const std::optional<WriteOperation> op = WriteOperation::Take(&commands)) {
    if (op->cf != engine::Cf::kDefault) continue;
    if (op->kind == WriteOperation::kDeleteRange) {
      if (Overlaps(s->rows, *op)) return registry_.End(s, Busy("a range was deleted"));
      continue;
    }
    if (event.kind != CommandKind::kRaw || !s->rows.Contains(op->data_key)) continue;
    const auto key = codec.UserKey(StripDataPrefix(op->data_key), &buffer);
    const absl::StatusOr<RawValue> value =
        op->kind == WriteOperation::kPut ? codec.Decode(op->value) : RawValue{.deleted = true};
    if (!key || !value.ok()) return registry_.End(s, Busy("a raw pair is malformed"));
    Row row;
    row.set_type(cdcpb::Event::COMMITTED);
    row.set_op_type(value->deleted ? Row::DELETE : Row::PUT);
    row.set_key(std::string(*key));
    row.set_value(std::string(value->value));
    row.set_expire_ts_unix_secs(value->expires_at);
    if (!Send(s, std::move(row))) return;
  }
}

bool ChangeFeed::Send(const SubscriptionPtr& s, Row row) {
  if (!registry_.HasRoom(*s->stream, kMaxPendingForRows, WireBytes(row))) {
    OnCongested(s);
    return false;
  }
  registry_.Output(*s).AddRow(*s, std::move(row));
  live_rows_.Add();
  s->sent_old_values = s->rows.old_values;
  return true;
}

void ChangeFeed::OnCongested(const SubscriptionPtr& s) {
  if (s->phase == Phase::kLive) return registry_.End(s, Congested(s->region));
  PROBE("cdc: a subscription is congested during its catch-up");
  s->congested = true;
  s->locks.Clear();
}

// ---- resolved timestamps ----

void ChangeFeed::OnRound() {
  if (open_streams_ == 0 || in_round_.exchange(true)) return;
  deps_.strand->Post([this] { Round(); });
}

// The order matters: what a closed timestamp covers is in the inbox before it can be read, and so
// is any change of the replica that it reflects.
void ChangeFeed::Round() {
  const MonotonicTime now = deps_.clock->Now();
  if (now < next_round_) {
    in_round_ = false;
    return;
  }
  next_round_ =
      now + std::min<Duration>(registry_.size() * kRoundIntervalPerSubscription, kMaxRoundInterval);
  std::vector<Resolved> resolved;
  resolved.reserve(registry_.size());
  for (auto& [id, stream] : registry_.streams()) {
    for (const auto& [key, s] : stream.subscriptions) {
      if (s->phase != Phase::kWaiting) resolved.push_back({s, deps_.closed_ts(s->region, s->peer)});
    }
  }
  Drain();
  bool needs_safe_points = false;
  for (auto& [s, ts] : resolved) {
    if (s->phase == Phase::kEnded) continue;
    s->rounds_unclosed = ts > s->closed_ts ? 0 : s->rounds_unclosed + 1;
    if (ts > s->closed_ts) s->closed_at = now;
    s->closed_ts = ts;
    if (auto error = CheckProgress(s.get(), now)) registry_.End(s, *std::move(error));
    ts = std::min(ts, s->locks.Limit(*deps_.pushed));
    needs_safe_points |= s->sent_old_values && !deps_.safe_points->KnowsCollections(s->region);
  }
  std::erase_if(resolved, [](const Resolved& r) {
    return r.subscription->phase != Phase::kLive || r.subscription->raw;
  });
  for (auto& [id, stream] : registry_.streams()) Proceed(&stream);
  registry_.UpdateMetrics();
  if (!needs_safe_points) return SendResolved(resolved);
  // GC may have taken old values before they were read.
  deps_.safe_points->Refresh([this, resolved = std::move(resolved)](absl::Status status) mutable {
    if (!status.ok()) resolved.clear();
    deps_.strand->Post([this, resolved = std::move(resolved)] { SendResolved(resolved); });
  });
}

std::optional<cdcpb::Error> ChangeFeed::CheckProgress(Subscription* s, MonotonicTime now) const {
  if (s->phase == Phase::kCatchingUp) {  // Its snapshot pins old files.
    return now - s->resolved_at > 1min ? std::optional(Congested(s->region)) : std::nullopt;
  }
  // The replica is cut off, or its region has no leader.
  if (s->rounds_unclosed >= 8 && now - s->closed_at > 4s) return NotLeader(s->region);
  if (now - s->resolved_at < 1s || s->locks.Limit(*deps_.pushed) >= s->closed_ts)
    return std::nullopt;
  // UnsafeDestroyRange removes locks past Raft, and those beyond the budget are not followed.
  const LockSet::Lock lock = s->locks.Limiting(*deps_.pushed);
  if (lock.stands_for_others && now - s->resolved_at > 5s) {
    return Busy("the region's locks must be read again");
  }
  std::string stored;
  deps_.engine->Get(engine::Cf::kLock, lock.data_key, &stored).IgnoreError();
  const LockSummary found = LockRecord::Peek(stored).value_or(LockSummary());
  const bool missing = !found.changes_value || found.txn.start_ts != lock.start_ts;
  // A lock that is missing only once may have been committed by a command that is not in the inbox
  // yet.
  if (!std::exchange(s->oldest_lock_missing, missing) || !missing) return std::nullopt;
  PROBE("cdc: a tracked lock has vanished");
  return Busy("the region's locks must be read again");
}

void ChangeFeed::SendResolved(const std::vector<Resolved>& resolved) {
  const MonotonicTime now = deps_.clock->Now();
  uint64_t lowest = kMaxTimestamp;
  std::vector<const Subscription*> batch;  // Of one stream, whose subscriptions are adjacent.
  const auto send = [&] {
    if (batch.empty()) return;
    FeedStream& stream = *batch.front()->stream;
    if (registry_.HasRoom(stream, kMaxPendingForRows)) stream.SendResolved(batch);
    batch.clear();
  };
  for (const auto& [s, ts] : resolved) {
    if (s->phase != Phase::kLive) continue;
    if (const uint64_t point =
            s->sent_old_values ? SafePointAbove(*deps_.safe_points, s->rows) : 0) {
      registry_.End(s, BelowSafePoint(s->rows.after_ts, point));
      continue;
    }
    if (!batch.empty() && batch.front()->stream != s->stream) send();
    // It never falls: whoever prewrites after a timestamp is closed commits above it.
    if (ts > s->rows.after_ts) {
      s->rows.after_ts = ts;
      s->resolved_at = now;
    }
    lowest = std::min(lowest, s->rows.after_ts);
    batch.push_back(s.get());
  }
  send();
  const auto wall_ms = static_cast<uint64_t>(deps_.clock->Wall().millis());
  lag_ms_.Set(static_cast<double>(wall_ms - std::min(wall_ms, PhysicalMs(lowest))));
  in_round_ = false;
}

}  // namespace tikv::server::cdc
