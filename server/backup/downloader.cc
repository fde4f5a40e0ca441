#include "server/backup/downloader.h"

#include "lib/base/status.h"
#include "lib/engine/rocks/portable_table.h"
#include "protocol/backup.h"
#include "server/backup/rewriter.h"
#include "server/backup/value_references.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

absl::Status CheckDownload(const import_sstpb::DownloadRequest& request, bool newest_only) {
  const import_sstpb::RewriteRule& rule = request.rewrite_rule();
  if (newest_only && (rule.new_timestamp() == 0 || rule.ignore_before_timestamp() != 0)) {
    return InvalidArgument("{} needs a new_timestamp and no ignore_before_timestamp",
                           protocol::kNewestVersionsHeader);
  }
  if (!request.ssts().empty() || !request.sorted_rewrite_rules().empty() ||
      !import_sstpb::DownloadRequestType_IsValid(request.request_type())) {
    return Unimplemented("a download takes one file and one rewrite rule, of a known type");
  }
  if (request.sst().cf_name() != "default" && request.sst().cf_name() != "write") {
    return InvalidArgument("only the column families default and write can be restored");
  }
  RETURN_IF_ERROR(DownloadedName(request.sst()).status());
  return objstore::CheckName(request.name());
}

// Passes the pairs of one file through the rewriter to the writer.
struct PairCopier {
  // Returns whether more pairs are wanted.
  absl::StatusOr<bool> Copy(std::string_view key, std::string_view value) {
    if (wanted && key != wanted->key()) return key < wanted->key();
    ASSIGN_OR_RETURN(const Rewriter::Verdict verdict, rewriter.Rewrite(key, value));
    if (verdict != Rewriter::Verdict::kKeep) return verdict == Rewriter::Verdict::kSkip;
    RETURN_IF_ERROR(writer->AddStored(rewriter.cf(), rewriter.key(), rewriter.value()));
    if (wanted) RETURN_IF_ERROR(wanted->Next());
    if (const std::optional<uint64_t> ts = rewriter.long_value_ts(); ts && found) {
      std::string value_key(key.substr(0, key.size() - kTimestampBytes));
      AppendTimestamp(&value_key, *ts);
      RETURN_IF_ERROR(found->Add(value_key));
    }
    return true;
  }

  absl::Status Finish() {
    if (wanted && !wanted->key().empty())
      return DataLoss("it lacks a value that its write file refers to");
    return found && !writer->keys().last.empty() ? found->Seal() : absl::OkStatus();
  }

  Rewriter rewriter;
  ImportWriter* writer;
  // If only the newest versions are kept, a write file has the first and a default file the second.
  std::optional<ValueReferences> found;
  std::optional<ValueReferences> wanted;
};

}  // namespace

absl::StatusOr<import_sstpb::DownloadResponse> Downloader::Download(
    const import_sstpb::DownloadRequest& request, std::string_view sha256, bool newest_only,
    const CancelCheck& cancelled) {
  newest_only &= !request.is_raw_kv();
  RETURN_IF_ERROR(CheckDownload(request, newest_only));
  const std::string context = "cannot restore " + request.name();
  const auto table = Fetch(request, sha256, cancelled);
  RETURN_IF_ERROR(Annotate(table.status(), context));
  ASSIGN_OR_RETURN(const auto writer, deps_.importer->NewDownloadWriter(request.sst()));
  const absl::Status written =
      Annotate(Stage(request, **table, newest_only, cancelled, writer.get()), context);
  // The staging area has room again once other files are ingested.
  if (absl::IsResourceExhausted(written) && !deps_.disk_full())
    return absl::UnavailableError(written.message());
  RETURN_IF_ERROR(written);
  ASSIGN_OR_RETURN(const auto staged, writer->Finish());
  import_sstpb::DownloadResponse response;
  response.set_is_empty(!staged.has_value());
  response.set_length(staged ? staged->length() : 0);
  response.add_ssts()->set_total_kvs(staged ? staged->total_kvs() : 0);
  response.mutable_range()->set_start(writer->keys().first);
  response.mutable_range()->set_end(writer->keys().last);
  return response;
}

