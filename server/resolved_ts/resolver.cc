#include "server/resolved_ts/resolver.h"

#include <algorithm>
#include <mutex>

#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

constexpr Duration kStuckAfter = std::chrono::minutes(1);
constexpr int kScanPauseFactor = 4;  // Scans take at most a fifth of the time.
constexpr size_t kStoreMessageOverhead = 128;

double AgeMs(uint64_t ts, WallTime now) {
  return std::max(0.0, static_cast<double>(now.nanos) / 1e6 - static_cast<double>(PhysicalMs(ts)));
}

void CollectLowest(const std::string& prefix, const ClosedTimestamps::Lowest& lowest, WallTime now,
                   metrics::Samples* samples) {
  if (lowest.ts == 0) return;
  samples->AddGauge(prefix + "_gap_millis", "Age of the lowest closed timestamp in this role.", {},
                    AgeMs(lowest.ts, now));
  samples->AddGauge(prefix + "_region", "Region with the lowest closed timestamp in this role.", {},
                    static_cast<double>(lowest.region.value));
}

}  // namespace

Resolver::Resolver(ResolverDependencies deps)
    : deps_(std::move(deps)),
      lag_ms_(deps_.metrics->AddGauge("tikv_resolved_ts_min_resolved_ts_gap_millis",
                                      "Age of the store's safe timestamp.")),
      stalls_(deps_.metrics->AddCounterFamily("tikv_resolved_ts_fail_advance_count",
                                              "Rounds in which the safe timestamp did not advance.",
                                              {"reason"})),
      locks_(deps_.engine),
      closed_(deps_.store),
      advanced_(deps_.clock->Now()) {
  deps_.regions->Subscribe(this);
}

void Resolver::Start() {
  CHECK(!started_);
  started_ = true;
  deps_.strand->Post([this] { BeginRound(); });
}

uint64_t Resolver::ClosedTs(RegionId region, PeerId peer) const {
  const std::shared_lock lock(closed_mutex_);
  return closed_.Of(region, peer);
}

void Resolver::AfterApply(const CommittedCommands& applied) {
  std::string_view commands = applied.encoded;
  while (const std::optional<WriteOperation> op = WriteOperation::Take(&commands)) {
    if (op->cf == engine::Cf::kLock) locks_.OnApplied(*op);
  }
}

void Resolver::OnSnapshotInstalled(const metapb::Region& region) {
  const std::string& end = region.end_key();
  if (locks_.ScanRange(DataKey(region.start_key()), end.empty() ? "" : DataKey(end))
          .value_or(true)) {
    locks_arrived_ = true;
  }
}

void Resolver::OnStoreMessage(StoreId from, std::string_view message) {
  const size_t bytes = message.size() + kStoreMessageOverhead;
  const MutexLock lock(&inbox_mutex_);
  if (!started_ || inbox_bytes_ + bytes > kMaxInboxBytes) return;
  inbox_bytes_ += bytes;
  inbox_.emplace_back(from, message);
}

// The order matters: a commit that Close does not wait for is in the positions.
void Resolver::BeginRound() {
  round_began_ = deps_.clock->Now();
  deps_.storage->SyncMaxTs([this](const absl::StatusOr<uint64_t>& now) {
    if (!now.ok() || *now == 0) {
      return deps_.strand->Post([this, status = now.status()] {
        EndRound(Unavailable("PD gives no timestamp: {}", Message(status)));
      });
    }
    const uint64_t ts = deps_.storage->Close(*now);
    deps_.regions->CollectPositions([this, now = *now, ts](std::vector<ReplicaPosition> positions) {
      deps_.strand->Post([this, now, ts, positions = std::move(positions)] {
        Advance(now, ts, positions);
        EndRound(AdvanceSafeTs());
      });
    });
  });
}

