#include "lib/engine/rocks/properties.h"

#include <fmt/format.h>
#include <rocksdb/sst_file_reader.h>

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/status.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

// Of levels that hold anything.
void AddCompression(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle, std::string_view family,
                    std::vector<EngineStat>* stats) {
  for (int level = 0; level < db->NumberLevels(handle); ++level) {
    std::string text;
    const std::string property = fmt::format("rocksdb.compression-ratio-at-level{}", level);
    if (!db->GetProperty(handle, property, &text)) continue;
    const double ratio = std::strtod(text.c_str(), nullptr);
    if (ratio <= 0) continue;
    stats->emplace_back(fmt::format("compression-percent-at-level{}/{}", level, family),
                        static_cast<uint64_t>(ratio * 100));
  }
}

// How often each reason held writes up, over all families.
void AddStalls(rocksdb::DB* db, const Handles& handles, std::vector<EngineStat>* stats) {
  static constexpr std::pair<const char*, const char*> kReasons[] = {
      {"l0-file-count-limit-delays", "level0_file_limit_slowdown"},
      {"l0-file-count-limit-stops", "level0_file_limit_stop"},
      {"pending-compaction-bytes-delays", "pending_compaction_bytes_slowdown"},
      {"pending-compaction-bytes-stops", "pending_compaction_bytes_stop"},
      {"memtable-limit-delays", "memtable_count_limit_slowdown"},
      {"memtable-limit-stops", "memtable_count_limit_stop"}};
  std::map<std::string, uint64_t> sums;
  for (rocksdb::ColumnFamilyHandle* handle : handles) {
    std::map<std::string, std::string> values;
    if (!db->GetMapProperty(handle, rocksdb::DB::Properties::kCFWriteStallStats, &values)) continue;
    for (const auto& [key, reason] : kReasons) {
      const auto found = values.find(key);
      if (found != values.end()) sums[reason] += strtoull(found->second.c_str(), nullptr, 10);
    }
  }
  for (const auto& [reason, times] : sums) stats->emplace_back("stall." + reason, times);
}

}  // namespace

void AddProperties(rocksdb::DB* db, const Handles& handles, std::vector<EngineStat>* stats) {
  static constexpr const char* kPerFamily[] = {"size-all-mem-tables",
                                               "num-deletes-active-mem-table",
                                               "cur-size-all-mem-tables",
                                               "estimate-num-keys",
                                               "total-sst-files-size",
                                               "live-sst-files-size",
                                               "total-blob-file-size",
                                               "live-blob-file-size",
                                               "live-blob-file-garbage-size",
                                               "num-blob-files",
                                               "estimate-pending-compaction-bytes",
                                               "num-snapshots",
                                               "estimate-table-readers-mem",
                                               "num-immutable-mem-table",
                                               "num-running-flushes",
                                               "num-running-compactions",
                                               "actual-delayed-write-rate",
                                               "is-write-stopped",
                                               "background-errors",
                                               "oldest-snapshot-time",
                                               "num-files-at-level0",
                                               "num-files-at-level1",
                                               "num-files-at-level2",
                                               "num-files-at-level3",
                                               "num-files-at-level4",
                                               "num-files-at-level5",
                                               "num-files-at-level6"};
  for (Cf cf : kAllCfs) {
    rocksdb::ColumnFamilyHandle* const handle = handles[static_cast<size_t>(cf)];
    for (const char* name : kPerFamily) {
      uint64_t value = 0;
      std::string text;
      const std::string property = std::string("rocksdb.") + name;
      // Level counts exist only as text.
      if (db->GetIntProperty(handle, property, &value)) {
      } else if (db->GetProperty(handle, property, &text)) {
        value = strtoull(text.c_str(), nullptr, 10);
      } else {
        continue;
      }
      stats->emplace_back(fmt::format("{}/{}", name, CfName(cf)), value);
    }
    uint64_t tables = 0, blobs = 0;
    db->GetIntProperty(handle, rocksdb::DB::Properties::kLiveSstFilesSize, &tables);
    db->GetIntProperty(handle, rocksdb::DB::Properties::kLiveBlobFileSize, &blobs);
    stats->emplace_back(fmt::format("live-files-size/{}", CfName(cf)), tables + blobs);
    AddCompression(db, handle, CfName(cf), stats);
  }
  AddStalls(db, handles, stats);
}

absl::StatusOr<std::shared_ptr<const rocksdb::TableProperties>> ReadTableProperties(
    rocksdb::Env* env, const std::string& path) {
  rocksdb::SstFileReader reader(OptionsWith(env));
  const rocksdb::Status s = reader.Open(path);
  if (s.IsPathNotFound()) return nullptr;
  RETURN_IF_ERROR(FromRocks(s, "read " + path));
  return reader.GetTableProperties();
}

}  // namespace tikv::engine
