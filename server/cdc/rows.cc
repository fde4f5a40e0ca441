#include "server/cdc/rows.h"

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"
#include "server/storage/mvcc/version_summary.h"

namespace tikv::server::cdc {
namespace {

// The bits of txn_source: a feed's consumer; and TiDB's column changes and Lightning, which TiKV's
// consumers are not to replicate.
constexpr uint64_t kWrittenByConsumer = 0xFF;
constexpr uint64_t kNotReplicated = 0x1FF00;

std::string Versioned(std::string_view key, uint64_t ts) {
  std::string versioned(key);
  AppendTimestamp(&versioned, ts);
  return versioned;
}

std::string_view WithoutTimestamp(std::string_view key) {
  return key.substr(0, key.size() - kTimestampBytes);
}

absl::StatusOr<WriteRecord> DecodeWrite(std::string_view bytes) {
  std::optional<WriteRecord> write = WriteRecord::Decode(bytes);
  if (!write) return DataLoss("a write record is damaged");
  return *std::move(write);
}

}  // namespace

size_t WireBytes(const Row& row) {
  constexpr size_t kFixedBytes = 48;
  return kFixedBytes + row.key().size() + row.value().size() + row.old_value().size();
}

absl::StatusOr<bool> RowReader::Read(const RowSelection& wanted, std::string_view data_key,
                                     std::string_view record, Row* row) {
  std::string_view suffix = StripDataPrefix(data_key);
  std::optional<std::string> key = DecodeMemcomparable(&suffix);
  if (!key || suffix.size() != kTimestampBytes) return false;  // A raw client has put it there.
  const uint64_t commit_ts = DecodeTimestamp(suffix);
  if (commit_ts <= wanted.after_ts) return false;
  ASSIGN_OR_RETURN(WriteRecord write, DecodeWrite(record));
  const uint64_t unwanted =
      (wanted.all_sources ? 0 : kNotReplicated) | (wanted.filter_loop ? kWrittenByConsumer : 0);
  if (!ChangesValue(write.type) || (write.txn_source & unwanted) != 0) return false;

  row->Clear();
  row->set_type(cdcpb::Event::COMMITTED);
  row->set_op_type(write.type == RecordType::kPut ? Row::PUT : Row::DELETE);
  row->set_start_ts(write.start_ts);
  row->set_commit_ts(commit_ts);
  row->set_txn_source(write.txn_source);
  row->set_key(*std::move(key));
  if (write.type == RecordType::kPut) {
    RETURN_IF_ERROR(ReadValue(WithoutTimestamp(data_key), &write, row->mutable_value()));
  }
  if (wanted.old_values) {
    RETURN_IF_ERROR(ReadOldValue(WithoutTimestamp(data_key), commit_ts, row->mutable_old_value()));
  }
  return true;
}

absl::Status RowReader::ReadValue(std::string_view key, WriteRecord* put, std::string* value) {
  if (put->short_value) {
    *value = *std::move(put->short_value);
    return absl::OkStatus();
  }
  engine::PinnedValue pinned;
  ASSIGN_OR_RETURN(const bool found, engine_.Get(engine::Cf::kDefault,
                                                 Versioned(key, put->start_ts), &pinned, options_));
  if (!found) return NotFound("the value that transaction {} committed is gone", put->start_ts);
  value->assign(pinned.view());
  return absl::OkStatus();
}

absl::Status RowReader::ReadOldValue(std::string_view key, uint64_t commit_ts, std::string* value) {
  if (versions_ == nullptr) {
    versions_ = engine_.NewIterator(engine::Cf::kWrite, {.fill_cache = options_.fill_cache,
                                                         .cache_only = options_.cache_only,
                                                         .within_prefix = true});
  }
  engine::Iterator& it = *versions_;
  // A range deletion takes this version with the older ones, whose absence then means nothing.
  const std::string version = Versioned(key, commit_ts);
  if (it.Seek(version); !it.Valid() || it.key() != version) {
    RETURN_IF_ERROR(it.status());
    return NotFound("the version that was committed at {} is gone", commit_ts);
  }
  for (it.Next(); it.Valid() && it.key().starts_with(key);) {
    if (it.key().size() != key.size() + kTimestampBytes) {  // A raw key.
      it.Next();
      continue;
    }
    ASSIGN_OR_RETURN(WriteRecord write, DecodeWrite(it.value()));
    if (write.type == RecordType::kPut) return ReadValue(key, &write, value);
    if (write.type == RecordType::kDelete) break;
    const bool has_hint =
        write.last_change && write.last_change->commit_ts < DecodeTimestamp(it.key());
    has_hint ? it.Seek(Versioned(key, write.last_change->commit_ts)) : it.Next();
  }
  return it.status();
}

absl::StatusOr<ScanStep> ScanVersions(const engine::Reader& snapshot, const RowSelection& wanted,
                                      size_t max_bytes) {
  // A version that is passed over counts as little, which still bounds the step's time.
  constexpr size_t kVisitBytes = 16;
  const engine::SummaryFilter needs_file = [&wanted](std::string_view bytes) {
    const std::optional<VersionSummary> summary = VersionSummary::Decode(bytes);
    return !summary || summary->records.MayHave(wanted.after_ts + 1, kMaxTimestamp);
  };
  const auto it = snapshot.NewIterator(engine::Cf::kWrite, {.lower = wanted.lower,
                                                            .upper = wanted.upper,
                                                            .fill_cache = false,
                                                            .needs_file = &needs_file});
  RowReader reader(&snapshot, {.fill_cache = false});
  ScanStep step;
  Row row;
  size_t visits = 0;
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (step.bytes + visits++ * kVisitBytes >= max_bytes) {
      step.next = it->key();
      break;
    }
    if (it->key().size() <= kTimestampBytes || DecodeTimestamp(it->key()) <= wanted.after_ts) {
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_row, reader.Read(wanted, it->key(), it->value(), &row));
    if (!is_row) continue;
    step.bytes += WireBytes(row);
    *step.rows.add_entries() = std::move(row);
  }
  RETURN_IF_ERROR(it->status());
  return step;
}

}  // namespace tikv::server::cdc
