// RequestScope: what a request touches, as far as rights and limits depend on it.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tikv::server {

// A region's range changes only together with its version, which the raftstore checks again.
struct RegionVersion {
  uint64_t id = 0;
  uint64_t version = 0;

  bool operator==(const RegionVersion&) const = default;
};

// Each is [first, second), where "" is no bound.
using PlainRanges = std::vector<std::pair<std::string, std::string>>;

// What a closed keyspace does with a request.
enum class WhenClosed : uint8_t {
  kRefuse,
  kServe,        // Transactions must be able to end, and GC to resolve their locks.
  kServeAdmins,  // Backups and restores need it.
  kServePurge,   // Only from an administrator, while the data is being deleted.
};

// What a read-only grant does with a request.
enum class WhenReadOnly : uint8_t {
  kServe,
  kRefuse,
  kSkip,  // Answered with success, but not run: it removes locks on the caller's word.
};

// Its views point into the request, and keys are as they stand there.
struct RequestScope {
  std::string_view action;  // For messages.
  RegionVersion region;
  std::vector<RegionVersion> more_regions;
  bool raw = false;
  bool admin_only = false;
  std::string_view written_cf;                    // Of a raw write.
  absl::InlinedVector<std::string_view, 4> keys;  // With a lock's primary and secondaries.
  std::string_view lower_bound;                   // Of its first range.
  std::optional<std::string_view> deletes_up_to;  // The end of a range deletion.
  std::optional<std::string_view> scans_from;     // Of a scan of values, in its direction.
  // All that a raw request reads or deletes, as PlainRanges.
  absl::InlinedVector<std::pair<std::string_view, std::string_view>, 1> raw_ranges;
  bool reverse = false;
  bool adds = false;
  // Of a transaction's mutations.
  size_t put_bytes = 0;
  size_t deleted_keys = 0;
  size_t split_keys = 0;
  bool may_commit = false;
  WhenClosed when_closed = WhenClosed::kRefuse;
  WhenReadOnly when_read_only = WhenReadOnly::kServe;
};

}  // namespace tikv::server
