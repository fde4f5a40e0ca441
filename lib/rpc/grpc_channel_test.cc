#include <gtest/gtest.h>
#include <malloc.h>

#include "lib/base/testing_ports.h"
#include "lib/rpc/testing/fixtures.h"

namespace tikv::rpc {
namespace {

// PD's followers send each other one byte a second for as long as they run, and never answer.
TEST(GrpcChannelPoolTest, AnUnansweredStreamKeepsNothingThatItSent) {
  static constexpr int kFirst = 100;
  static constexpr int kMessages = 20'000;
  Awaited<bool> first_arrived, all_arrived;
  Server server({});
  server.RegisterStream("/t.T/Listen", [&](ServerStream, const CallContext&) {
    auto handler = std::make_unique<FunctionHandler>();
    handler->on_message = [&, count = 0](std::string_view) mutable {
      if (++count == kFirst) first_arrived.Set(true);
      if (count == kFirst + kMessages) all_arrived.Set(true);
    };
    return handler;
  });
  const auto port = server.Listen(ReserveTestAddress());
  ASSERT_TRUE(port.ok()) << port.status();
  StreamLog log;
  GrpcChannelPool pool;
  const auto channel = pool.Get(fmt::format("127.0.0.1:{}", *port));
  const auto stream = channel->OpenStream("/t.T/Listen", {}, log.NewHandler());
  for (int i = 0; i < kFirst; ++i) ASSERT_TRUE(stream->Send("x"));
  first_arrived.Get();
  // This answer follows whatever the server has sent on the stream.
  ASSERT_TRUE(absl::IsUnimplemented(channel->UnaryAndWait("/t.T/Nothing", "", {}).status()));

  const size_t before = mallinfo2().uordblks;
  for (int i = 0; i < kMessages; ++i) ASSERT_TRUE(stream->Send("x"));
  all_arrived.Get();
  EXPECT_LT(mallinfo2().uordblks, before + 100 * kMessages);
}

}  // namespace
}  // namespace tikv::rpc
