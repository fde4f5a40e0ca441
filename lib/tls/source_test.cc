#include "lib/tls/source.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <functional>
#include <iterator>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/http/testing/certificates.h"

namespace tikv::tls {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;
using Holder = http::TestCertificates::Holder;

std::string TextOf(const std::string& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), {}};
}

class SourceTest : public ::testing::TestWithParam<Side> {
 protected:
  // Whatever `spoil` does to the file, a running source keeps the old files and says why, once, and
  // a new one fails.
  void ExpectRefused(const std::string& path, const std::function<void()>& spoil) {
    const std::string good = TextOf(path);
    const auto before = *source_.Current();
    reports_.clear();
    spoil();
    for (int i = 0; i < 2; ++i) EXPECT_EQ(source_.Current().value_or(nullptr), before);
    ASSERT_EQ(reports_.size(), 1U);
    EXPECT_THAT(reports_[0].ToString(), HasSubstr(path));
    EXPECT_EQ(CheckFiles(files_, GetParam()), reports_[0]);
    std::remove(path.c_str());
    std::ofstream(path) << good;
    EXPECT_NE(source_.Current().value_or(before), before);
    EXPECT_EQ(reports_.back(), absl::OkStatus());
  }
  void ExpectRefused(const std::string& path, const std::string& text) {
    SCOPED_TRACE(text);
    ExpectRefused(path, [&] { std::ofstream(path) << text; });
  }
  SourceOptions Options() {
    certificates_.Replace("one");
    return {.files = files_,
            .side = GetParam(),
            .on_reload = [this](const absl::Status& s) { reports_.push_back(s); },
            .interval = std::chrono::milliseconds(0)};
  }

  http::TestCertificates certificates_;
  const Files files_{.ca_path = certificates_.ca_path(),
                     .cert_path = certificates_.cert_path(),
                     .key_path = certificates_.key_path(),
                     .own_hosts = {"127.0.0.1", "tikv"},
                     .own_names = {"pd", "tikv"}};
  std::vector<absl::Status> reports_;
  Source source_{Options()};
};

TEST_P(SourceTest, NamesTheLineOfADamagedCertificate) {
  const std::string good = TextOf(files_.ca_path);
  ExpectRefused(files_.ca_path,
                good + "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n" + good);
  EXPECT_THAT(
      reports_[0].ToString(),
      HasSubstr("certificate 2, up to line " + std::to_string(std::ranges::count(good, '\n') + 3)));
}

TEST_P(SourceTest, KeepsTheOldFilesWhateverBecomesOfThem) {
  for (const std::string& path : {files_.ca_path, files_.cert_path, files_.key_path}) {
    const std::string good = TextOf(path);
    ExpectRefused(path, "");
    ExpectRefused(path, std::string("garbage\0\xff\n", 10));
    ExpectRefused(path, good.substr(0, good.size() / 2));
    ExpectRefused(path, good.substr(0, 40) + good.substr(60));
    ExpectRefused(path, [&] { std::remove(path.c_str()); });
    ExpectRefused(path, [&] { std::remove(path.c_str()), mkfifo(path.c_str(), 0600); });
    ExpectRefused(path, [&] { std::remove(path.c_str()), mkdir(path.c_str(), 0700); });
  }
}

TEST_P(SourceTest, RefusesABundleThatEndsInTheMiddleOfACertificate) {
  for (const std::string& path : {files_.ca_path, files_.cert_path}) {
    ExpectRefused(path, TextOf(path) + TextOf(path).substr(0, 200));
  }
}

TEST_P(SourceTest, RefusesAnotherCertificatesKeyAndAnEncryptedOne) {
  http::TestCertificates others;
  others.Replace("two");
  ExpectRefused(files_.key_path, TextOf(others.key_path()));
  ExpectRefused(files_.key_path, [&] {
    EVP_PKEY* key = SSL_CTX_get0_privatekey((*source_.Current())->native());
    BIO* out = BIO_new_file(files_.key_path.c_str(), "w");
    char password[] = "secret";
    PEM_write_bio_PrivateKey(out, key, EVP_aes_128_cbc(), nullptr, 0, nullptr, password);
    BIO_free(out);
  });
}

TEST_P(SourceTest, TakesACertificateAndItsKeyFromOneFileWithOtherText) {
  const std::string both =
      "Bag Attributes\r\n" + TextOf(files_.key_path) + TextOf(files_.cert_path);
  std::ofstream(files_.cert_path) << both;
  EXPECT_EQ(CheckFiles({files_.ca_path, files_.cert_path, files_.cert_path}, GetParam()),
            absl::OkStatus());
}

