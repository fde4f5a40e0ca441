// What the loops, connections and calls of one server share.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "lib/rpc/call.h"
#include "lib/rpc/flooders.h"
#include "lib/rpc/server.h"
#include "lib/tls/source.h"

namespace tikv::rpc {

// Lets the method table be searched by string_view.
struct StringHash {
  using is_transparent = void;
  size_t operator()(std::string_view s) const { return std::hash<std::string_view>()(s); }
};

// Shared by pointer with everything of the server; fields say who may touch them.
struct ServerState {
  explicit ServerState(ServerOptions o) : options(std::move(o)) {}

  const ServerOptions options;
  ServerStats stats;
  std::atomic<uint64_t> abandoned{0};      // Calls at work whose stream is gone.
  std::atomic<uint64_t> granted_bytes{0};  // Held of messages larger than their window.
  std::atomic<int64_t> next_shed_ns{0};    // When the next connection may be shed.

  // Fixed before Listen.
  std::unordered_map<std::string, Method, StringHash, std::equal_to<>> methods;
  std::function<void(HandedOver)> http_handler;
  std::unique_ptr<tls::Source> tls;  // Null: plain text.  Its files have been usable.

  Flooders flooders;

  std::mutex mutex;
  std::unordered_map<std::string, size_t> connections_by_peer;  // Guarded by mutex; by IP.
  // Guarded by mutex.  A loop exists for as long as its mailbox runs tasks.
  std::vector<std::pair<std::shared_ptr<Mailbox>, Loop*>> loops;

  std::shared_ptr<const tls::Context> CurrentTls() const { return *tls->Current(); }

  // One client in 10 ms: each comes back with a handshake.
  bool MayShed(int64_t now_ns) {
    int64_t due_ns = next_shed_ns.load(std::memory_order_relaxed);
    return now_ns >= due_ns && next_shed_ns.compare_exchange_strong(due_ns, now_ns + 10'000'000);
  }

  const Method* Find(std::string_view path) const {
    auto it = methods.find(path);
    return it == methods.end() ? nullptr : &it->second;
  }
};

}  // namespace tikv::rpc
