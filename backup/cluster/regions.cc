#include "backup/cluster/regions.h"

#include "backup/repository/manifest.h"
#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "proto/kvrpcpb_txn.pb.h"
#include "protocol/backup.h"
#include "protocol/keyspace.h"

namespace tikv::client {
namespace {

absl::Status VisitInParallel(ClusterLink* cluster, const KeyRange& range, RegionVisitor visit) {
  constexpr size_t kThreads = 32;
  ASSIGN_OR_RETURN(std::vector<std::string> bounds, RegionBoundaries(cluster, range));
  bounds.insert(bounds.begin(), range.start);
  bounds.push_back(range.end);
  return cluster->threads().ParallelFor(bounds.size() - 1, kThreads, [&](size_t i) {
    return VisitRegions(cluster, {bounds[i], bounds[i + 1]}, visit);
  });
}

template <class Response, class Request>
absl::StatusOr<Response> AskLeader(ClusterLink* cluster, const RegionLeader& leader,
                                   const std::string& method, Request request, uint64_t token = 0) {
  request.mutable_context()->MergeFrom(leader.Context());
  request.mutable_context()->set_cluster_id(cluster->id());
  if (cluster->api() == kvrpcpb::V2) request.mutable_context()->set_api_version(kvrpcpb::V2);
  auto response = cluster->CallStore<Response>(
      leader.address, "/tikvpb.Tikv/" + method, request,
      {.timeout = std::chrono::seconds(30), .metadata = FenceHeaders(token)});
  if (absl::IsPermissionDenied(response.status())) return response.status();
  if (!response.ok()) return absl::UnavailableError(response.status().message());
  if (response->has_region_error()) return StatusOf(response->region_error());
  return response;
}

template <class Response, class Request>
absl::Status CallLeader(ClusterLink* cluster, const RegionLeader& leader, const std::string& method,
                        Request request, uint64_t token = 0) {
  ASSIGN_OR_RETURN(const Response response,
                   AskLeader<Response>(cluster, leader, method, std::move(request), token));
  return response.error().empty() ? absl::OkStatus()
                                  : absl::FailedPreconditionError(response.error());
}

absl::StatusOr<std::vector<kvrpcpb::LockInfo>> FirstLocks(ClusterLink* cluster,
                                                          const RegionLeader& leader) {
  kvrpcpb::ScanLockRequest request;
  request.set_max_version(UINT64_MAX);
  request.set_limit(256);
  ASSIGN_OR_RETURN(const auto found,
                   AskLeader<kvrpcpb::ScanLockResponse>(cluster, leader, "KvScanLock", request));
  if (found.has_error()) return FailedPrecondition("cannot list locks: {}", found.error().abort());
  std::vector<kvrpcpb::LockInfo> locks;
  for (const kvrpcpb::LockInfo& lock : found.locks()) {
    kvrpcpb::KeyError met;
    *met.mutable_locked() = lock;
    AppendLocks(met, &locks);
  }
  return locks;
}

// OK if the region lies within the range.  Else it is split, and must be looked up again.
absl::Status SplitAtEnds(ClusterLink* cluster, const metapb::Region& region,
                         const KeyRange& range) {
  pdpb::SplitRegionsRequest request;
  request.set_retry_limit(3);
  if (region.start_key() < range.start) request.add_split_keys(range.start);
  if (RangeSet::EndsBefore(range.end, region.end_key())) request.add_split_keys(range.end);
  if (request.split_keys().empty()) return absl::OkStatus();
  RETURN_IF_ERROR(cluster->CallPd<pdpb::SplitRegionsResponse>("SplitRegions", request).status());
  return Unavailable("region {} is not split at the ends of the range", region.id());
}

// In ascending order, as PD knows them.
absl::Status ScanRegions(ClusterLink* cluster, const KeyRange& range,
                         absl::FunctionRef<void(const metapb::Region&)> visit) {
  pdpb::ScanRegionsRequest request;
  request.set_start_key(range.start);
  request.set_end_key(range.end);
  request.set_limit(1024);
  for (;;) {
    ASSIGN_OR_RETURN(const auto page,
                     cluster->CallPd<pdpb::ScanRegionsResponse>("ScanRegions", request));
    if (page.regions().empty()) return absl::OkStatus();
    for (const pdpb::Region& found : page.regions()) visit(found.region());
    const std::string& end = page.regions().rbegin()->region().end_key();
    if (end <= request.start_key() || !RangeSet::Before(end, range.end)) return absl::OkStatus();
    request.set_start_key(end);
  }
}

}  // namespace

absl::StatusOr<std::vector<std::string>> RegionBoundaries(ClusterLink* cluster,
                                                          const KeyRange& range) {
  std::vector<std::string> keys;
  RETURN_IF_ERROR(ScanRegions(cluster, range, [&](const metapb::Region& region) {
    for (const std::string& key : {region.start_key(), region.end_key()}) {
      if (key > (keys.empty() ? range.start : keys.back()) && RangeSet::Before(key, range.end))
        keys.push_back(key);
    }
  }));
  return keys;
}

absl::StatusOr<std::set<protocol::FenceKind>> FencesIn(ClusterLink* cluster,
                                                       const KeyRange& range) {
  std::set<protocol::FenceKind> kinds;
  RETURN_IF_ERROR(ScanRegions(cluster, range, [&](const metapb::Region& region) {
    kinds.insert(protocol::FenceOf(region));
  }));
  return kinds;
}

absl::Status VisitRegions(ClusterLink* cluster, KeyRange range, RegionVisitor visit) {
  KeyRange share;
  const auto visit_first = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const RegionLeader leader, cluster->Locate(range.start));
    share = range.Within({range.start, leader.region.end_key()});
    return Annotate(visit(leader, share),
                    fmt::format("store {} at {}", leader.peer.store_id(), leader.address));
  };
  do {
    // The patience counts from the first failure, because one visit may take longer than that.
    absl::Status status = visit_first();
    if (absl::IsUnavailable(status))
      status = RetryWhileUnavailable(&cluster->threads(), cluster->patience(), visit_first);
    RETURN_IF_ERROR(status);
  } while (range.Skip(share));
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> CommitTimestampOf(ClusterLink* cluster, const std::string& key,
                                           uint64_t ts) {
  kvrpcpb::GetRequest request;
  request.mutable_context()->set_isolation_level(kvrpcpb::RC);
  request.set_key(key);
  request.set_version(ts);
  request.set_need_commit_ts(true);
  kvrpcpb::GetResponse found;
  const auto get = [&](const RegionLeader& leader, const KeyRange&) -> absl::Status {
    ASSIGN_OR_RETURN(found, AskLeader<kvrpcpb::GetResponse>(cluster, leader, "KvGet", request));
    return absl::OkStatus();
  };
  const std::string stored = cluster->StoredRange(kTxnPart, {key, ""}).start;
  RETURN_IF_ERROR(VisitRegions(cluster, {stored, stored + '\0'}, get));
  if (found.has_error()) return FailedPrecondition("cannot read a key: {}", found.error().abort());
  return found.commit_ts();
}

