// DuplicateScanner: finds the keys to which an import gave a second value.  TiDB uses it to check a
// new unique index, whose entries it imports in several rounds with different timestamps.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "proto/import_sstpb_service.pb.h"
#include "server/codec/records.h"
#include "server/port/region_view.h"

namespace tikv::server {

// The candidates of a key are its puts from the newest one down, until a deletion or until the
// first put at or below min_commit_ts, which is included.  A key with two or more is reported with
// all of them.  Blocks on the disk.  Not thread-safe.
class DuplicateScanner {
 public:
  // REQUIRES: `view` holds a snapshot.
  DuplicateScanner(RegionView view, const import_sstpb::DuplicateDetectRequest& request);

  bool done() const { return done_; }
  // Does a bounded amount of work and appends what it finds, by ascending key and then descending
  // commit_ts.  The versions of a key may be spread over several calls.
  absl::Status Scan(import_sstpb::DuplicateDetectResponse* response);

 private:
  struct Version {
    uint64_t commit_ts = 0;
    WriteRecord record;
  };

  absl::Status Visit(std::string_view versioned_key, std::string_view record,
                     import_sstpb::DuplicateDetectResponse* response);
  absl::Status Report(const Version& version, import_sstpb::DuplicateDetectResponse* response);

  const RegionView view_;
  const uint64_t min_commit_ts_;
  const bool key_only_;
  const std::unique_ptr<engine::Iterator> writes_;
  bool started_ = false;
  bool done_ = false;
  size_t response_bytes_ = 0;

  // The state of the current key.
  std::string key_;  // Encoded.
  uint64_t candidates_ = 0;
  std::optional<Version> newest_;  // Held back until there is a second candidate.
  bool key_finished_ = false;
};

}  // namespace tikv::server
