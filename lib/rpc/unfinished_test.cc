// What clients may leave unfinished, and what that costs others.
#include <gtest/gtest.h>
#include <unistd.h>

#include "lib/rpc/testing/fixtures.h"
#include "lib/rpc/testing/http2.h"

namespace tikv::rpc {
namespace {

constexpr size_t kWindow = 64 << 10;
constexpr size_t kUnfinished = 4 << 20;

class UnfinishedTest : public testing::Test {
 protected:
  void SetUp() override {
    ServerOptions options{.loops = 1};
    options.limits.stream_window_bytes = kWindow;
    options.limits.max_message_bytes = kUnfinished;
    options.limits.max_unfinished_bytes = kUnfinished;
    options.limits.max_unfinished_bytes_per_connection = kUnfinished;
    options.limits.max_output_bytes_per_connection = 1 << 20;
    Serve(options);
  }
  void Serve(const ServerOptions& options) {
    server_ = std::make_unique<Server>(options);
    server_->RegisterUnary("/test/Size", [](UnaryCall& call, RawResponder responder) {
      responder.Reply(std::to_string(call.request().size()));
    });
    server_->RegisterUnary("/test/Large", [](UnaryCall&, RawResponder responder) {
      responder.Reply(std::string(4 << 20, 'x'));
    });
    server_->RegisterStream("/test/Sink", [](ServerStream, const CallContext&) {
      return std::make_unique<FunctionHandler>();
    });
    server_->RegisterStream("/test/Flood", [](ServerStream stream, const CallContext&) {
      for (int i = 0; i < 4; ++i) stream.Send(std::string(1 << 20, 'x'));
      return std::make_unique<FunctionHandler>();
    });
    absl::StatusOr<int> port = server_->Listen("127.0.0.1:0");
    ASSERT_TRUE(port.ok()) << port.status();
    port_ = *port;
  }

  // Opens a call whose only message claims to be so long.
  int Claim(std::string_view path, size_t bytes) {
    const int fd = ConnectTo(port_);
    for (const std::string& frame : Opening()) Say(fd, frame);
    Say(fd, Frame(kHeaders, kEndHeaders, 1, Block(path)));
    Say(fd, Frame(kData, 0, 1, Number(0, 1) + Number(bytes, 4)));
    return fd;
  }
  static std::string Unary(uint32_t stream, std::string_view path) {
    return Frame(kHeaders, kEndHeaders, stream, Block(path)) +
           Frame(kData, kEndStream, stream, Message("request"));
  }
  // The payload of the next DATA frame of that stream; "" when none comes.
  static std::string NextData(int fd, uint32_t stream) {
    for (std::string head; (head = Read(fd, 9)).size() == 9;) {
      const size_t size = ToNumber(head.substr(0, 3));
      const std::string payload = size > 0 ? Read(fd, size) : "";
      if (head[3] == kData && ToNumber(head.substr(5)) == stream) return payload;
    }
    return "";
  }
  static void Say(int fd, std::string_view bytes) {
    ASSERT_EQ(send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(bytes.size()));
  }
  // What stream 1 is given leave to send for all that was said so far.  The answer to a ping may
  // come before the credit of what the server has read with it: the second one's does not.
  static size_t Credit(int fd) { return CreditUntilPing(fd) + CreditUntilPing(fd); }
  static size_t CreditUntilPing(int fd) {
    Say(fd, Frame(kPing, 0, 0, "12345678"));
    size_t credit = 0;
    for (;;) {
      const std::string head = Read(fd, 9);
      if (head.size() < 9) return credit;
      const std::string payload = Read(fd, ToNumber(head.substr(0, 3)));
      if (head[3] == kPing) return credit;
      if (head[3] == kWindowUpdate && ToNumber(head.substr(5)) == 1) credit += ToNumber(payload);
    }
  }
  static std::string Read(int fd, size_t n) {
    std::string bytes(n, '\0');
    return recv(fd, bytes.data(), n, MSG_WAITALL) == static_cast<ssize_t>(n) ? bytes : "";
  }
  static size_t ToNumber(std::string_view bytes) {
    size_t n = 0;
    for (const char c : bytes) n = n << 8 | static_cast<unsigned char>(c);
    return n;
  }

