// VersionSummary: when the records in one file of the write column family can become garbage.
//
// Stored form: `records`, then `garbage`; each is its count and its quantiles, as varints.
// A byte 1 follows if `only_versions` is set; release 0.1.0 neither writes nor reads it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/engine/table_files.h"

namespace tikv::server {

// The distribution of many timestamps.
struct TimestampSpread {
  static constexpr size_t kQuantiles = 32;

  // False only if there is none in [from, to).
  bool MayHave(uint64_t from, uint64_t to) const {
    return count > 0 && from < to && quantiles.front() < to && quantiles.back() >= from;
  }
  // About how many there are in [from, to).
  uint64_t Estimate(uint64_t from, uint64_t to) const;

  uint64_t count = 0;
  // kQuantiles of them unless count is 0; ascending, from the exact minimum to the exact maximum.
  std::vector<uint64_t> quantiles;
};

// A value; see the top of this file.
struct VersionSummary {
  // nullopt: damaged.
  static std::optional<VersionSummary> Decode(std::string_view bytes);
  std::string Encode() const;

  // The commit_ts of all records.  Each may make a record in an older file garbage.
  TimestampSpread records;
  // For each record that this file alone shows to become garbage, the commit_ts that makes it so.
  TimestampSpread garbage;
  bool only_versions = false;  // The file is known to have no raw keys.
};

// For engine::RocksOptions::write_summarizer.
std::unique_ptr<engine::FileSummarizer> NewVersionSummarizer();

// The encoded key of a write record's data key; "" for what a raw client has put there.
std::string_view KeyOfVersion(std::string_view data_key);

}  // namespace tikv::server
