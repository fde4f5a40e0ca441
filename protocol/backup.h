// What stores and tikv-ctl add to BR's protocol.  Upstream stores ignore all of it.
#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/fence.h"

namespace tikv::protocol {

// A raw backup to the noop backend may name the column family "write" or "lock", to count a range's
// records or locks.  Its range is in stored keys under API V1, and in plain keys of any kind under
// V2.
inline constexpr std::string_view kBackupPath = "/backup.Backup/backup";

// ---- gRPC metadata ----
// On an incremental backup: keep every version, not only the newest.  Each file of the write column
// family then has one table_meta, which holds the change to the checksum of the visible data.  Its
// counts wrap around when they fall.
inline constexpr std::string_view kAllVersionsHeader = "tikv-all-versions";
// On a backup of transactional data under API V1: fail if there are raw keys too.  With the value
// kOtherFamilies, only those outside the default column family count.
inline constexpr std::string_view kRefuseRawKeysHeader = "tikv-refuse-raw-keys";
inline constexpr std::string_view kOtherFamilies = "other-families";
// On a raw backup under API V1: leave out the long values of transactions.  Unless the value is
// kFindLookalikes (key_kinds.h), a range in which all keys have their form may count as empty.
inline constexpr std::string_view kSkipTxnValuesHeader = "tikv-skip-txn-values";
inline constexpr std::string_view kFindLookalikes = "find-lookalikes";
// On a raw backup: keys count if they have not expired by this Unix time, in decimal, whatever the
// time is now.
inline constexpr std::string_view kExpiryHorizonHeader = "tikv-expiry-horizon";
// On a download: the file's SHA-256 in hex, to be checked before anything is staged.
inline constexpr std::string_view kSha256Header = "tikv-sha256";
// On a download of type Keyspace with a new_timestamp: of each key, keep only the newest write
// record at or before ignore_after_timestamp (if not 0), even a deletion.  Download the write file
// first and then, unless that was empty, the default file with the same uuid, region, epoch and
// rule.  After a temporary error, start again with the write file.
// With or without this header, a response's ssts[0].total_kvs is the number of pairs staged.
inline constexpr std::string_view kNewestVersionsHeader = "tikv-newest-versions";
// On Ingest, MultiIngest, and unary KvDeleteRange and RawDeleteRange: a token in decimal.  Unless
// the region has exactly that fence, the error is FlashbackInProgress or FlashbackNotPrepared.
inline constexpr std::string_view kRestoreFenceHeader = "tikv-restore-fence";
// On a change through PD's HTTP API: a token in decimal.  Unless kRestoreItem has that token, the
// change is refused with the reason TAKEN_OVER.  Without that item, the token is 0.
inline constexpr std::string_view kClaimHeader = "Tikv-Restore-Claim";

// Begins the text of an error whose reason is TEMPORARY, for the tikv-ctl of 0.2.0.
inline constexpr std::string_view kTemporaryPrefix = "temporary failure: ";

// ---- items of PD's global configuration ----
inline constexpr std::string_view kBackupConfigPath = "/global/config/tikv-backup/";
// Each item below this path is a RangeChange (range_change.h).  Their names mean nothing.
inline constexpr std::string_view kRangeChangesPath = "/global/config/tikv-backup/changes/";
// Gets a new value before a RangeChange is acknowledged, and at a recovery.  Release 0.1.0 knows
// only this item.
inline constexpr std::string_view kUnversionedChangeItem = "unversioned-change";
// The identity of the cluster's history.  Whatever rewinds or forks its data sets a value that was
// never used before (history_epoch.h).
inline constexpr std::string_view kHistoryItem = "history";
// The progress of the restore or migration into this cluster.
inline constexpr std::string_view kRestoreItem = "restore";
// While a continuous backup is set up: the timestamp, in decimal, up to which its log is in the
// bucket.
inline constexpr std::string_view kLogPositionItem = "log-position";
// As of when the backups have what that log lacks: a JSON object for PD's status of the log.
inline constexpr std::string_view kLogCoverageItem = "log-coverage";
// Who writes that log.  The writer stops when this item changes or goes.
inline constexpr std::string_view kLogWriterItem = "log-writer";
// Its hold on GC (client/txn/gc_hold.h).
inline constexpr char kLogGcHolder[] = "backup-log";
// With the id of a location: the hold between two increments there.
inline constexpr char kChainGcHolderPrefix[] = "backup-chain-";
// How far a primary has come in giving up its place: a JSON object with the number "phase".
inline constexpr std::string_view kDemotionItem = "demotion";
// Whether writes are paused for a switchover in that phase.
constexpr bool IsHandingOver(int phase) { return phase >= 1 && phase <= 3; }
// While the cluster is a standby: the timestamp, in decimal, up to which it has all commits; 0
// until the first backup is loaded.  PD's timestamps follow it in place of the clock, and stay
// kStandbyReserveMs behind so that they do not overtake it while it stands still.
inline constexpr std::string_view kStandbyPositionItem = "standby-position";
inline constexpr int64_t kStandbyReserveMs = 400;

}  // namespace tikv::protocol
