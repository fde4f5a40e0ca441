// Our outgoing streams against peers that no library would be: written by hand, frame by frame.
#include <gtest/gtest.h>
#include <unistd.h>

#include <random>
#include <thread>

#include "lib/base/status.h"
#include "lib/rpc/stream_client.h"
#include "lib/rpc/testing/fixtures.h"
#include "lib/rpc/testing/http2.h"

namespace tikv::rpc {
namespace {

using std::chrono::milliseconds;

// Listens, and gives each connection to a script.  The connection is closed after it, when the
// client has closed its own side if `linger`.
class Peer {
 public:
  using Script = std::function<void(int fd)>;
  explicit Peer(Script script, bool linger = true) : script_(std::move(script)), linger_(linger) {
    listener_ = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(at);
    EXPECT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&at), size), 0);
    EXPECT_EQ(listen(listener_, 16), 0);
    getsockname(listener_, reinterpret_cast<sockaddr*>(&at), &size);
    address_ = fmt::format("127.0.0.1:{}", ntohs(at.sin_port));
    thread_ = std::thread([this] { Run(); });
  }
  ~Peer() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }
  const std::string& address() const { return address_; }

  static void Say(int fd, std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t n = send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (n <= 0) return;
      bytes.remove_prefix(static_cast<size_t>(n));
    }
  }
  static void ReadAll(int fd) {
    char buffer[64 << 10];
    while (read(fd, buffer, sizeof(buffer)) > 0) {
    }
  }

 private:
  void Run() {
    for (int fd; (fd = accept(listener_, nullptr, nullptr)) >= 0; close(fd)) {
      script_(fd);
      if (linger_) ReadAll(fd);
    }
  }

  const Script script_;
  const bool linger_;
  int listener_;
  std::string address_;
  std::thread thread_;
};

const std::string kHello = Frame(kSettings, 0, 0, "") + Frame(kSettings, kAck, 0, "");

std::string Answer(std::string_view more = "") {
  return Field(":status", "200") + Field("content-type", "application/grpc") + std::string(more);
}

// What a stream to such a peer ends with.
absl::Status EndWith(std::string_view bytes, StreamClientOptions options = {}, bool linger = true) {
  Peer peer([&](int fd) { Peer::Say(fd, bytes); }, linger);
  Http2StreamClient client(std::move(options));
  StreamLog log;
  auto stream = client.Open(peer.address(), "/t.T/M", {}, log.NewHandler());
  stream->Send("hello");
  return log.WaitClosed();
}

std::string Headers(std::string_view block, bool end) {
  return Frame(kHeaders, kEndHeaders | (end ? kEndStream : 0), 1, block);
}

TEST(StreamPeersTest, StatusesOfGrpc) {
  EXPECT_EQ(EndWith(kHello + Headers(Answer(Field("grpc-status", "0")), true)), absl::OkStatus());
  EXPECT_EQ(EndWith(kHello + Headers(Answer(Field("grpc-status", "5") +
                                            Field("grpc-message", "a%20b%0A%zz")),
                                     true)),
            NotFound("a b\n%zz"));
  EXPECT_EQ(EndWith(kHello + Headers(Answer(Field("grpc-status", "77")), true)).code(),
            absl::StatusCode::kUnknown);
  EXPECT_EQ(EndWith(kHello + Headers(Answer(), true)).code(), absl::StatusCode::kUnknown);
  // Trailers after an answer, and trailers that cut a message.
  const std::string end = Headers(Field("grpc-status", "0"), true);
  EXPECT_EQ(EndWith(kHello + Headers(Answer(), false) + Frame(kData, 0, 1, Message("m")) + end),
            absl::OkStatus());
  EXPECT_EQ(EndWith(kHello + Headers(Answer(), false) +
                    Frame(kData, 0, 1, Message("m").substr(0, 5)) + end)
                .code(),
            absl::StatusCode::kInternal);
}

