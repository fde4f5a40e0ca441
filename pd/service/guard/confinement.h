// What a caller who is no administrator may touch in PD.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "pd/service/guard/needs.h"
#include "protocol/grants.h"

namespace tikv::pd::guard {

// What the decision must know of the cluster.  nullopt: there is no such lease or region.
struct Facts {
  using Bounds = std::pair<std::string, std::string>;

  std::function<std::optional<std::string>(int64_t lease)> lease_owner;
  std::function<std::optional<Bounds>(uint64_t region)> region_bounds;
  // Whether the keyspace is enabled and has keyspace-level GC.
  std::function<bool(uint32_t keyspace)> has_own_gc;
};

// The granted etcd prefixes, and /keyspaces/tidb/ID/ of each granted keyspace.
std::vector<std::string> EtcdPrefixesOf(const protocol::Grant& grant);

// Why the request must be refused, without any of its keys; "" if it is allowed.  `rights` is null
// for a name without a grant.  Pure.
std::string_view Objection(const protocol::Rights* rights, const Needs& needs, const Facts& facts);

}  // namespace tikv::pd::guard
