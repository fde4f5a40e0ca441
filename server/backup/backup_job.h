// BackupJob: this store's part of one backup request.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "server/backup/scan.h"
#include "server/port/region_admin.h"
#include "server/port/replicated_engine.h"

namespace tikv::server {

class TxnStorage;

// Everything must outlive the jobs, and keep answering while they run.
struct BackupDependencies {
  StoreId store;
  ApiVersion api = ApiVersion::kV1;
  ReplicatedEngine* engine = nullptr;
  RegionAdmin* regions = nullptr;
  // This store's regions that overlap a range of stored keys.
  std::function<std::vector<RegionId>(std::string_view start, std::string_view end)> regions_in;
  TxnStorage* transactions = nullptr;
  const ExternalStorage* storage = nullptr;
  Clock* clock = nullptr;
  tikv::Threads* threads = nullptr;
  std::string redaction;  // security.redact-info-log.  It applies to errors, which are logged too.
  std::function<uint64_t()> max_file_bytes;
  SeenKeyKinds* key_kinds = nullptr;  // May be null.
};

// What the headers of protocol/backup.h ask for.
struct BackupFlags {
  bool all_versions = false;
  bool refuse_raw_keys = false;
  bool allow_default_family = false;  // An exception from that.
  bool skip_txn_values = false;
  bool find_lookalikes = false;
  uint64_t expiry_horizon = 0;  // 0: now.
};

// Covers the parts of the requested ranges that this store leads.  The client asks all stores, and
// again for whatever none has answered.  Thread-safe.
class BackupJob {
 public:
  // Does not block.
  static absl::StatusOr<std::unique_ptr<BackupJob>> Create(const BackupDependencies* deps,
                                                           backup::BackupRequest request,
                                                           BackupFlags flags,
                                                           CancelCheck cancelled);

  // Backs up the next part, which is within one region; nullopt if none is left.  Blocks.
  std::optional<backup::BackupResponse> Next();

 private:
  struct Part {
    RegionId region;
    KeySpan span;
  };

  BackupJob(const BackupDependencies* deps, backup::BackupRequest request, BackupFlags flags);
  absl::Status Configure();
  absl::Status AddSpan(const std::string& start, const std::string& end);
  bool encodes_keys() const { return !request_.is_raw_kv() || deps_.api == ApiVersion::kV2; }
  std::string UserKey(std::string_view bound) const;
  absl::Status CheckNoRawKeys(const RegionView& view, const KeySpan& span) const;
  absl::StatusOr<bool> MayHaveRawKeys(const RegionView& view, const KeySpan& span) const;
  std::optional<Part> TakePart();
  absl::Status CheckBetweenKeys(const RequestHeader& header, const KeySpan& span) const;
  absl::Status BackUp(const RequestHeader& header, const KeySpan& span,
                      backup::BackupResponse* response);
  absl::Status WriteFiles(const RegionView& view, const KeySpan& span,
                          backup::BackupResponse* response);

  const BackupDependencies& deps_;
  const backup::BackupRequest request_;
  BackupFlags flags_;
  TxnBackupOptions txn_;
  RawBackupOptions raw_;
  std::vector<KeySpan> spans_;
  std::unique_ptr<objstore::ObjectStore> store_;
  RateLimiter limiter_;
  BackupOutput output_;

  Mutex mutex_;
  size_t begun_spans_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<RegionId> regions_left_ ABSL_GUARDED_BY(mutex_);  // Of the last span, reversed.
};

}  // namespace tikv::server