TEST(StreamPeersTest, StatusesOfHttp) {
  const std::pair<const char*, absl::StatusCode> rows[] = {
      {"404", absl::StatusCode::kUnimplemented},    {"503", absl::StatusCode::kUnavailable},
      {"400", absl::StatusCode::kInternal},         {"401", absl::StatusCode::kUnauthenticated},
      {"403", absl::StatusCode::kPermissionDenied}, {"302", absl::StatusCode::kUnknown}};
  for (const auto& [text, code] : rows) {
    const std::string block = Field(":status", text) + Field("content-type", "text/html");
    EXPECT_EQ(EndWith(kHello + Headers(block, false) + Frame(kData, kEndStream, 1, "<p>")).code(),
              code)
        << text;
  }
}

TEST(StreamPeersTest, Resets) {
  const std::pair<uint32_t, absl::StatusCode> rows[] = {{1, absl::StatusCode::kInternal},
                                                        {7, absl::StatusCode::kUnavailable},
                                                        {8, absl::StatusCode::kCancelled},
                                                        {11, absl::StatusCode::kResourceExhausted},
                                                        {12, absl::StatusCode::kPermissionDenied}};
  for (const auto& [code, expected] : rows) {
    EXPECT_EQ(EndWith(kHello + Frame(kReset, 0, 1, Number(code, 4))).code(), expected) << code;
  }
}

TEST(StreamPeersTest, GoAway) {
  // Never seen by the peer.
  EXPECT_EQ(EndWith(kHello + Frame(kGoAway, 0, 0, Number(0, 4) + Number(0, 4))).code(),
            absl::StatusCode::kUnavailable);
  // Seen: the stream goes on to its end.
  EXPECT_EQ(EndWith(kHello + Frame(kGoAway, 0, 0, Number(1, 4) + Number(0, 4)) +
                    Headers(Answer(Field("grpc-status", "5")), true))
                .code(),
            absl::StatusCode::kNotFound);
}

