// PlaceReader: reads the entries that were pinned when a process ended.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "lib/raftlog/raft_log.h"
#include "lib/raftlog/segment.h"

namespace tikv::raftlog {

// For use before the log is opened.  Changes no file.  Not thread-safe.
class PlaceReader {
 public:
  // `fs` must outlive the reader.
  PlaceReader(FileSystem* fs, Options options) : fs_(fs), options_(std::move(options)) {}

  // The entry's data, until the next call.  NotFound without its segment; DataLoss if something
  // else is at its place.
  absl::StatusOr<std::string_view> Read(const EntryPlace& place);

 private:
  FileSystem* const fs_;
  const Options options_;
  std::map<uint32_t, Segment> open_;
  std::string buffer_;
};

}  // namespace tikv::raftlog
