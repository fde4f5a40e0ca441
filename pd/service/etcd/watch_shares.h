// WatchShares: how many watches each tenant has on this member, over all its streams.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "lib/access/policy.h"
#include "lib/base/mutex.h"
#include "pd/meta/bound.h"

namespace tikv::pd::etcd {

// Thread-safe.
class WatchShares {
 public:
  explicit WatchShares(size_t per_tenant) : per_tenant_(per_tenant) {}

  // Without a bound unless the caller is restricted.  Keep it for as long as it counts anything.
  std::shared_ptr<meta::Bound> Of(const access::Caller& caller) {
    if (!caller.enforced()) return std::make_shared<meta::Bound>(SIZE_MAX);
    const MutexLock lock(&mutex_);
    std::erase_if(shares_, [](const auto& entry) { return entry.second.use_count() == 1; });
    std::shared_ptr<meta::Bound>& share = shares_[std::string(caller.name)];
    if (share == nullptr) share = std::make_shared<meta::Bound>(per_tenant_);
    return share;
  }

 private:
  const size_t per_tenant_;
  Mutex mutex_;
  std::map<std::string, std::shared_ptr<meta::Bound>> shares_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::pd::etcd
