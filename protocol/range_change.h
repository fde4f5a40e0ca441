// RangeChange: an import or a range deletion of transactional data.  Neither leaves versions that
// an incremental backup could find, so stores record them in PD, below kRangeChangesPath.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/bytes.h"

namespace tikv::protocol {

// Keys in [start, end) may have changed at any moment from begin_ts to end_ts.  The record exists
// before the first key changes, with an end_ts some minutes ahead; that is corrected before the
// change is acknowledged, and stays if the outcome is unknown.  PD drops records that ended before
// the GC safe point, and may replace several of one kind by one that covers them.
//
// Format: 'D' for a deletion or 'I'; begin_ts, end_ts and the length of start, each as 8 bytes in
// big endian; start; end.
struct RangeChange {
  std::string start;  // Plain user keys; "" = no bound.
  std::string end;
  bool deletion = false;
  uint64_t begin_ts = 0;
  uint64_t end_ts = 0;

  std::string Encode() const {
    std::string bytes(1, deletion ? 'D' : 'I');
    for (const uint64_t number : {begin_ts, end_ts, uint64_t{start.size()}})
      PutBig64(&bytes, number);
    return bytes.append(start).append(end);
  }

  // DataLoss unless `bytes` has that format.
  static absl::StatusOr<RangeChange> Decode(std::string_view bytes) {
    constexpr size_t kHeadBytes = 25;
    if (bytes.size() < kHeadBytes || (bytes[0] != 'D' && bytes[0] != 'I') ||
        GetBig64(bytes.substr(17)) > bytes.size() - kHeadBytes) {
      return absl::DataLossError("PD has a damaged record of an import or a range deletion");
    }
    const std::string_view start = bytes.substr(kHeadBytes, GetBig64(bytes.substr(17)));
    return RangeChange{std::string(start), std::string(bytes.substr(kHeadBytes + start.size())),
                       bytes[0] == 'D', GetBig64(bytes.substr(1)), GetBig64(bytes.substr(9))};
  }

  bool operator==(const RangeChange&) const = default;
};

}  // namespace tikv::protocol
