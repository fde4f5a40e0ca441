#include "operator/node/x509.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>

#include "lib/base/status.h"

namespace tikv_operator::node {
namespace {

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

Owned<BIO> Open(const std::string& pem) {
  return {BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free_all};
}

// The first one, which is the program's own; null when there is none.
Owned<X509> ReadCertificate(const std::string& pem) {
  return {PEM_read_bio_X509(Open(pem).get(), nullptr, nullptr, nullptr), X509_free};
}

Owned<EVP_PKEY> ReadKey(const std::string& pem) {
  char no_password[] = "";  // Else it would be asked for on the terminal.
  return {PEM_read_bio_PrivateKey(Open(pem).get(), nullptr, nullptr, no_password), EVP_PKEY_free};
}

std::vector<Owned<X509>> ReadAll(const std::string& pem) {
  std::vector<Owned<X509>> all;
  const Owned<BIO> in = Open(pem);
  while (X509* next = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)) {
    all.emplace_back(next, X509_free);
  }
  ERR_clear_error();
  return all;
}

template <class F>
std::string ToPem(F write) {
  const Owned<BIO> out(BIO_new(BIO_s_mem()), BIO_free_all);
  write(out.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return size > 0 ? std::string(data, static_cast<size_t>(size)) : "";
}

std::string TextOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? absl::FromTM(parts, absl::UTCTimeZone())
                                            : absl::InfinitePast();
}

Subject SubjectOf(X509* cert) {
  Subject out;
  const X509_NAME* name = X509_get_subject_name(cert);
  if (const int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1); at >= 0) {
    out.common_name = TextOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
  }
  const Owned<GENERAL_NAMES> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(cert, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* one = sk_GENERAL_NAME_value(names.get(), i);
    if (one->type == GEN_DNS) out.hosts.push_back(TextOf(one->d.dNSName));
  }
  std::ranges::sort(out.hosts);
  return out;
}

// Peers whose clocks are behind must accept a new certificate too.
constexpr absl::Duration kBackdated = absl::Minutes(5);

bool SetSerialNumber(X509* cert) {
  const Owned<BIGNUM> serial(BN_new(), BN_free);
  return BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(cert)) != nullptr;
}

bool AddExtensions(const Subject& subject, X509* issuer, X509* cert) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, cert, nullptr, nullptr, 0);
  const auto add = [&](int nid, const std::string& value) {
    const Owned<X509_EXTENSION> extension(
        X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()), X509_EXTENSION_free);
    return extension && X509_add_ext(cert, extension.get(), -1) == 1;
  };
  if (!add(NID_subject_key_identifier, "hash")) return false;
  if (issuer == cert) {
    return add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
           add(NID_key_usage, "critical,keyCertSign,cRLSign");
  }
  const bool server = !subject.hosts.empty();
  std::string names = "IP:127.0.0.1,IP:::1";
  for (const std::string& host : subject.hosts) {
    if (host.find(',') != std::string::npos) return false;  // It would add other names.
    names += ",DNS:" + host;
  }
  return add(NID_authority_key_identifier, "keyid") &&
         add(NID_basic_constraints, "critical,CA:FALSE") &&
         add(NID_key_usage, "critical,digitalSignature") &&
         add(NID_ext_key_usage, server ? "serverAuth,clientAuth" : "clientAuth") &&
         (!server || add(NID_subject_alt_name, names));
}

}  // namespace

std::vector<Certificate> ReadCertificates(const std::string& pem) {
  std::vector<Certificate> out;
  for (const Owned<X509>& cert : ReadAll(pem)) {
    out.push_back({ToPem([&](BIO* to) { PEM_write_bio_X509(to, cert.get()); }),
                   SubjectOf(cert.get()), TimeOf(X509_get0_notBefore(cert.get())) + kBackdated,
                   TimeOf(X509_get0_notAfter(cert.get()))});
  }
  return out;
}

