#include "client/backup/file_loader.h"

#include <algorithm>
#include <set>

#include "client/backup/manifest.h"
#include "client/backup/parallel.h"
#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "lib/objstore/backup_protocol.h"

namespace tikv::client {
namespace {

namespace sst = import_sstpb;

// A region is begun after so much data.  It stays well below the size at which stores split.
constexpr uint64_t kRegionBytes = 64 << 20, kRegionKeys = 640'000;
// Regions are made for so many groups at a time, since PD merges those that stay empty for long.
constexpr size_t kGroupsPerBatch = 512;

class FileLoader {
 public:
  FileLoader(ClusterLink* cluster, const LoadPlan* plan, Progress* progress)
      : cluster_(*cluster), plan_(*plan), progress_(*progress), loaded_(plan->loaded) {}

  absl::Status Run() {
    for (size_t first = plan_.loaded; first < plan_.groups.size(); first += kGroupsPerBatch) {
      const size_t count = std::min(kGroupsPerBatch, plan_.groups.size() - first);
      ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, cluster_.Stores());
      RETURN_IF_ERROR(PrepareRegions(first, count));
      const absl::Status status =
          ParallelFor(count, std::clamp<size_t>(2 * stores.size(), 4, 128), [&](size_t i) {
            RETURN_IF_ERROR(LoadGroup(plan_.groups[first + i]));
            return OnLoaded(first + i);
          });
      for (const metapb::Store& store : stores) {
        if (plan_.rate_limit != 0) SetRate(store.address(), 0).IgnoreError();
      }
      RETURN_IF_ERROR(status);
    }
    return absl::OkStatus();
  }

 private:
  std::string Boundary(const std::string& user_key) const {
    const bool plain = plan_.download.is_raw_kv() && cluster_.api() != kvrpcpb::V2;
    return plain || user_key.empty() ? user_key : EncodeMemcomparable(user_key);
  }

  // Where this falls short, the stores split by size and PD balances later.
  absl::Status PrepareRegions(size_t first, size_t count) {
    pdpb::SplitAndScatterRegionsRequest request;
    request.set_retry_limit(3);
    request.set_group("restore");
    Checksum region;
    for (size_t i = first; i < first + count && i + 1 < plan_.groups.size(); ++i) {
      for (const backup::File* file : plan_.groups[i]) region.Add(*file);
      if (region.bytes < kRegionBytes && region.keys < kRegionKeys) continue;
      request.add_split_keys(Boundary(plan_.groups[i + 1].front()->start_key()));
      region = {};
    }
    if (request.split_keys().empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto made, cluster_.CallPd<pdpb::SplitAndScatterRegionsResponse>(
                                          "SplitAndScatterRegions", request));
    const MonotonicTime deadline = cluster_.clock().Now() + std::chrono::minutes(1);
    for (const uint64_t id : made.regions_id()) {
      while (IsMoving(id) && cluster_.clock().Now() < deadline)
        Pause(std::chrono::milliseconds(50));
    }
    return absl::OkStatus();
  }

  bool IsMoving(uint64_t region) {
    pdpb::GetOperatorRequest request;
    request.set_region_id(region);
    const auto found = cluster_.CallPd<pdpb::GetOperatorResponse>("GetOperator", request);
    return found.ok() && found->status() == pdpb::RUNNING;
  }

  absl::Status LoadGroup(const FileGroup& group) {
    std::string start = Boundary(group.front()->start_key());
    const std::string end = Boundary(group.front()->end_key());
    MonotonicTime failing_since;
    int failures = 0;
    for (;;) {
      const absl::StatusOr<std::string> reached = LoadIntoRegion(group, start, end);
      if (reached.ok()) {
        if (*reached == end) return absl::OkStatus();
        start = *reached;
        failures = 0;
        continue;
      }
      const MonotonicTime now = cluster_.clock().Now();
      if (failures++ == 0) failing_since = now;
      if (!absl::IsUnavailable(reached.status()) || now - failing_since > cluster_.patience())
        return reached.status();
      Pause(std::clamp<Duration>(now - failing_since, std::chrono::milliseconds(50),
                                 std::chrono::seconds(1)));
    }
  }

  // Loads the keys from `start` on that are in one region, and returns where they end.
  absl::StatusOr<std::string> LoadIntoRegion(const FileGroup& group, const std::string& start,
                                             const std::string& end) {
    ASSIGN_OR_RETURN(const RegionLeader leader, cluster_.Locate(start));
    const std::string& region_end = leader.region.end_key();
    sst::SSTMeta meta;
    meta.set_uuid(encryption::SecureRandom(16));
    meta.set_region_id(leader.region.id());
    *meta.mutable_region_epoch() = leader.region.region_epoch();
    meta.mutable_range()->set_start(start);
    meta.mutable_range()->set_end(
        end.empty() || (!region_end.empty() && region_end < end) ? region_end : end);
    meta.set_end_key_exclusive(true);
    meta.set_api_version(cluster_.api());
    const absl::Status status = DownloadAndIngest(leader, group, meta);
    if (status.ok()) return meta.range().end();
    sst::ClearRequest clear;
    clear.set_prefix(Hex(meta.uuid()));
    Call<sst::ClearResponse>(leader.address, "ClearFiles", clear).IgnoreError();
    return Annotate(status, fmt::format("store {} at {}", leader.peer.store_id(), leader.address));
  }

