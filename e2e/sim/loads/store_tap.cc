#include "e2e/sim/loads/store_tap.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace tikv::sim {
namespace {

using TapRequest = client::StoreTransport::BatchRequest;
using TapResponse = client::StoreTransport::BatchResponse;

// Far more than a transaction can send before its timeout if it backs off between attempts.
constexpr uint32_t kMaxRequests = 5'000;

// The transaction that a write request is for; 0 for other requests.
uint64_t WriterOf(const TapRequest& request) {
  if (request.has_pessimisticlock()) return request.pessimisticlock().start_version();
  if (request.has_pessimisticrollback()) return request.pessimisticrollback().start_version();
  if (request.has_prewrite()) return request.prewrite().start_version();
  if (request.has_flush()) return request.flush().start_ts();
  if (request.has_commit()) return request.commit().start_version();
  if (request.has_batchrollback()) return request.batchrollback().start_version();
  return 0;
}

bool MayCommit(const TapRequest& request) {
  const kvrpcpb::PrewriteRequest& prewrite = request.prewrite();
  return prewrite.use_async_commit() || prewrite.try_one_pc() ||
         (request.has_commit() && request.commit().commit_role() != kvrpcpb::Secondary);
}

void TurnRegionErrorIntoFailure(TapResponse* response) {
  constexpr char kWhy[] = "the client has run out of retries";
  if (response->prewrite().has_region_error()) {
    response->mutable_prewrite()->Clear();
    response->mutable_prewrite()->add_errors()->set_abort(kWhy);
  } else if (response->commit().has_region_error()) {
    response->mutable_commit()->Clear();
    response->mutable_commit()->mutable_error()->set_abort(kWhy);
  }
}

// Empty for requests other than reads.
const kvrpcpb::Context& ReadContextOf(const TapRequest& request) {
  if (request.has_get()) return request.get().context();
  return request.has_scan() ? request.scan().context() : request.batchget().context();
}

// Null for a reply that is not counted.
template <class Response>
const char* ReplicaReadCounter(const Response& response, bool stale) {
  if (response.region_error().has_data_is_not_ready()) return "stale reads not ready";
  if (response.has_region_error()) return nullptr;
  if (response.error().has_locked()) return "locks met on followers";
  if (response.has_error()) return nullptr;
  if constexpr (requires { response.pairs(); }) {
    for (const kvrpcpb::KvPair& pair : response.pairs()) {
      if (pair.error().has_locked()) return "locks met on followers";
    }
  }
  return stale ? "stale reads" : "follower reads";
}

}  // namespace

void StoreTap::Follow(uint64_t start_ts, Mishap mishap, std::function<void()> on_death) {
  txns_[start_ts] = {mishap, std::move(on_death)};
}

bool StoreTap::IsAmbiguous(uint64_t start_ts) const {
  const Followed& txn = txns_.at(start_ts);
  return txn.lost_answer || txn.under_way > 0;
}

uint64_t StoreTap::LockedAt(uint64_t start_ts, const std::string& key) const {
  return txns_.at(start_ts).locked_at.at(key);
}

void StoreTap::Batched(const std::string& address, BatchRequest request,
                       std::chrono::milliseconds timeout, Reply done) {
  Duration delay(0);
  if (const auto it = txns_.find(WriterOf(request)); it != txns_.end()) {
    Followed& txn = it->second;
    if (MayCommit(request)) done = WatchDecision(&txn, std::move(done));
    if (request.has_pessimisticlock())
      done = WatchLock(&txn, request.pessimisticlock(), std::move(done));
    if (txn.requests++ == txn.mishap.request) {
      if (txn.mishap.kind == Mishap::kStalls) delay = UpTo(max_stall_);
      if (txn.mishap.kind == Mishap::kDies) Kill(&txn);
    }
    CHECK_LT(txn.requests, kMaxRequests)
        << "transaction " << it->first << " retries in a busy loop";
    if (txn.dying) return FailSoon(std::move(done));
  }
  if (request.has_pessimisticlock() && on_overdue_)
    done = WatchWait(WriterOf(request), std::move(done));
  if (const kvrpcpb::Context& read = ReadContextOf(request);
      count_ && (read.replica_read() || read.stale_read())) {
    done = WatchReplicaRead(read, std::move(done));
  }
  if (random_.Fraction() < faults_.rate) {
    const uint64_t fault = random_.Uniform(3);
    if (fault != 0) delay += UpTo(faults_.delay);
    if (fault != 1) FailSoon(std::exchange(done, [](const absl::StatusOr<BatchResponse>&) {}));
  }
  Send(address, std::move(request), timeout, delay, std::move(done));
}

