#include "lib/http/rest_client.h"

#include <gtest/gtest.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <condition_variable>
#include <fstream>
#include <mutex>

#include "lib/base/status.h"
#include "lib/base/testing_ports.h"
#include "lib/http/client.h"
#include "lib/http/server.h"
#include "lib/http/testing/certificates.h"

namespace tikv::http {
namespace {

// Collects an answer; a test waits for what it needs.
class Collector final : public ResponseReceiver {
 public:
  void OnHead(int status, const Headers&) override {
    std::lock_guard lock(mutex_);
    status_ = status;
  }
  void OnPiece(std::string piece) override {
    std::lock_guard lock(mutex_);
    body_ += piece;
    changed_.notify_all();
  }
  void OnEnd(absl::Status status) override {
    std::lock_guard lock(mutex_);
    end_ = std::move(status);
    changed_.notify_all();
  }

  std::string WaitForBody(size_t size) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return body_.size() >= size || end_.has_value(); });
    return body_;
  }
  absl::Status WaitForEnd() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return end_.has_value(); });
    return *end_;
  }
  int status() const { return status_; }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int status_ = 0;
  std::string body_;
  std::optional<absl::Status> end_;
};

class RestClientTest : public ::testing::Test {
 protected:
  void SetUp() override {
    router_.Handle("*", "/base/echo", [](Request q, Responder r) {
      r.Send(Response::Text(q.method == "POST" ? 201 : 200,
                            fmt::format("{} {} {} {}", q.method, q.Query("q").value_or(""),
                                        q.Header("content-type").value_or(""), q.body)));
    });
    server_ = std::make_unique<Server>(ServerOptions{}, &router_);
    auto port = server_->Listen(ReserveTestAddress());
    ASSERT_TRUE(port.ok()) << port.status();
    auto client = NewRestClient({.base_url = fmt::format("http://127.0.0.1:{}/base", *port)});
    ASSERT_TRUE(client.ok()) << client.status();
    client_ = *std::move(client);
  }

  Router router_;
  std::unique_ptr<Server> server_;
  std::unique_ptr<RestClient> client_;
};

TEST_F(RestClientTest, Fetches) {
  auto got = client_->Fetch({.target = "/echo?q=a%2Fb%26c"});
  ASSERT_TRUE(got.ok()) << got.status();
  EXPECT_EQ(got->body, "GET a/b&c  ");
  auto patched = client_->Fetch({.method = "PATCH",
                                 .target = "/echo",
                                 .headers = {{"Content-Type", "application/apply-patch+yaml"}},
                                 .body = "{}"});
  ASSERT_TRUE(patched.ok()) << patched.status();
  EXPECT_EQ(patched->body, "PATCH  application/apply-patch+yaml {}");
  EXPECT_EQ(client_->Fetch({.method = "POST", .target = "/echo", .body = "{}"})->status, 201);
  EXPECT_EQ(client_->Fetch({.target = "/nowhere"})->status, 404);
}

// The test plays the server, and has sent the first chunk of an answer.
class RestStreamTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const std::string url = fmt::format("http://127.0.0.1:{}", door_.local_endpoint().port());
    client_ = NewRestClient({.base_url = url}).value();
    reading_ = client_->Stream({.target = "/watch"}, collector_);
    door_.accept(socket_);
    std::string request;
    boost::asio::read_until(socket_, boost::asio::dynamic_buffer(request), "\r\n\r\n");
    Say("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
    SayChunk("first\n");
    ASSERT_EQ(collector_->WaitForBody(6), "first\n");
  }
  void Say(const std::string& text) { boost::asio::write(socket_, boost::asio::buffer(text)); }
  void SayChunk(const std::string& text) { Say(fmt::format("{:x}\r\n{}\r\n", text.size(), text)); }

  boost::asio::io_context io_;
  boost::asio::ip::tcp::acceptor door_{io_, {boost::asio::ip::address_v4::loopback(), 0}};
  boost::asio::ip::tcp::socket socket_{io_};
  std::shared_ptr<Collector> collector_ = std::make_shared<Collector>();
  std::unique_ptr<RestClient> client_;
  std::unique_ptr<ResponseStream> reading_;
};

