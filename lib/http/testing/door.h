// For tests that play a server by hand.
#pragma once

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace tikv::http {

// A plain listening socket.
class Door {
 public:
  Door() {
    at_.sin_family = AF_INET;
    at_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(at_);
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&at_), size), 0);
    EXPECT_EQ(listen(fd_, 1), 0);
    getsockname(fd_, reinterpret_cast<sockaddr*>(&at_), &size);
  }
  ~Door() { close(fd_); }
  int port() const { return ntohs(at_.sin_port); }
  int Accept() { return accept(fd_, nullptr, nullptr); }

 private:
  const int fd_ = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in at_{};
};

}  // namespace tikv::http
