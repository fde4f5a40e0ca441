// A chunk: the staged changes that become one Raft entry.
//
// Format: changes one after the other, each
//   1 byte   column family (high 4 bits), 1 for a deletion (low 4 bits)
//   varint   length of the key, then the key
//   varint   puts only: length of the value, then the value
#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "server/port/write_command.h"

namespace tikv::server {

// The most that a change takes besides its key and value, in a chunk or in a WriteCommand.
inline constexpr size_t kChangeOverhead = 12;

// Appends a put, or a deletion if there is no value.  `key` is in its stored form.
void AppendChange(std::string* chunk, engine::Cf cf, std::string_view key,
                  std::optional<std::string_view> value);

// DataLoss unless `chunk` consists of one or more valid changes.
absl::StatusOr<WriteCommand> DecodeChunk(std::string_view chunk);

}  // namespace tikv::server
