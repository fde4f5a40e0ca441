// The context of a request for a read index, which the leader's answer repeats.
//
//   8 bytes each, big endian   peer, sequence, term
//   and with a fence           1 byte `fenced`, 8 bytes ts, varint length of lower, lower, upper
//
// Stores older than format 5 send only the first 16 bytes.  As leaders they repeat any context as
// it came, so `fenced` stays false.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/port/request_header.h"

namespace tikv::server {

// Names one batch of reads.
struct ReadContext {
  // Longer bounds of a fence are widened.
  static constexpr size_t kMaxKeyBytes = 256;

  // Widens the fence to cover `more`.
  void Include(const ReadFence& more);
  std::string Encode() const;
  static std::optional<ReadContext> Decode(std::string_view bytes);
  bool operator==(const ReadContext&) const = default;

  uint64_t peer = 0;
  uint64_t sequence = 0;
  uint64_t term = 0;  // The asker's, after the reads began.
  std::optional<ReadFence> fence;
  bool fenced = false;  // The leader has done what the fence asks.
};

}  // namespace tikv::server