TEST_F(RestStreamTest, ReadsAnAnswerWhileItComes) {
  EXPECT_EQ(collector_->status(), 200);
  SayChunk(std::string(1'000'000, 'x'));
  EXPECT_EQ(collector_->WaitForBody(1'000'006).size(), 1'000'006u);
  SayChunk("");
  EXPECT_TRUE(collector_->WaitForEnd().ok());
}

TEST_F(RestStreamTest, AClosedStreamEnds) {
  reading_.reset();
  EXPECT_FALSE(collector_->WaitForEnd().ok());
}

TEST_F(RestStreamTest, AServerThatStopsEndsTheStream) {
  socket_.close();
  EXPECT_TRUE(absl::IsUnavailable(collector_->WaitForEnd())) << collector_->WaitForEnd();
}

TEST_F(RestClientTest, AStoppedServerIsUnavailable) {
  server_->Stop();
  EXPECT_TRUE(absl::IsUnavailable(client_->Fetch({.target = "/echo"}).status()));
}

class RestClientTlsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    certificates_.Replace("one");
    router_.Handle("GET", "/", [](Request q, Responder r) {
      r.Send(Response::Text(200, "hello " + q.certificate_name));
    });
    ServerOptions options;
    options.tls = {
        certificates_.ca_path(), certificates_.cert_path(), certificates_.key_path(), {}};
    server_ = std::make_unique<Server>(options, &router_);
    auto port = server_->Listen("127.0.0.1:0");
    ASSERT_TRUE(port.ok()) << port.status();
    options_ = {.base_url = fmt::format("https://127.0.0.1:{}", *port),
                .ca = {.path = certificates_.ca_path()},
                .cert = {.path = certificates_.cert_path()},
                .key = {.path = certificates_.key_path()}};
  }
  absl::StatusOr<std::string> Fetch(const RestClientOptions& options) {
    auto client = NewRestClient(options);
    EXPECT_TRUE(client.ok()) << client.status();
    const auto response = (*client)->Fetch({.target = "/"});
    if (!response.ok()) return response.status();
    return response->body;
  }

  TestCertificates certificates_;
  Router router_;
  std::unique_ptr<Server> server_;
  RestClientOptions options_;
};

TEST_F(RestClientTlsTest, BothSidesShowTheirCertificates) {
  EXPECT_EQ(Fetch(options_).value_or(""), "hello tikv");
  RestClientOptions named = options_;
  named.server_name = "tikv";
  EXPECT_EQ(Fetch(named).value_or(""), "hello tikv");
  named.server_name = "another";
  EXPECT_TRUE(absl::IsUnavailable(Fetch(named).status()));
  RestClientOptions nameless = options_;
  nameless.cert = nameless.key = {};
  EXPECT_TRUE(absl::IsUnavailable(Fetch(nameless).status()));
}

std::string TextOf(const std::string& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), {}};
}

// As an operator has them that reads them from an API server.
TEST_F(RestClientTlsTest, TheSimpleClientTakesCertificatesAsTexts) {
  Client client({.ca = TextOf(certificates_.ca_path()),
                 .cert = TextOf(certificates_.cert_path()),
                 .key = TextOf(certificates_.key_path())});
  const auto response = client.Fetch({.url = options_.base_url + "/"});
  ASSERT_TRUE(response.ok()) << response.status();
  EXPECT_EQ(response->body, "hello tikv");
  Client wrong({.ca = "no certificate"});
  EXPECT_TRUE(absl::IsInvalidArgument(wrong.Fetch({.url = options_.base_url + "/"}).status()));
}

TEST_F(RestClientTlsTest, TrustsNobodyElse) {
  TestCertificates others;
  others.Replace("two");
  RestClientOptions options = options_;
  options.ca = {.path = others.ca_path()};
  EXPECT_TRUE(absl::IsUnavailable(Fetch(options).status()));
  options.verify = false;
  EXPECT_EQ(Fetch(options).value_or(""), "hello tikv");
}

TEST(RestClientOptionsTest, SaysWhatIsWrong) {
  EXPECT_TRUE(absl::IsInvalidArgument(NewRestClient({.base_url = "https://"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(
      NewRestClient({.base_url = "https://x", .ca = {.text = "no certificate"}}).status()));
  auto missing = NewRestClient({.base_url = "https://x", .cert = {.path = "/none.pem"}});
  EXPECT_NE(Message(missing.status()).find("/none.pem"), std::string_view::npos);
}

}  // namespace
}  // namespace tikv::http
