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
    for (const protocol::Grant& grant : table.grants()) rights_.try_emplace(grant.name(), grant);
  }

  protocol::AccessTable::Mode mode() const { return mode_; }
  // Null if the name has no grant.
  const protocol::Rights* Find(std::string_view name) const {
    const auto found = rights_.find(absl::string_view(name.data(), name.size()));
    return found == rights_.end() ? nullptr : &found->second;
  }

 private:
  const protocol::AccessTable::Mode mode_;
  absl::flat_hash_map<std::string, protocol::Rights> rights_;
};

// Valid for as long as the call or HTTP request that it was made from.
struct Caller {
  std::string_view name;
  std::string_view address;
  // A member, an administrator, or anybody while access control is off.  Nothing is checked then.
  bool unrestricted = true;
  const protocol::Rights* rights = nullptr;  // Null if unrestricted, or without a grant.
  std::shared_ptr<const Policy> policy;      // Owns `rights`.  Null while access control is off.

  // False if refusals are only logged.
  bool enforced() const { return !unrestricted && policy->mode() != protocol::AccessTable::LOG; }
};

}  // namespace tikv::access
