#include "backup/restore/file_loader.h"

#include <algorithm>

#include "backup/cluster/regions.h"
#include "backup/repository/manifest.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "protocol/backup.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

namespace sst = import_sstpb;

// A region is begun after so much data.  It stays well below the size at which stores split.
constexpr uint64_t kRegionBytes = 64 << 20, kRegionKeys = 640'000;
// Regions are made for so many groups at a time, since PD merges those that stay empty for long.
constexpr size_t kGroupsPerBatch = 512;

// A store that stops answering is noticed by keepalives long before the timeout.
template <class Response>
absl::StatusOr<Response> CallImporter(ClusterLink* cluster, const std::string& address,
                                      const std::string& method,
                                      const google::protobuf::MessageLite& request,
                                      rpc::Metadata headers = {}) {
  auto response = cluster->CallStore<Response>(
      address, "/import_sstpb.ImportSST/" + method, request,
      {.timeout = std::chrono::hours(3), .metadata = std::move(headers)});
  RETURN_IF_ERROR(ImportStatus(response.status()));
  return response;
}

class FileLoader {
 public:
  FileLoader(ClusterLink* cluster, const LoadPlan* plan, RestoreClaim* claim, Progress* progress)
      : cluster_(*cluster), plan_(*plan), claim_(*claim), progress_(*progress) {}

