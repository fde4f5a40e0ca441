#include "server/importer/import_writer.h"

#include <algorithm>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"
#include "server/importer/chunk.h"
#include "server/storage/scheduler/storage_error.h"

namespace tikv::server {
namespace {

constexpr size_t kUuidBytes = 16;

absl::Status BadInput(const StorageError& error) {
  return InvalidArgument("{}", error.AbortText());
}

}  // namespace

absl::StatusOr<std::string> StagedName(const import_sstpb::SSTMeta& meta) {
  if (meta.uuid().size() != kUuidBytes) {
    return InvalidArgument("the file's uuid has {} bytes instead of {}", meta.uuid().size(),
                           kUuidBytes);
  }
  if (meta.region_id() == 0 || !meta.has_region_epoch()) {
    return InvalidArgument("the file's meta needs a region id and a region epoch");
  }
  return fmt::format("{}_{}_{}_{}.import", Hex(meta.uuid()), meta.region_id(),
                     meta.region_epoch().conf_ver(), meta.region_epoch().version());
}

absl::StatusOr<std::string> DownloadedName(const import_sstpb::SSTMeta& meta) {
  ASSIGN_OR_RETURN(const std::string name, StagedName(meta));
  return name + (meta.cf_name() == engine::CfName(engine::Cf::kWrite) ? ".write" : ".default");
}

absl::Status ImportWriter::AddStored(engine::Cf cf, std::string_view key, std::string_view value) {
  const bool same_key = cf == engine::Cf::kWrite && key.size() == keys_.last.size() &&
                        keys_.last.starts_with(key.substr(0, key.size() - kTimestampBytes));
  RETURN_IF_ERROR(Reserve(key, key.size() + value.size() + kChangeOverhead,
                          same_key ? SIZE_MAX : options_.chunk_bytes));
  pair_bytes_ += key.size() + value.size();
  if (cf == engine::Cf::kWrite && key.size() >= kTimestampBytes)
    keys_.newest_commit_ts = std::max(keys_.newest_commit_ts, DecodeTimestamp(key));
  AppendChange(&chunk_, cf, key, value);
  return absl::OkStatus();
}

absl::Status ImportWriter::Add(const import_sstpb::WriteBatch& batch, uint64_t txn_source) {
  const auto versions = ExtensionOf<replicapb::VersionFields>(batch);
  const bool versioned = !versions.commit_ts().empty();
  if (versioned && (versions.commit_ts_size() != batch.pairs_size() ||
                    versions.start_ts_size() != batch.pairs_size()))
    return InvalidArgument("a batch with versions needs two timestamps for each pair");
  meta_.set_cf_name(std::string(engine::CfName(engine::Cf::kWrite)));
  std::string changes;
  for (int i = 0; i < batch.pairs_size(); ++i) {
    const import_sstpb::Pair& pair = batch.pairs(i);
    const uint64_t ts = versioned ? versions.commit_ts(i) : batch.commit_ts();
    ImportedVersion version{pair.key(), std::nullopt, versioned ? versions.start_ts(i) : ts, ts,
                            txn_source};
    if (pair.op() == import_sstpb::Pair::Put) version.value = pair.value();
    RETURN_IF_ERROR(version.Check());
    const std::string key = version.RecordKey();
    changes.clear();
    version.AppendTo(&changes, key);
    RETURN_IF_ERROR(BeginPair(pair, key, changes.size() + 2 * kChangeOverhead));
    keys_.newest_commit_ts = std::max(keys_.newest_commit_ts, ts);
    chunk_ += changes;
  }
  return absl::OkStatus();
}

absl::Status ImportWriter::Add(const import_sstpb::RawWriteBatch& batch, WallTime now) {
  const RawCodec codec(options_.api);
  uint64_t expires_at = 0;
  if (batch.ttl() != 0) {
    if (!codec.ttl_enabled()) return BadInput(StorageError::TtlNotEnabled());
    const auto seconds = static_cast<uint64_t>(std::max<int64_t>(now.seconds(), 0));
    if (batch.ttl() > INT64_MAX - seconds) return BadInput(StorageError::TtlTooLong(batch.ttl()));
    expires_at = seconds + batch.ttl();
  }
  meta_.set_cf_name(std::string(engine::CfName(engine::Cf::kDefault)));
  for (const import_sstpb::Pair& pair : batch.pairs()) {
    const std::string key = codec.Key(pair.key());
    std::optional<std::string> value;
    if (pair.op() == import_sstpb::Pair::Put) value = codec.Value(pair.value(), expires_at);
    RETURN_IF_ERROR(
        BeginPair(pair, key, key.size() + (value ? value->size() : 0) + kChangeOverhead));
    AppendChange(&chunk_, engine::Cf::kDefault, key, value);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<import_sstpb::SSTMeta>> ImportWriter::Finish() {
  std::optional<import_sstpb::SSTMeta> result;
  if (pairs_ > 0) {
    RETURN_IF_ERROR(FlushChunk());
    keys_.has_records = meta_.cf_name() == engine::CfName(engine::Cf::kWrite);
    RETURN_IF_ERROR(file_->Seal(keys_));
    meta_.set_length(staged_bytes_);
    meta_.set_total_kvs(pairs_);
    meta_.set_total_bytes(pair_bytes_);
    result = std::move(meta_);
  }
  file_.reset();
  return result;
}

absl::Status ImportWriter::BeginPair(const import_sstpb::Pair& pair, const std::string& stored_key,
                                     size_t bytes) {
  if (!import_sstpb::Pair::OP_IsValid(pair.op())) {
    return InvalidArgument("unknown operation {}", static_cast<int>(pair.op()));
  }
  if (pair.key().size() > options_.max_key_bytes) {
    return BadInput(StorageError::KeyTooLarge(pair.key().size(), options_.max_key_bytes));
  }
  pair_bytes_ += pair.key().size() + pair.value().size();
  return Reserve(stored_key, bytes, options_.chunk_bytes);
}

absl::Status ImportWriter::Reserve(std::string_view stored_key, size_t bytes, size_t chunk_bytes) {
  if (bytes > options_.max_entry_bytes) {
    return InvalidArgument("a pair of {} bytes exceeds raftstore.raft-entry-max-size ({})", bytes,
                           options_.max_entry_bytes);
  }
  if (pairs_ > 0 && stored_key <= keys_.last) {
    return InvalidArgument("keys must be in strictly ascending order, but pair {} is not",
                           pairs_ + 1);
  }
  if (chunk_entry_bytes_ + bytes > std::min(chunk_bytes, options_.max_entry_bytes)) {
    RETURN_IF_ERROR(FlushChunk());
  }
  chunk_entry_bytes_ += bytes;
  if (pairs_++ == 0) keys_.first = stored_key;
  keys_.last = stored_key;
  return absl::OkStatus();
}

absl::Status ImportWriter::FlushChunk() {
  if (chunk_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(file_->Append(chunk_));
  staged_bytes_ += chunk_.size();
  chunk_.clear();
  chunk_entry_bytes_ = 0;
  return absl::OkStatus();
}

}  // namespace tikv::server
