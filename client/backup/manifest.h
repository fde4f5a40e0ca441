// Manifest: what one backup is.  README.md has the layout of the files.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>

namespace tikv::client {

// Of a set of pairs, as BR computes it.  Sums wrap around, so one may also stand for a difference.
struct Checksum {
  uint64_t crc64xor = 0;
  uint64_t keys = 0;
  uint64_t bytes = 0;

  // Takes a backup::File or a backup::TableMeta.
  void Add(const auto& more) {
    crc64xor ^= more.crc64xor();
    keys += more.total_kvs();
    bytes += more.total_bytes();
  }
  std::string Text() const;
  bool operator==(const Checksum&) const = default;
};

// The names of a backup's parts, each of which is a folder that BR can restore.
inline constexpr char kTxnPart[] = "txn";
inline constexpr char kRawPart[] = "raw";

// One of those folders.
struct BackupPart {
  std::string meta_sha256;  // Of its backupmeta, in hex; "" while it is unfinished.
  uint64_t size = 0;        // Of its table files.
  // Of all such data that was visible at the backup's timestamp, if Manifest::exact.
  Checksum checksum;
};

// A plain value.
struct Manifest {
  // DataLoss if the text was altered; Unimplemented if it is of a later format.
  static absl::StatusOr<Manifest> Decode(const std::string& text);
  std::string Encode() const;

  bool incremental() const { return !parent.empty(); }
  std::string Folder() const { return std::to_string(cluster_id) + "/" + name; }
  uint64_t Size() const;

  uint64_t cluster_id = 0;
  std::string name;
  std::string api_version;  // "V1", "V1TTL" or "V2".
  uint64_t ts = 0;
  // An increment has the transactional changes since its parent.  Raw parts are always whole.
  std::string parent;
  uint64_t parent_ts = 0;
  // False if it or an ancestor is an increment with only each key's newest version.
  bool exact = true;
  std::string unversioned_change;  // PD's item of that name, from before `ts`.
  std::string key_check;  // Tells whether a key is the one that encrypted it; "": none did.
  nlohmann::json keyspaces = nlohmann::json::array();  // As PD lists them.
  std::map<std::string, BackupPart> parts;
};

// In UTC, to the millisecond.
std::string TimeText(uint64_t ts);
// A timestamp, or a time such as 2026-01-02T15:04:05Z, which stands for the end of its millisecond.
absl::StatusOr<uint64_t> ParseTime(const std::string& text);

}  // namespace tikv::client