  absl::Status Run() {
    for (size_t first = claim_.state().loaded; first < plan_.groups.size();
         first += kGroupsPerBatch) {
      const size_t count = std::min(kGroupsPerBatch, plan_.groups.size() - first);
      ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, cluster_.Stores());
      RETURN_IF_ERROR(PrepareRegions(first, count));
      const absl::Status status =
          cluster_.threads().ParallelFor(count, std::clamp<size_t>(2 * stores.size(), 4, 128),
                                         [&](size_t i) { return LoadGroup(first + i); });
      for (const metapb::Store& store : stores) {
        if (plan_.rate_limit != 0) SetRate(store.address(), 0).IgnoreError();
      }
      RETURN_IF_ERROR(status);
    }
    return SaveCheckpoint();
  }

 private:
  // Where this falls short, the stores split by size and PD balances later.
  absl::Status PrepareRegions(size_t first, size_t count) {
    pdpb::SplitAndScatterRegionsRequest request;
    request.set_retry_limit(3);
    request.set_group("restore");
    Checksum region;
    for (size_t i = first; i < first + count && i + 1 < plan_.groups.size(); ++i) {
      region += plan_.groups[i].Contents();
      if (region.bytes < kRegionBytes && region.keys < kRegionKeys) continue;
      request.add_split_keys(cluster_.StoredRange(plan_.part, plan_.groups[i + 1].range).start);
      region = {};
    }
    if (request.split_keys().empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto made, cluster_.CallPd<pdpb::SplitAndScatterRegionsResponse>(
                                          "SplitAndScatterRegions", request));
    const MonotonicTime deadline = cluster_.clock().Now() + std::chrono::minutes(1);
    for (const uint64_t id : made.regions_id()) {
      while (IsMoving(id) && cluster_.clock().Now() < deadline)
        cluster_.threads().Sleep(std::chrono::milliseconds(50));
    }
    return absl::OkStatus();
  }

  bool IsMoving(uint64_t region) {
    pdpb::GetOperatorRequest request;
    request.set_region_id(region);
    const auto found = cluster_.CallPd<pdpb::GetOperatorResponse>("GetOperator", request);
    return found.ok() && found->status() == pdpb::RUNNING;
  }

  absl::Status LoadGroup(size_t index) {
    const FileGroup& group = plan_.groups[index];
    uint64_t records = 0;
    const auto load = [&](const RegionLeader& leader, const KeyRange& share) {
      const absl::StatusOr<uint64_t> loaded = LoadIntoRegion(group, leader, share);
      records += loaded.value_or(0);
      return loaded.status();
    };
    RETURN_IF_ERROR(VisitRegions(&cluster_, cluster_.StoredRange(plan_.part, group.range), load));
    progress_.Advance(group.Size(), group.Contents().bytes);
    return OnLoaded(index, records);
  }

  // Returns the number of records.
  absl::StatusOr<uint64_t> LoadIntoRegion(const FileGroup& group, const RegionLeader& leader,
                                          const KeyRange& share) {
    sst::SSTMeta meta = NewImportMeta(leader, cluster_.api());
    meta.mutable_range()->set_start(share.start);
    meta.mutable_range()->set_end(share.end);
    meta.set_end_key_exclusive(true);
    absl::StatusOr<uint64_t> records = DownloadAndIngest(leader, group, meta);
    if (!records.ok()) ClearStaged(&cluster_, leader, meta);
    return records;
  }

  absl::StatusOr<uint64_t> DownloadAndIngest(const RegionLeader& leader, const FileGroup& group,
                                             sst::SSTMeta meta) {
    std::vector<sst::SSTMeta> files;
    uint64_t records = 0;
    for (const backup::File* file : group.files) {
      meta.set_cf_name(file->cf());
      meta.set_length(file->size());
      meta.set_cipher_iv(file->cipher_iv());
      ASSIGN_OR_RETURN(const auto staged, Download(leader.address, *file, meta));
      if (staged.is_empty() && file->cf() == "write") break;  // No record needs the values.
      if (staged.is_empty()) continue;
      if (files.empty() && !staged.ssts().empty()) records = staged.ssts(0).total_kvs();
      files.push_back(meta);
    }
    if (files.empty()) return 0;
    if (claim_.fence() == 0) RETURN_IF_ERROR(claim_.Check());
    RETURN_IF_ERROR(IngestStaged(&cluster_, leader, files, claim_.fence()));
    return records;
  }

  absl::StatusOr<sst::DownloadResponse> Download(const std::string& address,
                                                 const backup::File& file,
                                                 const sst::SSTMeta& meta) {
    // Each time: a store may have restarted, or still have the limit of an interrupted run.
    RETURN_IF_ERROR(SetRate(address, plan_.rate_limit));
    sst::DownloadRequest download = plan_.download;
    download.set_name(file.name());
    download.set_is_raw_kv(plan_.part == kRawPart);
    *download.mutable_sst() = meta;
    if (download.request_type() == sst::Keyspace) {
      sst::Range& range = *download.mutable_sst()->mutable_range();
      ASSIGN_OR_RETURN(const auto keys,
                       cluster_.UserRange(plan_.part, {range.start(), range.end()}));
      range.set_start(keys.start);
      range.set_end(keys.end);
    }
    rpc::Metadata headers = {{std::string(protocol::kSha256Header), Hex(file.sha256())}};
    if (download.rewrite_rule().new_timestamp() != 0)
      headers.emplace_back(protocol::kNewestVersionsHeader, "1");
    ASSIGN_OR_RETURN(auto staged,
                     CallImporter<sst::DownloadResponse>(&cluster_, address, "Download", download,
                                                         std::move(headers)));
    if (!staged.has_error()) return staged;
    const std::string& error = staged.error().message();
    return protocol::ReasonOf(staged.error(), error) == protocol::Reasons::TEMPORARY
               ? absl::UnavailableError(error)
               : absl::FailedPreconditionError(error);
  }

  absl::Status SetRate(const std::string& address, uint64_t rate) {
    sst::SetDownloadSpeedLimitRequest request;
    request.set_task_id("tikv-ctl");
    request.set_speed_limit(rate);
    request.set_ttl_seconds(3600);
    return CallImporter<sst::SetDownloadSpeedLimitResponse>(&cluster_, address,
                                                            "SetDownloadSpeedLimit", request)
        .status();
  }

  absl::Status OnLoaded(size_t index, uint64_t records) {
    {
      const MutexLock lock(&mutex_);
      loaded_early_[index] = records;
      if (cluster_.clock().Now() < next_checkpoint_) return absl::OkStatus();
      next_checkpoint_ = MonotonicTime::Max();  // Leaves the claim to this thread.
    }
    RETURN_IF_ERROR(SaveCheckpoint());
    const MutexLock lock(&mutex_);
    next_checkpoint_ = cluster_.clock().Now() + std::chrono::seconds(1);
    return absl::OkStatus();
  }

  absl::Status SaveCheckpoint() {
    {
      const MutexLock lock(&mutex_);
      RestoreState& state = claim_.state();
      for (; const auto next = loaded_early_.extract(state.loaded); ++state.loaded)
        state.records += next.mapped();
    }
    return claim_.Save();
  }

  ClusterLink& cluster_;
  const LoadPlan& plan_;
  RestoreClaim& claim_;
  Progress& progress_;
  Mutex mutex_;
  std::map<size_t, uint64_t> loaded_early_ ABSL_GUARDED_BY(mutex_);  // Their records, by index.
  MonotonicTime next_checkpoint_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