TEST_P(SourceTest, ACertificateAndAKeyComeTogether) {
  EXPECT_THAT(CheckFiles({.cert_path = files_.cert_path}, GetParam()).ToString(),
              HasSubstr("needs a key"));
  EXPECT_THAT(CheckFiles({.key_path = files_.key_path}, GetParam()).ToString(),
              HasSubstr("needs a certificate"));
  EXPECT_EQ(CheckFiles({.ca_path = files_.ca_path}, GetParam()), absl::OkStatus());
}

TEST_P(SourceTest, AServerDoesNotShowACertificateThatOthersRefuse) {
  certificates_.Replace("one", {.common_names = {"Users", "tikv"}});
  EXPECT_EQ(CheckFiles(files_, GetParam()).ok(), GetParam() == Side::kClient);
}

TEST_P(SourceTest, KeepsAValidCertificateRatherThanAnExpiredOne) {
  const auto valid = *source_.Current();
  certificates_.Replace("one", {.seconds = -1});
  for (int i = 0; i < 2; ++i) EXPECT_EQ(*source_.Current(), valid);
  ASSERT_EQ(reports_.size(), 1U);
  EXPECT_THAT(reports_[0].ToString(), HasSubstr("has expired"));
  certificates_.Replace("one");
  EXPECT_NE(*source_.Current(), valid);
}

TEST_P(SourceTest, KeepsACertificateThatItsCaTrustsRatherThanOneThatItDoesNot) {
  const auto trusted = *source_.Current();
  const std::string old_ca = TextOf(files_.ca_path);
  certificates_.Replace("two");
  const std::string new_ca = TextOf(files_.ca_path);
  std::ofstream(files_.ca_path) << old_ca;
  EXPECT_EQ(*source_.Current(), trusted);
  EXPECT_THAT(reports_.at(0).ToString(), HasSubstr("chain"));
  std::ofstream(files_.ca_path) << old_ca << new_ca;
  EXPECT_NE(*source_.Current(), trusted);
}

// Servers load their files for each side, and neither side may take what peers refuse.
TEST_P(SourceTest, KeepsGoodFilesRatherThanAnyThatPeersRefuse) {
  const std::pair<Holder, const char*> faults[] = {
      {{.usages = "serverAuth"}, "clientAuth"},
      {{.ca_usages = "serverAuth"}, "clientAuth"},
      {{.common_names = {"a", "b"}}, "common names"},
      {{.common_names = {"other"}}, "member-cn"},
      {{.ca_seconds = -1}, "valid root"},
      {{.alt_names = "DNS:tikv"}, "name 127.0.0.1"},
      {{.alt_names = "IP:127.0.0.1,DNS:b"}, "name tikv"}};
  const auto good = *source_.Current();
  for (const auto& [holder, reason] : faults) {
    certificates_.Replace("one", holder);
    EXPECT_EQ(*source_.Current(), good) << reason;
    EXPECT_THAT(reports_.back().ToString(), HasSubstr(reason));
  }
}

TEST_P(SourceTest, TakesARenewalThatIsNoWorse) {
  certificates_.Replace("one", {.alt_names = "DNS:other"});
  Source source({.files = files_, .side = GetParam(), .interval = {}});
  const auto before = *source.Current();
  certificates_.Replace("one", {.alt_names = "DNS:other"});
  EXPECT_NE(*source.Current(), before);
}

TEST(ReviewTest, WarnsOfWhatPeersRefuseAndIsStrictAboutWhatAStartRefuses) {
  http::TestCertificates made;
  const Files files{made.ca_path(), made.cert_path(), made.key_path(), {}, {}, {"tikv"}};
  const auto review = [&files](bool strict) {
    std::vector<std::string> warnings;
    const absl::Status status = ReviewServerFiles(files, strict, &warnings);
    return status.ok() ? fmt::format("{}", fmt::join(warnings, "|")) : status.ToString();
  };
  EXPECT_THAT(review(true), StartsWith("cannot check the certificate " + files.cert_path));
  EXPECT_EQ(review(false), "");
  made.Replace("one");
  EXPECT_EQ(review(true), "");
  made.Replace("one", {.usages = "serverAuth"});
  EXPECT_THAT(review(true), StartsWith("INVALID_ARGUMENT"));
  EXPECT_EQ(review(false), "");
  for (const Holder& holder :
       {Holder{.seconds = -1}, Holder{.ca_seconds = -1}, Holder{.alt_names = "DNS:other"}}) {
    made.Replace("one", holder);
    EXPECT_THAT(review(false), StartsWith("certificate " + files.cert_path));
    EXPECT_EQ(review(true), review(false));
  }
}

INSTANTIATE_TEST_SUITE_P(BothSides, SourceTest, ::testing::Values(Side::kClient, Side::kServer));

}  // namespace
}  // namespace tikv::tls
