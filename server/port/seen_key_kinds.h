// SeenKeyKinds: the kinds of keys (protocol/key_kinds.h) that this store has seen since it started.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "protocol/key_kinds.h"

namespace tikv::server {

// Thread-safe.  A kind that is known costs one load.
class SeenKeyKinds {
 public:
  // `on_new` runs once for each kind, on the thread that notes it, and must not block.
  explicit SeenKeyKinds(std::function<void()> on_new) : on_new_(std::move(on_new)) {}

  void Note(protocol::KeyKind kind) {
    if (!Has(kind) && (kinds_.fetch_or(kind) & kind) == 0) on_new_();
  }
  bool Has(protocol::KeyKind kind) const { return (all() & kind) != 0; }
  uint32_t all() const { return kinds_.load(std::memory_order_relaxed); }

 private:
  const std::function<void()> on_new_;
  std::atomic<uint32_t> kinds_{0};
};

}  // namespace tikv::server
