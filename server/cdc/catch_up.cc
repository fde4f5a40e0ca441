#include "server/cdc/catch_up.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "server/codec/keys.h"

namespace tikv::server::cdc {
namespace {

constexpr size_t kMaxStartedPerStream = 64;  // They share their calls to PD.
constexpr size_t kMaxScanning = 4;
// Far below what ends a subscription, so that a catch-up does not congest the live ones.
constexpr size_t kMaxPendingForScans = 1 << 20;

std::optional<cdcpb::Error> CheckReplica(const Subscription& s, const RegionDetails& replica) {
  const raft_serverpb::RegionLocalState& state = replica.region_local_state;
  if (state.region().peers().empty() || state.state() == raft_serverpb::PeerState::Applying) {
    return RegionNotFound(s.region);
  }
  if (state.region().region_epoch().version() != s.version) {
    cdcpb::Error error;
    *error.mutable_epoch_not_match()->add_current_regions() = state.region();
    return error;
  }
  if (protocol::FenceOf(state.region()) == protocol::FenceKind::kStandby) {
    return Refused("the cluster is a standby, which has no change feed");
  }
  if (!s.leader_only || replica.is_leader) return std::nullopt;
  cdcpb::Error error = NotLeader(s.region);
  if (replica.leader) *error.mutable_not_leader()->mutable_leader() = *replica.leader;
  return error;
}

}  // namespace

CatchUp::CatchUp(const FeedDependencies* deps, Registry* registry, std::function<void()> drain)
    : deps_(*deps),
      registry_(*registry),
      drain_(std::move(drain)),
      scanned_bytes_(deps->metrics->AddCounter("tikv_cdc_scan_bytes_total",
                                               "Bytes of rows that catch-up scans have found.")) {}

void CatchUp::Advance(FeedStream* stream) {
  if (!registry_.HasRoom(*stream, kMaxPendingForScans, FeedStream::kMessageBytes)) return;
  for (SubscriptionPtr& s : std::exchange(stream->parked, {})) runnable_.push_back(std::move(s));
  std::erase_if(stream->started, [](const SubscriptionPtr& s) { return s->phase >= Phase::kLive; });
  for (; stream->started.size() < kMaxStartedPerStream && !stream->waiting.empty();
       stream->waiting.pop_front()) {
    const SubscriptionPtr& s = stream->waiting.front();
    if (s->phase == Phase::kEnded) continue;
    stream->started.push_back(s);
    deps_.regions->DescribeRegion(s->region, [this, s](absl::StatusOr<RegionDetails> replica) {
      deps_.strand->Post([this, s, replica = std::move(replica)] { OnDescribed(s, replica); });
    });
  }
  Scan();
}

void CatchUp::OnDescribed(const SubscriptionPtr& s, const absl::StatusOr<RegionDetails>& replica) {
  if (s->phase == Phase::kEnded) return;
  if (!replica.ok()) return Fail(s, RegionNotFound(s->region));
  if (auto error = CheckReplica(*s, *replica)) return Fail(s, *std::move(error));
  const metapb::Region& region = replica->region_local_state.region();
  const auto self = std::ranges::find(region.peers(), deps_.store.value, &metapb::Peer::store_id);
  if (self == region.peers().end()) return Fail(s, RegionNotFound(s->region));
  s->peer = PeerId(self->id());
  s->rows.lower = std::max(s->rows.lower, DataKey(region.start_key()));
  s->rows.upper = std::min(s->rows.upper, DataEndKey(region.end_key()));
  s->phase = Phase::kCatchingUp;
  s->closed_at = s->resolved_at = deps_.clock->Now();
  if (s->raw || s->rows.lower >= s->rows.upper) return Finish(s);

  // Read before the snapshot, which therefore has every commit up to it, or its lock.
  const uint64_t closed_ts = deps_.closed_ts(s->region, s->peer);
  s->snapshot = deps_.engine->GetSnapshot();
  if (const absl::Status status = s->locks.Load(*s->snapshot, s->rows.lower, s->rows.upper);
      !status.ok()) {
    return Fail(s, Busy(Message(status)));
  }
  s->snapshot_resolved_ts = std::min(closed_ts, s->locks.Limit(*deps_.pushed));
  deps_.safe_points->Refresh([this, s](const absl::Status& status) {
    deps_.strand->Post([this, s, status] { OnSafePoints(s, status); });
  });
}

void CatchUp::OnSafePoints(const SubscriptionPtr& s, const absl::Status& status) {
  drain_();  // If the replica had changed, the snapshot may lack rows and old values.
  if (s->phase == Phase::kEnded) return;
  if (!status.ok()) return Fail(s, Busy(Message(status)));
  if (const uint64_t point = SafePointAbove(*deps_.safe_points, s->rows)) {
    return Fail(s, BelowSafePoint(s->rows.after_ts, point));
  }
  runnable_.push_back(s);
  Scan();
}

void CatchUp::Scan() {
  for (; scanning_ < kMaxScanning && !runnable_.empty(); runnable_.pop_front()) {
    const SubscriptionPtr& s = runnable_.front();
    if (s->phase == Phase::kEnded) continue;
    const size_t max_pending = BUGGIFY("cdc: any output holds up a scan") ? 1 : kMaxPendingForScans;
    if (!registry_.HasRoom(*s->stream, max_pending, FeedStream::kMessageBytes)) {
      PROBE("cdc: a catch-up waits for its consumer");
      s->stream->parked.push_back(s);
      continue;
    }
    ++scanning_;
    RowSelection rest = s->rows;
    if (!s->scan_from.empty()) rest.lower = s->scan_from;
    const size_t step_bytes = BUGGIFY("cdc: scans in tiny steps") ? 1 : FeedStream::kMessageBytes;
    deps_.scanner->Post([this, s, snapshot = s->snapshot, rest = std::move(rest), step_bytes] {
      deps_.strand->Post([this, s, step = ScanVersions(*snapshot, rest, step_bytes)]() mutable {
        --scanning_;
        if (s->phase != Phase::kEnded) OnScanned(s, std::move(step));
        Scan();
      });
    });
  }
}

void CatchUp::OnScanned(const SubscriptionPtr& s, absl::StatusOr<ScanStep> step) {
  if (!step.ok()) {
    LOG_WARN(deps_.log, "a change feed's catch-up failed", {"region_id", s->region.value},
             {"error", Message(step.status())});
    return Fail(s, Busy(Message(step.status())));
  }
  scanned_bytes_.Add(step->bytes);
  for (Row& row : *step->rows.mutable_entries()) registry_.Output(*s).AddRow(*s, std::move(row));
  s->scanned_rows |= step->bytes > 0;
  s->resolved_at = deps_.clock->Now();
  if (!step->next) return Finish(s);
  if (step->bytes == 0) registry_.Output(*s).AddHeartbeat(*s);
  s->scan_from = *std::move(step->next);
  runnable_.push_back(s);
}

void CatchUp::Finish(const SubscriptionPtr& s) {
  FeedStream* const stream = s->stream;
  drain_();  // INITIALIZED must not pass a change of the replica, or an overflow.
  if (s->phase != Phase::kEnded) {
    Row initialized;
    initialized.set_type(cdcpb::Event::INITIALIZED);
    registry_.Output(*s).AddRow(*s, std::move(initialized));
    s->phase = Phase::kLive;
    s->snapshot = nullptr;
    s->scan_from = {};
    s->closed_at = deps_.clock->Now();
    // So even a consumer that is always congested advances.
    if ((s->scanned_rows || s->congested) && s->snapshot_resolved_ts > s->rows.after_ts) {
      s->rows.after_ts = s->snapshot_resolved_ts;
      stream->SendResolved({s.get()});
    }
    if (s->congested) registry_.End(s, Congested(s->region));
  }
  Advance(stream);
}

void CatchUp::Fail(const SubscriptionPtr& s, cdcpb::Error error) {
  CHECK(s->phase != Phase::kEnded);
  registry_.End(s, std::move(error));
  Advance(s->stream);
}

}  // namespace tikv::server::cdc
