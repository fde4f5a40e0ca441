// Manifest: what one backup is.  README.md has the layout of the files.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "backup/repository/checksum.h"
#include "protocol/history_epoch.h"

namespace tikv::client {

inline constexpr int kBackupFormat = 3;
// Release 0.2.0 can read all that is written before the first promotion.
constexpr int FormatOfGeneration(uint64_t generation) {
  return generation == 0 ? 2 : kBackupFormat;
}

// The names of a backup's parts, each of which is a folder that BR can restore.
inline constexpr char kTxnPart[] = "txn";
inline constexpr char kRawPart[] = "raw";
// Of an increment: the ranges of imports and range deletions, as of its parent's timestamp.
inline constexpr char kChangedPart[] = "changed";

// A name may be used again after its backup was removed.
struct BackupId {
  std::string name;
  uint64_t ts = 0;
  bool operator==(const BackupId&) const = default;
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(BackupId, name, ts)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Checksum, crc64xor, keys, bytes)

// One of the parts.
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
  BackupId Id() const { return {name, ts}; }
  BackupId ParentId() const { return {parent, parent_ts}; }
  BackupId BaseId() const { return incremental() ? base : Id(); }
  // kTxnPart if it has that part, or else kRawPart.
  std::string Kind() const { return parts.contains(kTxnPart) ? kTxnPart : kRawPart; }
  uint64_t Primary() const { return primary != 0 ? primary : cluster_id; }
  protocol::HistoryEpoch Epoch() const {
    return protocol::HistoryEpoch::Decode(history, Primary());
  }
  uint64_t Size() const;
  // That a restore gives, if it is exact.
  uint64_t Keys() const;

  uint64_t cluster_id = 0;  // Of the first primary, whose folder its successors go on using.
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

  // ---- since format 2 ----
  std::string only;       // The part that the user chose; "": it has all data.
  bool requested = true;  // False for a full backup in place of an increment.
  std::string details_sha256;
  uint64_t last_deletion_ts = 0;  // Restores to earlier times have BackupDetails::DeletedAfter.
  BackupId base;                  // Of an increment: its chain's full backup,
  BackupId check_next;            // and the ancestor whose files the next one is to check.
  std::string history;            // PD's item of that name, from before `ts`.
  bool logs_changes = false;      // By then, all stores recorded their range changes.
  std::map<std::string, int64_t> store_starts;  // In Unix seconds, by store id.
  uint64_t restored_from = 0;                   // The cluster that this one was filled from.

  // ---- since format 3 ----
  uint64_t primary = 0;        // The cluster that was backed up.
  uint64_t generation = 0;     // See Succession.
  bool has_etcd_keys = false;  // Its details have all of the applications', if there were any.
};

absl::Status CheckBackupName(const std::string& name);

// Replaces invalid UTF-8.
std::string JsonText(const nlohmann::json& json, int indent = -1);
// Printing and copying recurse, so this drops what is nested too deeply.  Throws as the library
// does.
nlohmann::json ParseShallow(const std::string& text);
// False, with `value` unchanged, if the text does not fit.
template <class T>
bool DecodeJson(const std::string& text, T* value) {
  try {
    *value = ParseShallow(text).get<T>();
    return true;
  } catch (const nlohmann::json::exception&) {
    return false;
  }
}

// In UTC, to the millisecond.
std::string TimeText(uint64_t ts);
// A timestamp, or a time such as 2026-01-02T15:04:05Z, which stands for the end of its millisecond.
absl::StatusOr<uint64_t> ParseTime(const std::string& text);

}  // namespace tikv::client
