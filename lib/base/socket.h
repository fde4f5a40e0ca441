// What the kernel knows of a connection.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace tikv {

// Whether the client of a new connection has closed its side and what it said has waited for long.
// A server that is behind would do nothing but answer such clients, and stay behind.
inline bool ClientGaveUp(int fd) {
  constexpr uint32_t kLongMs = 250;
  tcp_info info{};
  socklen_t size = sizeof(info);
  return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
         info.tcpi_state == TCP_CLOSE_WAIT && info.tcpi_last_data_recv > kLongMs;
}

}  // namespace tikv