rpc::Metadata FenceHeaders(uint64_t token) {
  if (token == 0) return {};
  return {{std::string(protocol::kRestoreFenceHeader), std::to_string(token)}};
}

absl::Status StatusOf(const errorpb::Error& error) {
  if (error.has_disk_full()) return ResourceExhausted("a disk is full: {}", error.message());
  if (error.has_flashbackinprogress() || error.has_flashbacknotprepared())
    return Aborted("another run or a flashback has taken the range over: {}", error.message());
  return absl::UnavailableError(error.message());
}

absl::Status SetFence(ClusterLink* cluster, const KeyRange& range, Fence fence,
                      absl::FunctionRef<absl::Status()> check) {
  kvrpcpb::PrepareFlashbackToVersionRequest request;
  request.set_start_ts(fence.token);
  protocol::DeclareFence(&request, fence.kind);
  ASSIGN_OR_RETURN(const uint32_t kinds, cluster->KeyKinds());
  KeyRange fenced = range;
  if (cluster->separates_kinds() && (kinds & protocol::kTxnKeys) != 0)
    fenced = {DecodableBefore(range.start), DecodableAfter(range.end)};
  return VisitInParallel(cluster, range, [&](const RegionLeader& leader, const KeyRange&) {
    RETURN_IF_ERROR(SplitAtEnds(cluster, leader.region, fenced));
    RETURN_IF_ERROR(check());
    return CallLeader<kvrpcpb::PrepareFlashbackToVersionResponse>(
        cluster, leader, "KvPrepareFlashbackToVersion", request);
  });
}