  std::unique_ptr<Server> server_;
  int port_ = 0;
};

TEST_F(UnfinishedTest, AClaimTakesNoRoomFromOthers) {
  const int fd = Claim("/test/Size", kUnfinished);
  Credit(fd);
  GrpcChannelPool pool;
  const absl::StatusOr<std::string> answer =
      pool.Get("127.0.0.1:" + std::to_string(port_))
          ->UnaryAndWait("/test/Size", std::string(kUnfinished / 2, 'x'), {});
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(*answer, std::to_string(kUnfinished / 2));
  close(fd);
}

// Its requests wait while its answers do; the one that is under way may come to its end.
TEST_F(UnfinishedTest, WhoReadsNothingGetsCreditForOneMessageOnly) {
  constexpr size_t kMessage = 1 << 20;
  const int fd = Claim("/test/Sink", kMessage);
  Say(fd, Unary(3, "/test/Large"));
  // The connection's own window is large enough for all that follows.
  size_t left = kWindow - 5, sent = 0;
  const std::string chunk(16 << 10, 'x');
  for (;;) {
    for (; left >= chunk.size(); left -= chunk.size(), sent += chunk.size()) {
      Say(fd, Frame(kData, 0, 1, chunk));
    }
    const size_t more = Credit(fd);
    left += more;
    if (more == 0 || sent > 3 * kMessage) break;
  }
  EXPECT_GE(sent + left, kMessage);
  EXPECT_LT(sent, 2 * kMessage);
  close(fd);
}

TEST_F(UnfinishedTest, AnUnreadStreamHoldsBackItselfAndNoOtherCall) {
  const int fd = Claim("/test/Flood", 1);
  Say(fd, Unary(3, "/test/Size"));
  EXPECT_EQ(NextData(fd, 3), Message("7"));
  EXPECT_EQ(server_->stats().parked, 1u);
  // Once the client reads the stream, the request that waited there is taken.
  Say(fd, Frame(kData, 0, 1, "a") + Frame(kWindowUpdate, 0, 0, Number(8 << 20, 4)) +
              Frame(kWindowUpdate, 0, 1, Number(8 << 20, 4)));
  do {
    Credit(fd);
  } while (server_->stats().output_bytes > 0);
  Credit(fd);
  EXPECT_EQ(server_->stats().unfinished_bytes, 0u);
  close(fd);
}

TEST_F(UnfinishedTest, ManyUnreadStreamsHoldBackTheirConnection) {
  const int fd = ConnectTo(port_);
  for (const std::string& frame : Opening()) Say(fd, frame);
  uint32_t stream = 1;
  for (size_t i = 0; i <= ServerLimits().max_streams_with_own_output_budget; ++i, stream += 2) {
    Say(fd, Frame(kHeaders, kEndHeaders, stream, Block("/test/Flood")));
  }
  Say(fd, Unary(stream, "/test/Size"));
  Credit(fd);
  EXPECT_EQ(server_->stats().parked, 1u);
  Say(fd, Frame(kReset, 0, stream - 2, Number(8, 4)));  // The one on the shared budget.
  EXPECT_EQ(NextData(fd, stream), Message("7"));
  close(fd);
}

TEST_F(UnfinishedTest, AFinishedMessageTakesNoRoom) {
  const int fd = Claim("/test/Sink", 2);
  Say(fd, Frame(kData, 0, 1, "a"));
  Credit(fd);
  EXPECT_EQ(server_->stats().unfinished_bytes, 1u);
  Say(fd, Frame(kData, 0, 1, "b"));
  Credit(fd);
  EXPECT_EQ(server_->stats().unfinished_bytes, 0u);
  close(fd);
}

// A message that began and ended within one read left its stream to be given up as stalled.
TEST_F(UnfinishedTest, AStreamMayRestAfterAMessageOfSeveralFrames) {
  ServerOptions options{.loops = 1};
  options.limits.body_stall_timeout = std::chrono::milliseconds(50);
  Serve(options);
  const int fd = ConnectTo(port_);
  for (const std::string& frame : Opening()) Say(fd, frame);
  Say(fd, Frame(kHeaders, kEndHeaders, 1, Block("/test/Sink")) +
              Frame(kData, 0, 1, Number(2, 5) + "a") + Frame(kData, 0, 1, "b"));
  Credit(fd);
  const int stalling = Claim("/test/Size", 1);  // Its end tells that the time is over.
  for (std::string head; (head = Read(stalling, 9)).size() == 9 && head[3] != kHeaders;) {
    if (const size_t size = ToNumber(head.substr(0, 3)); size > 0) Read(stalling, size);
  }
  EXPECT_EQ(server_->stats().stall_timeouts, 1u);
  close(stalling);
  close(fd);
}

TEST_F(UnfinishedTest, AByteNowAndThenIsNoProgress) {
  ServerOptions options{.loops = 1};
  options.limits.output_stall_timeout = std::chrono::milliseconds(200);
  Serve(options);
  const int fd = Claim("/test/Flood", 1);
  // The server sends what the window allows, and then a hundred bytes at a time.
  const std::string leave = Frame(kWindowUpdate, 0, 1, Number(100, 4));
  char heard[1 << 16];
  ssize_t n = 1;
  while (n > 0) {
    if (send(fd, leave.data(), leave.size(), MSG_NOSIGNAL) < 0) break;
    n = recv(fd, heard, sizeof(heard), 0);
    usleep(1000);
  }
  EXPECT_GE(server_->stats().stall_timeouts, 1u);
  close(fd);
}

}  // namespace
}  // namespace tikv::rpc
