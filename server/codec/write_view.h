// WriteView: the start of a write record (records.h), read without copying.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/codec/records.h"

namespace tikv::server {

// For scans.  Views point into the record.
struct WriteView {
  // nullopt unless it is a well-formed put or delete whose short value, if any, is its first tag.
  // WriteRecord::Decode reads the rest.
  static std::optional<WriteView> OfChange(std::string_view bytes) {
    if (bytes.empty() || !ChangesValue(static_cast<RecordType>(bytes[0]))) return std::nullopt;
    WriteView view{static_cast<RecordType>(bytes[0])};
    size_t at = 1;
    for (int shift = 0;; shift += 7) {
      if (at == bytes.size() || shift > 56) return std::nullopt;
      const auto byte = static_cast<uint8_t>(bytes[at++]);
      view.start_ts |= uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) break;
    }
    if (at == bytes.size()) return view;
    if (bytes[at] != 'v' || bytes.size() - at < 2) return std::nullopt;
    const size_t length = static_cast<uint8_t>(bytes[at + 1]);
    if (bytes.size() - at - 2 < length) return std::nullopt;
    view.short_value = bytes.substr(at + 2, length);
    return view;
  }

  RecordType type = RecordType::kPut;
  uint64_t start_ts = 0;
  std::optional<std::string_view> short_value;
};

}  // namespace tikv::server
