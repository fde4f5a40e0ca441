#include "server/port/write_command.h"

#include <optional>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

using enum WriteOperation::Kind;

void AppendKind(std::string* out, WriteOperation::Kind kind, engine::Cf cf) {
  out->push_back(static_cast<char>(kind | (static_cast<uint8_t>(cf) << 4)));
}

void AppendDataKey(std::string* out, std::string_view key) {
  PutVarint(out, key.size() + 1);
  out->push_back(kDataPrefix);
  out->append(key);
}

std::optional<std::string_view> ReadDataKey(std::string_view* in) {
  auto key = GetLengthPrefixed(in);
  if (!key.has_value() || key->empty() || key->front() != kDataPrefix) return std::nullopt;
  return key;
}

}  // namespace

std::optional<WriteOperation> WriteOperation::Take(std::string_view* encoded) {
  if (encoded->empty()) return std::nullopt;
  const auto head = static_cast<uint8_t>(encoded->front());
  encoded->remove_prefix(1);
  const uint8_t family = head >> 4;
  const auto kind = static_cast<Kind>(head & 0x0F);
  const auto key = ReadDataKey(encoded);
  if (family > static_cast<uint8_t>(engine::Cf::kWrite) || !key.has_value()) return std::nullopt;
  std::optional<std::string_view> value;
  if (kind == kPut || kind == kIngest) value = GetLengthPrefixed(encoded);
  if (kind == kDelete) value.emplace();
  if (kind == kDeleteRange) value = ReadDataKey(encoded);
  if (!value.has_value() || (kind == kDeleteRange && *value <= *key)) return std::nullopt;
  return WriteOperation{kind, static_cast<engine::Cf>(family), *key, *value};
}

void WriteCommand::Put(engine::Cf cf, std::string_view key, std::string_view value) {
  constexpr size_t kHead = 16;  // Kind, prefix and lengths, at most.
  has_puts_ = true;
  // A commit goes on to delete the key's lock.
  const size_t keys = cf == engine::Cf::kWrite ? 2 : 1;
  encoded_.reserve(encoded_.size() + kHead + keys * key.size() + value.size());
  AppendKind(&encoded_, kPut, cf);
  AppendDataKey(&encoded_, key);
  PutLengthPrefixed(&encoded_, value);
  Extend(key, key, false);
}

void WriteCommand::Delete(engine::Cf cf, std::string_view key) {
  AppendKind(&encoded_, kDelete, cf);
  AppendDataKey(&encoded_, key);
  Extend(key, key, false);
}

void WriteCommand::DeleteRange(engine::Cf cf, std::string_view start, std::string_view end) {
  CHECK(start < end) << Hex(start) << ".." << Hex(end);
  AppendKind(&encoded_, kDeleteRange, cf);
  AppendDataKey(&encoded_, start);
  AppendDataKey(&encoded_, end);
  Extend(start, end, true);
}

void WriteCommand::Ingest(engine::Cf cf, std::string_view first, std::string_view last,
                          std::string_view table) {
  CHECK(empty() || has_tables_);
  CHECK(cf != engine::Cf::kLock) << "observers would miss the locks";
  has_puts_ = has_tables_ = true;
  kind = CommandKind::kImport;
  AppendKind(&encoded_, kIngest, cf);
  AppendDataKey(&encoded_, first);
  PutLengthPrefixed(&encoded_, table);
  Extend(first, last, false);
}

void WriteCommand::Extend(std::string_view first, std::string_view last, bool last_is_end) {
  const bool fresh = operations_++ == 0;
  if (fresh || first < first_key_) first_key_ = first;
  if (fresh || last > last_key_) {
    last_key_ = last;
    last_is_end_ = last_is_end;
  } else if (last == last_key_) {
    last_is_end_ = last_is_end_ && last_is_end;
  }
}

absl::Status WriteCommand::AppendTo(std::string_view encoded, engine::WriteBatch* batch) {
  const auto mark = batch->Here();
  while (!encoded.empty()) {
    const std::optional<WriteOperation> op = WriteOperation::Take(&encoded);
    if (!op.has_value() || op->kind == kIngest) {
      batch->RollBackTo(mark);
      return InvalidArgument("malformed write command, {} bytes from its end", encoded.size());
    }
    if (op->kind == kPut) batch->Put(op->cf, op->data_key, op->value);
    if (op->kind == kDelete) batch->Delete(op->cf, op->data_key);
    if (op->kind == kDeleteRange) batch->DeleteRange(op->cf, op->data_key, op->value);
  }
  return absl::OkStatus();
}

}  // namespace tikv::server