absl::StatusOr<Credentials> IssueCertificate(const Subject& subject, const Credentials* authority,
                                             absl::Time now, absl::Duration lifetime) {
  const Owned<EVP_PKEY> key(EVP_EC_gen("P-256"), EVP_PKEY_free);
  const Owned<X509> cert(X509_new(), X509_free);
  const Owned<X509> ca_cert = ReadCertificate(authority != nullptr ? authority->cert : "");
  const Owned<EVP_PKEY> ca_key = ReadKey(authority != nullptr ? authority->key : "");
  X509* const issuer = authority != nullptr ? ca_cert.get() : cert.get();
  EVP_PKEY* const signer = authority != nullptr ? ca_key.get() : key.get();
  X509* const x = cert.get();
  const bool made =
      key && cert && issuer != nullptr && signer != nullptr &&
      X509_set_version(x, X509_VERSION_3) == 1 && SetSerialNumber(x) &&
      ASN1_TIME_set(X509_getm_notBefore(x), absl::ToTimeT(now - kBackdated)) != nullptr &&
      ASN1_TIME_set(X509_getm_notAfter(x), absl::ToTimeT(now + lifetime)) != nullptr &&
      X509_set_pubkey(x, key.get()) == 1 &&
      X509_NAME_add_entry_by_txt(
          X509_get_subject_name(x), "CN", MBSTRING_UTF8,
          reinterpret_cast<const unsigned char*>(subject.common_name.c_str()), -1, -1, 0) == 1 &&
      X509_set_issuer_name(x, X509_get_subject_name(issuer)) == 1 &&
      AddExtensions(subject, issuer, x) && X509_sign(x, signer, EVP_sha256()) > 0;
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  if (!made) {
    return tikv::Internal("cannot issue a certificate for {}: {}", subject.common_name,
                          reason != nullptr ? reason : "invalid name");
  }
  return Credentials{.cert = ToPem([&](BIO* to) { PEM_write_bio_X509(to, x); }),
                     .key = ToPem([&](BIO* to) {
                       PEM_write_bio_PrivateKey(to, key.get(), nullptr, nullptr, 0, nullptr,
                                                nullptr);
                     })};
}

bool IsTrusted(const std::string& cert, const std::string& authorities) {
  const std::vector<Owned<X509>> chain = ReadAll(cert);
  if (chain.empty()) return false;
  const Owned<X509_STORE> store(X509_STORE_new(), X509_STORE_free);
  for (const Owned<X509>& ca : ReadAll(authorities)) X509_STORE_add_cert(store.get(), ca.get());
  X509_STORE_set_flags(store.get(), X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN);
  const Owned<STACK_OF(X509)> untrusted(sk_X509_new_null(),
                                        [](STACK_OF(X509) * all) { sk_X509_free(all); });
  for (const Owned<X509>& link : chain) sk_X509_push(untrusted.get(), link.get());
  const Owned<X509_STORE_CTX> context(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  const bool trusted =
      X509_STORE_CTX_init(context.get(), store.get(), chain[0].get(), untrusted.get()) == 1 &&
      X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  return trusted;
}

bool CoversHost(const std::string& cert, const std::string& host) {
  const std::vector<Owned<X509>> chain = ReadAll(cert);
  return !chain.empty() &&
         X509_check_host(chain[0].get(), host.data(), host.size(), 0, nullptr) == 1;
}

absl::Status CheckCredentials(const Credentials& credentials) {
  const Owned<X509> ca = ReadCertificate(credentials.ca), cert = ReadCertificate(credentials.cert);
  const Owned<EVP_PKEY> key = ReadKey(credentials.key);
  const bool match = cert && key && X509_check_private_key(cert.get(), key.get()) == 1;
  ERR_clear_error();
  if (!ca) return tikv::InvalidArgument("ca.crt is not a certificate");
  if (!cert) return tikv::InvalidArgument("tls.crt is not a certificate");
  if (!key) return tikv::InvalidArgument("tls.key is not an unencrypted private key");
  if (!match) return tikv::InvalidArgument("tls.key does not belong to tls.crt");
  return absl::OkStatus();
}

}  // namespace tikv_operator::node
