// The resource groups that clients are using: their token buckets, and what they have consumed.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "lib/metrics/metrics.h"
#include "pd/resource/token_bucket.h"
#include "proto/resource_manager.pb.h"

namespace tikv::pd {

// Grants what is asked for, and turns the client's limiter off.
resource_manager::TokenBucketResponse GrantWithoutLimit(
    const resource_manager::TokenBucketRequest& request);

// Holds nothing durable.  Every request comes with its group's present settings, and a group that
// nobody asks for is forgotten, so changes and deletions need no notice.  Thread-safe.
class ActiveGroups {
 public:
  static constexpr std::chrono::minutes kIdleTime{2};
  // Beyond this, the keyspace's least recently used group is forgotten early.
  static constexpr size_t kMaxPerKeyspace = 10'000;

  // Who asks.
  struct Caller {
    std::string keyspace_name;
    uint64_t client = 0;
    uint64_t period_ms = 0;  // The time for which it wants tokens; 0 for the usual one.
    uint64_t term = 0;       // Of this leader.  Buckets do not outlast it.
  };

  // `clock` must outlive this object.
  explicit ActiveGroups(Clock* clock) : clock_(clock) {}

  resource_manager::TokenBucketResponse Acquire(
      const Caller& caller, const resource_manager::ResourceGroup& group,
      const resource_manager::TokenBucketRequest& request);
  // Under the names that TiDB's resource control dashboard uses.
  void Collect(metrics::Samples* out);

 private:
  // One group in use.
  struct Entry {
    MonotonicTime used_at;
    uint64_t term = 0;
    std::optional<GroupTokenBucket> bucket;  // Absent without a limit.
    resource_manager::Consumption consumed;
  };

  Entry& Touch(const std::string& keyspace, const std::string& name, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ForgetIdle(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  Clock* const clock_;
  Mutex mu_;
  // By the names of the keyspace and the group.
  std::map<std::string, std::map<std::string, Entry>> keyspaces_ ABSL_GUARDED_BY(mu_);
  MonotonicTime next_sweep_ ABSL_GUARDED_BY(mu_);
};

}  // namespace tikv::pd
