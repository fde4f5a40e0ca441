#include "lib/tls/context.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <fstream>
#include <memory>
#include <sstream>

#include "lib/http/testing/certificates.h"
#include "lib/tls/source.h"

namespace tikv::tls {
namespace {

using ::testing::HasSubstr;

using SslPtr = std::unique_ptr<SSL, decltype(&SSL_free)>;
using SessionPtr = std::unique_ptr<SSL_SESSION, decltype(&SSL_SESSION_free)>;

// The parameter is the TLS version.
class ContextTest : public ::testing::TestWithParam<int> {
 protected:
  ContextTest() { certificates_.Replace("one"); }

  std::shared_ptr<const Context> Load(Side side) {
    const Files files{certificates_.ca_path(), certificates_.cert_path(), certificates_.key_path()};
    return *Source({.files = files, .side = side}).Current();
  }

  // Connects in memory with an offer to resume `earlier`, and returns the client's new session.
  SessionPtr Connect(const Context& server_context, SSL_SESSION* earlier) {
    const SslPtr server(SSL_new(server_context.native()), SSL_free);
    const SslPtr client(SSL_new(Load(Side::kClient)->native()), SSL_free);
    BIO *server_end = nullptr, *client_end = nullptr;
    BIO_new_bio_pair(&server_end, 0, &client_end, 0);
    SSL_set_bio(server.get(), server_end, server_end);
    SSL_set_bio(client.get(), client_end, client_end);
    SSL_set_accept_state(server.get());
    SSL_set_connect_state(client.get());
    SSL_clear_options(client.get(), SSL_OP_NO_TICKET);
    SSL_set_max_proto_version(client.get(), GetParam());
    SSL_set_session(client.get(), earlier);
    char byte = 0;
    for (int flight = 0; flight < 4; ++flight) {
      SSL_read(client.get(), &byte, 1);
      SSL_read(server.get(), &byte, 1);
    }
    EXPECT_EQ(SSL_write(server.get(), "x", 1), 1);
    EXPECT_EQ(SSL_read(client.get(), &byte, 1), 1);
    EXPECT_NE(SSL_get0_verified_chain(server.get()), nullptr);
    const STACK_OF(X509_NAME)* announced = SSL_get0_peer_CA_list(client.get());
    EXPECT_EQ(sk_X509_NAME_num(announced), 1);
    SSL_shutdown(client.get());  // A session that ends abruptly is not offered again.
    SSL_shutdown(server.get());
    return {SSL_get1_session(client.get()), SSL_SESSION_free};
  }

  http::TestCertificates certificates_;
};

TEST_P(ContextTest, AClientThatKeepsItsSessionIsServedAndVerifiedAgain) {
  const auto server = Load(Side::kServer);
  const SessionPtr first = Connect(*server, nullptr);
  Connect(*server, first.get());
}

TEST_P(ContextTest, TheTicketOfAnOlderReleaseIsIgnored) {
  const auto older = Load(Side::kServer);
  SSL_CTX_clear_options(older->native(), SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(older->native(), 1);
  const SessionPtr ticket = Connect(*older, nullptr);
  ASSERT_TRUE(SSL_SESSION_has_ticket(ticket.get()));
  Connect(*Load(Side::kServer), ticket.get());
}

TEST(ServerFilesTest, ACertificateMustServeBothSides) {
  http::TestCertificates made;
  const Files files{made.ca_path(), made.cert_path(), made.key_path()};
  for (const char* usage : {"serverAuth", "clientAuth"}) {
    made.Replace("one", {.usages = usage});
    EXPECT_THAT(CheckFiles(files, Side::kServer).ToString(),
                HasSubstr(files.cert_path + ": servers connect"));
    EXPECT_EQ(CheckFiles(files, Side::kClient), absl::OkStatus());
  }
  made.Replace("one", {.usages = "serverAuth,clientAuth"});
  EXPECT_EQ(CheckFiles(files, Side::kServer), absl::OkStatus());
}

TEST(ServerFilesTest, TheAuthoritiesMustIncludeARoot) {
  http::TestCertificates made;
  made.Replace("one");
  const Files files{made.cert_path(), made.cert_path(), made.key_path()};
  EXPECT_THAT(CheckFiles(files, Side::kServer).ToString(), HasSubstr("add the root"));
}

TEST(ServerFilesTest, ALongListOfAuthoritiesIsTrustedButNotNamed) {
  http::TestCertificates made;
  const auto text = [](const std::string& path) {
    return (std::stringstream() << std::ifstream(path).rdbuf()).str();
  };
  Pem pem;
  for (int authorities = 1; authorities <= 101; ++authorities) {
    made.Replace(std::to_string(authorities).c_str());
    pem = {pem.ca + text(made.ca_path()), text(made.cert_path()), text(made.key_path())};
    if (authorities < 100) continue;
    const auto server = Context::Make(pem, {}, Side::kServer);
    ASSERT_TRUE(server.ok()) << server.status();
    EXPECT_EQ((*server)->CheckChain(), absl::OkStatus());
    EXPECT_EQ(sk_X509_NAME_num(SSL_CTX_get_client_CA_list((*server)->native())),
              authorities == 100 ? 100 : 0);
  }
}

INSTANTIATE_TEST_SUITE_P(Versions, ContextTest, ::testing::Values(TLS1_2_VERSION, TLS1_3_VERSION));

}  // namespace
}  // namespace tikv::tls
