// LeaseOwners: which certificate's name has asked for each lease.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/mutex.h"

namespace etcdserverpb {
class LeaseGrantRequest;
}

namespace tikv::pd::meta {

// In the log, the owner is a field that etcd's request does not have.  Setting it replaces any that
// a client has sent.  An owner other than "" needs kAccessControlFormat.
void SetLeaseOwner(etcdserverpb::LeaseGrantRequest* request, std::string_view owner);
std::string LeaseOwnerIn(const etcdserverpb::LeaseGrantRequest& request);

// An index of the lease records, which the state machine keeps.  Thread-safe.
class LeaseOwners {
 public:
  void Replace(std::map<int64_t, std::string> owners);
  void Add(int64_t lease, std::string owner);  // REQUIRES: the lease is new.
  void Remove(int64_t lease);

  // nullopt if there is no such lease, and "" if it has no owner.
  std::optional<std::string> Find(int64_t lease) const;
  size_t Count(std::string_view owner) const;

 private:
  mutable Mutex mutex_;
  std::map<int64_t, std::string> owners_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, size_t, std::less<>> counts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::pd::meta
