// WriteView: the start of a write record (records.h), read without copying.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/codec/records.h"

namespace tikv::server {

// For scans.  Views point into the record.
struct WriteView {
  // Reads a well-formed put or delete whose short value, if any, is its first tag.  For other
  // records it returns false and leaves the fields meaningless; WriteRecord::Decode reads those.
  bool ReadChange(std::string_view bytes) {
    if (bytes.empty() || !ChangesValue(type = static_cast<RecordType>(bytes[0]))) return false;
    uint64_t ts = 0;
    size_t at = 1;
    for (int shift = 0;; shift += 7) {
      if (at == bytes.size() || shift > 56) return false;
      const auto byte = static_cast<uint8_t>(bytes[at++]);
      ts |= uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) break;
    }
    start_ts = ts;
    short_value.reset();
    if (at == bytes.size()) return true;
    if (bytes[at] != 'v' || bytes.size() - at < 2) return false;
    const size_t length = static_cast<uint8_t>(bytes[at + 1]);
    if (bytes.size() - at - 2 < length) return false;
    short_value.emplace(bytes.data() + at + 2, length);
    return true;
  }

  RecordType type = RecordType::kPut;
  uint64_t start_ts = 0;
  std::optional<std::string_view> short_value;
};

}  // namespace tikv::server