void Resolver::Advance(uint64_t now, uint64_t ts, const std::vector<ReplicaPosition>& positions) {
  std::vector<std::pair<StoreId, std::string>> received;
  {
    const MutexLock lock(&inbox_mutex_);
    received.swap(inbox_);
    inbox_bytes_ = 0;
  }
  std::unique_lock lock(closed_mutex_);
  for (const auto& [from, message] : received) closed_.Receive(from, message);
  std::vector<StoreMessage> messages = closed_.Advance(now, ts, positions);
  lock.unlock();
  deps_.regions->SendToStores(std::move(messages));
}

absl::Status Resolver::ScanLocksIfDue() {
  const MonotonicTime begin = deps_.clock->Now();
  if (!locks_.needs_scan() || begin < next_scan_) return absl::OkStatus();
  absl::Status status = locks_.Scan();
  const MonotonicTime end = deps_.clock->Now();
  next_scan_ = end + kScanPauseFactor * (end - begin);
  return status;
}

// The pushes do not wait for the strand, which may be scanning.
void Resolver::Patrol(const replicapb::PatrolRequest& request,
                      Callback<absl::StatusOr<replicapb::PatrolResponse>> done) {
  if (request.census()) {
    return deps_.strand->Post([this, done = std::move(done)]() mutable {
      const absl::Status scanned = ScanLocksIfDue();
      std::move(done)(scanned.ok() ? reporter_.Census() : scanned);
    });
  }
  std::vector<std::pair<TxnId, uint64_t>> pushes;
  pushes.reserve(request.pushed_size());
  for (const auto& txn : request.pushed()) {
    pushes.emplace_back(TxnId{txn.start_ts(), txn.primary_hash()}, txn.ts());
  }
  deps_.storage->known().OnPatrol(pushes, deps_.clock->Now());
  if (patrolling_.exchange(true)) {
    return std::move(done)(ResourceExhausted("another such request is running"));
  }
  deps_.strand->Post([this, ts = request.started_before(), done = std::move(done)]() mutable {
    const absl::Status scanned = ScanLocksIfDue();
    absl::StatusOr<replicapb::PatrolResponse> report =
        scanned.ok() ? reporter_.Report(ts) : scanned;
    patrolling_ = false;
    std::move(done)(std::move(report));
  });
}

absl::Status Resolver::AdvanceSafeTs() {
  RETURN_IF_ERROR(ScanLocksIfDue());
  const bool may_fall = locks_arrived_.exchange(false);
  ASSIGN_OR_RETURN(oldest_lock_, locks_.Oldest(closed_.lowest(), deps_.storage->pushed()));
  if (locks_.needs_scan()) {
    if (may_fall) locks_arrived_ = true;
    return Unavailable("the locks have to be scanned again");
  }
  uint64_t safe_ts = oldest_lock_.has_value() ? oldest_lock_->limit_ts : closed_.lowest();
  // A transaction that prewrites after a timestamp was closed commits above it, however old it is.
  if (!may_fall) safe_ts = std::max(safe_ts, safe_ts_.load());
  if (safe_ts_.exchange(safe_ts) != safe_ts) advanced_ = deps_.clock->Now();
  return absl::OkStatus();
}

void Resolver::EndRound(absl::Status result) {
  last_result_ = std::move(result);
  const MonotonicTime now = deps_.clock->Now();
  if (safe_ts_ != 0) {
    lag_ms_.Set(AgeMs(safe_ts_, deps_.clock->Wall()));
    if (advanced_ < round_began_) stalls_.With({oldest_lock_ ? "lock" : "stale_ts"}).Add();
    Report(now);
  }
  const Duration interval = settings_.interval;
  if (now - advanced_ > kStuckAfter + 4 * interval && now >= next_warning_) {
    next_warning_ = now + 10 * kStuckAfter;
    LOG_WARN(deps_.log, "the safe timestamp is stuck; see /safe-ts on the status address",
             {"held_by", Status().held_by});
  }
  deps_.after_round();
  AwaitNextRound(now);
}

