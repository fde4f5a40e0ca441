// LoadSample: one request that stands for several like it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "lib/base/strong_id.h"

namespace tikv::server {

// Plain values. Keys are as the client sent them, not encoded.
struct LoadSample {
  // Longer keys are cut; a prefix of a key is as good a boundary as the key.
  static constexpr size_t kMaxKeyBytes = 256;

  RegionId region;
  PeerId peer;
  uint64_t version = 0;  // Of the region's key range.
  uint32_t weight = 1;   // How many requests it stands for.
  bool write = false;
  bool raw = false;              // Of the raw API.
  uint64_t keys = 0, bytes = 0;  // That this one request read or wrote.
  // The lowest and the highest key that it named. Empty if it named none.
  std::string first_key, last_key;
};

}  // namespace tikv::server