TEST(StreamPeersTest, ConnectionsThatEnd) {
  EXPECT_EQ(EndWith("", {}, false).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(EndWith(kHello, {}, false).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(EndWith(kHello + Headers(Answer(), false), {}, false).code(),
            absl::StatusCode::kUnavailable);
}

// It accepts (the kernel does) and says nothing.
TEST(StreamPeersTest, SilentPeer) {
  const absl::Status s = EndWith("", {.connect_timeout = milliseconds(50)});
  EXPECT_TRUE(absl::IsUnavailable(s)) << s;
}

TEST(StreamPeersTest, PeerThatDoesNotAnswerPings) {
  const absl::Status s = EndWith(
      kHello, {.keepalive_interval = milliseconds(30), .keepalive_timeout = milliseconds(30)});
  EXPECT_TRUE(absl::IsUnavailable(s)) << s;
  EXPECT_NE(s.message().find("keepalive"), absl::string_view::npos) << s;
}

// Its window stays shut and it answers pings: the queue stays within its bound, for ever if need
// be.
TEST(StreamPeersTest, ShutWindow) {
  Awaited<bool> enough;
  Peer peer([&](int fd) {
    Peer::Say(fd, Frame(kSettings, 0, 0, Number(4, 2) + Number(0, 4)));
    enough.Get();
  });
  {
    Http2StreamClient client;
    StreamLog log;
    auto stream =
        client.Open(peer.address(), "/t.T/M", {}, log.NewHandler(), {.max_pending_bytes = 1 << 20});
    size_t sent = 0;
    while (stream->Send(std::string(10'000, 'x'))) ++sent;
    EXPECT_LE(stream->pending_bytes(), size_t{1} << 20);
    EXPECT_LT(sent, 120u);  // 64 KiB may have gone before its SETTINGS came.
    enough.Set(true);
  }
}

TEST(StreamPeersTest, HeadersWithoutEnd) {
  std::string block = Answer();
  for (int i = 0; i < 1'000; ++i) block += Field("x-padding", std::string(100, 'p'));
  std::string bytes = kHello + Frame(kHeaders, 0, 1, block.substr(0, 10'000));
  for (size_t at = 10'000; at < block.size(); at += 10'000) {
    bytes += Frame(kContinuation, 0, 1, block.substr(at, 10'000));
  }
  EXPECT_FALSE(EndWith(bytes).ok());
  EXPECT_FALSE(EndWith(kHello + Headers(block.substr(0, 16'000), false) +
                       Headers(block.substr(0, 16'000), false) +
                       Headers(block.substr(0, 16'000), true))
                   .ok());
}

TEST(StreamPeersTest, HugeAndCompressedAnswers) {
  const std::string head = kHello + Headers(Answer(), false);
  EXPECT_EQ(EndWith(head + Frame(kData, 0, 1, Number(0, 1) + Number(0xffffffff, 4))).code(),
            absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(EndWith(head + Frame(kData, 0, 1, Message("m", true))).code(),
            absl::StatusCode::kInternal);
  EXPECT_EQ(EndWith(head + Frame(kData, 0, 1, Number(9, 1) + Number(1, 4) + "x")).code(),
            absl::StatusCode::kInternal);
}

// Pings that want answers, from a peer that does not read them.
TEST(StreamPeersTest, PingFlood) {
  std::string bytes = kHello;
  for (int i = 0; i < 200'000; ++i) bytes += Frame(kPing, 0, 0, Number(i, 8));
  bytes += Headers(Answer(Field("grpc-status", "5")), true);
  EXPECT_FALSE(EndWith(bytes).ok());
}

TEST(StreamPeersTest, OtherProtocols) {
  EXPECT_TRUE(absl::IsUnavailable(EndWith("HTTP/1.1 400 Bad Request\r\n\r\n", {}, false)));
  EXPECT_TRUE(absl::IsUnavailable(EndWith(std::string(100, '\0'), {}, false)));
  EXPECT_FALSE(EndWith("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + kHello, {}, false).ok());
}

// What a good peer says, with bytes changed, cut, repeated and put in.
TEST(StreamPeersTest, Mutations) {
  const std::string good = kHello + Frame(kWindowUpdate, 0, 0, Number(1 << 20, 4)) +
                           Frame(kPing, 0, 0, Number(7, 8)) + Headers(Answer(), false) +
                           Frame(kData, 0, 1, Message("one") + Message("two")) +
                           Headers(Field("grpc-status", "0"), true);
  std::mutex mutex;
  std::string script;  // Guarded by mutex.
  Peer peer(
      [&](int fd) {
        const std::lock_guard lock(mutex);
        Peer::Say(fd, script);
      },
      false);
  Http2StreamClient client({.connect_timeout = milliseconds(500)});
  for (uint32_t seed = 0; seed < 1'000; ++seed) {
    std::minstd_rand random(seed + 1);
    std::string bytes = good;
    for (uint32_t i = random() % 8 + 1; i > 0; --i) {
      const size_t at = random() % bytes.size();
      switch (random() % 4) {
        case 0:
          bytes[at] = static_cast<char>(random());
          break;
        case 1:
          bytes.erase(at, random() % 4 + 1);
          break;
        case 2:
          bytes.insert(at, 1, static_cast<char>(random()));
          break;
        default:
          bytes.insert(at, bytes.substr(at, random() % 32));
      }
      if (bytes.empty()) bytes = good;
    }
    {
      const std::lock_guard lock(mutex);
      script = std::move(bytes);
    }
    StreamLog log;
    auto stream = client.Open(peer.address(), "/t.T/M", {}, log.NewHandler());
    stream->Send("hello");
    (void)log.WaitClosed();  // However it ends, it does.
    EXPECT_LE(log.size(), 64u) << seed;
  }
}

}  // namespace
}  // namespace tikv::rpc