  absl::Status DownloadAndIngest(const RegionLeader& leader, const FileGroup& group,
                                 const sst::SSTMeta& meta) {
    sst::MultiIngestRequest ingest;
    ingest.mutable_context()->set_cluster_id(cluster_.id());
    for (const backup::File* file : group) {
      // Each time: a store may have restarted, or still have the limit of an interrupted run.
      RETURN_IF_ERROR(SetRate(leader.address, plan_.rate_limit));
      sst::DownloadRequest download = plan_.download;
      download.set_name(file->name());
      *download.mutable_sst() = meta;
      download.mutable_sst()->set_cf_name(file->cf());
      download.mutable_sst()->set_length(file->size());
      download.mutable_sst()->set_cipher_iv(file->cipher_iv());
      ASSIGN_OR_RETURN(const auto staged,
                       Call<sst::DownloadResponse>(
                           leader.address, "Download", download,
                           {{std::string(objstore::kSha256Header), Hex(file->sha256())}}));
      if (const std::string& error = staged.error().message(); staged.has_error()) {
        return error.starts_with(objstore::kTemporaryPrefix) ? absl::UnavailableError(error)
                                                             : absl::FailedPreconditionError(error);
      }
      if (!staged.is_empty()) *ingest.add_ssts() = download.sst();
    }
    if (ingest.ssts().empty()) return absl::OkStatus();
    ingest.mutable_context()->set_region_id(leader.region.id());
    *ingest.mutable_context()->mutable_region_epoch() = leader.region.region_epoch();
    *ingest.mutable_context()->mutable_peer() = leader.peer;
    ASSIGN_OR_RETURN(const auto ingested,
                     Call<sst::IngestResponse>(leader.address, "MultiIngest", ingest));
    if (ingested.error().has_disk_full())
      return ResourceExhausted("a disk is full: {}", ingested.error().message());
    return ingested.has_error() ? absl::UnavailableError(ingested.error().message())
                                : absl::OkStatus();
  }

  absl::Status SetRate(const std::string& address, uint64_t rate) {
    sst::SetDownloadSpeedLimitRequest request;
    request.set_task_id("tikv-ctl");
    request.set_speed_limit(rate);
    request.set_ttl_seconds(3600);
    return Call<sst::SetDownloadSpeedLimitResponse>(address, "SetDownloadSpeedLimit", request)
        .status();
  }

  // A store that stops answering is noticed by keepalives long before the timeout.
  template <class Response>
  absl::StatusOr<Response> Call(const std::string& address, const std::string& method,
                                const google::protobuf::MessageLite& request,
                                rpc::Metadata headers = {}) {
    auto response = rpc::CallUnaryAndWait<Response>(
        *cluster_.ChannelTo(address), "/import_sstpb.ImportSST/" + method, request,
        {.timeout = std::chrono::hours(3), .metadata = std::move(headers)});
    if (response.ok() || absl::IsInvalidArgument(response.status()) ||
        absl::IsUnimplemented(response.status()))
      return response;
    return absl::UnavailableError(response.status().message());
  }

  absl::Status OnLoaded(size_t index) {
    Checksum data;
    for (const backup::File* file : plan_.groups[index]) data.Add(*file);
    progress_.Advance(SizeOf(plan_.groups[index]), data.bytes);
    const MutexLock lock(&mutex_);
    loaded_early_.insert(index);
    while (loaded_early_.erase(loaded_) > 0) ++loaded_;
    if (cluster_.clock().Now() < next_checkpoint_) return absl::OkStatus();
    next_checkpoint_ = cluster_.clock().Now() + std::chrono::seconds(1);
    return plan_.checkpoint(loaded_);
  }

  ClusterLink& cluster_;
  const LoadPlan& plan_;
  Progress& progress_;
  Mutex mutex_;
  size_t loaded_ ABSL_GUARDED_BY(mutex_);
  std::set<size_t> loaded_early_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_checkpoint_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::vector<FileGroup> GroupFiles(const backup::BackupMeta& meta) {
  std::map<std::string_view, FileGroup> by_start;
  for (const backup::File& file : meta.files()) by_start[file.start_key()].push_back(&file);
  std::vector<FileGroup> groups;
  groups.reserve(by_start.size());
  for (auto& [start, group] : by_start) groups.push_back(std::move(group));
  return groups;
}

uint64_t SizeOf(const FileGroup& group) {
  uint64_t size = 0;
  for (const backup::File* file : group) size += file->size();
  return size;
}

absl::Status LoadFiles(ClusterLink* cluster, const LoadPlan& plan, Progress* progress) {
  return FileLoader(cluster, &plan, progress).Run();
}

}  // namespace tikv::client
