// Loopback ports for tests that stop a server and then rely on its port being unused.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "lib/base/check.h"

namespace tikv {

// Returns "127.0.0.1:PORT", which no other test gets until this process ends.  The server must set
// SO_REUSEADDR.  Shares its range and its reservations with e2e/process/ports, which explains them.
// Thread-safe.  Stops the process if no port is left.
inline std::string ReserveTestAddress() {
  constexpr int kFirstPort = 11'000, kPorts = 9'000;
  for (int tried = 0;; ++tried) {
    CHECK_LT(tried, kPorts) << "cannot reserve a port";
    const int port = kFirstPort + (getpid() + tried) % kPorts;
    const std::string name = "tikv-test-port-" + std::to_string(port);
    sockaddr_un abstract{};
    abstract.sun_family = AF_UNIX;
    name.copy(abstract.sun_path + 1, name.size());
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
    sockaddr_in loopback{};
    loopback.sin_family = AF_INET;
    loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    loopback.sin_port = htons(static_cast<uint16_t>(port));

    const int lock = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int tcp = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int on = 1;
    CHECK(lock >= 0 && tcp >= 0 && setsockopt(tcp, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0);
    if (bind(lock, reinterpret_cast<sockaddr*>(&abstract), size) == 0 &&
        bind(tcp, reinterpret_cast<sockaddr*>(&loopback), sizeof(loopback)) == 0) {
      return "127.0.0.1:" + std::to_string(port);
    }
    close(tcp);
    close(lock);
  }
}

}  // namespace tikv
