#include "lib/tls/peer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include "lib/http/testing/certificates.h"
#include "lib/tls/source.h"

namespace tikv::tls {
namespace {

absl::StatusOr<Peer> PeerWith(const http::TestCertificates::Holder& holder) {
  http::TestCertificates files;
  files.Replace("one", holder);
  Source source({.files = {files.ca_path(), files.cert_path(), files.key_path()}});
  return Identify(SSL_CTX_get0_certificate(source.Current().value()->native()));
}

TEST(Peer, IsNamedByItsCommonNameElseItsUriElseItsFirstDnsName) {
  EXPECT_EQ(PeerWith({{"shop"}, "URI:spiffe://a/b,DNS:tikv"})->name, "shop");
  EXPECT_EQ(PeerWith({{}, "DNS:tikv,URI:spiffe://a/b"})->name, "spiffe://a/b");
  EXPECT_EQ(PeerWith({{}, "IP:127.0.0.1,DNS:a.example,DNS:b.example"})->name, "a.example");
  EXPECT_EQ(PeerWith({{}, "IP:127.0.0.1"})->name, "");
}

TEST(Peer, GetsNoNameThatIsAmbiguous) {
  EXPECT_TRUE(absl::IsInvalidArgument(PeerWith({{"Users", "shop"}}).status()));
  EXPECT_EQ(PeerWith({{}, "URI:spiffe://a/b,URI:spiffe://a/c,DNS:tikv"})->name, "");
}

TEST(Peer, IsAllowedByEitherList) {
  const Peer peer = *PeerWith({{"shop"}, "URI:spiffe://a/b,DNS:host,IP:::1"});
  const auto allowed = [&](const Files& files) { return Allows(files, peer.name, peer.alt_names); };
  EXPECT_TRUE(allowed({}));
  for (const char* name : {"spiffe://a/b", "host", "::1"}) {
    EXPECT_TRUE(allowed({.allowed_names = {"other"}, .allowed_alt_names = {name}})) << name;
    EXPECT_FALSE(allowed({.allowed_names = {name}})) << name;
  }
  EXPECT_TRUE(allowed({.allowed_names = {"shop"}, .allowed_alt_names = {"other"}}));
  EXPECT_FALSE(allowed({.allowed_alt_names = {"shop"}}));
}

}  // namespace
}  // namespace tikv::tls