// Waits in steps, because the interval may be lowered meanwhile.
void Resolver::AwaitNextRound(MonotonicTime round_ended) {
  constexpr Duration kStep = std::chrono::seconds(1);
  const Duration interval = settings_.interval;
  const MonotonicTime now = deps_.clock->Now();
  const Duration left = std::max({round_began_ + interval, round_ended + interval / 4, now}) - now;
  if (left > kStep) {
    deps_.strand->PostAfter(kStep, [this, round_ended] { AwaitNextRound(round_ended); });
  } else {
    deps_.strand->PostAfter(left, [this] { BeginRound(); });
  }
}

// In the last round before the report is due.
void Resolver::Report(MonotonicTime now) {
  const Duration interval = settings_.report_interval;
  if (interval == Duration(0) || now + settings_.interval.load() < next_report_ ||
      reporting_.exchange(true)) {
    return;
  }
  next_report_ = now + interval;
  deps_.report(safe_ts_, [this](const absl::Status&) { reporting_ = false; });
}

void Resolver::Explain(Callback<SafeTsStatus> done) {
  deps_.strand->Post([this, done = std::move(done)]() mutable { std::move(done)(Status()); });
}

void Resolver::Collect(metrics::Samples* samples) {
  if (!started_) return;
  std::shared_lock lock(closed_mutex_);
  const ClosedTimestamps::Summary summary = closed_.Summarize();
  lock.unlock();
  const WallTime now = deps_.clock->Wall();
  CollectLowest("tikv_resolved_ts_min_leader_resolved_ts", summary.leader, now, samples);
  CollectLowest("tikv_resolved_ts_min_follower_safe_ts", summary.follower, now, samples);
  samples->AddGauge("tikv_resolved_ts_min_resolved_ts_region",
                    "Region with the lowest closed timestamp.", {},
                    static_cast<double>(summary.any.region.value));
  for (const auto& [type, count] :
       {std::pair("resolved", summary.closed), std::pair("unresolved", summary.unclosed)}) {
    samples->AddGauge("tikv_resolved_ts_region_resolve_status",
                      "Replicas, by whether they have a closed timestamp.", {{"type", type}},
                      static_cast<double>(count));
  }
  samples->AddGauge("tikv_resolved_ts_lock_heap_bytes", "Memory for tracking prewritten locks.", {},
                    static_cast<double>(locks_.MemoryBytes()));
}

SafeTsStatus Resolver::Status() const {
  const ClosedTimestamps::Laggard laggard = closed_.FindLaggard();
  SafeTsStatus status{.safe_ts = safe_ts_, .closed_ts = closed_.lowest(), .region = laggard.region};
  if (!started_) {
    status.held_by = "resolved timestamps are turned off";
  } else if (!last_result_.ok()) {
    status.held_by = Message(last_result_);
  } else if (oldest_lock_.has_value()) {
    status.held_by = fmt::format("a lock of transaction {}", oldest_lock_->start_ts);
    status.lock_ts = oldest_lock_->start_ts;
    std::string_view encoded = std::string_view(oldest_lock_->data_key).substr(1);
    status.lock_key = DecodeMemcomparable(&encoded).value_or("");
    std::string value;
    deps_.engine->Get(engine::Cf::kLock, oldest_lock_->data_key, &value).IgnoreError();
    const std::optional<LockRecord> lock = LockRecord::Decode(value);
    if (lock.has_value() && lock->start_ts == status.lock_ts) status.lock_primary = lock->primary;
  } else if (laggard.store != StoreId()) {
    status.held_by = fmt::format("region {} waits for a newer timestamp from store {}",
                                 laggard.region.value, laggard.store.value);
  } else if (laggard.region != RegionId()) {
    status.held_by =
        fmt::format("region {} lags on this store, is frozen, or lacks a leader or a quorum",
                    laggard.region.value);
  }
  return status;
}

}  // namespace tikv::server
