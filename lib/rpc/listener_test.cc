#include "lib/rpc/listener.h"

#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "lib/rpc/testing/http2.h"

namespace tikv::rpc {
namespace {

// Else a server that is behind would serve nobody but clients that have given up.
TEST(ListenerTest, WhoGaveUpWhileWaitingIsNotAccepted) {
  const absl::StatusOr<int> fd = ListenOn("127.0.0.1:0");
  ASSERT_TRUE(fd.ok()) << fd.status();
  const auto connect = [port = BoundPort(*fd)] {
    const int client = ConnectTo(port);
    EXPECT_EQ(send(client, "GET", 3, 0), 3);
    return client;
  };
  close(connect());
  const int patient = connect();
  usleep(300'000);  // Longer than anybody may have waited who closes.
  const auto connected = std::chrono::steady_clock::now();
  close(connect());  // Just now: it may have closed only its own side.

  Loop loop("listener-test", std::chrono::microseconds(0));
  ServerStats stats;
  int taken = 0;
  Listener listener(
      &loop, *fd, &stats,
      [&](int accepted, const std::string&, const std::string&) {
        ++taken;
        close(accepted);
      },
      [] {});
  listener.OnEvents(EPOLLIN);
  EXPECT_EQ(stats.accepted, 3u);
  // If this thread was descheduled, the last client may have waited long too.
  const bool delayed =
      std::chrono::steady_clock::now() - connected > std::chrono::milliseconds(200);
  EXPECT_TRUE(taken == 2 || (delayed && taken == 1)) << taken;
  EXPECT_EQ(stats.gave_up, static_cast<uint64_t>(3 - taken));
  close(patient);
}

}  // namespace
}  // namespace tikv::rpc
