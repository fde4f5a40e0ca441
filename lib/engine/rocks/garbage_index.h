// Which table files hold garbage, and when to look at them.  Included by this folder only.
#pragma once

#include <rocksdb/listener.h>

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "lib/engine/rocks/garbage_spans.h"

namespace tikv::engine {

// Follows RocksDB's files as a listener.  Keeps a path and two keys for each file that has garbage
// spans, and nothing for the others.  Thread-safe.
class GarbageIndex final : public rocksdb::EventListener {
 public:
  static constexpr uint64_t kNever = UINT64_MAX;

  // A file to look at.
  struct File {
    std::string path;
    Cf cf;
  };

  // Adds a file from before this process started; it is due at once.
  void AddExisting(const File& file);
  // The files that are due at `now` (Unix seconds).
  std::vector<File> Due(uint64_t now) const;
  // Says what a file holds and when it is due again.  Ignored if the file is gone.
  void Update(const std::string& path, const std::vector<GarbageSpan>& spans, uint64_t due);
  // Ranges in which files with garbage were written or deleted since the last call, so that less
  // data may be there now.  They may be wider than that, and may overlap.
  std::vector<KeyRange> TakeChangedRanges();

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* db,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  struct Entry {
    Cf cf;
    uint64_t due = 0;
    std::optional<KeyRange> hull;  // Of its spans; unknown until an existing file is looked at.
  };

  void Add(const std::string& path, std::string_view cf_name,
           const rocksdb::TableProperties& properties);
  void NoteChange(KeyRange range);  // REQUIRES: mutex_.

  mutable std::mutex mutex_;            // Guards what follows.
  std::map<std::string, Entry> files_;  // By path.
  std::vector<KeyRange> changed_;
};

}  // namespace tikv::engine
