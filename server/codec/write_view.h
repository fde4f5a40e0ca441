// WriteView: the start of a write record (records.h), read without copying.
#pragma once

#include <cstdint>
#include <cstring>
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
    const size_t at = ReadStartTs(bytes);
    if (at == 0) return false;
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

 private:
  // Returns the offset after the varint, or 0.
  size_t ReadStartTs(std::string_view bytes) {
    // PD's timestamps take nine bytes, whose groups of seven bits are packed without a loop.
    constexpr uint64_t kContinued = 0x8080808080808080;
    uint64_t ts = 0;
    if (bytes.size() > 9) std::memcpy(&ts, bytes.data() + 1, sizeof ts);
    if ((ts & kContinued) == kContinued && static_cast<uint8_t>(bytes[9]) < 0x80) {
      ts = (ts & 0x007f007f007f007f) | (ts & 0x7f007f007f007f00) >> 1;
      ts = (ts & 0x00003fff00003fff) | (ts & 0x3fff00003fff0000) >> 2;
      ts = (ts & 0x000000000fffffff) | (ts & 0x0fffffff00000000) >> 4;
      start_ts = ts | static_cast<uint64_t>(bytes[9]) << 56;
      return 10;
    }
    start_ts = 0;
    for (size_t at = 1; at < bytes.size() && at <= 9; ++at) {
      const auto byte = static_cast<uint8_t>(bytes[at]);
      start_ts |= uint64_t{byte & 0x7fu} << 7 * (at - 1);
      if (byte < 0x80) return at + 1;
    }
    return 0;
  }
};

}  // namespace tikv::server
