#include "server/importer/chunk.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"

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

bool TakeChange(std::string_view* in, WriteCommand* command) {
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
  while (!chunk.empty()) {
    if (!TakeChange(&chunk, &command)) return DataLoss("a staged chunk is malformed");
  }
  return command;
}

}  // namespace tikv::server
