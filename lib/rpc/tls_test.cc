// Channels and servers under TLS, and certificates that are replaced while both run.
#include <gtest/gtest.h>
#include <openssl/crypto.h>
#include <openssl/ssl.h>

#include <cstdlib>
#include <fstream>
#include <memory>

#include "lib/http/testing/certificates.h"
#include "lib/rpc/disconnect.h"
#include "lib/rpc/stream_client.h"
#include "lib/rpc/testing/fixtures.h"

namespace tikv::rpc {
namespace {

constexpr int kOpenSslIsGone = 3;

// Runs after what others have registered later than at the very start.
[[gnu::constructor(102)]] void CheckAtTheEnd() {
  std::atexit([] {
    if (OPENSSL_init_crypto(0, nullptr) == 0) _exit(kOpenSslIsGone);
  });
}

class TlsTest : public testing::Test {
 protected:
  void SetUp() override {
    files_ = {certificates_.ca_path(), certificates_.cert_path(), certificates_.key_path(), {}};
  }
  // A new authority and what it signed, into the files.
  void Replace(const char* authority) { certificates_.Replace(authority); }

  void Serve(ServerOptions options) {
    options.tls = files_;
    server_ = std::make_unique<Server>(options);
    server_->RegisterUnary("/t.T/Echo", [](UnaryCall& call, RawResponder responder) {
      responder.Reply(call.TakeRequest());
    });
    server_->RegisterStream("/t.T/EchoStream", [](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [stream](std::string_view m) { stream.Send(std::string(m)); };
      handler->on_half_close = [stream] { stream.Finish(absl::OkStatus()); };
      return handler;
    });
    absl::StatusOr<int> port = server_->Listen("127.0.0.1:0");
    ASSERT_TRUE(port.ok()) << port.status();
    address_ = fmt::format("127.0.0.1:{}", *port);
  }
  absl::Status Echo(ChannelPool& pool) {
    const std::string text(100'000, 'x');
    auto echoed =
        pool.Get(address_)->UnaryAndWait("/t.T/Echo", text, {.timeout = std::chrono::seconds(20)});
    if (echoed.ok()) {
      EXPECT_EQ(*echoed, text);
    }
    return echoed.status();
  }
  // A stream of its own, and so a connection; its messages are longer than records and writes.
  static absl::Status Echo(StreamClient& client, const std::string& address) {
    const std::string text(1'500'000, 'x');
    StreamLog log;
    auto stream = client.Open(address, "/t.T/EchoStream", {}, log.NewHandler());
    for (int i = 0; i < 3; ++i) stream->Send(text);
    stream->HalfClose();
    const absl::Status status = log.WaitClosed();
    if (status.ok()) {
      EXPECT_EQ(log.WaitForMessages(3), std::vector<std::string>(3, text));
    }
    return status;
  }

  http::TestCertificates certificates_;
  TlsFiles files_;
  std::unique_ptr<Server> server_;
  std::string address_;
};

TEST_F(TlsTest, BothSidesShowTheirCertificates) {
  Replace("one");
  files_.allowed_names = {"tikv"};
  Serve({});
  GrpcChannelPool pool({.tls = files_});
  EXPECT_EQ(Echo(pool), absl::OkStatus());
  GrpcChannelPool nameless({.tls = {.ca_path = files_.ca_path}});
  EXPECT_TRUE(absl::IsUnavailable(Echo(nameless)));
  GrpcChannelPool plain;
  EXPECT_TRUE(absl::IsUnavailable(Echo(plain)));
  EXPECT_GE(server_->stats().tls_errors, 2u);
}

// A read took 4 KiB of a record, and the rest lay in OpenSSL until the client sent something else.
TEST_F(TlsTest, AMessageInOneLargeRecordIsAnswered) {
  Replace("one");
  Serve({});
  Http2StreamClient client({.tls = files_, .keepalive_interval = std::chrono::hours(1)});
  StreamLog log;
  auto stream = client.Open(address_, "/t.T/EchoStream", {}, log.NewHandler());
  std::vector<std::string> sent;
  for (const size_t bytes : {1, 1, 15'000, 1, 8'000}) {
    stream->Send(sent.emplace_back(bytes, 'x'));
    ASSERT_EQ(log.WaitForMessages(sent.size()), sent);
  }
}

// Connections are made anew all the time here, and each has the certificates of its time.
TEST_F(TlsTest, ReplacedCertificatesAreTakenUp) {
  Replace("one");
  Awaited<bool> reloaded;
  Serve({.on_tls_reload =
             [&](const absl::Status& s) {
               if (s.ok()) reloaded.Set(true);
             },
         .limits = {.max_age = std::chrono::milliseconds(50)}});
  GrpcChannelPool pool({.tls = files_});
  ASSERT_EQ(Echo(pool), absl::OkStatus());
  Replace("two");
  // The two sides look at different moments; in between they do not know each other.
  while (!reloaded.WaitFor(std::chrono::milliseconds(10))) (void)Echo(pool);
  absl::Status last;
  for (int i = 0; i < 3'000; ++i) {
    last = Echo(pool);
    if (last.ok()) break;
    usleep(20'000);
  }
  EXPECT_EQ(last, absl::OkStatus());
  EXPECT_GE(server_->stats().tls_reloads, 1u);
}

// gRPC's own reader of the files aborted the process.
TEST_F(TlsTest, AnEmptyKeyFileLeavesTheOldOneInUse) {
  Replace("one");
  Serve({.limits = {.max_age = std::chrono::milliseconds(50)}});
  GrpcChannelPool pool({.tls = files_});
  std::ofstream(files_.key_path).flush();
  while (server_->stats().tls_reload_errors == 0) (void)Echo(pool);
  pool.Remove(address_);
  EXPECT_EQ(Echo(pool), absl::OkStatus());
  GrpcChannelPool late({.tls = files_});
  EXPECT_NE(Echo(late).message().find(files_.key_path), absl::string_view::npos);
}

TEST_F(TlsTest, OnlyTheConnectionsOfMatchingNamesAreEnded) {
  Replace("one");
  Serve({});
  Http2StreamClient client({.tls = files_});
  StreamLog log;
  auto stream = client.Open(address_, "/t.T/EchoStream", {}, log.NewHandler());
  const Disconnector disconnect = DisconnectorOf(*server_);
  for (size_t sent = 1; sent <= 2; ++sent) {
    stream->Send("x");
    ASSERT_EQ(log.WaitForMessages(sent).size(), sent);
    disconnect([sent](std::string_view name) { return name == (sent == 1 ? "other" : "tikv"); });
  }
  EXPECT_TRUE(absl::IsUnavailable(log.WaitClosed()));
  EXPECT_EQ(Echo(client, address_), absl::OkStatus());
  server_.reset();
  disconnect([](std::string_view) { return true; });
}

TEST_F(TlsTest, StreamsShowAndWantCertificates) {
  Replace("one");
  files_.allowed_names = {"tikv"};
  Serve({});
  Http2StreamClient client({.tls = files_});
  EXPECT_EQ(Echo(client, address_), absl::OkStatus());
  // The certificate is for 127.0.0.1 only.
  const absl::Status name = Echo(client, "localhost:" + address_.substr(10));
  EXPECT_TRUE(absl::IsUnavailable(name)) << name;
  EXPECT_NE(name.message().find("hostname mismatch"), absl::string_view::npos) << name;
  Http2StreamClient nameless({.tls = {.ca_path = files_.ca_path}});
  EXPECT_TRUE(absl::IsUnavailable(Echo(nameless, address_)));
  Http2StreamClient plain;
  EXPECT_TRUE(absl::IsUnavailable(Echo(plain, address_)));
}

TEST_F(TlsTest, StreamsTakeUpReplacedCertificates) {
  Replace("one");
  Serve({});
  Http2StreamClient client({.tls = files_});
  ASSERT_EQ(Echo(client, address_), absl::OkStatus());
  Replace("two");
  absl::Status last = absl::UnknownError("");
  for (int i = 0; i < 3'000 && (!last.ok() || server_->stats().tls_reloads == 0); ++i) {
    last = Echo(client, address_);
    usleep(20'000);
  }
  EXPECT_EQ(last, absl::OkStatus());
  EXPECT_GE(server_->stats().tls_reloads, 1u);
}

TEST_F(TlsTest, StreamsWithoutUsableFiles) {
  Http2StreamClient client({.tls = files_});
  const absl::Status s = Echo(client, "127.0.0.1:1");
  EXPECT_TRUE(absl::IsUnavailable(s)) << s;
  Replace("late");
  Serve({});
  EXPECT_EQ(Echo(client, address_), absl::OkStatus());
}

TEST_F(TlsTest, UnusableFilesAreNamedAtTheStart) {
  Server server({.tls = files_});
  absl::Status s = server.Listen("127.0.0.1:0").status();
  EXPECT_NE(s.message().find("cert.pem"), std::string::npos) << s;
}

// gRPC's threads may be in the middle of a handshake; tikv-ctl crashed when it had failed to
// connect.
TEST(TlsDeathTest, OpenSslStaysUntilTheProcessIsGone) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        SSL_CTX_free(SSL_CTX_new(TLS_client_method()));
        std::exit(0);
      },
      testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tikv::rpc
