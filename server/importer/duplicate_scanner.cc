#include "server/importer/duplicate_scanner.h"

#include <utility>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

constexpr size_t kRecordsPerScan = 16384;
constexpr size_t kBytesPerScan = 1 << 20;
constexpr engine::ReadOptions kBypassCache = {.fill_cache = false};

std::string EncodedBound(std::string_view key) {
  return key.empty() ? "" : EncodeMemcomparable(key);
}

}  // namespace

DuplicateScanner::DuplicateScanner(RegionView view,
                                   const import_sstpb::DuplicateDetectRequest& request)
    : view_(std::move(view)),
      min_commit_ts_(request.min_commit_ts()),
      key_only_(request.key_only()),
      writes_(view_.NewIterator(engine::Cf::kWrite, EncodedBound(request.start_key()),
                                EncodedBound(request.end_key()), kBypassCache)) {}

absl::Status DuplicateScanner::Scan(import_sstpb::DuplicateDetectResponse* response) {
  if (!std::exchange(started_, true)) writes_->SeekToFirst();
  response_bytes_ = 0;
  for (size_t n = 0; writes_->Valid(); writes_->Next()) {
    if (++n > kRecordsPerScan || response_bytes_ >= kBytesPerScan) return absl::OkStatus();
    RETURN_IF_ERROR(Visit(StripDataPrefix(writes_->key()), writes_->value(), response));
  }
  done_ = true;
  return writes_->status();
}

absl::Status DuplicateScanner::Visit(std::string_view versioned_key, std::string_view record,
                                     import_sstpb::DuplicateDetectResponse* response) {
  if (versioned_key.size() <= kTimestampBytes) return DataLoss("a write record has no timestamp");
  const std::string_view key = versioned_key.substr(0, versioned_key.size() - kTimestampBytes);
  const uint64_t commit_ts = DecodeTimestamp(versioned_key);
  if (key != key_) {
    key_ = key;
    candidates_ = 0;
    key_finished_ = commit_ts <= min_commit_ts_;
  }
  if (key_finished_) return absl::OkStatus();

  std::optional<WriteRecord> write = WriteRecord::Decode(record);
  if (!write.has_value()) return DataLoss("the write record at {} is damaged", commit_ts);
  if (!ChangesValue(write->type)) return absl::OkStatus();
  key_finished_ = write->type == RecordType::kDelete || commit_ts <= min_commit_ts_;
  if (write->type == RecordType::kDelete) return absl::OkStatus();

  Version version{commit_ts, *std::move(write)};
  if (++candidates_ == 1) {
    newest_ = std::move(version);
    return absl::OkStatus();
  }
  if (candidates_ == 2) RETURN_IF_ERROR(Report(*newest_, response));
  return Report(version, response);
}

absl::Status DuplicateScanner::Report(const Version& version,
                                      import_sstpb::DuplicateDetectResponse* response) {
  std::string_view encoded = key_;
  std::optional<std::string> key = DecodeMemcomparable(&encoded);
  if (!key.has_value()) return DataLoss("the key of a write record is not encoded");
  import_sstpb::KvPair* pair = response->add_pairs();
  pair->set_key(*std::move(key));
  pair->set_commit_ts(version.commit_ts);
  if (!key_only_ && version.record.short_value.has_value()) {
    pair->set_value(*version.record.short_value);
  } else if (!key_only_) {
    std::string value_key = key_;
    AppendTimestamp(&value_key, version.record.start_ts);
    engine::PinnedValue value;
    ASSIGN_OR_RETURN(const bool found,
                     view_.Get(engine::Cf::kDefault, value_key, &value, kBypassCache));
    if (!found) return DataLoss("the value committed at {} is missing", version.commit_ts);
    pair->set_value(std::string(value.view()));
  }
  response_bytes_ += pair->ByteSizeLong();
  return absl::OkStatus();
}

}  // namespace tikv::server
