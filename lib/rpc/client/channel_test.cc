// Both kinds of channels against our server.
#include <absl/strings/match.h>
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>

#include "lib/base/status.h"
#include "lib/base/testing_ports.h"
#include "lib/env/executor.h"
#include "lib/http/testing/certificates.h"
#include "lib/rpc/client/pool.h"
#include "lib/rpc/testing/fixtures.h"
#include "lib/rpc/testing/http2.h"

namespace tikv::rpc {
namespace {

using std::chrono::milliseconds;

// The parameter says whether the channels are on gRPC C++.
class ChannelTest : public ::testing::TestWithParam<bool> {
 protected:
  std::unique_ptr<ChannelPool> NewPool(const ChannelPoolOptions& options = {}) {
    if (GetParam()) return std::make_unique<GrpcChannelPool>(options);
    return std::make_unique<Http2ChannelPool>(options, &executor_);
  }

  void Serve(ServerOptions options = {}) {
    server_ = std::make_unique<Server>(options);
    server_->RegisterUnary("/t.T/Echo", [](UnaryCall& call, RawResponder responder) {
      responder.Reply(call.TakeRequest());
    });
    server_->RegisterUnary("/t.T/Small", [](UnaryCall& call, RawResponder responder) {
      responder.Reply(call.TakeRequest());
    });
    server_->LimitMessages("/t.T/Small", 1000);
    server_->RegisterUnary("/t.T/Fail", [](UnaryCall& call, RawResponder responder) {
      responder.Fail(NotFound("no {}: 100%\n", call.request()));
    });
    server_->RegisterUnary("/t.T/Drop", [](UnaryCall&, RawResponder) {});
    server_->RegisterUnary("/t.T/Hold", [this](UnaryCall& call, RawResponder responder) {
      call.context().OnCancel(Task([this] { cancelled_.Set(true); }));
      std::lock_guard lock(mutex_);
      held_.push_back(std::move(responder));
      holding_.Set(true);
    });
    server_->RegisterUnary("/t.T/Later", [](UnaryCall& call, RawResponder responder) {
      std::thread([request = call.TakeRequest(), responder = std::move(responder)]() mutable {
        responder.Reply(request);
      }).detach();
    });
    server_->RegisterUnary("/t.T/Meta", [](UnaryCall& call, RawResponder responder) {
      std::string text(call.context().Find("x-text").value_or("none"));
      std::string bytes(call.context().Find("x-bytes-bin").value_or("none"));
      responder.Reply(text + "|" + bytes + "|" + std::string(call.context().peer().substr(0, 10)));
    });
    server_->RegisterStream("/t.T/EchoStream", [](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [stream](std::string_view m) { stream.Send(std::string(m)); };
      handler->on_half_close = [stream] { stream.Finish(absl::OkStatus()); };
      return handler;
    });
    server_->RegisterStream("/t.T/Greet", [](ServerStream stream, const CallContext&) {
      for (const char* greeting : {"hello", "hello again"}) stream.Send(greeting);
      return std::make_unique<FunctionHandler>();
    });
    RegisterMore();
    auto port = server_->Listen(ReserveTestAddress());
    ASSERT_TRUE(port.ok()) << port.status();
    address_ = fmt::format("127.0.0.1:{}", *port);
    channel_ = pool_->Get(address_);
  }
  virtual void RegisterMore() {}