absl::Status LiftFence(ClusterLink* cluster, const KeyRange& range, Fence fence) {
  kvrpcpb::FlashbackToVersionRequest request;
  request.set_start_ts(fence.token);
  protocol::DeclareFence(&request, fence.kind);
  return VisitInParallel(cluster, range, [&](const RegionLeader& leader, const KeyRange&) {
    const absl::Status lifted = CallLeader<kvrpcpb::FlashbackToVersionResponse>(
        cluster, leader, "KvFlashbackToVersion", request);
    return absl::IsAborted(lifted) ? absl::OkStatus() : lifted;
  });
}

absl::Status ClearFenced(ClusterLink* cluster, const std::string& part, const KeyRange& range,
                         uint64_t token) {
  const auto clear = [&](const RegionLeader& leader, const KeyRange& share) -> absl::Status {
    ASSIGN_OR_RETURN(const KeyRange keys, cluster->UserRange(part, share));
    const auto over_keys = [&](auto request) {
      request.set_start_key(keys.start);
      request.set_end_key(keys.end);
      return request;
    };
    if (part == kRawPart) {
      return CallLeader<kvrpcpb::RawDeleteRangeResponse>(
          cluster, leader, "RawDeleteRange", over_keys(kvrpcpb::RawDeleteRangeRequest()), token);
    }
    return CallLeader<kvrpcpb::DeleteRangeResponse>(
        cluster, leader, "KvDeleteRange", over_keys(kvrpcpb::DeleteRangeRequest()), token);
  };
  return VisitInParallel(cluster, range, clear);
}

absl::Status ClearKeys(ClusterLink* cluster, const std::string& part, const RangeSet& ranges,
                       uint64_t token) {
  const RangeSet raw(KeyRange{protocol::KeyspacePrefix(protocol::kRawKeyMode, 0), "s"});
  RangeSet keys = ranges;
  if (cluster->api() == kvrpcpb::V2 && part == kRawPart) keys = keys.Intersection(raw);
  if (cluster->api() == kvrpcpb::V2 && part != kRawPart) keys.Remove({"r", "s"});
  for (const auto& [start, end] : keys.ranges())
    RETURN_IF_ERROR(ClearFenced(cluster, part, cluster->StoredRange(part, {start, end}), token));
  return absl::OkStatus();
}

absl::Status ReachAllRegions(ClusterLink* cluster) {
  return VisitInParallel(cluster, {}, [&](const RegionLeader& leader, const KeyRange&) {
    return FirstLocks(cluster, leader).status();
  });
}

absl::Status EndAllTransactions(ClusterLink* cluster, absl::FunctionRef<absl::Status()> check) {
  return VisitInParallel(
      cluster, {}, [&](const RegionLeader& leader, const KeyRange&) -> absl::Status {
        for (;;) {
          ASSIGN_OR_RETURN(auto locks, FirstLocks(cluster, leader));
          if (locks.empty()) return absl::OkStatus();
          RETURN_IF_ERROR(
              check());  // Or they might be of transactions that began after the fence was lifted.
          RETURN_IF_ERROR(
              cluster->Resolve(std::move(locks), {.whole_region = true, .ignore_ttl = true})
                  .status());
        }
      });
}

}  // namespace tikv::client
