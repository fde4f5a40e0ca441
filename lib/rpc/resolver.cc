#include "lib/rpc/resolver.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <cstring>
#include <thread>

#include "lib/base/status.h"

namespace tikv::rpc {
namespace {

constexpr int kMaxLookups = 16;

std::vector<SocketAddress> Ask(const HostPort& where, int flags, int* error) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  *error = getaddrinfo(where.host.c_str(), where.port.c_str(), &hints, &found);
  std::vector<SocketAddress> addresses;
  if (*error != 0) return addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    SocketAddress& address = addresses.emplace_back();
    memcpy(&address.storage, each->ai_addr, each->ai_addrlen);
    address.size = each->ai_addrlen;
  }
  freeaddrinfo(found);
  return addresses;
}

}  // namespace

absl::StatusOr<HostPort> ParseHostPort(std::string_view address) {
  std::string_view rest = address;
  if (size_t at = rest.find("://"); at != std::string_view::npos) rest.remove_prefix(at + 3);
  rest = rest.substr(0, rest.find('/'));
  const size_t colon = rest.rfind(':');
  if (colon == std::string_view::npos || colon == 0 || colon + 1 == rest.size()) {
    return InvalidArgument("\"{}\" is not host:port", address);
  }
  std::string_view host = rest.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  }
  return HostPort{std::string(host), std::string(rest.substr(colon + 1))};
}

void Resolver::Resolve(const HostPort& where, Callback<Addresses> done) {
  int error = 0;
  std::vector<SocketAddress> numeric = Ask(where, AI_NUMERICHOST, &error);
  if (error == 0) return std::move(done)(std::move(numeric));
  if (lookups_->fetch_add(1) >= kMaxLookups) {
    lookups_->fetch_sub(1);
    return std::move(done)(Unavailable("{}: too many names are being looked up", where.host));
  }
  std::thread([where, lookups = lookups_, done = std::move(done)]() mutable {
    int failed = 0;
    Addresses found = Ask(where, 0, &failed);
    if (failed != 0) found = Unavailable("{}: {}", where.host, gai_strerror(failed));
    lookups->fetch_sub(1);
    std::move(done)(std::move(found));
  }).detach();
}

absl::StatusOr<int> StartConnecting(const SocketAddress& to, std::chrono::milliseconds patience) {
  const int fd = socket(to.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return Unavailable("{}", strerror(errno));
  const int one = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
  // Over a cut line, that is sooner than a ping would tell.
  const auto ms = static_cast<unsigned>(patience.count());
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
  if (connect(fd, reinterpret_cast<const sockaddr*>(&to.storage), to.size) == 0 ||
      errno == EINPROGRESS)
    return fd;
  absl::Status failure = Unavailable("{}", strerror(errno));
  close(fd);
  return failure;
}

absl::Status ConnectResult(int fd) {
  int error = 0;
  socklen_t size = sizeof(error);
  getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  return error == 0 ? absl::OkStatus() : Unavailable("{}", strerror(error));
}

}  // namespace tikv::rpc