uint64_t FileGroup::Size() const {
  uint64_t size = 0;
  for (const backup::File* file : files) size += file->size();
  return size;
}

Checksum FileGroup::Contents() const {
  Checksum sum;
  for (const backup::File* file : files) sum += Checksum::Of(*file);
  return sum;
}

std::vector<FileGroup> GroupFiles(const backup::BackupMeta& meta, const RangeSet& ranges) {
  std::map<std::string, std::vector<const backup::File*>> by_start;
  for (const backup::File& file : meta.files()) {
    auto& files = by_start[file.start_key()];
    files.insert(file.cf() == "write" ? files.begin() : files.end(), &file);
  }
  std::vector<FileGroup> groups;
  RangeSet left = ranges;
  for (const auto& [start, files] : by_start) {
    for (KeyRange& range : left.Remove({start, files.front()->end_key()}))
      groups.push_back({files, std::move(range)});
  }
  return groups;
}

absl::Status LoadFiles(ClusterLink* cluster, const LoadPlan& plan, RestoreClaim* claim,
                       Progress* progress) {
  return FileLoader(cluster, &plan, claim, progress).Run();
}

sst::SSTMeta NewImportMeta(const RegionLeader& leader, kvrpcpb::APIVersion api) {
  sst::SSTMeta meta;
  meta.set_uuid(encryption::SecureRandom(16));
  meta.set_region_id(leader.region.id());
  *meta.mutable_region_epoch() = leader.region.region_epoch();
  meta.set_api_version(api);
  return meta;
}

absl::Status IngestStaged(ClusterLink* cluster, const RegionLeader& leader,
                          const std::vector<sst::SSTMeta>& files, uint64_t fence) {
  sst::MultiIngestRequest ingest;
  ingest.mutable_ssts()->Add(files.begin(), files.end());
  *ingest.mutable_context() = leader.Context();
  ingest.mutable_context()->set_cluster_id(cluster->id());
  ASSIGN_OR_RETURN(const auto ingested,
                   CallImporter<sst::IngestResponse>(cluster, leader.address, "MultiIngest", ingest,
                                                     FenceHeaders(fence)));
  return ingested.has_error() ? StatusOf(ingested.error()) : absl::OkStatus();
}

void ClearStaged(ClusterLink* cluster, const RegionLeader& leader, const sst::SSTMeta& meta) {
  sst::ClearRequest clear;
  clear.set_prefix(Hex(meta.uuid()));
  CallImporter<sst::ClearResponse>(cluster, leader.address, "ClearFiles", clear).IgnoreError();
}

absl::Status ImportStatus(const absl::Status& status) {
  if (status.ok() || absl::IsInvalidArgument(status) || absl::IsUnimplemented(status) ||
      absl::IsPermissionDenied(status))
    return status;
  return absl::UnavailableError(status.message());
}

}  // namespace tikv::client
