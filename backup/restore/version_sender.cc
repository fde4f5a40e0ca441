#include "backup/restore/version_sender.h"

#include <algorithm>

#include "lib/base/memcomparable.h"
#include "proto/extensions.pb.h"

namespace tikv::client {

// The rows of one region.
struct VersionSender::Share {
  std::span<const LogRow> rows;
  std::string start = {};
  Route route = {};  // Without a store if it is unknown.
  bool written = false;
};

// One call.
struct VersionSender::Batch {
  const metapb::Store* store = nullptr;
  std::vector<Share*> shares = {};
  size_t bytes = 0;
};

std::vector<LogRow> VersionSender::Send(std::span<const LogRow> rows, uint64_t fence,
                                        const std::vector<metapb::Store>& stores) {
  constexpr size_t kMaxShareBytes = 256 << 10, kBatchBytes = 512 << 10, kRowOverhead = 64;
  std::vector<Share> shares = Divide(rows);
  std::vector<Batch> batches;
  std::map<uint64_t, Batch> open;  // By store.
  for (const metapb::Store& store : stores) open[store.id()].store = &store;
  for (Share& share : shares) {
    size_t bytes = 0;
    for (const LogRow& row : share.rows)
      bytes += row.key.size() + row.value.value_or("").size() + kRowOverhead;
    if (bytes > kMaxShareBytes || !open.contains(share.route.store)) continue;
    Batch& batch = open.at(share.route.store);
    batch.shares.push_back(&share);
    batch.bytes += bytes;
    if (batch.bytes >= kBatchBytes) batches.push_back(std::exchange(batch, {batch.store}));
  }
  for (auto& [id, batch] : open) {
    if (!batch.shares.empty()) batches.push_back(std::move(batch));
  }
  cluster_.threads()
      .ParallelFor(batches.size(), std::min<size_t>(4 * stores.size(), 32),
                   [&](size_t i) {
                     Write(batches[i], fence);
                     return absl::OkStatus();
                   })
      .IgnoreError();

  std::vector<LogRow> left;
  for (const Share& share : shares) {
    if (share.written) continue;
    left.insert(left.end(), share.rows.begin(), share.rows.end());
    routes_.erase(share.start);
  }
  return left;
}

VersionSender::Routes::const_iterator VersionSender::Find(const std::string& key) const {
  auto route = routes_.upper_bound(key);
  return route != routes_.begin() && RangeSet::Before(key, (--route)->second.end) ? route
                                                                                  : routes_.end();
}

VersionSender::Routes::const_iterator VersionSender::Locate(const std::string& key) {
  if (const auto known = Find(key); known != routes_.end()) return known;
  pdpb::ScanRegionsRequest request;
  request.set_start_key(key);
  request.set_limit(256);
  if (const auto next = routes_.upper_bound(key); next != routes_.end())
    request.set_end_key(next->first);
  const auto page = cluster_.CallPd<pdpb::ScanRegionsResponse>("ScanRegions", request)
                        .value_or(pdpb::ScanRegionsResponse());
  for (const pdpb::Region& found : page.regions()) {  // A standby's regions never merge.
    const metapb::Region& region = found.region();
    routes_[region.start_key()] = {region.end_key(),
                                   region.id(),
                                   region.region_epoch().conf_ver(),
                                   region.region_epoch().version(),
                                   found.leader().id(),
                                   found.leader().store_id()};
  }
  return Find(key);
}

std::vector<VersionSender::Share> VersionSender::Divide(std::span<const LogRow> rows) {
  std::vector<Share> shares;
  for (; !rows.empty(); rows = rows.subspan(shares.back().rows.size())) {
    Share& share = shares.emplace_back(Share{rows});
    const auto route = Locate(EncodeMemcomparable(rows.front().key));
    if (route == routes_.end()) break;
    const auto end = std::find_if(rows.begin() + 1, rows.end(), [&](const LogRow& row) {
      return !RangeSet::Before(EncodeMemcomparable(row.key), route->second.end);
    });
    share = {{rows.begin(), end}, route->first, route->second};
  }
  return shares;
}

void VersionSender::Write(const Batch& batch, uint64_t fence) {
  replicapb::WriteVersionsRequest request;
  request.set_cluster_id(cluster_.id());
  request.set_store_id(batch.store->id());
  request.set_fence(fence);
  for (const Share* share : batch.shares) {
    auto& region = *request.add_regions();
    region.set_id(share->route.region);
    region.set_conf_ver(share->route.conf_ver);
    region.set_version(share->route.version);
    region.set_peer_id(share->route.peer);
    for (const LogRow& row : share->rows) {
      auto& version = *region.add_versions();
      version.mutable_key()->assign(row.key);
      version.mutable_value()->assign(row.value.value_or(""));
      version.set_deleted(!row.value);
      version.set_start_ts(row.start_ts);
      version.set_commit_ts(row.commit_ts);
    }
  }
  const auto response = cluster_.CallStore<replicapb::WriteVersionsResponse>(
      batch.store->address(), "/replicapb.Replicas/WriteVersions", request,
      {.timeout = std::chrono::minutes(1)});
  if (!response.ok()) return;
  for (Share* share : batch.shares) share->written = true;
  for (const uint32_t index : response->failed()) {
    if (index < batch.shares.size()) batch.shares[index]->written = false;
  }
}

}  // namespace tikv::client
