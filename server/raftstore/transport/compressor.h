// Compressor: gzip for the Raft messages and snapshots that leave a store's zone.
#pragma once

#include <functional>
#include <string>

#include "lib/base/strong_id.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/channel.h"

namespace tikv::server {

// Thread-safe; the caller's thread does the work.
class Compressor {
 public:
  // Leaves alone what is smaller than `min_bytes`, or goes to a store for which `is_near` holds.
  Compressor(size_t min_bytes, std::function<bool(StoreId)> is_near, metrics::Registry* registry);

  // For every stream that may carry a compressed message.
  static void Announce(rpc::CallOptions* options);
  bool Covers(StoreId to) const { return !is_near_(to); }
  // `framed`: as OutgoingStream::Queue takes it.
  void MaybeCompress(StoreId to, std::string* framed) const;

 private:
  const size_t min_bytes_;
  const std::function<bool(StoreId)> is_near_;
  metrics::Counter& input_;
  metrics::Counter& output_;
};

}  // namespace tikv::server
