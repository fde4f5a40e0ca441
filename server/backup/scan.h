// What a backup reads of a region.  Spans are in the stored form of keys.  These block on the disk.
#pragma once

#include "server/backup/file_writer.h"
#include "server/port/region_view.h"
#include "server/port/seen_key_kinds.h"
#include "server/storage/mvcc/key_error.h"
#include "server/storage/mvcc/pushed_transactions.h"
#include "server/storage/mvcc/txn_key.h"
#include "server/storage/raw/raw_codec.h"

namespace tikv::server {

// A lock whose transaction may still commit at or before `ts`, unless `context` says otherwise.
absl::StatusOr<Refusal> FindBlockingLock(const RegionView& view, const KeySpan& span, uint64_t ts,
                                         const kvrpcpb::Context& context,
                                         const PushedTransactions& pushed);

// Which versions to keep: of those committed in (after_ts, until_ts], each key's newest.
struct TxnBackupOptions {
  uint64_t after_ts = 0;  // If 0, deletions are left out.
  uint64_t until_ts = 0;
  bool all_versions = false;  // As the header of protocol/backup.h.
};
// Skips the table files that have no such version, and raw keys (see raw_keys.h).  REQUIRES: there
// is no blocking lock.
absl::Status ScanTxnData(const RegionView& view, const KeySpan& span,
                         const TxnBackupOptions& options, BackupFileWriter* out);

// Which raw pairs to keep, and in which form.
struct RawBackupOptions {
  engine::Cf cf = engine::Cf::kDefault;
  ApiVersion stored = ApiVersion::kV1;
  ApiVersion wanted = ApiVersion::kV1;  // The same, or kV2.
  uint64_t now_seconds = 0;
  bool skip_txn_values = false;  // Only under API V1.
  SeenKeyKinds* seen = nullptr;  // With skip_txn_values, learns of lookalikes.  May be null.
};
// Keys that are converted to API V2 go into the default keyspace.
inline constexpr std::string_view kDefaultRawPrefix{"r\0\0\0", 4};
absl::Status ScanRawData(const RegionView& view, const KeySpan& span,
                         const RawBackupOptions& options, BackupFileWriter* out);

}  // namespace tikv::server
