// A chunk: staged changes that are applied together.
//
// Format: changes one after the other, each
//   1 byte   column family (high 4 bits), 1 for a deletion (low 4 bits)
//   varint   length of the key, then the key
//   varint   puts only: length of the value, then the value
#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "lib/engine/rocks/portable_table.h"
#include "server/port/write_command.h"

namespace tikv::server {

// The most that a change takes besides its key and value, in a chunk or in a WriteCommand.
inline constexpr size_t kChangeOverhead = 12;

// Appends a put, or a deletion if there is no value.  `key` is in its stored form.
void AppendChange(std::string* chunk, engine::Cf cf, std::string_view key,
                  std::optional<std::string_view> value);

// DataLoss unless `chunk` consists of one or more valid changes.
absl::StatusOr<WriteCommand> DecodeChunk(std::string_view chunk);

// Starts a table file that the engine can ingest into a column family.
using TableFactory =
    std::function<std::unique_ptr<engine::SstWriter>(engine::Cf, engine::ByteSink)>;
// The same changes as one table for each column family, values before write records.
// REQUIRES: the chunks follow each other in one staged file.
absl::StatusOr<WriteCommand> BuildTables(std::span<const std::string> chunks,
                                         const TableFactory& new_table);

// One committed version of a plain key.
struct ImportedVersion {
  absl::Status Check() const;
  std::string RecordKey() const;
  // Appends its long value, if it has one, and its write record.
  void AppendTo(std::string* chunk, std::string_view record_key) const;

  std::string_view key;
  std::optional<std::string_view> value;  // nullopt: a deletion.
  uint64_t start_ts = 0;
  uint64_t commit_ts = 0;
  uint64_t txn_source = 0;  // As in kvrpcpb.Context.
};

}  // namespace tikv::server
