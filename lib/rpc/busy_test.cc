// Clients that ask for more than a server can do, and give up.
#include <gtest/gtest.h>
#include <unistd.h>

#include <thread>

#include "lib/rpc/server_state.h"
#include "lib/rpc/testing/fixtures.h"
#include "lib/rpc/testing/http2.h"

namespace tikv::rpc {
namespace {

using std::chrono::steady_clock;
constexpr std::chrono::seconds kTimeout(500);

class BusyTest : public testing::Test {
 protected:
  void Serve(ServerOptions options) {
    server_ = std::make_unique<Server>(options);
    server_->RegisterUnary("/t.T/Work", [this](UnaryCall&, RawResponder responder) {
      worked_ = steady_clock::now();
      responder.Reply("done");
    });
    server_->RegisterUnary("/t.T/Began", [this](UnaryCall& call, RawResponder responder) {
      const auto left = *call.context().time_left();
      const auto began = steady_clock::now() + left - kTimeout;
      responder.Reply(began < worked_ ? "before the work" : "after the work");
    });
    server_->RegisterUnary("/t.T/Long", [this](UnaryCall&, RawResponder responder) {
      std::this_thread::sleep_for(2 * server_->state()->options.limits.max_lateness);
      responder.Reply("done at last");
    });
    server_->RegisterStream("/t.T/Greet", [](ServerStream stream, const CallContext&) {
      stream.Send("hello");
      return std::make_unique<FunctionHandler>();
    });
    const absl::StatusOr<int> port = server_->Listen("127.0.0.1:0");
    ASSERT_TRUE(port.ok()) << port.status();
    port_ = *port;
    fd_ = ConnectTo(port_);
    Say(Opening()[0] + Opening()[1]);  // The server's settings are not acknowledged yet.
  }
  void TearDown() override { close(fd_); }

  void Say(std::string_view bytes) {
    EXPECT_EQ(send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(bytes.size()));
  }
  static std::string Call(std::string_view path, uint32_t id) {
    return Frame(kHeaders, kEndHeaders, id, Block(path)) +
           Frame(kData, kEndStream, id, Message(""));
  }
  static std::string Reset(uint32_t id) { return Frame(kReset, 0, id, Number(8, 4)); }
  // Reads up to a text.  False when it does not come.
  bool Hear(std::string_view text) {
    char buffer[4096];
    size_t at;
    while ((at = heard_.find(text)) == std::string::npos) {
      const ssize_t n = recv(fd_, buffer, sizeof(buffer), 0);
      if (n <= 0) return false;
      heard_.append(buffer, static_cast<size_t>(n));
    }
    heard_.erase(0, at + text.size());
    return true;
  }

  // How often a text is in what was read and not heard yet.
  size_t Heard(std::string_view text) const {
    size_t times = 0, at = 0;
    for (; (at = heard_.find(text, at)) != std::string::npos; at += text.size()) ++times;
    return times;
  }

