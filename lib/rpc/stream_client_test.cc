// Our outgoing streams against our server and against gRPC C++'s.
#include "lib/rpc/stream_client.h"

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "lib/base/status.h"
#include "lib/base/testing_ports.h"
#include "lib/rpc/testing/fixtures.h"

namespace tikv::rpc {
namespace {

using std::chrono::milliseconds;

// Framed as SerializeFramed does.
std::string Framed(std::string_view text) { return std::string(5, '\0').append(text); }

std::string Text(size_t size, char seed) {
  std::string text(size, seed);
  for (size_t i = 0; i < size; i += 97) text[i] = static_cast<char>(seed + i % 31);
  return text;
}

constexpr size_t kSizes[] = {0, 1, 100, 16'379, 16'384, 70'000, 1'000'000, 5'000'000};

class StreamClientTest : public ::testing::Test {
 protected:
  void Serve(ServerOptions options = {}) {
    server_ = std::make_unique<Server>(std::move(options));
    server_->RegisterStream("/t.T/Echo", [](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [stream](std::string_view m) { stream.Send(std::string(m)); };
      handler->on_half_close = [stream] { stream.Finish(absl::OkStatus()); };
      return handler;
    });
    // Client streaming: answers how many bytes it got.
    server_->RegisterStream("/t.T/Count", [](ServerStream stream, const CallContext& context) {
      auto handler = std::make_unique<FunctionHandler>();
      auto bytes = std::make_shared<size_t>(0);
      handler->on_message = [bytes](std::string_view m) { *bytes += m.size(); };
      const std::string meta(context.Find("x-bytes-bin").value_or(""));
      handler->on_half_close = [stream, bytes, meta] {
        stream.Send(fmt::format("{}{}", *bytes, meta));
        stream.Finish(absl::OkStatus());
      };
      return handler;
    });
    server_->RegisterStream("/t.T/Refuse", [](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [stream](std::string_view) {
        stream.Finish(InvalidArgument("no: 100%\n"));
      };
      return handler;
    });
    // Takes nothing until it is told to.
    server_->RegisterStream("/t.T/Deaf", [this](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      stream.Pause();
      handler->on_half_close = [stream] { stream.Finish(absl::OkStatus()); };
      handler->on_closed = [this](const absl::Status&) { closed_.Set(true); };
      paused_.Set(stream);
      return handler;
    });
    auto port = server_->Listen(ReserveTestAddress());
    ASSERT_TRUE(port.ok()) << port.status();
    address_ = fmt::format("127.0.0.1:{}", *port);
  }

  std::shared_ptr<OutgoingStream> Open(std::string_view path, StreamLog* log,
                                       CallOptions options = {}, StreamOptions stream = {}) {
    return client_->Open(address_, path, std::move(options), log->NewHandler(), stream);
  }

  Awaited<bool> closed_;
  Awaited<ServerStream> paused_;
  std::unique_ptr<Server> server_;
  std::string address_;
  std::unique_ptr<StreamClient> client_ = std::make_unique<Http2StreamClient>();
};

void EchoSizes(OutgoingStream* stream, StreamLog* log) {
  size_t n = 0;
  for (const size_t size : kSizes) {
    std::string framed = Framed(Text(size, 'q'));
    ASSERT_TRUE(stream->Queue(&framed));
    EXPECT_TRUE(framed.empty());
    stream->Flush();
    ASSERT_TRUE(stream->Send(Text(size, 's')));
    const std::vector<std::string> got = log->WaitForMessages(n += 2);
    ASSERT_EQ(got.size(), n) << log->WaitClosed();
    EXPECT_TRUE(got[n - 2] == Text(size, 'q')) << size;
    EXPECT_TRUE(got[n - 1] == Text(size, 's')) << size;
  }
  stream->HalfClose();
  EXPECT_TRUE(log->WaitClosed().ok()) << log->WaitClosed();
  EXPECT_FALSE(stream->Send("late"));
}

StreamClientOptions LargeAnswers() { return {.max_answer_bytes = size_t{8} << 20}; }

TEST_F(StreamClientTest, MessagesOfManySizes) {
  client_ = std::make_unique<Http2StreamClient>(LargeAnswers());
  Serve();
  StreamLog log;
  EchoSizes(Open("/t.T/Echo", &log).get(), &log);
}

TEST_F(StreamClientTest, ManyMessagesInOneFlush) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Count", &log, {.metadata = {{"x-bytes-bin", "\x01\xff"}}});
  size_t sum = 0;
  for (int round = 0; round < 20; ++round) {
    for (size_t i = 0; i < 300; ++i) {
      std::string framed = Framed(Text(i * 7, 'x'));
      ASSERT_TRUE(stream->Queue(&framed));
      sum += i * 7;
    }
    stream->Flush();
  }
  stream->HalfClose();
  EXPECT_TRUE(log.WaitClosed().ok()) << log.WaitClosed();
  EXPECT_EQ(log.WaitForMessages(1), std::vector<std::string>{fmt::format("{}\x01\xff", sum)});
}

// Several threads queue and flush at once; nothing is lost or torn.
TEST_F(StreamClientTest, SendersOfManyThreads) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Count", &log);
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 500; ++i) ASSERT_TRUE(stream->Send(Text(1'000, 't')));
    });
  }
  for (std::thread& thread : threads) thread.join();
  stream->HalfClose();
  EXPECT_TRUE(log.WaitClosed().ok()) << log.WaitClosed();
  EXPECT_EQ(log.WaitForMessages(1), std::vector<std::string>{"2000000"});
}

