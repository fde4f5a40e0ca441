#include "pd/gc/lock_resolver.h"

#include <algorithm>
#include <chrono>

#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/extension_fields.h"
#include "protocol/reason.h"

namespace tikv::pd {
namespace {

using protocol::LockDecision;

// Between two pages.  It keeps a run over many idle regions from waking them all at once.
constexpr std::chrono::milliseconds kPagePause{2};

// A store of API V1TTL has only raw data, so it has no locks.
template <class Response>
bool HasOnlyRawData(const absl::StatusOr<Response>& response) {
  if constexpr (std::is_same_v<Response, kvrpcpb::ScanLockResponse>) {
    return response.ok() && protocol::ReasonOf(response->error(), response->error().abort()) ==
                                protocol::Reasons::WRONG_API_VERSION;
  }
  return false;
}

}  // namespace

LockResolver::LockResolver(RegionCaller caller, std::vector<KeyRange> ranges, uint64_t safe_point,
                           std::function<void(size_t locks)> on_resolved)
    : caller_(std::move(caller)),
      ranges_(std::move(ranges)),
      safe_point_(safe_point),
      on_resolved_(std::move(on_resolved)) {
  CHECK_GT(safe_point, 0u);
}

void LockResolver::Start(Callback<absl::Status> done) {
  done_ = std::move(done);
  After(Duration(0), &LockResolver::BeginRange);
}

template <class Response, class Request>
void LockResolver::Call(const RegionRoute& route, const char* method, Request request,
                        std::function<void(const Response&)> then) {
  caller_.Call<Response>(
      route, method, std::move(request),
      [self = shared_from_this(), route, method,
       then = std::move(then)](const absl::StatusOr<Response>& response) {
        if (self->done_ == nullptr) return;
        const absl::Status status = StatusOfResponse(response);
        if (status.ok() || HasOnlyRawData(response)) return then(*response);
        self->Retry(response.ok() ? Annotate(status, route.Describe(method)) : status);
      });
}

void LockResolver::BeginRange() {
  if (range_ == ranges_.size()) return std::exchange(done_, nullptr)(absl::OkStatus());
  from_ = ranges_[range_].start;
  const auto encoded = [](const std::string& key) {
    return key.empty() ? key : EncodeMemcomparable(key);
  };
  left_ = {encoded(from_), encoded(ranges_[range_].end)};
  Scan();
}

void LockResolver::Scan() {
  absl::StatusOr<RegionRoute> route = caller_.locate(left_.start);
  if (!route.ok()) return Retry(route.status());
  page_ = {.route = *std::move(route)};
  const metapb::Region& region = page_.route.region->meta;
  if (lock_free_.contains({region.id(), region.region_epoch().version()}))
    return FinishPage(Duration(0));
  if (asked_.insert(page_.route.address).second) return AskForLockFree(page_.route.address);
  // The page may have failed because it was too large.
  const uint32_t limit = std::max<uint32_t>(kPageLocks >> failures_, 1);
  kvrpcpb::ScanLockRequest request;
  request.set_max_version(safe_point_ - 1);  // A transaction at the safe point may go on.
  request.set_start_key(from_);
  request.set_end_key(ranges_[range_].end);
  request.set_limit(limit);
  Call<kvrpcpb::ScanLockResponse>(
      page_.route, "KvScanLock", std::move(request),
      [this, limit](const kvrpcpb::ScanLockResponse& response) { OnScanned(response, limit); });
}

// Without an answer, as from a store of 0.1.0, its regions are scanned one by one.
void LockResolver::AskForLockFree(const std::string& address) {
  replicapb::LockFreeRequest request;
  request.set_cluster_id(caller_.cluster_id);
  request.set_ts(safe_point_);
  rpc::CallUnary<replicapb::LockFreeResponse>(
      *caller_.channels->Get(address), "/replicapb.Replicas/GetLockFreeRegions", request,
      {.timeout = caller_.timeout, .runner = caller_.executor},
      [self = shared_from_this()](absl::StatusOr<replicapb::LockFreeResponse> response) {
        if (self->done_ == nullptr) return;
        if (response.ok()) {
          for (const auto& region : response->regions())
            self->lock_free_.emplace(region.id(), region.version());
        }
        self->Scan();
      });
}

void LockResolver::OnScanned(const kvrpcpb::ScanLockResponse& response, uint32_t limit) {
  const auto add = [this](const std::string& key, const kvrpcpb::LockInfo& lock) {
    ++page_.locks;
    LockDecision decision(lock, {.now = LockDecision::kEndOfTime});
    if (decision.state() == LockDecision::State::kStaleLock) {
      page_.pessimistic[lock.lock_version()].push_back(key);
    } else {
      page_.undecided.try_emplace(protocol::TxnIdOf(lock), std::move(decision));
    }
  };
  for (const kvrpcpb::LockInfo& lock : response.locks()) {
    if (lock.shared_lock_infos().empty()) add(lock.key(), lock);
    for (const kvrpcpb::LockInfo& holder : lock.shared_lock_infos()) add(lock.key(), holder);
  }
  if (static_cast<uint32_t>(response.locks_size()) >= limit) {
    page_.next_key = response.locks().rbegin()->key() + '\0';
  }
  NextStep();
}

void LockResolver::NextStep() {
  if (!page_.pessimistic.empty()) return Unlock();
  if (!page_.undecided.empty()) return Check();
  page_.decided.empty() ? FinishPage(kPagePause) : Resolve();
}

void LockResolver::Unlock() {
  auto txn = page_.pessimistic.extract(page_.pessimistic.begin());
  kvrpcpb::PessimisticRollbackRequest request;
  request.set_start_version(txn.key());
  request.set_for_update_ts(UINT64_MAX);
  for (std::string& key : txn.mapped()) request.add_keys(std::move(key));
  Call<kvrpcpb::PessimisticRollbackResponse>(page_.route, "KVPessimisticRollback",
                                             std::move(request),
                                             [this](const auto&) { NextStep(); });
}

void LockResolver::Check() {
  auto txn = page_.undecided.extract(page_.undecided.begin());
  Decide(
      caller_, std::move(txn.mapped()),
      [self = shared_from_this(), id = txn.key()](const absl::StatusOr<LockDecision>& decision) {
        if (self->done_ == nullptr) return;
        if (!decision.ok() || decision->state() != LockDecision::State::kEnded) {
          return self->Retry(Annotate(
              decision.ok() ? Internal("its primary lock was not rolled back") : decision.status(),
              fmt::format("transaction {}", id.start_ts)));
        }
        self->page_.decided[id] = decision->commit_ts();
        self->NextStep();
      });
}

// With the epoch of the scan, so that it fails if a split has moved some of the locks away.
void LockResolver::Resolve() {
  kvrpcpb::ResolveLockRequest request;
  for (const auto& [id, commit_ts] : page_.decided) {
    kvrpcpb::TxnInfo* txn = request.add_txn_infos();
    txn->set_txn(id.start_ts);
    AddPrimaryHash(txn, id.primary_hash);
    txn->set_status(commit_ts);
  }
  Call<kvrpcpb::ResolveLockResponse>(page_.route, "KvResolveLock", std::move(request),
                                     [this](const auto&) { FinishPage(kPagePause); });
}

void LockResolver::FinishPage(Duration pause) {
  failures_ = 0;
  if (page_.locks > 0) on_resolved_(page_.locks);
  if (!page_.next_key.empty()) from_ = page_.next_key;
  const KeyRange scanned{left_.start, page_.next_key.empty() ? page_.route.region->meta.end_key()
                                                             : EncodeMemcomparable(from_)};
  if (left_.Skip(left_.Within(scanned))) return After(pause, &LockResolver::Scan);
  ++range_;
  After(pause, &LockResolver::BeginRange);
}

void LockResolver::Retry(const absl::Status& why) {
  constexpr std::chrono::milliseconds kFirstPause{50}, kLongestPause{3'000};
  if (++failures_ == kMaxFailures) return std::exchange(done_, nullptr)(why);
  After(std::min(kFirstPause * (1 << failures_), kLongestPause), &LockResolver::Scan);
}

void LockResolver::After(Duration pause, void (LockResolver::*step)()) {
  caller_.executor->PostAfter(pause, [self = shared_from_this(), step] {
    if (self->done_ != nullptr) ((*self).*step)();
  });
}

}  // namespace tikv::pd
