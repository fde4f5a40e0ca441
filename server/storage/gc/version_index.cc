#include "server/storage/gc/version_index.h"

#include <algorithm>

namespace tikv::server {
namespace {

// Without its prefix and timestamp, since the versions of one key may lie in neighboring files.
std::string FileBound(std::string_view data_key) {
  const std::string_view key = KeyOfVersion(data_key);
  return std::string(key.empty() ? data_key.substr(std::min<size_t>(1, data_key.size())) : key);
}

}  // namespace

VersionIndex::VersionIndex(const std::vector<engine::TableFile>& files) {
  for (const engine::TableFile& table : files) {
    File file{table.id, FileBound(table.first_key), FileBound(table.last_key)};
    if (table.summary) file.summary = VersionSummary::Decode(*table.summary);
    if (file.summary && file.summary->records.count == 0) continue;  // Only tombstones.
    if (runs_.empty() || runs_.back().back().last_key > file.first_key) {
      runs_.emplace_back();
    } else if (runs_.back().back().last_key == file.first_key) {
      runs_.back().back().overlaps_older = true;
    }
    runs_.back().push_back(std::move(file));
  }
  for (auto run = runs_.begin(); run != runs_.end(); ++run) {
    for (File& file : *run) {
      file.overlaps_older |= std::any_of(run + 1, runs_.end(), [&](const std::vector<File>& older) {
        const auto next = std::ranges::lower_bound(older, file.first_key, {}, &File::last_key);
        return next != older.end() && next->first_key <= file.last_key;
      });
    }
  }
}

VersionIndex::Search VersionIndex::Plan(std::string_view lower, std::string_view upper,
                                        uint64_t from, uint64_t to) const {
  Search search;
  uint64_t read = 0, due = 0;
  bool unknown = false, more_to_come = false;
  for (const std::vector<File>& run : runs_) {
    for (auto file = std::ranges::lower_bound(run, lower, std::less<>(), &File::last_key);
         file != run.end() && (upper.empty() || file->first_key < upper); ++file) {
      unknown |= !file->summary;
      if (!file->summary) continue;
      const TimestampSpread& causes =
          file->overlaps_older ? file->summary->records : file->summary->garbage;
      if (!causes.MayHave(from, to)) {
        search.skipped.insert(file->id);
        continue;
      }
      read += file->summary->records.count;
      due += causes.Estimate(from, to);
      more_to_come |= causes.MayHave(to, UINT64_MAX);
    }
  }
  if (!unknown && read == 0) return search;
  const bool wait = !unknown && more_to_come && read > kSmallSearch && due * kMinYield < read;
  search.verdict = wait ? Search::Verdict::kNotYetWorthIt : Search::Verdict::kRead;
  return search;
}

std::map<std::optional<uint32_t>, uint64_t> VersionIndex::CountWaiting(
    const SafePoints& points) const {
  std::map<std::optional<uint32_t>, uint64_t> counts = {{std::nullopt, 0}};
  for (const std::vector<File>& run : runs_) {
    for (const File& file : run) {
      if (!file.summary) continue;
      counts[points.OwnerOf(file.first_key)] +=
          file.summary->garbage.Estimate(points.At(file.first_key), UINT64_MAX);
    }
  }
  return counts;
}

}  // namespace tikv::server
