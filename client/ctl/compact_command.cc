#include "client/ctl/compact_command.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/admin/typed_key.h"
#include "client/ctl/data_format.h"
#include "client/driver/raw_codec.h"
#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/debugpb.pb.h"
#include "protocol/keyspace.h"

namespace tikv::client {
namespace {

absl::StatusOr<std::string> BoundOf(const CompactCommand& command, const std::string& typed,
                                    bool is_end) {
  ASSIGN_OR_RETURN(const std::string key, ParseTypedKey(typed, command.hex));
  const RawCodec codec(command.api, command.keyspace.value_or(0));
  std::string wire = is_end ? codec.RangeEnd(key) : codec.Key(key);
  if (!command.txn) return codec.ToPd(wire);
  if (command.api == ApiVersion::kV2) wire[0] = protocol::kTxnKeyMode;
  return wire.empty() ? wire : EncodeMemcomparable(wire);
}

absl::StatusOr<uint64_t> EstimateOnStore(rpc::Channel& store, const std::string& start,
                                         const std::string& end) {
  debugpb::GetRangePropertiesRequest request;
  request.set_start_key(start);
  request.set_end_key(end);
  ASSIGN_OR_RETURN(const auto reply, rpc::CallUnaryAndWait<debugpb::GetRangePropertiesResponse>(
                                         store, "/debugpb.Debug/GetRangeProperties", request, {}));
  uint64_t bytes = 0;
  for (const auto& property : reply.properties()) {
    if (!property.key().ends_with(".approximate_size")) continue;
    bytes += std::strtoull(property.value().c_str(), nullptr, 10);
  }
  return bytes;
}

// The debug service takes the keys of the engine, where data has the prefix 'z'.
absl::Status CompactOnStore(rpc::Channel& store, const std::string& start, const std::string& end) {
  debugpb::CompactRequest request;
  request.set_db(debugpb::KV);
  request.set_from_key("z" + start);
  request.set_to_key(end.empty() ? "{" : "z" + end);
  request.set_bottommost_level_compaction(debugpb::Force);
  for (const char* cf : {"lock", "write", "default"}) {
    request.set_cf(cf);
    // No deadline: it takes what it takes, and keepalive finds a store that has died.
    const auto reply = rpc::CallUnaryAndWait<debugpb::CompactResponse>(
        store, "/debugpb.Debug/Compact", request, {});
    RETURN_IF_ERROR(reply.status());
  }
  return absl::OkStatus();
}

absl::Status RewriteBlobFiles(rpc::Channel& store) {
  debugpb::CompactRequest request;
  request.set_db(debugpb::KV);
  request.set_cf("blobs");
  const absl::Status status =
      rpc::CallUnaryAndWait<debugpb::CompactResponse>(store, "/debugpb.Debug/Compact", request, {})
          .status();
  return absl::IsInvalidArgument(status) ? absl::OkStatus() : status;  // Before release 0.3.0.
}

absl::Status CompactInSteps(rpc::Channel& channel, const std::vector<std::string>& borders,
                            absl::FunctionRef<void(std::string_view)> progress,
                            CompactedStore* store) {
  ASSIGN_OR_RETURN(store->bytes_before, EstimateOnStore(channel, borders.front(), borders.back()));
  const size_t steps = borders.size() - 1;
  for (size_t step = 0;; ++step) {
    progress(fmt::format("store {} ({}): {}% of {}", store->id, store->address, 100 * step / steps,
                         HumanBytes(store->bytes_before)));
    if (step == steps) break;
    RETURN_IF_ERROR(CompactOnStore(channel, borders[step], borders[step + 1]));
  }
  if (borders.front().empty() && borders.back().empty()) {
    progress(fmt::format("store {} ({}): blob files", store->id, store->address));
    RETURN_IF_ERROR(RewriteBlobFiles(channel));
  }
  ASSIGN_OR_RETURN(store->bytes_after, EstimateOnStore(channel, borders.front(), borders.back()));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::pair<std::string, std::string>> RegionKeysOf(const CompactCommand& command) {
  if (command.from.empty() && command.to.empty() && !command.txn && !command.keyspace) {
    return std::pair<std::string, std::string>();  // All keyspaces too.
  }
  ASSIGN_OR_RETURN(std::string start, BoundOf(command, command.from, /*is_end=*/false));
  ASSIGN_OR_RETURN(std::string end, BoundOf(command, command.to, /*is_end=*/true));
  if (!end.empty() && start >= end) {
    return InvalidArgument("--from \"{}\" must sort before --to \"{}\"", Printable(command.from),
                           Printable(command.to));
  }
  return std::pair(std::move(start), std::move(end));
}

std::vector<std::string> StepBorders(const std::string& start, const std::string& end,
                                     const std::vector<RegionSize>& regions) {
  // Files that reach across a border are rewritten twice, so steps are not made small.
  constexpr uint64_t kMaxSteps = 100, kMinStepMib = 64;
  uint64_t total = 0;
  for (const RegionSize& region : regions) total += region.mib;
  const uint64_t step_mib = std::max(kMinStepMib, total / kMaxSteps + 1);
  std::vector<std::string> borders = {start};
  uint64_t mib = 0;
  for (const RegionSize& region : regions) {
    const bool inside = region.start > borders.back() && (end.empty() || region.start < end);
    if (mib >= step_mib && inside) {
      borders.push_back(region.start);
      mib = 0;
    }
    mib += region.mib;
  }
  borders.push_back(end);
  return borders;
}

absl::StatusOr<std::vector<CompactedStore>> RunCompact(
    http::Client* http, const std::vector<std::string>& pd_urls, rpc::ChannelPool* channels,
    const CompactCommand& command, absl::FunctionRef<void(std::string_view)> progress) {
  ASSIGN_OR_RETURN(const auto range, RegionKeysOf(command));
  ASSIGN_OR_RETURN(const ClusterStatus cluster, FetchClusterStatus(http, pd_urls));
  RETURN_IF_ERROR(cluster.stores_listed);
  std::vector<CompactedStore> stores;
  for (const StoreStatus& store : cluster.stores) {
    if (store.state == "Tombstone" || (command.store != 0 && store.id != command.store)) continue;
    stores.push_back({.id = store.id, .address = store.address});
  }
  if (stores.empty() && command.store == 0) return NotFound("the cluster has no stores");
  if (stores.empty()) {
    return NotFound("there is no store {}; `tikv-ctl cluster` lists them", command.store);
  }
  ASSIGN_OR_RETURN(const std::vector<RegionSize> regions,
                   FetchRegionSizes(http, pd_urls, range.first, range.second));
  const std::vector<std::string> borders = StepBorders(range.first, range.second, regions);
  for (CompactedStore& store : stores) {
    store.status = CompactInSteps(*channels->Get(store.address), borders, progress, &store);
  }
  return stores;
}

std::string FormatCompacted(const std::vector<CompactedStore>& stores, bool json) {
  nlohmann::json list = nlohmann::json::array();
  std::vector<std::vector<std::string>> rows = {{"STORE", "ADDRESS", "BEFORE", "AFTER"}};
  for (const CompactedStore& store : stores) {
    list.push_back({{"id", store.id}, {"address", store.address}});
    rows.push_back({std::to_string(store.id), store.address});
    if (store.status.ok()) {
      list.back().update(
          {{"bytes_before", store.bytes_before}, {"bytes_after", store.bytes_after}});
      rows.back().insert(rows.back().end(),
                         {HumanBytes(store.bytes_before), HumanBytes(store.bytes_after)});
    } else {
      list.back()["error"] = Printable(Message(store.status));
      rows.back().insert(rows.back().end(), {"-", "failed: " + Printable(Message(store.status))});
    }
  }
  return json ? nlohmann::json{{"stores", list}}.dump(2) + "\n" : Align(rows);
}

}  // namespace tikv::client