  absl::StatusOr<std::string> Call(std::string_view path, std::string request,
                                   milliseconds timeout = milliseconds(20'000)) {
    return channel_->UnaryAndWait(path, std::move(request), {.timeout = timeout});
  }

  Awaited<bool> cancelled_, holding_;
  std::mutex mutex_;
  std::vector<RawResponder> held_;
  std::unique_ptr<Server> server_;
  LoopExecutor executor_{"client"};
  std::unique_ptr<ChannelPool> pool_ = NewPool();
  std::string address_;
  std::shared_ptr<Channel> channel_;
};

TEST_P(ChannelTest, UnaryOfManySizes) {
  Serve();
  for (size_t size : {0, 1, 100, 16'000, 16'384, 70'000, 1'000'000, 5'000'000}) {
    std::string text(size, 'v');
    auto reply = Call("/t.T/Echo", text);
    ASSERT_TRUE(reply.ok()) << reply.status();
    EXPECT_TRUE(*reply == text) << size;
  }
  EXPECT_EQ(server_->stats().unfinished_bytes, 0u);
  EXPECT_EQ(server_->stats().output_bytes, 0u);
}

TEST_P(ChannelTest, AMethodMayTakeLessThanItsServer) {
  Serve();
  EXPECT_TRUE(Call("/t.T/Small", std::string(1000, 'v')).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(Call("/t.T/Small", std::string(1001, 'v')).status()));
  EXPECT_TRUE(Call("/t.T/Echo", std::string(1001, 'v')).ok());
  EXPECT_EQ(server_->stats().message_limit, 1u);
}

TEST_P(ChannelTest, ErrorsKeepCodeAndText) {
  Serve();
  EXPECT_EQ(Call("/t.T/Fail", "key").status(), NotFound("no key: 100%\n"));
  EXPECT_TRUE(absl::IsUnimplemented(Call("/t.T/Nothing", "").status()));
  EXPECT_TRUE(absl::IsUnimplemented(Call("/no.Such/Service", "").status()));
  EXPECT_TRUE(absl::IsInternal(Call("/t.T/Drop", "").status()));
  EXPECT_EQ(server_->stats().dropped_responders, 1u);
}

TEST_P(ChannelTest, AnswersFromAnotherThread) {
  Serve();
  for (int i = 0; i < 50; ++i) EXPECT_EQ(*Call("/t.T/Later", "x"), "x");
}

TEST_P(ChannelTest, MetadataTextAndBytes) {
  Serve();
  std::string bytes("\0\xff\1", 3);
  auto reply = channel_->UnaryAndWait("/t.T/Meta", "",
                                      {.metadata = {{"x-text", "hello"}, {"x-bytes-bin", bytes}}});
  EXPECT_EQ(*reply, "hello|" + bytes + "|127.0.0.1:");
}

TEST_P(ChannelTest, DeadlineReachesBothSides) {
  Serve();
  // A deadline may pass before the call has reached the server.
  for (milliseconds timeout(1); !holding_.WaitFor(milliseconds(0)); timeout *= 2) {
    ASSERT_EQ(Call("/t.T/Hold", "", timeout).status().code(), absl::StatusCode::kDeadlineExceeded);
  }
  EXPECT_TRUE(cancelled_.Get());
  std::lock_guard lock(mutex_);
  EXPECT_TRUE(held_[0].context().cancelled());
  held_[0].Reply("too late");  // Harmless.
}

TEST_P(ChannelTest, CancelReachesTheHandler) {
  Serve();
  Awaited<absl::Status> done;
  auto call = channel_->Unary("/t.T/Hold", "", {},
                              [&](absl::StatusOr<std::string> r) { done.Set(r.status()); });
  holding_.Get();
  call->Cancel();
  EXPECT_TRUE(absl::IsCancelled(done.Get()));
  EXPECT_TRUE(cancelled_.Get());
}

TEST_P(ChannelTest, ManyAtOnceFromManyThreads) {
  Serve();
  std::vector<std::thread> threads;
  std::atomic<int> good{0};
  for (int t = 0; t < 8; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 200; ++i) {
        std::string text = fmt::format("{}-{}", t, i);
        auto reply = Call(i % 2 == 0 ? "/t.T/Echo" : "/t.T/Later", text);
        if (reply.ok() && *reply == text) ++good;
      }
    });
  }
  for (auto& t : threads) t.join();
  EXPECT_EQ(good, 1600);
}

TEST_P(ChannelTest, BidirectionalStream) {
  Serve();
  StreamLog log;
  auto stream = channel_->OpenStream("/t.T/EchoStream", {}, log.NewHandler());
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(stream->Send(fmt::format("message {}", i)));
  auto messages = log.WaitForMessages(1000);
  ASSERT_EQ(messages.size(), 1000u);
  EXPECT_EQ(messages[0], "message 0");
  EXPECT_EQ(messages[999], "message 999");
  ASSERT_TRUE(stream->Send(std::string(6'000'000, 'l')));  // Larger than every window.
  EXPECT_EQ(log.WaitForMessages(1001)[1000].size(), 6'000'000u);
  stream->HalfClose();
  EXPECT_EQ(log.WaitClosed(), absl::OkStatus());
}

// The answer is given on the loop while messages of another thread still wait for it.
class OvertakeTest : public ChannelTest {
 protected:
  void RegisterMore() override {
    server_->RegisterStream("/t.T/Overtake", [](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_half_close = [stream] {
        std::thread([stream] {
          for (int i = 0; i < 100; ++i) stream.Send(fmt::format("message {}", i));
        }).join();
        stream.Send("last");
        stream.Finish(absl::OkStatus());
      };
      return handler;
    });
  }
};

TEST_P(OvertakeTest, NothingOvertakesMessagesOfAnotherThread) {
  Serve();
  StreamLog log;
  auto stream = channel_->OpenStream("/t.T/Overtake", {}, log.NewHandler());
  stream->HalfClose();
  EXPECT_EQ(log.WaitClosed(), absl::OkStatus());
  const auto messages = log.WaitForMessages(101);
  ASSERT_EQ(messages.size(), 101u);
  EXPECT_EQ(messages[0], "message 0");
  EXPECT_EQ(messages[100], "last");
}

// A handler that pauses at once and resumes when told.
class PauseTest : public ChannelTest {
 protected:
  void TearDown() override { server_.reset(); }  // Its handlers use the members below.
  void RegisterMore() override {
    server_->RegisterStream("/t.T/Paused", [this](ServerStream stream, const CallContext&) {
      stream.Pause();
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [this](std::string_view m) {
        received_ += m.size();
        ++messages_;
      };
      handler->on_half_close = [stream] { stream.Finish(absl::OkStatus()); };
      stream_.Set(stream);
      return handler;
    });
    server_->RegisterStream("/t.T/Big", [this](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [stream](std::string_view) {
        for (int i = 0; i < 64; ++i) stream.Send(std::string(1 << 20, 'b'));
      };
      handler->on_drained = [stream] { stream.Finish(absl::OkStatus()); };
      handler->on_closed = [this](const absl::Status& s) { closed_.Set(s); };
      stream_.Set(stream);
      return handler;
    });
  }
  std::atomic<size_t> received_{0}, messages_{0};
  Awaited<ServerStream> stream_;
  Awaited<absl::Status> closed_;
};

TEST_P(PauseTest, PausedStreamHoldsItsClientBack) {
  Serve();
  StreamLog log;
  auto stream = channel_->OpenStream("/t.T/Paused", {}, log.NewHandler());
  size_t sent = 0;
  for (int i = 0; i < 300; ++i) sent += stream->Send(std::string(100'000, 'p')) ? 1 : 0;
  EXPECT_EQ(sent, 300u);
  ServerStream paused = stream_.Get();
  // The connection goes on serving others, and what is held stays within the window.
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(Call("/t.T/Echo", "x").ok());
  EXPECT_EQ(messages_, 0u);
  EXPECT_LE(server_->stats().unfinished_bytes, size_t{2} << 20);
  EXPECT_GT(stream->pending_bytes(), size_t{20} << 20);
  paused.Resume();
  stream->HalfClose();
  EXPECT_EQ(log.WaitClosed(), absl::OkStatus());
  EXPECT_EQ(messages_, 300u);
  EXPECT_EQ(received_, 30'000'000u);
  EXPECT_EQ(server_->stats().unfinished_bytes, 0u);
}

TEST_P(PauseTest, OnDrainedComesAfterAllOutput) {
  Serve();
  StreamLog log;
  auto stream = channel_->OpenStream("/t.T/Big", {}, log.NewHandler());
  stream->Send("go");
  EXPECT_EQ(log.WaitForMessages(64).size(), 64u);
  EXPECT_EQ(log.WaitClosed(), absl::OkStatus());
  EXPECT_EQ(closed_.Get(), absl::OkStatus());
  EXPECT_EQ(stream_.Get().pending_bytes(), 0u);
  EXPECT_FALSE(stream_.Get().Send("late"));
}

TEST_P(PauseTest, OutputBoundCutsTheStream) {
  ServerOptions options;
  options.limits.max_output_bytes_per_stream = 8 << 20;
  Serve(options);
  StreamLog log;
  auto stream = channel_->OpenStream("/t.T/Big", {}, log.NewHandler());
  stream->Send("go");
  EXPECT_FALSE(log.WaitClosed().ok());
  EXPECT_TRUE(absl::IsResourceExhausted(closed_.Get())) << closed_.Get();
  EXPECT_EQ(server_->stats().output_limit, 1u);
}

TEST_P(ChannelTest, NonHttp2ConnectionsAreHandedOver) {
  Server server({});
  Awaited<std::string> bytes;
  server.SetHttpHandler([&](HandedOver given) {
    bytes.Set(given.bytes);
    close(given.fd);
  });
  int port = *server.Listen("127.0.0.1:0");
  int fd = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(static_cast<uint16_t>(port));
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  ASSERT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof(to)), 0);
  ASSERT_EQ(send(fd, "PUT /x", 6, 0), 6);
  EXPECT_EQ(bytes.Get(), "PUT /x");
  char byte;
  EXPECT_EQ(recv(fd, &byte, 1, 0), 0);
  close(fd);
}

TEST_P(ChannelTest, StopEndsStreamsAndCalls) {
  Serve();
  StreamLog log;
  auto stream = channel_->OpenStream("/t.T/EchoStream", {}, log.NewHandler());
  stream->Send("x");
  log.WaitForMessages(1);
  Awaited<absl::Status> done;
  channel_->Unary("/t.T/Hold", "", {},
                  [&](absl::StatusOr<std::string> r) { done.Set(r.status()); });
  holding_.Get();
  server_->Stop();
  EXPECT_FALSE(log.WaitClosed().ok());
  EXPECT_FALSE(done.Get().ok());
  EXPECT_TRUE(cancelled_.Get());
}

TEST_P(ChannelTest, DrainLetsCallsFinish) {
  Serve();
  Awaited<absl::StatusOr<std::string>> done;
  channel_->Unary("/t.T/Hold", "", {},
                  [&](absl::StatusOr<std::string> r) { done.Set(std::move(r)); });
  holding_.Get();
  std::thread drain([&] { server_->Drain(milliseconds(20'000)); });
  std::vector<RawResponder> held;
  {
    std::lock_guard lock(mutex_);
    held.swap(held_);
  }
  held[0].Reply("finished");
  EXPECT_EQ(*done.Get(), "finished");
  drain.join();
  EXPECT_EQ(server_->stats().connections, 0u);
}

TEST_P(ChannelTest, ReconnectsToARestartedServer) {
  Serve();
  EXPECT_TRUE(Call("/t.T/Echo", "a").ok());
  std::string address = address_;
  server_->Stop();
  EXPECT_TRUE(absl::IsUnavailable(Call("/t.T/Echo", "b").status()));
  Server again({});
  again.RegisterUnary("/t.T/Echo",
                      [](UnaryCall& call, RawResponder r) { r.Reply(call.TakeRequest()); });
  ASSERT_TRUE(again.Listen(address).ok());
  auto reply = channel_->UnaryAndWait(
      "/t.T/Echo", "c", {.timeout = milliseconds(10'000), .wait_for_ready = GetParam()});
  while (!GetParam() && absl::IsUnavailable(reply.status())) reply = Call("/t.T/Echo", "c");
  EXPECT_TRUE(reply.ok()) << reply.status();
}

TEST_P(ChannelTest, ClosingThePoolEndsWhatIsUnderWay) {
  Serve();
  Awaited<absl::Status> done;
  StreamLog log;
  std::shared_ptr<ClientStream> stream;
  {
    const std::unique_ptr<ChannelPool> pool = NewPool();
    auto channel = pool->Get(address_);
    stream = channel->OpenStream("/t.T/EchoStream", {}, log.NewHandler());
    channel->Unary("/t.T/Hold", "", {},
                   [&](absl::StatusOr<std::string> r) { done.Set(r.status()); });
    holding_.Get();
  }
  EXPECT_TRUE(absl::IsCancelled(done.Get()));
  EXPECT_FALSE(log.WaitClosed().ok());
  EXPECT_FALSE(stream->Send("x"));
}

// A server stops its strands before it destroys its pool, and a message may arrive in between.
TEST_P(ChannelTest, ThePoolClosesAfterAStoppedRunnerDroppedAMessage) {
  struct StoppedRunner final : TaskRunner {
    void Post(Task) override { posted.Set(true); }
    bool TryPost(Task&&) override { return false; }
    Awaited<bool> posted;
  } runner;
  Serve();
  StreamLog log;
  std::shared_ptr<ClientStream> stream;
  {
    const std::unique_ptr<ChannelPool> pool = NewPool();
    stream = pool->Get(address_)->OpenStream("/t.T/Greet", {.runner = &runner}, log.NewHandler());
    runner.posted.Get();
  }
  EXPECT_FALSE(stream->Send("x"));
}

TEST_P(ChannelTest, TakenAddressIsNamed) {
  Serve();
  Server other({});
  absl::Status s = other.Listen(address_).status();
  EXPECT_TRUE(absl::IsAlreadyExists(s));
  EXPECT_NE(tikv::Message(s).find(address_), std::string_view::npos);
  EXPECT_TRUE(absl::IsInvalidArgument(other.Listen("nonsense").status()));
}

TEST_P(PauseTest, ARunnerThatStandsStillHoldsTheServerBack) {
  struct HeldRunner final : TaskRunner {
    void Post(Task task) override {
      ++posted;
      thread.Post(std::move(task));
    }
    bool TryPost(Task&&) override { return false; }
    std::atomic<int> posted{0};
    LoopExecutor thread{"runner"};
  } runner;
  Awaited<bool> released;
  runner.Post([&] { released.Get(); });
  ServerOptions options;
  options.limits.max_output_bytes_per_connection = 1 << 30;
  Serve(options);
  StreamLog log;
  const auto stream = channel_->OpenStream("/t.T/Big", {.runner = &runner}, log.NewHandler());
  stream->Send("go");
  for (int i = 0; i < 200; ++i) EXPECT_TRUE(Call("/t.T/Echo", "other calls go on").ok());
  EXPECT_LT(runner.posted, 8);
  released.Set(true);
  EXPECT_EQ(log.WaitClosed(), absl::OkStatus());
  EXPECT_EQ(log.WaitForMessages(64).size(), 64u);
  pool_.reset();
  runner.thread.Join();
}

TEST_P(ChannelTest, KeepaliveEndsCallsToAServerThatHangs) {
  Awaited<bool> released;
  Server server({});
  server.RegisterUnary("/t.T/Hang", [&](UnaryCall& call, RawResponder responder) {
    if (!call.request().empty()) released.Get();
    responder.Reply("");
  });
  const auto pool =
      NewPool({.keepalive_interval = milliseconds(100), .keepalive_timeout = milliseconds(1'000)});
  const auto channel =
      pool->Get(fmt::format("localhost:{}", server.Listen(ReserveTestAddress()).value()));
  EXPECT_TRUE(channel->UnaryAndWait("/t.T/Hang", "", {}).ok());
  EXPECT_TRUE(absl::IsUnavailable(channel->UnaryAndWait("/t.T/Hang", "now", {}).status()));
  released.Set(true);
}

// Go's net/http, and so the proxies built on it, may acknowledge two SETTINGS frames with one.  It
// then sends the large frames that the second allows, and nghttp2 ends the connection.
TEST(Http2Channel, OpensWithOneSettingsFrame) {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  ASSERT_EQ(bind(listener, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size), 0);
  ASSERT_EQ(listen(listener, 1), 0);

  int settings_frames = 0;
  std::thread server([&] {
    const int fd = accept(listener, nullptr, nullptr);
    const auto receive = [fd](size_t bytes) {
      std::vector<uint8_t> got(bytes, 0);
      if (bytes > 0 && recv(fd, got.data(), bytes, MSG_WAITALL) != std::ssize(got)) got.clear();
      return got;
    };
    const std::string settings = Frame(kSettings, 0, 0, "");
    EXPECT_EQ(send(fd, settings.data(), settings.size(), MSG_NOSIGNAL), std::ssize(settings));
    receive(Opening().front().size());
    for (auto header = receive(9); !header.empty() && header[3] != kHeaders; header = receive(9)) {
      settings_frames += header[3] == kSettings && header[4] != kAck;
      receive(header[1] << 8 | header[2]);
    }
    close(fd);
    close(listener);
  });
  LoopExecutor executor("client");
  Http2ChannelPool pool({}, &executor);
  const auto channel = pool.Get(fmt::format("127.0.0.1:{}", ntohs(address.sin_port)));
  EXPECT_TRUE(absl::IsUnavailable(channel->UnaryAndWait("/t.T/Echo", "", {}).status()));
  server.join();
  EXPECT_EQ(settings_frames, 1);
}

TEST(Http2Channel, NamesItsExpiredCertificate) {
  http::TestCertificates theirs, own;
  theirs.Replace("servers");
  own.Replace("clients", {.seconds = -60});
  Server server({.tls = {own.ca_path(), theirs.cert_path(), theirs.key_path(), {}}});
  const std::string address =
      fmt::format("127.0.0.1:{}", server.Listen(ReserveTestAddress()).value());
  LoopExecutor executor("client");
  Http2ChannelPool pool({.tls = {theirs.ca_path(), own.cert_path(), own.key_path(), {}}},
                        &executor);
  const absl::Status refused = pool.Get(address)->UnaryAndWait("/t.T/Echo", "", {}).status();
  EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;
  EXPECT_TRUE(absl::EndsWith(refused.message(), own.cert_path() + ": it has expired)")) << refused;
}

INSTANTIATE_TEST_SUITE_P(Pools, ChannelTest, ::testing::Bool());
INSTANTIATE_TEST_SUITE_P(Pools, OvertakeTest, ::testing::Bool());
INSTANTIATE_TEST_SUITE_P(Pools, PauseTest, ::testing::Bool());

}  // namespace
}  // namespace tikv::rpc
