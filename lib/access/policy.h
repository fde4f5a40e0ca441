// Policy: an access table, ready for lookups.  Caller: who has sent a request, under a policy.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <memory>
#include <string>
#include <string_view>

#include "protocol/grants.h"

namespace tikv::access {

// Immutable.
class Policy {
 public:
  explicit Policy(const protocol::AccessTable& table) : mode_(table.mode()) {
    for (const protocol::Grant& grant : table.grants()) {
      rights_.try_emplace(grant.name(), std::make_shared<const protocol::Rights>(grant));
    }
  }

  protocol::AccessTable::Mode mode() const { return mode_; }
  // Null if the name has no grant.
  std::shared_ptr<const protocol::Rights> Find(std::string_view name) const {
    const auto found = rights_.find(absl::string_view(name.data(), name.size()));
    return found == rights_.end() ? nullptr : found->second;
  }

 private:
  const protocol::AccessTable::Mode mode_;
  absl::flat_hash_map<std::string, std::shared_ptr<const protocol::Rights>> rights_;
};

// Valid for as long as the call or HTTP request that it was made from.
struct Caller {
  std::string_view name;
  std::string_view address;
  // A member, an administrator, or anybody while access control is off.  Nothing is checked then.
  bool unrestricted = true;
  bool log_only = false;
  std::shared_ptr<const protocol::Rights> rights;  // Null if unrestricted, or without a grant.

  // False if refusals are only logged.
  bool enforced() const { return !unrestricted && !log_only; }
  // The name whose limits apply; "" if none do.
  std::string tenant() const { return std::string(enforced() ? name : ""); }
};

}  // namespace tikv::access
