// Turns what the engine stores into the rows of a change feed.  All of this may wait for the disk.
#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "lib/engine/engine.h"
#include "proto/cdcpb.pb.h"
#include "server/codec/records.h"

namespace tikv::server::cdc {

using Row = cdcpb::Event::Row;

// Which rows a subscriber wants.
struct RowSelection {
  bool Contains(std::string_view data_key) const { return lower <= data_key && data_key < upper; }

  std::string lower;  // Data keys.
  std::string upper;
  uint64_t after_ts = 0;  // Those that commit above it.
  bool old_values = false;
  bool filter_loop = false;  // Not those that the consumer of another feed has written.
  bool all_sources = false;  // Also those that TiDB marks as not to be replicated.
};

// Sees the engine as of some moment after its construction.  Not thread-safe.
class RowReader {
 public:
  explicit RowReader(const engine::Reader* engine, engine::ReadOptions options = {})
      : engine_(*engine), options_(options) {}

  // Fills *row from an entry of the write family; false if that is no change that is wanted.
  // NotFound: a value or the entry is gone, with a range or a replica or as garbage.
  absl::StatusOr<bool> Read(const RowSelection& wanted, std::string_view data_key,
                            std::string_view record, Row* row);

 private:
  absl::Status ReadValue(std::string_view key, WriteRecord* put, std::string* value);
  absl::Status ReadOldValue(std::string_view key, uint64_t commit_ts, std::string* value);

  const engine::Reader& engine_;
  const engine::ReadOptions options_;
  std::unique_ptr<engine::Iterator> versions_;  // Made when needed.
};

// A part of a catch-up.
struct ScanStep {
  cdcpb::Event::Entries rows;
  size_t bytes = 0;                 // About what they take on the wire.
  std::optional<std::string> next;  // The `lower` of the next step; nullopt at the end.
};
// The wanted versions in key order, each key's newest first, until about `max_bytes` have been
// looked at.  Skips the table files that have none.
absl::StatusOr<ScanStep> ScanVersions(const engine::Reader& snapshot, const RowSelection& wanted,
                                      size_t max_bytes);

size_t WireBytes(const Row& row);

}  // namespace tikv::server::cdc
