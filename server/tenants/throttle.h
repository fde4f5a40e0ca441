// Throttle: counts what one tenant does on this store, and holds it to its share of the rate.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "lib/base/mutex.h"
#include "lib/env/executor.h"
#include "lib/env/token_bucket.h"
#include "proto/extensions.pb.h"

namespace tikv::server {

// Request units, with the prices of TiDB's resource groups for one replica.  Only time costs more:
// at TiDB's 3 ms a unit, the rate of a few hundred puts would buy whole cores for scans.
inline double ReadUnits(size_t bytes, Duration cpu) {
  return 0.475 + static_cast<double>(bytes) / 65'536 + static_cast<double>(cpu.count()) / 2e5;
}
inline double WriteUnits(size_t bytes) { return 1.7 + static_cast<double>(bytes) / 1024; }

// What one request costs.
struct Charge {
  uint8_t kind = 0;    // Requests of one kind are expected to cost about the same.
  double known = 0;    // Before it runs.
  double prepaid = 0;  // Set by the throttle.
};

// A token bucket with a queue.  A request starts when the tenant has no debt, pays what it is
// expected to cost, and settles the rest when it ends.  All connections share the bucket.  Debt
// beyond kMaxDebt is forgiven, so that one large request cannot shut its tenant out for long.
// Thread-safe.
class Throttle : public std::enable_shared_from_this<Throttle> {
 public:
  static constexpr size_t kKinds = 48;
  static constexpr double kBurstSeconds = 0.25;
  static constexpr Duration kMaxWait = std::chrono::seconds(1);  // Some clients time out after two.
  static constexpr Duration kMaxDebt = std::chrono::seconds(10);
  // Also without a rate, so that PD's count of the tenant's regions can keep up.
  static constexpr double kSplitKeysPerSecond = 256;
  // Of waiting requests, each counted with 1 KiB more.  A larger one may wait alone.
  static constexpr size_t kMaxTenantBytes = size_t{4} << 20;
  static constexpr size_t kMaxStoreBytes = size_t{64} << 20;

  // What the throttles of a store share.  It outlives the strand's tasks.
  struct Shared {
    Clock* clock = nullptr;
    Executor* strand = nullptr;
    std::atomic<size_t> waiting_bytes{0};
  };

  Throttle(Shared* shared, std::string tenant) : shared_(*shared), tenant_(std::move(tenant)) {}

  const std::string& tenant() const { return tenant_; }

  // Units a second; 0: no limit.
  void SetRate(double rate);

  // False: the request has to Wait.
  bool TryStart(Charge* charge, MonotonicTime now) { return !limited_ || TryPay(charge, now); }
  // `done` runs on the strand, with true when the request may start and with false after kMaxWait.
  // It runs at once with false if the queue is full.  `charge` must live until then.
  void Wait(Charge* charge, size_t request_bytes, Callback<bool> done);
  // Also for requests that started without asking.
  void Finish(const Charge& charge, double units);
  void RefuseWaiting();
  // False: it is too soon after the tenant's earlier splits.
  bool TrySplit(size_t keys);

  void CountRefusalForRights();
  void CountRefusalForQuota();
  void CountDeletions(uint64_t keys);
  // Since the last call, and without the name; nullopt if the tenant was idle and has no debt.
  std::optional<replicapb::TenantActivity> TakeActivity();

 private:
  struct Waiter {
    Charge* charge;
    size_t bytes;
    MonotonicTime deadline;
    Callback<bool> done;
  };

  bool TryPay(Charge* charge, MonotonicTime now);
  bool Pay(Charge* charge) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Spend(double units) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Callback<bool> PopWaiter() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Arm() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnTimer();

  Shared& shared_;
  const std::string tenant_;
  std::atomic<bool> limited_{false};  // Written under the mutex.
  Mutex mutex_;
  TokenBucket<MonotonicTime> bucket_ ABSL_GUARDED_BY(mutex_){0, 0};
  TokenBucket<MonotonicTime> splits_ ABSL_GUARDED_BY(mutex_){kSplitKeysPerSecond,
                                                             kSplitKeysPerSecond};
  MonotonicTime now_ ABSL_GUARDED_BY(mutex_);  // The latest that any thread has seen.
  // By kind, a moving average of what requests cost beyond Charge::known.
  std::array<double, kKinds> expected_ ABSL_GUARDED_BY(mutex_) = {};
  std::deque<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);
  size_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool armed_ ABSL_GUARDED_BY(mutex_) = false;  // Always while there are waiters.
  replicapb::TenantActivity activity_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
