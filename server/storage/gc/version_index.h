// VersionIndex: which files a search for garbage has to read.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/engine/table_files.h"
#include "server/storage/mvcc/version_summary.h"
#include "server/storage/txn/safe_points.h"

namespace tikv::server {

// A key has garbage only if it has a record other than a put, or several records.  If those are in
// one file, its summary says when they become garbage.  If not, the file with the newer one
// overlaps an older file, and any of its records may be that one.  So data that was written once
// and has reached the last level is never read, even by a store that remembers no earlier pass.
//
// Pure; describes the files at one moment.  Keys are encoded, and "" is no bound.
class VersionIndex {
 public:
  // A search may always read this many records.  Beyond that, a kMinYield-th of them must be due,
  // unless waiting cannot add any.  This bounds how often a file is read.
  static constexpr uint64_t kSmallSearch = 65'536;
  static constexpr uint64_t kMinYield = 16;

  // What to do for a range.
  struct Search {
    enum class Verdict { kNothingDue, kNotYetWorthIt, kRead };
    Verdict verdict = Verdict::kNothingDue;
    std::set<std::string> skipped;  // Ids of the files that have nothing due.
  };

  // `files` as engine::TableFiles::List orders them.
  explicit VersionIndex(const std::vector<engine::TableFile>& files);

  // For what becomes garbage in [lower, upper) when the safe point moves from `from` to `to`.
  Search Plan(std::string_view lower, std::string_view upper, uint64_t from, uint64_t to) const;

  // About how many records are known to become garbage once the safe points move on, by the
  // keyspace that has its own (or nullopt).  A file counts for the keyspace of its first key.
  std::map<std::optional<uint32_t>, uint64_t> CountWaiting(const SafePoints& points) const;

 private:
  struct File {
    std::string id;
    std::string first_key, last_key;
    std::optional<VersionSummary> summary;
    bool overlaps_older = false;
  };

  // Files that follow each other in key order, as those of a level do.  Newer runs first.
  std::vector<std::vector<File>> runs_;
};

}  // namespace tikv::server