absl::StatusOr<std::unique_ptr<File>> Downloader::Fetch(
    const import_sstpb::DownloadRequest& request, std::string_view sha256,
    const CancelCheck& cancelled) {
  ASSIGN_OR_RETURN(const auto store, deps_.storage->Open(request.storage_backend(), cancelled));
  ASSIGN_OR_RETURN(const auto cipher, FileCipher(request.cipher_info(), request.sst().cipher_iv()));
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, deps_.staging->CreateTemporary());
  encryption::Sha256 hash;
  std::string decrypted;
  uint64_t size = 0;
  RETURN_IF_ERROR(store->Read(request.name(), [&](std::string_view piece) {
    RETURN_IF_ERROR(CheckDisk());
    if (size > deps_.staging->limits().max_bytes)
      return ResourceExhausted("it is too large to be staged");
    UpdateRate();
    RETURN_IF_ERROR(limiter_.Wait(piece.size(), cancelled));
    if (!sha256.empty()) hash.Add(piece);
    if (cipher) {
      decrypted.resize(piece.size());
      cipher->Apply(size, piece, decrypted.data());
      piece = decrypted;
    }
    return file->WriteAt(std::exchange(size, size + piece.size()), piece);
  }));
  const uint64_t expected = request.sst().length();
  if (expected != 0 && size != expected)
    return DataLoss("it has {} bytes instead of {}", size, expected);
  if (!sha256.empty() && hash.Finish() != sha256)
    return DataLoss("it was altered: its SHA-256 differs from the backup's record");
  return file;
}

absl::Status Downloader::Stage(const import_sstpb::DownloadRequest& request, const File& table,
                               bool newest_only, const CancelCheck& cancelled,
                               ImportWriter* writer) const {
  const auto region = deps_.threads->Await<absl::StatusOr<RegionDetails>>([&](auto done) {
    deps_.regions->DescribeRegion(RegionId(request.sst().region_id()), std::move(done));
  });
  const std::string region_end = region.ok() ? region->region_local_state.region().end_key() : "";
  PairCopier copier{Rewriter(&request, deps_.api, region_end, newest_only), writer};
  if (newest_only && copier.rewriter.cf() == engine::Cf::kWrite) {
    ASSIGN_OR_RETURN(copier.found, ValueReferences::Create(deps_.staging, request.sst()));
  } else if (newest_only) {
    ASSIGN_OR_RETURN(copier.wanted, ValueReferences::Open(deps_.staging, request.sst()));
  }
  uint64_t pairs = 0;
  const auto copy = [&](std::string_view key, std::string_view value) -> absl::StatusOr<bool> {
    if (++pairs % 1024 == 0) RETURN_IF_ERROR(cancelled() ? Cancelled("interrupted") : CheckDisk());
    return copier.Copy(key, value);
  };
  RETURN_IF_ERROR(engine::ScanPortableTable(table, copy));
  return copier.Finish();
}

// BR gives up on this word instead of retrying.
absl::Status Downloader::CheckDisk() const {
  return deps_.disk_full()
             ? ResourceExhausted("DiskSpaceNotEnough: the store's disk is almost full")
             : absl::OkStatus();
}

absl::Status Downloader::SetSpeedLimit(const import_sstpb::SetDownloadSpeedLimitRequest& request) {
  constexpr size_t kMaxTasks = 256, kMaxIdBytes = 256;
  constexpr uint64_t kMaxSeconds = 7 * 24 * 3600;
  UpdateRate();
  const MutexLock lock(&mutex_);
  limits_.erase(request.task_id());
  if (request.speed_limit() == 0) return absl::OkStatus();
  if (limits_.size() >= kMaxTasks || request.task_id().size() > kMaxIdBytes)
    return ResourceExhausted("too many tasks have a speed limit, or the task id is too long");
  const uint64_t seconds =
      request.ttl_seconds() == 0 ? kMaxSeconds : std::min(request.ttl_seconds(), kMaxSeconds);
  limits_[request.task_id()] = {request.speed_limit(),
                                deps_.clock->Now() + std::chrono::seconds(seconds)};
  return absl::OkStatus();
}

void Downloader::UpdateRate() {
  const MutexLock lock(&mutex_);
  std::erase_if(limits_,
                [now = deps_.clock->Now()](const auto& limit) { return limit.second.until < now; });
  uint64_t lowest = limits_.empty() ? 0 : UINT64_MAX;
  for (const auto& [task, limit] : limits_) lowest = std::min(lowest, limit.bytes_per_second);
  limiter_.SetRate(lowest);
}

}  // namespace tikv::server
