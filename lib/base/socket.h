// What the kernel knows of a connection.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cstdint>
#include <optional>

namespace tikv {

// How long ago the last data came, if the client has closed its side or reset the connection.
inline std::optional<uint32_t> SilenceOfClosedClientMs(int fd) {
  tcp_info info{};
  socklen_t size = sizeof(info);
  if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return std::nullopt;
  if (info.tcpi_state != TCP_CLOSE_WAIT && info.tcpi_state != TCP_CLOSE) return std::nullopt;
  return info.tcpi_last_data_recv;
}

// Whether the client has closed its side and what it said has waited for long.  A server that is
// behind would do nothing but answer such clients, and stay behind.
inline bool ClientGaveUp(int fd) {
  constexpr uint32_t kLongMs = 250;
  return SilenceOfClosedClientMs(fd) > kLongMs;
}

}  // namespace tikv
