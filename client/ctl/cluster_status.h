// What PD says of a cluster, for people: a table, or JSON.
#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/http/client.h"

namespace tikv::client {

// Data that is moving to or from a store.
struct StoreProgress {
  std::string action;  // PD's word: preparing, removing or repairing.
  double done = 0;     // 0..1
  std::optional<uint64_t> left_seconds;
};

// One store as PD's REST API shows it.
struct StoreStatus {
  uint64_t id = 0;
  std::string address;
  std::string state;  // Up, Disconnected, Down, Offline, Tombstone
  std::string version;
  uint64_t leaders = 0;
  uint64_t regions = 0;
  std::string used, capacity;  // "1.5GiB"
  std::optional<StoreProgress> progress = {};
};

// One PD member; without a name while it has never started.
struct MemberStatus {
  std::string name;
  std::string url;
  bool leader = false;
  bool healthy = false;
};

// The whole cluster at one moment.
struct ClusterStatus {
  uint64_t cluster_id = 0;
  std::vector<MemberStatus> members;
  std::vector<StoreStatus> stores;
  // "raw" and "txn", as far as PD has recorded them; it does so only under API V1.
  std::vector<std::string> key_kinds = {};
  std::vector<std::string> warnings = {};
  absl::Status stores_listed;  // A PD without a leader still names its members.
};

// Asks the first endpoint that answers ("http://127.0.0.1:2379").  Unavailable names them all.
// `timeout` is that of one question to one endpoint.
absl::StatusOr<ClusterStatus> FetchClusterStatus(
    http::Client* client, std::vector<std::string> endpoints,
    std::chrono::milliseconds timeout = std::chrono::milliseconds(3'000));

// A region's first key and PD's estimate of its size.
struct RegionSize {
  std::string start;
  uint64_t mib = 0;
};

// The regions that overlap [start, end), in order; "" as the end means no bound.
absl::StatusOr<std::vector<RegionSize>> FetchRegionSizes(http::Client* client,
                                                         std::vector<std::string> endpoints,
                                                         std::string start, const std::string& end);

// Columns: store, state, address, leaders, regions, size, capacity; then the members, the data that
// is moving, the kinds of keys and the warnings.
std::string FormatTable(const ClusterStatus& status);
std::string FormatJson(const ClusterStatus& status);

// A text table: columns padded to the widest cell, two blanks between.
std::string Align(const std::vector<std::vector<std::string>>& rows);

}  // namespace tikv::client
