#include "lib/http/client.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <poll.h>

#include <optional>
#include <semaphore>
#include <thread>

#include "lib/http/testing/door.h"

namespace tikv::http {
namespace {

TEST(HttpClient, JoinsChunks) {
  Door door;
  int fd = -1;
  std::thread server([&] {
    constexpr std::string_view kAnswer =
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n";
    fd = door.Accept();
    send(fd, kAnswer.data(), kAnswer.size(), MSG_NOSIGNAL);
  });
  const auto response = Client().Fetch({.url = fmt::format("http://127.0.0.1:{}/", door.port())});
  server.join();
  close(fd);
  EXPECT_EQ(response.value_or(Response()).body, "abc");
}

TEST(HttpClient, TakesNoChunkLineWithoutEnd) {
  Door door;
  absl::Status status;
  std::binary_semaphore answered{0};
  Client client;
  client.FetchAsync({.url = fmt::format("http://127.0.0.1:{}/", door.port()),
                     .timeout = std::chrono::seconds(30)},
                    [&](const absl::StatusOr<Response>& r) {
                      status = r.status();
                      answered.release();
                    });
  const int fd = door.Accept();
  const std::string answer =
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1;" + std::string(100'000, 'a');
  (void)!send(fd, answer.data(), answer.size(), MSG_NOSIGNAL);  // It may hang up before the end.
  answered.acquire();
  close(fd);
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
}

TEST(HttpClient, TellsWhetherAFailedRequestWasSent) {
  Client client;
  std::optional<Door> door(std::in_place);
  const std::string url = fmt::format("http://127.0.0.1:{}/", door->port());
  std::thread server([&] { close(door->Accept()); });
  const absl::Status dropped = client.Fetch({.url = url}).status();
  server.join();
  EXPECT_TRUE(absl::IsUnavailable(dropped)) << dropped;
  EXPECT_FALSE(NeverSent(dropped));

  door.reset();
  const absl::Status refused = client.Fetch({.url = url}).status();
  EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;
  EXPECT_TRUE(NeverSent(refused));
}

// The kernel accepts the connection, but nobody reads: a TLS handshake hangs before the request.
TEST(HttpClient, EndsARequestThatIsNoLongerWanted) {
  for (const bool tls : {false, true}) {
    Door door;
    int checks = 0;
    const auto response = Client().Fetch(
        {.url = fmt::format("{}://127.0.0.1:{}/", tls ? "https" : "http", door.port()),
         .timeout = std::chrono::minutes(1),
         .still_wanted = [&](bool sent) {
           return sent == tls || ++checks < 2 ? absl::OkStatus() : absl::AbortedError("enough");
         }});
    EXPECT_TRUE(absl::IsAborted(response.status())) << response.status();
    EXPECT_EQ(NeverSent(response.status()), tls);
  }
}

TEST(HttpClient, TakesAnAnswerAfterItHasClosedItsSide) {
  Door door;
  std::thread server([&] {
    const int fd = door.Accept();
    for (char byte; recv(fd, &byte, 1, 0) > 0;) {
    }
    constexpr std::string_view kAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlate";
    send(fd, kAnswer.data(), kAnswer.size(), MSG_NOSIGNAL);
    close(fd);
  });
  const auto response = Client().Fetch({.url = fmt::format("http://127.0.0.1:{}/", door.port()),
                                        .timeout = std::chrono::minutes(1),
                                        .half_close = [] { return true; }});
  server.join();
  EXPECT_EQ(response.value_or(Response()).body, "late");
}

TEST(HttpClient, TimesOutARequestThatIsStillWanted) {
  Door door;
  const auto response = Client().Fetch({.url = fmt::format("http://127.0.0.1:{}/", door.port()),
                                        .timeout = std::chrono::milliseconds(250),
                                        .still_wanted = [](bool) { return absl::OkStatus(); }});
  EXPECT_TRUE(absl::IsDeadlineExceeded(response.status())) << response.status();
}

// Like a load balancer, the kernel picks one of a port's listeners by the client's port.
TEST(HttpClient, GetsPastADeadServerBehindOneAddress) {
  sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  std::vector<pollfd> listeners(6);
  for (pollfd& listener : listeners) {
    listener = {socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), POLLIN};
    const int on = 1;
    socklen_t size = sizeof(address);
    ASSERT_EQ(setsockopt(listener.fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)), 0);
    ASSERT_EQ(bind(listener.fd, reinterpret_cast<sockaddr*>(&address), size), 0);
    ASSERT_EQ(getsockname(listener.fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
    ASSERT_EQ(listen(listener.fd, SOMAXCONN), 0);
  }
  sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
  const sock_fprog filter{1, &drop};
  ASSERT_EQ(setsockopt(listeners[0].fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)), 0);

  Client client;
  int missing = 24;
  for (int i = 0; i < missing; ++i) {
    client.FetchAsync({.url = fmt::format("http://127.0.0.1:{}/", ntohs(address.sin_port)),
                       .timeout = std::chrono::minutes(1)},
                      [](const absl::StatusOr<Response>&) {});
  }
  while (missing > 0 && poll(listeners.data(), listeners.size(), 30'000) > 0) {
    for (const pollfd& listener : listeners) {
      if (listener.revents == 0) continue;
      close(accept4(listener.fd, nullptr, nullptr, SOCK_CLOEXEC));
      --missing;
    }
  }
  EXPECT_EQ(missing, 0);
  for (const pollfd& listener : listeners) close(listener.fd);
}

}  // namespace
}  // namespace tikv::http
