// BackupDetails: the part of a backup's metadata that names keys, and so is encrypted with its
// data.
#pragma once

#include <absl/status/statusor.h>

#include <nlohmann/json.hpp>
#include <vector>

#include "backup/repository/checksum.h"
#include "protocol/range_change.h"

namespace tikv::client {

// A plain value.
struct BackupDetails {
  // DataLoss if the text is malformed.
  static absl::StatusOr<BackupDetails> Decode(const std::string& text);
  std::string Encode() const;

  // Where a restore to `ts` takes the backup's kChangedPart in place of all earlier backups.
  RangeSet ReplacedAt(uint64_t ts) const;
  // Where a change was still to come, or under way, at `ts`.
  RangeSet ChangedAfter(uint64_t ts) const;
  // The same for deletions alone.  The last writes there were gone before they could be backed up.
  RangeSet DeletedAfter(uint64_t ts) const;

  // Of the transactional data at the backup's timestamp, if Manifest::exact.  In an increment,
  // segments that overlap ChangedAfter(that timestamp) may be wrong.
  ChecksumMap checksums;
  // Imports and range deletions, from the parent's timestamp until the backup's last read.
  std::vector<protocol::RangeChange> changes;
  RangeSet copied;                                     // What kChangedPart covers.
  RangeSet incomplete;                                 // A partial restore was filling these.
  nlohmann::json settings = nlohmann::json::object();  // From ReadSettings.
  std::map<std::string, std::string> etcd_keys;        // From ReadEtcdKeys.
};

// For JSON in files and in PD: [{"start": HEX, "end": HEX}, ...].  Reading throws as the library
// does.
nlohmann::json RangesJson(const RangeSet& ranges);
RangeSet RangesFromJson(const nlohmann::json& json);

}  // namespace tikv::client