  steady_clock::time_point worked_;  // The loop's.
  std::unique_ptr<Server> server_;
  int port_ = 0;
  int fd_ = -1;
  std::string heard_;
};

// As a client does that opens a stream for each timestamp.
TEST_F(BusyTest, StreamsMayBeCancelledOnceAnswered) {
  Serve({.loops = 1, .limits = {.reset_burst = 10, .resets_per_second = 0}});
  std::string reset;
  for (uint32_t id = 1; id < 200; id += 2) {
    Say(reset + Frame(kHeaders, kEndHeaders, id, Block("/t.T/Greet")));
    ASSERT_TRUE(Hear("hello")) << "stream " << id;
    reset = Reset(id);
  }
  EXPECT_EQ(server_->stats().reset_flood, 0u);
  for (uint32_t id = 201; id < 225; id += 2) {
    Say(Frame(kHeaders, kEndHeaders, id, Block("/t.T/Greet")) + Reset(id));
  }
  EXPECT_FALSE(Hear("the end"));
  EXPECT_EQ(server_->stats().reset_flood, 1u) << "answers do not pay for other resets";
}

TEST_F(BusyTest, WhatIsLeftOfARefusedCallIsIgnored) {
  Serve({.loops = 1, .limits = {.max_short_streams = 2}});
  std::string calls;
  for (uint32_t id : {1, 3, 5}) {
    calls += Frame(kHeaders, kEndHeaders, id, Block("/t.T/Work"));  // The third is one too many.
  }
  Say(calls + Reset(1) + Frame(kHeaders, kEndHeaders, 7, Block("/t.T/Work")) +
      Frame(kData, kEndStream, 5, Message("")) + Frame(kData, kEndStream, 7, Message("")));
  EXPECT_TRUE(Hear("done"));
}

TEST_F(BusyTest, StreamsThatLastMakeRoomForMore) {
  Serve({.loops = 1, .limits = {.max_short_streams = 10}});
  const std::string most = Number(3, 2);  // SETTINGS_MAX_CONCURRENT_STREAMS.
  EXPECT_TRUE(Hear(most + Number(10, 4)));
  for (uint32_t id = 1; id < 12; id += 2) {
    Say(Frame(kHeaders, kEndHeaders, id, Block("/t.T/Greet")));
  }
  EXPECT_TRUE(Hear(most + Number(16, 4)));
}

// Else the server would give up before the client, who would be told of a stream that was reset.
TEST_F(BusyTest, ACallsTimeBeginsWhenItIsRead) {
  Serve({.loops = 1});
  const std::string timeout = Field("grpc-timeout", "500S");
  Say(Call("/t.T/Work", 1) + Frame(kHeaders, kEndHeaders, 3, Block("/t.T/Began", timeout)) +
      Frame(kData, kEndStream, 3, Message("")));
  EXPECT_TRUE(Hear("after the work"));
}

TEST_F(BusyTest, ClientsSendAgainWhatWaitedLong) {
  Serve({.loops = 1, .limits = {.max_lateness = std::chrono::milliseconds(1)}});
  std::string calls;
  uint32_t id = 1;
  for (; calls.size() < 32 << 10; id += 2) calls += Call("/t.T/Long", id);  // Some reads full.
  Say(calls);
  EXPECT_FALSE(Hear("the end")) << "the server goes on";
  EXPECT_EQ(Heard(Frame(kGoAway, 0, 0, "").substr(3)), 1u);
  EXPECT_EQ(Heard("done at last"), server_->stats().requests) << "what was read is answered";
  EXPECT_EQ(server_->stats().protocol_errors, 0u);
  EXPECT_EQ(server_->stats().sent_away, 1u);
  EXPECT_LT(server_->stats().requests, id / 2);
}

TEST_F(BusyTest, AResetWithoutAnErrorGivesNothingUp) {
  Serve({.loops = 1, .limits = {.max_lateness = std::chrono::hours(1)}});
  std::string calls;
  for (uint32_t id = 1; id < 1'000; id += 2) {
    calls +=
        Frame(kHeaders, kEndHeaders, id, Block("/t.T/Work")) + Frame(kReset, 0, id, Number(0, 4));
  }
  Say(calls + Frame(kPing, 0, 0, "an echo!"));
  EXPECT_TRUE(Hear("an echo!"));
  EXPECT_EQ(server_->stats().sent_away, 0u);
}

TEST_F(BusyTest, ClientsThatGiveUpMuchAreSentAway) {
  for (const bool bounded : {false, true}) {
    if (bounded) TearDown();
    Serve({.loops = 1, .limits = {.max_lateness = std::chrono::hours(bounded ? 1 : 0)}});
    std::string calls;
    for (uint32_t id = 1; id < 1'000; id += 2) {
      calls += Frame(kHeaders, kEndHeaders, id, Block("/t.T/Work")) + Reset(id);
    }
    Say(calls + Frame(kPing, 0, 0, "an echo!"));
    EXPECT_TRUE(Hear(bounded ? Frame(kGoAway, 0, 0, "").substr(3) : "an echo!"));
    EXPECT_EQ(server_->stats().sent_away, bounded ? 1u : 0u);
  }
}

}  // namespace
}  // namespace tikv::rpc
