#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <list>
#include <optional>
#include <semaphore>
#include <thread>

#include "lib/base/status.h"
#include "lib/base/testing_ports.h"
#include "lib/env/posix/clock.h"
#include "lib/http/admission.h"
#include "lib/http/client.h"
#include "lib/http/rate_limit.h"
#include "lib/http/server.h"
#include "lib/http/testing/certificates.h"
#include "lib/http/testing/door.h"

namespace tikv::http {
namespace {

TEST(MessageTest, PercentCoding) {
  EXPECT_EQ(PercentDecode("a%20b+c%2", true), "a b c%2");
  EXPECT_EQ(PercentDecode("a+b%2B", false), "a+b+");
  EXPECT_EQ(PercentDecode(PercentEncode(std::string("\0/%\xff", 4)), true),
            std::string("\0/%\xff", 4));
}

// A plain socket that says exactly what a test wants.
class Wire {
 public:
  explicit Wire(int port) : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<uint16_t>(port));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof(to)), 0);
    timeval limit{10, 0};
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
  }
  ~Wire() {
    if (fd_ >= 0) close(fd_);
  }
  void Say(std::string_view text) {
    ASSERT_EQ(send(fd_, text.data(), text.size(), MSG_NOSIGNAL), static_cast<ssize_t>(text.size()));
  }
  // Until `end` was read, or the peer closed.
  std::string ReadUntil(std::string_view end) {
    std::string got;
    char buffer[4096];
    while (end.empty() || got.find(end) == std::string::npos) {
      ssize_t n = recv(fd_, buffer, sizeof(buffer), 0);
      if (n <= 0) break;
      got.append(buffer, static_cast<size_t>(n));
    }
    return got;
  }
  std::string ReadAll() { return ReadUntil({}); }
  // Waits for it; false when the peer says more, or stays.
  bool IsClosed() {
    char byte;
    return recv(fd_, &byte, 1, 0) == 0;
  }
  void ResetOnClose() {
    const linger none{.l_onoff = 1, .l_linger = 0};
    setsockopt(fd_, SOL_SOCKET, SO_LINGER, &none, sizeof(none));
  }
  int Release() { return std::exchange(fd_, -1); }
  // Waits until one of them has something to read.
  static Wire& First(Wire& a, Wire& b) {
    pollfd both[] = {{a.fd_, POLLIN, 0}, {b.fd_, POLLIN, 0}};
    EXPECT_GT(poll(both, 2, 10'000), 0);
    return both[0].revents != 0 ? a : b;
  }

 private:
  int fd_;
};

class HttpTest : public ::testing::Test {
 protected:
  void SetUp() override {
    router_.Handle("GET", "/hello",
                   [](Request, Responder r) { r.Send(Response::Text(200, "hello")); });
    router_.Handle("GET", "/goodbye", [](Request, Responder r) {
      r.Send({200, {{"Connection", "close"}}, "goodbye"});
    });
    router_.Handle("POST", "/echo",
                   [](Request q, Responder r) { r.Send(Response::Json(201, q.body)); });
    router_.Handle("GET", "/store/{id}/label/{key}", [](Request q, Responder r) {
      r.Send(Response::Text(200, q.Param("id") + "|" + q.Param("key") + "|" +
                                     std::string(q.Query("a").value_or("none"))));
    });
    router_.Handle("GET", "/store/all",
                   [](Request, Responder r) { r.Send(Response::Text(200, "literal")); });
    router_.Handle("*", "/files/{path}", [](Request q, Responder r) {
      r.Send(Response::Text(200, q.method + " " + q.Param("path")));
    });
    router_.Handle("GET", "/drop", [](Request, Responder) {});
    router_.Handle("GET", "/later", [](Request, Responder r) {
      std::thread([r = std::move(r)]() mutable { r.Send(Response::Text(200, "later")); }).detach();
    });
    router_.Handle("GET", "/never", [this](Request q, Responder r) {
      client_left_ = std::move(q.client_left);
      held_ = std::make_unique<Responder>(std::move(r));
      holding_.release();
    });
    router_.Handle("GET", "/pause", [this](Request, Responder r) {
      paused_.release();
      go_on_.acquire();
      r.Send(Response::Text(200, ""));
    });
    router_.Handle("*", "/count", [this](Request, Responder r) {
      r.Send(Response::Text(200, fmt::format("{}", ++count_)));
    });
    Start({});
  }

  void Start(ServerOptions options) {
    server_ = std::make_unique<Server>(options, &router_);
    auto port = server_->Listen(ReserveTestAddress());
    ASSERT_TRUE(port.ok()) << port.status();
    port_ = *port;
  }
  std::string Url(std::string_view path) {
    return fmt::format("http://127.0.0.1:{}{}", port_, path);
  }
  Response Get(std::string_view path, std::string method = "GET", std::string body = "") {
    auto result = client_.Fetch({.method = method, .url = Url(path), .body = std::move(body)});
    EXPECT_TRUE(result.ok()) << result.status();
    return result.ok() ? *result : Response{};
  }

  std::unique_ptr<Responder> held_;
  std::function<bool()> client_left_;  // Of the held request.
  std::binary_semaphore holding_{0}, paused_{0}, go_on_{0};
  int count_ = 0;  // The server's.
  PosixClock clock_;
  Router router_;
  std::unique_ptr<Server> server_;
  int port_ = 0;
  Client client_;
};

TEST_F(HttpTest, RoutesAndBodies) {
  EXPECT_EQ(Get("/hello").body, "hello");
  EXPECT_EQ(Get("/hello/").body, "hello");
  Response echoed = Get("/echo", "POST", std::string(3'000'000, 'x'));
  EXPECT_EQ(echoed.status, 201);
  EXPECT_EQ(echoed.body.size(), 3'000'000u);
  EXPECT_EQ(Get("/store/7/label/a%2Fb?x=1&a=b+c%26").body, "7|a/b|b c&");
  EXPECT_EQ(Get("/store/all").body, "literal");
  EXPECT_EQ(Get("/files/a%2Fb%2Fc", "DELETE").body, "DELETE a/b/c");
  EXPECT_EQ(Get("/later").body, "later");
}

TEST_F(HttpTest, Refusals) {
  EXPECT_EQ(Get("/nothing").status, 404);
  Response wrong = Get("/echo", "DELETE");
  EXPECT_EQ(wrong.status, 405);
  EXPECT_EQ(FindHeader(wrong.headers, "allow"), "POST");
  EXPECT_EQ(Get("/drop").status, 500);
  Response head = Get("/hello", "HEAD");
  EXPECT_EQ(head.status, 200);
  EXPECT_EQ(FindHeader(head.headers, "Content-Length"), "5");
  EXPECT_EQ(Get("/echo", "POST", std::string(17 << 20, 'x')).status, 413);
  Wire large(port_);
  large.Say("GET /" + std::string(20'000, 'a') + " HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(large.ReadAll().starts_with("HTTP/1.1 431 "));
  Wire garbage(port_);
  garbage.Say("\x16\x03\x01 garbage\r\n\r\n");
  EXPECT_TRUE(garbage.ReadAll().starts_with("HTTP/1.1 400 "));
}

// Whatever is read at a time ends within a field, so that the parser never has too much before it.
TEST_F(HttpTest, AHeaderIsBoundedThoughItComesInPieces) {
  Wire wire(port_);
  wire.Say("GET /hello HTTP/1.1\r\nX");
  for (int i = 0; i < 3; ++i) {
    wire.Say(": " + std::string(3'000, 'a') + "\r\nX");
    EXPECT_EQ(Get("/hello").body, "hello");  // By now it has read the piece.
  }
  EXPECT_TRUE(wire.ReadUntil("\r\n").starts_with("HTTP/1.1 431 "));
}

TEST_F(HttpTest, ChunkLinesAndTrailersAreBounded) {
  for (const char* begin : {"1;", "0\r\nX: "}) {
    Wire wire(port_);
    wire.Say(fmt::format("POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n{}{}", begin,
                         std::string(100'000, 'a')));
    EXPECT_TRUE(wire.ReadUntil("\r\n").starts_with("HTTP/1.1 400 ")) << begin;
  }
}

TEST_F(HttpTest, KeepsConnectionsAlive) {
  Wire wire(port_);
  for (int i = 0; i < 3; ++i) {
    wire.Say("GET /hello HTTP/1.1\r\nHost: x\r\n\r\n");
    EXPECT_TRUE(wire.ReadUntil("hello").starts_with("HTTP/1.1 200 OK\r\n"));
  }
  wire.Say(
      "GET /hello HTTP/1.1\r\nHost: x\r\n\r\nGET /later HTTP/1.1\r\nConnection: close\r\n\r\n");
  std::string both = wire.ReadAll();
  EXPECT_NE(both.find("hello"), std::string::npos);
  EXPECT_TRUE(both.ends_with("later")) << both;
}

TEST_F(HttpTest, TakesAbsoluteTargetsAndEmptyLinesBetweenRequests) {
  Wire wire(port_);
  wire.Say("\r\nGET http://x:1/store/7/label/k?a=b://c HTTP/1.1\r\nHost: x\r\n\r\n\r\n");
  EXPECT_TRUE(wire.ReadUntil("7|k|b://c").starts_with("HTTP/1.1 200 OK\r\n"));
  wire.Say("GET http://x?/hello HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_TRUE(wire.ReadAll().starts_with("HTTP/1.1 404"));
}

TEST_F(HttpTest, EndsAnHttp10ConnectionAfterItsAnswer) {
  Wire wire(port_);
  wire.Say("GET /hello HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n");
  EXPECT_NE(wire.ReadUntil("hello").find("Connection: close\r\n"), std::string::npos);
  EXPECT_TRUE(wire.IsClosed());
}

TEST_F(HttpTest, AHandlerCanEndTheConnection) {
  Wire wire(port_);
  wire.Say("GET /goodbye HTTP/1.1\r\nHost: x\r\n\r\nGET /hello HTTP/1.1\r\nHost: x\r\n\r\n");
  const std::string answer = wire.ReadAll();
  EXPECT_NE(answer.find("Connection: close\r\n"), std::string::npos);
  EXPECT_TRUE(answer.ends_with("goodbye")) << answer;
}

TEST_F(HttpTest, AdoptsConnections) {
  Door door;
  Wire wire(door.port());
  const int accepted = door.Accept();
  wire.Say("llo HTTP/1.1\r\n\r\n");
  server_->Adopt(accepted, "GET /he", "127.0.0.1:1");
  EXPECT_NE(wire.ReadUntil("hello").find("200 OK"), std::string::npos);
}

TEST_F(HttpTest, WhoSaysNothingMakesRoom) {
  Start({.max_connections = 4});
  std::vector<std::unique_ptr<Wire>> silent;
  for (int i = 0; i < 8; ++i) silent.push_back(std::make_unique<Wire>(port_));
  EXPECT_EQ(Get("/hello").body, "hello");
  EXPECT_TRUE(silent[0]->IsClosed());
}

// Else a server that is behind would serve nobody but clients that have given up.
TEST_F(HttpTest, WhoGaveUpWhileWaitingIsNotServed) {
  Wire busy(port_);
  busy.Say("GET /pause HTTP/1.1\r\n\r\n");
  paused_.acquire();
  for (int i = 0; i < 3; ++i) Wire(port_).Say("GET /count HTTP/1.1\r\n\r\n");
  usleep(300'000);  // Longer than anybody may have waited who closes.
  go_on_.release();
  EXPECT_EQ(Get("/count").body, "1");
}

TEST_F(HttpTest, AChangeOnAReusedConnectionIsNotMadeAfterItsClientGaveUp) {
  std::list<Wire> clients;
  for (int i = 0; i < 2; ++i) {
    clients.emplace_back(port_).Say("GET /hello HTTP/1.1\r\n\r\n");
    clients.back().ReadUntil("hello");
  }
  Wire busy(port_);
  busy.Say("GET /pause HTTP/1.1\r\n\r\n");
  paused_.acquire();
  for (Wire& client : clients) client.Say("POST /count HTTP/1.1\r\n\r\n");
  clients.back().ResetOnClose();
  clients.clear();
  usleep(300'000);  // As above.
  go_on_.release();
  EXPECT_EQ(Get("/count").body, "1");
}

TEST_F(HttpTest, AHandlerSeesItsClientLeave) {
  std::optional<Wire> client(std::in_place, port_);
  client->Say("GET /never HTTP/1.1\r\n\r\n");
  holding_.acquire();
  EXPECT_FALSE(client_left_());
  client.reset();
  while (!client_left_()) std::this_thread::yield();
  held_.reset();
  server_.reset();
  EXPECT_TRUE(client_left_());
}

TEST_F(HttpTest, AFloodIsRefusedAndItsNeighbourServed) {
  Wire busy(port_);
  busy.Say("GET /pause HTTP/1.1\r\n\r\n");
  paused_.acquire();
  std::list<Wire> flood;  // All are read at once; the first keeps the others waiting.
  flood.emplace_back(port_).Say("GET /pause HTTP/1.1\r\n\r\n");
  Wire neighbour(port_);
  neighbour.Say("GET /hello HTTP/1.1\r\n\r\n");
  for (size_t i = 0; i < AdmissionQueue::kMany + 10; ++i) {
    flood.emplace_back(port_).Say(fmt::format("GET /files/{} HTTP/1.1\r\n\r\n", i));
  }
  go_on_.release();
  paused_.acquire();
  std::this_thread::sleep_for(AdmissionQueue::kLate);
  go_on_.release();

  EXPECT_TRUE(neighbour.ReadUntil("hello").starts_with("HTTP/1.1 200"));
  EXPECT_TRUE(flood.back().ReadUntil("GET").starts_with("HTTP/1.1 200"));
  Wire& oldest = *std::next(flood.begin());
  const std::string refusal = oldest.ReadUntil("of this kind\n");
  EXPECT_TRUE(refusal.starts_with("HTTP/1.1 503")) << refusal;
  EXPECT_NE(refusal.find("Retry-After: 1"), std::string::npos);
  oldest.Say("GET /hello HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(oldest.ReadUntil("hello").starts_with("HTTP/1.1 200")) << "the connection stays";
}

TEST_F(HttpTest, BeyondItsRateARouteIsSlowedAndThenRefused) {
  Start({.cores = [] { return 40.0 / RateLimit::kPerSecondAndCore; }});
  Wire patient(port_);
  const MonotonicTime begin = clock_.Now();
  for (int i = 0; i < 45; ++i) {  // More than its burst of 40.
    patient.Say("GET /hello HTTP/1.1\r\n\r\n");
    EXPECT_TRUE(patient.ReadUntil("hello").starts_with("HTTP/1.1 200"));
  }
  EXPECT_GE(clock_.Now() - begin, std::chrono::milliseconds(100));

  patient.Say("GET /pause HTTP/1.1\r\n\r\n");
  paused_.acquire();
  std::list<Wire> flood;  // All are read at once.
  for (int i = 0; i < 4 * RateLimit::kMayWait; ++i) {
    flood.emplace_back(port_).Say("GET /hello HTTP/1.1\r\n\r\n");
  }
  go_on_.release();
  std::map<std::string, int> answers;
  for (Wire& wire : flood) ++answers[wire.ReadUntil("\r\n").substr(0, 12)];
  EXPECT_EQ(answers.size(), 2u);
  EXPECT_GT(answers["HTTP/1.1 200"], 0);
  EXPECT_GT(answers["HTTP/1.1 503"], 0);
}

TEST_F(HttpTest, UnfinishedBodiesTogetherAreBounded) {
  Start({.max_unfinished_bytes = 1 << 20});
  Wire a(port_), b(port_);
  for (Wire* wire : {&a, &b}) {
    wire->Say("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 2000000\r\n\r\n");
    wire->Say(std::string(900'000, 'x'));
  }
  EXPECT_TRUE(Wire::First(a, b).ReadUntil("\r\n").starts_with("HTTP/1.1 503 "));
}

TEST_F(HttpTest, TimesOutSlowHeaders) {
  Start({.header_timeout = std::chrono::seconds(1)});
  Wire wire(port_);
  wire.Say("GET /hel");
  EXPECT_TRUE(wire.IsClosed());
}

// The header's time-out, which is the earlier one, passes meanwhile and is neither taken nor the
// last.
TEST_F(HttpTest, TimesOutWhoIsIdleAfterARequest) {
  Start({.header_timeout = std::chrono::seconds(1), .idle_timeout = std::chrono::seconds(2)});
  Wire wire(port_);
  const MonotonicTime begin = clock_.Now();
  wire.Say("GET /hello HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(wire.ReadUntil("hello").starts_with("HTTP/1.1 200"));
  EXPECT_TRUE(wire.IsClosed());
  EXPECT_GE(clock_.Now() - begin, std::chrono::seconds(2));
}

TEST_F(HttpTest, AHandlerHasNoTimeOut) {
  Start({.header_timeout = std::chrono::seconds(1), .idle_timeout = std::chrono::seconds(1)});
  Wire wire(port_);
  wire.Say("GET /never HTTP/1.1\r\n\r\n");
  holding_.acquire();
  EXPECT_TRUE(Wire(port_).IsClosed());  // So much time has passed.
  held_->Send(Response::Text(200, "at last"));
  EXPECT_TRUE(wire.ReadUntil("at last").starts_with("HTTP/1.1 200"));
  EXPECT_TRUE(wire.IsClosed());
}

TEST_F(HttpTest, ClientErrors) {
  EXPECT_TRUE(absl::IsInvalidArgument(client_.Fetch({.url = "nonsense"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(client_.Fetch({.url = "ftp://x/"}).status()));
  EXPECT_TRUE(absl::IsUnavailable(client_.Fetch({.url = "http://127.0.0.1:1/"}).status()));
  auto late = client_.Fetch({.url = Url("/never"), .timeout = std::chrono::milliseconds(50)});
  EXPECT_TRUE(absl::IsDeadlineExceeded(late.status())) << late.status();
  Client small({.max_body_bytes = 10});
  EXPECT_TRUE(absl::IsResourceExhausted(small.Fetch({.url = Url("/files/long-enough")}).status()));
}

TEST_F(HttpTest, StopEndsWaitingRequests) {
  std::thread stopper;
  Wire wire(port_);
  wire.Say("GET /never HTTP/1.1\r\n\r\n");
  wire.Say("x");
  EXPECT_EQ(Get("/hello").body, "hello");
  server_->Stop();
  EXPECT_EQ(wire.ReadAll(), "");
  if (held_) held_->Send(Response::Text(200, "too late"));
  EXPECT_TRUE(absl::IsUnavailable(client_.Fetch({.url = Url("/hello")}).status()));
}

// For the sanitizer to judge: TLS goes on with a write whose connection was closed meanwhile.
TEST_F(HttpTest, StopAmidALongAnswerOverTls) {
  TestCertificates files;
  files.Replace("authority");
  Router router;
  router.Handle("GET", "/long", [this](Request, Responder r) {
    r.Send(Response::Text(200, std::string(8 << 20, 'x')));
    holding_.release();
  });
  Server server({.tls = {.cert_path = files.cert_path(), .key_path = files.key_path()}}, &router);
  const absl::StatusOr<int> port = server.Listen("127.0.0.1:0");
  ASSERT_TRUE(port.ok()) << port.status();
  Client client({.ca_path = files.ca_path()});
  client.FetchAsync({.url = fmt::format("https://127.0.0.1:{}/long", *port)},
                    [this](const absl::StatusOr<Response>&) { go_on_.release(); });
  ASSERT_TRUE(holding_.try_acquire_for(std::chrono::minutes(1)));
  server.Stop();
  go_on_.acquire();
}

TEST(RouterTest, TellsWhatWasAnswered) {
  PosixClock clock;
  Router router;
  std::string seen;
  router.Observe(&clock, [&](const std::string& method, const std::string& pattern, Duration took) {
    EXPECT_GE(took.count(), 0);
    seen += method + " " + pattern + ";";
  });
  router.Handle("GET", "/store/{id}",
                [](Request, Responder r) { r.Send(Response::Text(200, "")); });
  auto sink = std::make_shared<http::Response>(http::Response{.status = 0});
  Request request;
  request.method = "GET";
  request.target = "/store/7?x=1";
  router.Route(request, Responder([sink](http::Response r) { *sink = std::move(r); }));
  EXPECT_EQ(sink->status, 200);
  request.target = "/nowhere";
  router.Route(request, Responder([sink](http::Response r) { *sink = std::move(r); }));
  EXPECT_EQ(seen, "GET /store/{id};");
}

TEST_F(HttpTest, TakenAddressIsNamed) {
  Server other({}, &router_);
  absl::Status s = other.Listen(fmt::format("127.0.0.1:{}", port_)).status();
  EXPECT_TRUE(absl::IsAlreadyExists(s)) << s;
}

}  // namespace
}  // namespace tikv::http
