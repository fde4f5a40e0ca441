// Needs: what a request to PD touches, whichever service it belongs to.
#pragma once

#include <google/protobuf/message.h>

#include <cstdint>
#include <string_view>
#include <vector>

#include "pd/meta/kv.h"

namespace tikv::pd::guard {

// Covers every branch of a transaction, whether or not it runs.
struct Needs {
  std::vector<meta::KeySelector> reads;
  std::vector<meta::KeySelector> writes;
  std::vector<int64_t> leases;  // That it uses, inspects or ends; 0 is none.
  // By keyspace, which may be kNullKeyspace:
  std::vector<uint32_t> safe_points;  // That it moves or holds.
  std::vector<uint32_t> groups;       // Resource groups, which it reads, draws on or changes.
  std::vector<uint64_t> regions;
  uint64_t new_safe_point = 0;
  int range_change_reads = 0;  // Not among `reads`.

  bool grant = false;       // Any grant.
  bool only_shows = false;  // It only shows its groups or regions.
  bool changes_groups = false;
  bool changes_alarms = false;
  bool awaits_regions = false;  // It may still act on regions that PD learns of later.
  bool new_lease = false;
  bool grows = false;           // It adds to the metadata store.
  std::string_view admin_only;  // If not empty, why only administrators may send it.
};

// A method whose audience is kOwner.
struct OwnerMethod {
  std::string_view path;
  std::string_view gateway_route;  // May be empty.
  const google::protobuf::Message* prototype;
  // REQUIRES: the request has the prototype's type.
  Needs (*needs_of)(const google::protobuf::Message& request);
};

// By its gRPC path or its route; null if there is none.
const OwnerMethod* FindOwnerMethod(std::string_view action);

}  // namespace tikv::pd::guard