// Once the driver knows, it sends nothing more for the transaction.  What names it after that comes
// from other transactions, which remove its locks.
void StoreTap::Kill(Followed* txn) {
  txn->dying = true;
  strand_->Post([txn] {
    txn->on_death();
    txn->dying = false;
  });
}

StoreTap::Reply StoreTap::WatchDecision(Followed* txn, Reply done) {
  ++txn->under_way;
  return [txn, done = std::move(done)](absl::StatusOr<BatchResponse> reply) mutable {
    --txn->under_way;
    // A reply without a command is how a store says that it does not know the outcome.
    txn->lost_answer |= !reply.ok() || reply->cmd_case() == BatchResponse::CMD_NOT_SET;
    if (txn->mishap.gives_up && !txn->lost_answer) TurnRegionErrorIntoFailure(&*reply);
    // TiKV sends this for writes that may still be applied, so the driver may doubt it.
    txn->lost_answer |= reply.ok() && (reply->prewrite().region_error().has_stale_command() ||
                                       reply->commit().region_error().has_stale_command());
    std::move(done)(std::move(reply));
  };
}

StoreTap::Reply StoreTap::WatchLock(Followed* txn, const kvrpcpb::PessimisticLockRequest& request,
                                    Reply done) {
  return [txn, request, done = std::move(done)](absl::StatusOr<BatchResponse> reply) mutable {
    if (reply.ok() && reply->has_pessimisticlock()) {
      const kvrpcpb::PessimisticLockResponse& response = reply->pessimisticlock();
      uint64_t ts = request.for_update_ts();
      for (const auto& result : response.results())
        ts = std::max(ts, result.locked_with_conflict_ts());
      for (const kvrpcpb::Mutation& mutation : request.mutations()) {
        if (!response.has_region_error() && response.errors().empty())
          txn->locked_at[mutation.key()] = ts;
      }
    }
    std::move(done)(std::move(reply));
  };
}

StoreTap::Reply StoreTap::WatchWait(uint64_t start_ts, Reply done) {
  const TimerId timer =
      strand_->PostAfter(lock_wait_bound_, [this, start_ts] { on_overdue_(start_ts); });
  return [this, timer, done = std::move(done)](absl::StatusOr<BatchResponse> reply) mutable {
    strand_->Cancel(timer);
    std::move(done)(std::move(reply));
  };
}

StoreTap::Reply StoreTap::WatchReplicaRead(const kvrpcpb::Context& context, Reply done) {
  if (leads_(context.region_id(), context.peer().id())) return done;
  return [this, context, done = std::move(done)](absl::StatusOr<BatchResponse> reply) mutable {
    if (reply.ok() && !leads_(context.region_id(), context.peer().id())) {
      const bool stale = context.stale_read();
      const char* counter = reply->has_get()    ? ReplicaReadCounter(reply->get(), stale)
                            : reply->has_scan() ? ReplicaReadCounter(reply->scan(), stale)
                                                : ReplicaReadCounter(reply->batchget(), stale);
      if (counter != nullptr) count_(counter);
    }
    std::move(done)(std::move(reply));
  };
}

void StoreTap::Send(const std::string& address, BatchRequest request,
                    std::chrono::milliseconds timeout, Duration delay, Reply done) {
  if (delay > Duration(0)) {
    strand_->PostAfter(delay, [this, address, request = std::move(request), timeout,
                               done = std::move(done)]() mutable {
      Send(address, std::move(request), timeout, Duration(0), std::move(done));
    });
    return;
  }
  if (trace_) {
    trace_(fmt::format("#{} to {}: {}", ++traced_, address, request.ShortDebugString()));
    done = [this, number = traced_,
            done = std::move(done)](absl::StatusOr<BatchResponse> reply) mutable {
      trace_(fmt::format("#{} reply: {}", number,
                         reply.ok() ? reply->ShortDebugString() : reply.status().ToString()));
      std::move(done)(std::move(reply));
    };
  }
  stores_->Batched(address, std::move(request), timeout, std::move(done));
}

void StoreTap::FailSoon(Reply done) {
  strand_->Post([done = std::move(done)]() mutable {
    std::move(done)(absl::UnavailableError("the connection broke"));
  });
}

Duration StoreTap::UpTo(Duration most) {
  return Duration(static_cast<int64_t>(random_.Uniform(static_cast<uint64_t>(most.count()) + 1)));
}

}  // namespace tikv::sim
