// What stores and tikv-ctl add to BR's protocol.  Upstream stores ignore all of it.
#pragma once

#include <cstdint>
#include <string_view>

namespace tikv::objstore {

inline constexpr std::string_view kBackupPath = "/backup.Backup/backup";

// ---- gRPC metadata ----
// On an incremental backup: keep every version, not only the newest.  Each file of the write column
// family then has one table_meta, which holds the change to the checksum of the visible data.  Its
// counts wrap around when they fall.
inline constexpr std::string_view kAllVersionsHeader = "tikv-all-versions";
// On a full backup of transactional data under API V1: fail if there are raw keys too.
inline constexpr std::string_view kRefuseRawKeysHeader = "tikv-refuse-raw-keys";
// On a download: the file's SHA-256 in hex, to be checked before anything is staged.
inline constexpr std::string_view kSha256Header = "tikv-sha256";

// A store's error with this prefix may pass if the request is repeated.
inline constexpr std::string_view kTemporaryPrefix = "temporary failure: ";

// ---- items of PD's global configuration ----
inline constexpr std::string_view kBackupConfigPath = "/global/config/tikv-backup/";
// Gets a new value before an import or a range deletion is acknowledged, and at a recovery.
// Increments cannot see those.
inline constexpr std::string_view kUnversionedChangeItem = "unversioned-change";
// The identity of the cluster's history.  Whatever rewinds or forks its data sets a value that was
// never used before.
inline constexpr std::string_view kHistoryItem = "history";
// The progress of the restore or migration into this cluster.
inline constexpr std::string_view kRestoreItem = "restore";

}  // namespace tikv::objstore
