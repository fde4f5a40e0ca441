// Sits between the transactional driver and the stores, to watch and disturb single requests.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "client/driver/ports.h"
#include "e2e/sim/loads/txn_script.h"
#include "lib/env/executor.h"
#include "lib/env/random.h"

namespace tikv::sim {

// See Fault::kLateRequests.
struct RequestFaults {
  double rate = 0;
  Duration delay{0};
};

// Runs on the driver's strand, on which `stores` must answer too.
class StoreTap final : public client::StoreTransport {
 public:
  using Trace = std::function<void(std::string_view line)>;
  using Leads = std::function<bool(uint64_t region, uint64_t peer)>;

  // A client that stalls does so for up to `max_stall`.  `trace` is told of each request that goes
  // out and of its reply; it may be empty.
  StoreTap(client::StoreTransport* stores, Executor* strand, Duration max_stall, Random random,
           Trace trace)
      : stores_(stores),
        strand_(strand),
        max_stall_(max_stall),
        random_(random),
        trace_(std::move(trace)) {}

  void SetFaults(RequestFaults faults) { faults_ = faults; }
  // Calls `on_overdue` with the start_ts of each lock request that has no reply after `bound`.
  void BoundLockWaits(Duration bound, std::function<void(uint64_t)> on_overdue) {
    lock_wait_bound_ = bound;
    on_overdue_ = std::move(on_overdue);
  }
  // Counts the follower and stale reads that a replica other than the leader answers.
  void CountReplicaReads(Leads leads, std::function<void(const char*)> count) {
    leads_ = std::move(leads);
    count_ = std::move(count);
  }
  // Makes the mishap happen to the transaction.  If its client dies, `on_death` is posted and must
  // abandon it; its writes are dropped until then.
  void Follow(uint64_t start_ts, Mishap mishap, std::function<void()> on_death);
  // Whether a request that may commit the transaction has had no definite answer.
  bool IsAmbiguous(uint64_t start_ts) const;
  // The for_update_ts with which the driver was last granted its pessimistic lock on the key.
  uint64_t LockedAt(uint64_t start_ts, const std::string& key) const;

  void Batched(const std::string& address, BatchRequest request, std::chrono::milliseconds timeout,
               Callback<absl::StatusOr<BatchResponse>> done) override;
  void Unary(const std::string& address, std::string_view path, std::string request,
             std::chrono::milliseconds timeout,
             Callback<absl::StatusOr<std::string>> done) override {
    stores_->Unary(address, path, std::move(request), timeout, std::move(done));
  }

 private:
  using Reply = Callback<absl::StatusOr<BatchResponse>>;
  struct Followed {
    Mishap mishap;
    std::function<void()> on_death;
    uint32_t requests = 0;
    uint32_t under_way = 0;  // Of those that may commit it.
    bool lost_answer = false;
    bool dying = false;
    std::map<std::string, uint64_t> locked_at;
  };

  void Kill(Followed* txn);
  static Reply WatchDecision(Followed* txn, Reply done);
  static Reply WatchLock(Followed* txn, const kvrpcpb::PessimisticLockRequest& request, Reply done);
  void Send(const std::string& address, BatchRequest request, std::chrono::milliseconds timeout,
            Duration delay, Reply done);
  Reply WatchWait(uint64_t start_ts, Reply done);
  Reply WatchReplicaRead(const kvrpcpb::Context& context, Reply done);
  void FailSoon(Reply done);
  Duration UpTo(Duration most);

  client::StoreTransport* const stores_;
  Executor* const strand_;
  const Duration max_stall_;
  Random random_;
  const Trace trace_;
  uint64_t traced_ = 0;
  RequestFaults faults_;
  Duration lock_wait_bound_{0};
  std::function<void(uint64_t)> on_overdue_;
  Leads leads_;
  std::function<void(const char*)> count_;
  std::map<uint64_t, Followed> txns_;  // By start_ts.
};

}  // namespace tikv::sim
