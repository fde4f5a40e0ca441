// Messages that come together.
#include <gtest/gtest.h>
#include <unistd.h>

#include "lib/rpc/testing/fixtures.h"
#include "lib/rpc/testing/http2.h"

namespace tikv::rpc {
namespace {

// A client that sends by hand to a handler that answers whatever came together at once.
class TogetherTest : public testing::Test {
 protected:
  TogetherTest() {
    server_.RegisterStream("/t.T/Log", [this](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [this](std::string_view m) { heard_.emplace_back(m); };
      handler->on_caught_up = [this, stream] {
        heard_.emplace_back("caught up");
        stream.Send("all of you");
      };
      handler->on_closed = [this](const absl::Status&) { all_.Set(heard_); };
      return handler;
    });
    const absl::StatusOr<int> port = server_.Listen("127.0.0.1:0");
    EXPECT_TRUE(port.ok()) << port.status();
    fd_ = ConnectTo(*port);
  }

  void Say(std::string_view text) {
    EXPECT_EQ(send(fd_, text.data(), text.size(), MSG_NOSIGNAL), static_cast<ssize_t>(text.size()));
  }
  void HearAnswer() {
    std::string answer;
    char buffer[4096];
    while (answer.find("all of you") == std::string::npos) {
      const ssize_t n = recv(fd_, buffer, sizeof(buffer), 0);
      ASSERT_GT(n, 0) << "no answer";
      answer.append(buffer, static_cast<size_t>(n));
    }
  }
  std::vector<std::string> HangUp() {
    close(fd_);
    return all_.Get();
  }
  static std::string Begin() {
    std::string bytes;
    for (const std::string& frame : Opening()) bytes += frame;
    return bytes + Frame(kHeaders, kEndHeaders, 1, Block("/t.T/Log"));
  }

 private:
  std::vector<std::string> heard_;
  Awaited<std::vector<std::string>> all_;
  Server server_{{.loops = 1}};
  int fd_ = -1;
};

TEST_F(TogetherTest, TheHandlerHearsWhenItHasCaughtUp) {
  std::string bytes = Begin();
  for (const char* text : {"a", "b", "c"}) bytes += Frame(kData, 0, 1, Message(text));
  Say(bytes);
  HearAnswer();
  Say(Frame(kData, 0, 1, Message("d")));
  HearAnswer();
  EXPECT_EQ(HangUp(), (std::vector<std::string>{"a", "b", "c", "caught up", "d", "caught up"}));
}

TEST_F(TogetherTest, WhatCameBeforeAMessageThatIsRefusedIsAnswered) {
  const std::string endless = Number(0, 1) + Number(UINT32_MAX, 4);
  Say(Begin() + Frame(kData, 0, 1, Message("a")) + Frame(kData, 0, 1, endless));
  HearAnswer();
  EXPECT_EQ(HangUp(), (std::vector<std::string>{"a", "caught up"}));
}

}  // namespace
}  // namespace tikv::rpc
