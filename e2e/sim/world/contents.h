// The user data that an engine holds in a region's range, in short.
#pragma once

#include <absl/hash/hash.h>

#include <cstddef>

#include "lib/engine/engine.h"
#include "proto/metapb.pb.h"
#include "server/codec/keys.h"

namespace tikv::sim {

// Hashes compare only within one process.
struct Contents {
  size_t keys = 0;
  size_t bytes = 0;
  size_t hash = 0;

  friend bool operator==(const Contents&, const Contents&) = default;
};

inline Contents ContentsOf(const engine::KvEngine& engine, const metapb::Region& region) {
  Contents contents;
  for (const engine::Cf cf : engine::kDataCfs) {
    const auto it = engine.NewIterator(cf, {.lower = server::DataKey(region.start_key()),
                                            .upper = server::DataEndKey(region.end_key())});
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      ++contents.keys;
      contents.bytes += it->key().size() + it->value().size();
      contents.hash = absl::HashOf(contents.hash, it->key(), it->value());
    }
  }
  return contents;
}

}  // namespace tikv::sim
