// tikv-ctl compact: rewrites a key range on one store or on all, dropping what was deleted.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/ctl/cluster_status.h"
#include "client/raw_client.h"
#include "lib/http/client.h"
#include "lib/rpc/channel.h"

namespace tikv::client {

// What to compact; the defaults mean everything on every store.
struct CompactCommand {
  uint64_t store = 0;    // 0: all that are not removed.
  std::string from, to;  // The user's keys; "": no bound.
  bool hex = false;
  bool txn = false;  // The keys are those of transactions, which stores keep encoded.
  ApiVersion api = ApiVersion::kV1;
  std::optional<uint32_t> keyspace = std::nullopt;  // Only with kV2.
};

// What became of one store.  Sizes are estimates of the range's uncompressed data.
struct CompactedStore {
  uint64_t id = 0;
  std::string address;
  uint64_t bytes_before = 0, bytes_after = 0;
  absl::Status status;
};

// Compacts one store after another, each in steps, and tells `progress` a line of text for every
// step.  A store that fails does not stop the others.  Fails itself for a bad range, an unknown
// store, or when PD does not answer.
absl::StatusOr<std::vector<CompactedStore>> RunCompact(
    http::Client* http, const std::vector<std::string>& pd_urls, rpc::ChannelPool* channels,
    const CompactCommand& command, absl::FunctionRef<void(std::string_view)> progress);

std::string FormatCompacted(const std::vector<CompactedStore>& stores, bool json);

// The command's range in region keys: its start, then its end.
absl::StatusOr<std::pair<std::string, std::string>> RegionKeysOf(const CompactCommand& command);

// The borders of at most a hundred steps from `start` to `end`, both included.  `regions` are those
// that overlap the range, in order.
std::vector<std::string> StepBorders(const std::string& start, const std::string& end,
                                     const std::vector<RegionSize>& regions);

}  // namespace tikv::client
