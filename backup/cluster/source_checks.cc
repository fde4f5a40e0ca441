#include "backup/cluster/source_checks.h"

#include <absl/strings/ascii.h>

#include "backup/cluster/collector.h"
#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

bool IsTransactional(std::string_view key, const std::string& cf) {
  return DecodeMemcomparable(&key) && key.size() == (cf == "lock" ? 0 : sizeof(uint64_t));
}

// Upstream stores cannot be asked for raw keys alone.  So this reads the first million keys of the
// column family, and then one page for each first byte.
absl::Status CheckNoRawKeys(ClusterLink* cluster, const std::string& cf) {
  constexpr uint32_t kPageKeys = 4000, kConsecutivePages = 250;
  std::string start;
  for (uint32_t page = 1;; ++page) {
    ASSIGN_OR_RETURN(const std::vector<std::string> keys,
                     cluster->port().ScanStoredKeys(cf, start, kPageKeys, cluster->patience()));
    for (const std::string& key : keys) {
      if (cluster->api() == kvrpcpb::V1 && IsTransactional(key, cf)) continue;
      if (cf == "default")
        return FailedPrecondition(
            "the source has both transactional data and raw keys such as \"{}\"; under API V1, "
            "choose one with --only",
            Printable(key));
      return FailedPrecondition(
          "the source has raw keys such as \"{}\" in column family {}, which cannot be copied: "
          "delete them, or leave them out with --only raw",
          Printable(key), cf);
    }
    if (keys.size() < kPageKeys) return absl::OkStatus();
    start = page < kConsecutivePages ? keys.back() + '\0' : PrefixEnd(keys.back().substr(0, 1));
    if (start.empty()) return absl::OkStatus();
  }
}

// An empty cluster counts as transactional, so that its chain has no gap.
absl::StatusOr<bool> HoldsTransactions(ClusterLink* cluster) {
  if (cluster->api() == kvrpcpb::V1TTL) return false;
  ASSIGN_OR_RETURN(const bool written, HasRecords(cluster, "write", {}));
  if (written || !cluster->is_current()) return written;
  ASSIGN_OR_RETURN(const bool raw, FindsData(cluster, {NewBackupRequest(*cluster, kRawPart, 0)}));
  return !raw;
}

}  // namespace

absl::Status CheckOtherFamilies(ClusterLink* cluster) {
  for (const char* cf : {"lock", "write"}) {
    // Unlike a scan, this passes the fence of a restore.
    if (cluster->is_current() && !HasRecords(cluster, cf, {}).value_or(true)) continue;
    RETURN_IF_ERROR(CheckNoRawKeys(cluster, cf));
  }
  return absl::OkStatus();
}

absl::Status DetectTtl(ClusterLink* cluster) {
  if (cluster->has_extensions() || cluster->api() != kvrpcpb::V1) return absl::OkStatus();
  Collection probe{NewBackupRequest(*cluster, kRawPart, 0)};
  probe.request.set_end_key(std::string(1, '\0'));
  absl::Status answer = FindsData(cluster, probe).status();
  if (absl::AsciiStrToLower(answer.message()).find("cur: v1ttl") == std::string::npos)
    return answer;
  cluster->set_api(kvrpcpb::V1TTL);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ChooseParts(ClusterLink* cluster,
                                                     const std::string& only) {
  std::vector<std::string> parts = {only};
  if (cluster->api() == kvrpcpb::V2 && only.empty()) parts = {std::string(kTxnPart), kRawPart};
  if (cluster->api() == kvrpcpb::V2 || only == kRawPart) return parts;
  if (only.empty()) {
    ASSIGN_OR_RETURN(const bool transactional, HoldsTransactions(cluster));
    if (transactional && cluster->separates_kinds()) return PartsWithTransactions(cluster);
    parts = {transactional ? kTxnPart : kRawPart};
  }
  // Our stores notice raw keys as they scan.
  if (parts.front() == kTxnPart && cluster->has_extensions()) return parts;
  RETURN_IF_ERROR(CheckOtherFamilies(cluster));
  if (parts.front() == kTxnPart && only.empty())
    RETURN_IF_ERROR(CheckNoRawKeys(cluster, "default"));
  return parts;
}

// Once raw keys are recorded, the raw part stays even if it is empty: it replaces earlier ones.
absl::StatusOr<std::vector<std::string>> PartsWithTransactions(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const uint32_t kinds, cluster->KeyKinds());
  bool raw = (kinds & protocol::kRawKeys) != 0;
  if (!raw && cluster->separates_kinds()) {  // PD may have yet to hear of them.
    ASSIGN_OR_RETURN(raw, FindsData(cluster, {NewBackupRequest(*cluster, kRawPart, 0)}));
  }
  if (raw) return std::vector<std::string>{kTxnPart, kRawPart};
  return std::vector<std::string>{kTxnPart};
}

}  // namespace tikv::client
