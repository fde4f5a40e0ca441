// From "host:port" to a connected socket.
#pragma once

#include <absl/status/statusor.h>
#include <sys/socket.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/callback.h"

namespace tikv::rpc {

// What connect() takes.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;
};

// The two halves of an address, as people write them.
struct HostPort {
  std::string host;  // Without the brackets of IPv6.
  std::string port;
};

// "host:port", "[::1]:port", or a URL whose scheme and path are ignored.  InvalidArgument.
absl::StatusOr<HostPort> ParseHostPort(std::string_view address);

using Addresses = absl::StatusOr<std::vector<SocketAddress>>;

// Thread-safe.
class Resolver {
 public:
  // Numbers are answered at once, on the calling thread.  A name is looked up on a thread of its
  // own that nobody waits for: a lookup may hang for many seconds and cannot be called off.
  // UNAVAILABLE when there is no such host, or sixteen lookups are under way.
  void Resolve(const HostPort& where, Callback<Addresses> done);

 private:
  std::shared_ptr<std::atomic<int>> lookups_ = std::make_shared<std::atomic<int>>(0);
};

// A non-blocking socket, which breaks when sent bytes stay unacknowledged for `patience`.  Once it
// is writable, ConnectResult says whether it has connected.
absl::StatusOr<int> StartConnecting(const SocketAddress& to, std::chrono::milliseconds patience);
absl::Status ConnectResult(int fd);

}  // namespace tikv::rpc