TEST_F(StreamClientTest, TheServersErrorEndsTheStream) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Refuse", &log);
  ASSERT_TRUE(stream->Send("x"));
  EXPECT_EQ(log.WaitClosed(), InvalidArgument("no: 100%\n"));
  EXPECT_FALSE(stream->Send("y"));
}

TEST_F(StreamClientTest, UnknownMethod) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Nothing", &log);
  EXPECT_TRUE(absl::IsUnimplemented(log.WaitClosed())) << log.WaitClosed();
}

TEST_F(StreamClientTest, Deadline) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Echo", &log, {.timeout = milliseconds(50)});
  EXPECT_TRUE(absl::IsDeadlineExceeded(log.WaitClosed())) << log.WaitClosed();
}

// A reader that does not read: the queue has its bound, and what waited gets through later.
TEST_F(StreamClientTest, BackPressure) {
  struct Drained : StreamLog::Handler {
    using Handler::Handler;
    // May come late, of a moment when the stream was not full yet.
    void OnDrained() override {
      const OutgoingStream* stream = *full;
      if (stream != nullptr && stream->pending_bytes() == 0) drained->Set(true);
    }
    Awaited<bool>* drained;
    std::atomic<const OutgoingStream*>* full;
  };
  Serve();
  StreamLog log;
  Awaited<bool> drained;
  std::atomic<const OutgoingStream*> full = nullptr;
  auto handler = std::make_unique<Drained>(&log);
  handler->drained = &drained;
  handler->full = &full;
  constexpr size_t kBound = size_t{4} << 20;
  auto stream =
      client_->Open(address_, "/t.T/Deaf", {}, std::move(handler), {.max_pending_bytes = kBound});
  ServerStream server = paused_.Get();
  std::string framed = Framed(Text(100'000, 'b'));
  const size_t limit = kBound + ServerOptions{}.limits.stream_window_bytes;
  for (size_t sent = 0; sent + framed.size() <= limit;) {
    if (stream->Send(Text(100'000, 'b'))) {
      sent += framed.size();
    } else {
      std::this_thread::yield();  // The socket takes more, up to the window.
    }
  }
  EXPECT_LE(stream->pending_bytes(), kBound);
  EXPECT_FALSE(stream->Queue(&framed));
  EXPECT_EQ(framed, Framed(Text(100'000, 'b')));
  full = stream.get();
  server.Resume();
  EXPECT_TRUE(drained.Get());
  EXPECT_TRUE(stream->Send("again"));
  client_.reset();
}

TEST_F(StreamClientTest, CancelAndDropReachTheServer) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Deaf", &log);
  paused_.Get();
  stream->Cancel();
  EXPECT_TRUE(absl::IsCancelled(log.WaitClosed())) << log.WaitClosed();
  EXPECT_TRUE(closed_.Get());
  StreamLog second;
  auto dropped = Open("/t.T/Echo", &second);
  dropped->Send("x");
  second.WaitForMessages(1);
  dropped.reset();
  EXPECT_TRUE(absl::IsCancelled(second.WaitClosed())) << second.WaitClosed();
}

TEST_F(StreamClientTest, AMessageLargerThanTheWindowGoesOnAfterAPause) {
  constexpr std::chrono::hours kNever{1};  // A ping would unstick the stream.
  Serve({.keepalive_interval = kNever});
  client_ = std::make_unique<Http2StreamClient>(StreamClientOptions{.keepalive_interval = kNever});
  const size_t window = ServerLimits().stream_window_bytes;
  StreamLog log;
  auto stream = Open("/t.T/Deaf", &log);
  ASSERT_TRUE(stream->Send(std::string(3 * window, 'x')));
  stream->HalfClose();
  while (server_->stats().unfinished_bytes < window) std::this_thread::yield();
  paused_.Get().Resume();
  EXPECT_EQ(log.WaitClosed(), absl::OkStatus());
}

TEST_F(StreamClientTest, TheEndOfTheClientEndsItsStreams) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Echo", &log);
  stream->Send("x");
  log.WaitForMessages(1);
  client_.reset();
  EXPECT_TRUE(absl::IsCancelled(log.WaitClosed())) << log.WaitClosed();
  EXPECT_FALSE(stream->Send("y"));
  stream->Flush();
  stream->HalfClose();
}

TEST_F(StreamClientTest, TheServerGoes) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Echo", &log);
  stream->Send("x");
  log.WaitForMessages(1);
  server_->Stop();
  EXPECT_TRUE(absl::IsUnavailable(log.WaitClosed()) || absl::IsCancelled(log.WaitClosed()))
      << log.WaitClosed();
}

TEST_F(StreamClientTest, NobodyThere) {
  Serve();
  const std::string gone = address_;
  server_.reset();
  for (const std::string& address : {gone, std::string("no-such-host.invalid:1"),
                                     std::string("[::1]:1"), std::string("http://localhost:1/x")}) {
    StreamLog log;
    auto stream = client_->Open(address, "/t.T/Echo", {}, log.NewHandler());
    EXPECT_TRUE(absl::IsUnavailable(log.WaitClosed())) << address << ": " << log.WaitClosed();
  }
  StreamLog log;
  auto stream = client_->Open("nonsense", "/t.T/Echo", {}, log.NewHandler());
  EXPECT_TRUE(absl::IsInvalidArgument(log.WaitClosed())) << log.WaitClosed();
}

TEST_F(StreamClientTest, ByName) {
  Serve();
  StreamLog log;
  auto stream =
      client_->Open("http://localhost:" + address_.substr(10), "/t.T/Echo", {}, log.NewHandler());
  stream->Send("x");
  EXPECT_EQ(log.WaitForMessages(1), std::vector<std::string>{"x"});
  client_.reset();
}

// More answers than the window holds, to a handler on a slow runner: credit comes back as it reads.
TEST_F(StreamClientTest, AnswersBeyondTheWindow) {
  Serve();
  StreamLog log;
  auto stream = Open("/t.T/Echo", &log);
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(stream->Send(Text(10'000, 'a')));
  EXPECT_EQ(log.WaitForMessages(200).size(), 200u);
  ASSERT_TRUE(stream->Send(Text(size_t{5} << 20, 'a')));  // Over max_answer_bytes.
  EXPECT_TRUE(absl::IsResourceExhausted(log.WaitClosed())) << log.WaitClosed();
}

// --- gRPC C++ as the peer: echoes one stream on its own thread.

class CoreServer {
 public:
  CoreServer() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterAsyncGenericService(&service_);
    builder.SetMaxReceiveMessageSize(-1);
    queue_ = builder.AddCompletionQueue();
    server_ = builder.BuildAndStart();
    thread_ = std::thread([this] { Echo(); });
  }
  ~CoreServer() {
    server_->Shutdown(std::chrono::system_clock::now());
    thread_.join();  // It may yet finish its call, for which the queue must be open.
    queue_->Shutdown();
    void* tag;
    bool ok;
    while (queue_->Next(&tag, &ok)) {
    }
  }
  std::string address() const { return fmt::format("127.0.0.1:{}", port_); }

 private:
  bool Step() {
    void* tag;
    bool ok = false;
    return queue_->Next(&tag, &ok) && ok;
  }
  void Echo() {
    grpc::GenericServerContext context;
    grpc::GenericServerAsyncReaderWriter stream(&context);
    service_.RequestCall(&context, &stream, queue_.get(), queue_.get(), this);
    if (!Step()) return;
    grpc::ByteBuffer message;
    for (stream.Read(&message, this); Step(); stream.Read(&message, this)) {
      stream.Write(message, this);
      if (!Step()) break;
    }
    stream.Finish(grpc::Status::OK, this);
    Step();
  }

  int port_ = 0;
  grpc::AsyncGenericService service_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  std::unique_ptr<grpc::Server> server_;
  std::thread thread_;
};

TEST(StreamClientCoreTest, EchoOfManySizes) {
  CoreServer server;
  Http2StreamClient client(LargeAnswers());
  StreamLog log;
  auto stream = client.Open(server.address(), "/t.T/Echo", {}, log.NewHandler());
  EchoSizes(stream.get(), &log);
}

TEST(StreamClientCoreTest, Cancel) {
  auto server = std::make_unique<CoreServer>();
  Http2StreamClient client;
  StreamLog log;
  auto stream = client.Open(server->address(), "/t.T/Echo", {}, log.NewHandler());
  stream->Send("x");
  log.WaitForMessages(1);
  stream->Cancel();
  EXPECT_TRUE(absl::IsCancelled(log.WaitClosed())) << log.WaitClosed();
}

}  // namespace
}  // namespace tikv::rpc
