#include "server/importer/chunk.h"

#include <algorithm>
#include <array>
#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

constexpr uint8_t kDeletionBit = 1;

void AppendSized(std::string* out, std::string_view bytes) {
  PutVarint(out, bytes.size());
  out->append(bytes);
}

std::optional<std::string_view> TakeSized(std::string_view* in) {
  const std::optional<uint64_t> size = GetVarint(in);
  if (!size.has_value() || *size > in->size()) return std::nullopt;
  const std::string_view bytes = in->substr(0, *size);
  in->remove_prefix(*size);
  return bytes;
}

// Collects changes as WriteCommand does, but into tables.
class TableSet {
 public:
  explicit TableSet(const TableFactory* new_table) : new_table_(*new_table) {}

  // The views must last until Finish.
  void Put(engine::Cf cf, std::string_view key, std::optional<std::string_view> value) {
    changes_[static_cast<size_t>(cf)].push_back({key, value});
  }
  void Delete(engine::Cf cf, std::string_view key) { Put(cf, key, std::nullopt); }

  absl::StatusOr<WriteCommand> Finish() {
    WriteCommand command;
    for (const engine::Cf cf : {engine::Cf::kDefault, engine::Cf::kWrite}) {
      std::vector<Change>& changes = changes_[static_cast<size_t>(cf)];
      if (changes.empty()) continue;
      // Values are keyed by start_ts, and pessimistic transactions commit in another order.
      if (!std::ranges::is_sorted(changes, {}, &Change::key))
        std::ranges::sort(changes, {}, &Change::key);
      ASSIGN_OR_RETURN(const std::string table, Build(cf, changes));
      command.Ingest(cf, changes.front().key, changes.back().key, table);
    }
    return command;
  }

 private:
  struct Change {
    std::string_view key;
    std::optional<std::string_view> value;
  };

  absl::StatusOr<std::string> Build(engine::Cf cf, const std::vector<Change>& changes) const {
    std::string table, data_key;
    const auto writer = new_table_(cf, [&table](std::string_view bytes) {
      table.append(bytes);
      return absl::OkStatus();
    });
    for (const auto& [key, value] : changes) {
      data_key.assign(1, kDataPrefix).append(key);
      RETURN_IF_ERROR(value ? writer->Put(data_key, *value) : writer->Delete(data_key));
    }
    RETURN_IF_ERROR(writer->Finish());
    return table;
  }

  const TableFactory& new_table_;
  std::array<std::vector<Change>, engine::kCfCount> changes_;
};

template <class Changes>
bool TakeChange(std::string_view* in, Changes* command) {
  const auto tag = static_cast<uint8_t>(in->front());
  in->remove_prefix(1);
  const auto cf = static_cast<engine::Cf>(tag >> 4);
  if (cf != engine::Cf::kDefault && cf != engine::Cf::kWrite) return false;
  const std::optional<std::string_view> key = TakeSized(in);
  if (!key.has_value()) return false;
  if ((tag & kDeletionBit) != 0) {
    command->Delete(cf, *key);
    return true;
  }
  const std::optional<std::string_view> value = TakeSized(in);
  if (value.has_value()) command->Put(cf, *key, *value);
  return value.has_value();
}

}  // namespace

void AppendChange(std::string* chunk, engine::Cf cf, std::string_view key,
                  std::optional<std::string_view> value) {
  chunk->push_back(static_cast<char>(static_cast<uint8_t>(cf) << 4 | (value ? 0 : kDeletionBit)));
  AppendSized(chunk, key);
  if (value.has_value()) AppendSized(chunk, *value);
}

absl::StatusOr<WriteCommand> DecodeChunk(std::string_view chunk) {
  if (chunk.empty()) return DataLoss("a staged chunk is empty");
  WriteCommand command;
  command.kind = CommandKind::kImport;
  while (!chunk.empty()) {
    if (!TakeChange(&chunk, &command)) return DataLoss("a staged chunk is malformed");
  }
  return command;
}

absl::StatusOr<WriteCommand> BuildTables(std::span<const std::string> chunks,
                                         const TableFactory& new_table) {
  TableSet tables(&new_table);
  for (std::string_view chunk : chunks) {
    while (!chunk.empty()) {
      if (!TakeChange(&chunk, &tables)) return DataLoss("a staged chunk is malformed");
    }
  }
  return tables.Finish();
}

absl::Status ImportedVersion::Check() const {
  if (commit_ts != 0 && commit_ts != kMaxTimestamp && commit_ts >= start_ts)
    return absl::OkStatus();
  return InvalidArgument("invalid commit_ts {}", commit_ts);
}

std::string ImportedVersion::RecordKey() const {
  std::string stored = EncodeMemcomparable(key);
  AppendTimestamp(&stored, commit_ts);
  return stored;
}

void ImportedVersion::AppendTo(std::string* chunk, std::string_view record_key) const {
  WriteRecord write;
  write.type = value ? RecordType::kPut : RecordType::kDelete;
  write.start_ts = start_ts;
  write.txn_source = txn_source;
  if (value && value->size() > kMaxShortValue) {
    std::string value_key(record_key.substr(0, record_key.size() - kTimestampBytes));
    AppendTimestamp(&value_key, start_ts);
    AppendChange(chunk, engine::Cf::kDefault, value_key, value);
  } else if (value) {
    write.short_value = *value;
  }
  AppendChange(chunk, engine::Cf::kWrite, record_key, write.Encode());
}

}  // namespace tikv::server
