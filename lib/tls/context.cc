#include "lib/tls/context.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/tls/peer.h"

namespace tikv::tls {
namespace {

constexpr int kSecurityLevel = 2;

using Bio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;
using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

// Also clears the errors, or the thread's next TLS call would report them.
absl::Status OpenSslError(std::string_view what) {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return InvalidArgument("{} ({})", what, reason == nullptr ? "no details" : reason);
}

// OpenSSL's default would ask on the terminal, and wait.
int NoPassword(char*, int, int, void*) { return -1; }

Bio ReaderOf(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free};
}

template <class Write>
std::string Written(Write write) {
  const Bio out(BIO_new(BIO_s_mem()), BIO_free);
  write(out.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return {data, static_cast<size_t>(size)};
}

// Appends them to `rewritten` too.
absl::StatusOr<std::vector<Certificate>> ParseCertificates(const std::string& text,
                                                           std::string* rewritten) {
  if (text.empty()) return InvalidArgument("it is empty");
  std::vector<Certificate> all;
  const Bio in = ReaderOf(text);
  while (X509* next = PEM_read_bio_X509_AUX(in.get(), nullptr, NoPassword, nullptr)) {
    all.emplace_back(next, X509_free);
    *rewritten += Written([next](BIO* out) { PEM_write_bio_X509(out, next); });
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    const auto lines = std::count(text.begin(), text.end() - BIO_pending(in.get()) - 1, '\n') + 1;
    return OpenSslError(fmt::format("it is damaged or incomplete: certificate {}, up to line {}",
                                    all.size() + 1, lines));
  }
  ERR_clear_error();
  if (all.empty()) return InvalidArgument("it has no certificate in PEM format");
  return all;
}

absl::Status About(std::string_view part, const std::string& path, const absl::Status& status) {
  return Annotate(status, fmt::format("{}{}{}", part, path.empty() ? "" : " ", path));
}

// OpenSSL's verdict on the context's own certificate.  `purpose` may be 0.
int VerifyOwnChain(SSL_CTX* native, int purpose, unsigned long flags) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(native, &chain);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              X509_STORE_CTX_free);
  int verdict = X509_V_ERR_OUT_OF_MEM;
  if (check != nullptr && X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(native),
                                              SSL_CTX_get0_certificate(native), chain) == 1) {
    if (purpose != 0) X509_STORE_CTX_set_purpose(check.get(), purpose);
    X509_STORE_CTX_set_flags(check.get(), flags);
    X509_verify_cert(check.get());
    verdict = X509_STORE_CTX_get_error(check.get());
  }
  ERR_clear_error();
  return verdict;
}

// Makes a server name its authorities, by which clients with several certificates choose one.
absl::Status AnnounceAuthorities(SSL_CTX* native) {
  constexpr int kMostNames = 100;  // Java refuses a handshake message above 32 KiB.
  STACK_OF(X509_OBJECT)* all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(native));
  bool has_root = false;
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    X509* authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));
    has_root |= X509_self_signed(authority, /*verify_signature=*/0) == 1;
    if (sk_X509_OBJECT_num(all) <= kMostNames) SSL_CTX_add_client_CA(native, authority);
  }
  return has_root ? absl::OkStatus()
                  : InvalidArgument("it has no self-signed certificate: add the root CA's");
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Context>> Context::Make(const Pem& pem, const Files& files,
                                                             Side side, const Prepare& prepare) {
  const bool has_ca = !pem.ca.empty() || !files.ca_path.empty();
  const bool has_cert = !pem.cert.empty() || !files.cert_path.empty();
  const bool has_key = !pem.key.empty() || !files.key_path.empty();
  const bool server = side == Side::kServer;
  if (has_cert != has_key || (server && !has_cert)) {
    return has_cert
               ? About("certificate", files.cert_path, InvalidArgument("it needs a key"))
               : About("private key", files.key_path, InvalidArgument("it needs a certificate"));
  }
  ERR_clear_error();
  SSL_CTX* native = SSL_CTX_new(server ? TLS_server_method() : TLS_client_method());
  if (native == nullptr) return OpenSslError("cannot set up TLS");
  const std::shared_ptr<Context> made(new Context(native, side));
  SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION);
  SSL_CTX_set_security_level(native, kSecurityLevel);
  SSL_CTX_set_options(native, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  // No session can be resumed, so each connection's chain is verified.  OpenSSL would hand out
  // tickets, and abort the handshake of a client that brings one back.
  SSL_CTX_set_options(native, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(native, 0);
  SSL_CTX_set_session_cache_mode(native, SSL_SESS_CACHE_OFF);
  if (has_cert) {
    RETURN_IF_ERROR(About("certificate", files.cert_path, made->UseChain(pem.cert)));
    RETURN_IF_ERROR(About("private key", files.key_path, made->UseKey(pem.key)));
  }
  if (has_ca) RETURN_IF_ERROR(About("CA certificate", files.ca_path, made->Trust(pem.ca)));
  if (!has_ca && !server) SSL_CTX_set_default_verify_paths(native);
  if (has_ca || !server) {
    SSL_CTX_set_verify(native, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  }
  if (has_ca && server) {
    RETURN_IF_ERROR(About("CA certificate", files.ca_path, AnnounceAuthorities(native)));
    RETURN_IF_ERROR(About("certificate", files.cert_path, made->CheckUsage()));
  }
  if (has_cert) {
    made->validity_ = ValidityOf(native);
    made->name_ = Identify(SSL_CTX_get0_certificate(native)).value_or(Peer()).name;
  }
  if (prepare) prepare(native);
  return made;
}

Context::~Context() { SSL_CTX_free(native_); }

absl::Status Context::Trust(const std::string& text) {
  ASSIGN_OR_RETURN(const std::vector<Certificate> authorities, ParseCertificates(text, &pem_.ca));
  for (const Certificate& authority : authorities) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(native_), authority.get()) != 1) {
      return OpenSslError("it cannot be used");
    }
  }
  return absl::OkStatus();
}

absl::Status Context::UseChain(const std::string& text) {
  ASSIGN_OR_RETURN(const std::vector<Certificate> chain, ParseCertificates(text, &pem_.cert));
  bool usable = SSL_CTX_use_certificate(native_, chain[0].get()) == 1;
  for (size_t i = 1; usable && i < chain.size(); ++i) {
    usable = SSL_CTX_add1_chain_cert(native_, chain[i].get()) == 1;
  }
  return usable ? absl::OkStatus() : OpenSslError("it cannot be used");
}

absl::Status Context::UseKey(const std::string& text) {
  if (text.empty()) return InvalidArgument("it is empty");
  const Key key(PEM_read_bio_PrivateKey(ReaderOf(text).get(), nullptr, NoPassword, nullptr),
                EVP_PKEY_free);
  if (key == nullptr) return OpenSslError("it has no complete, unencrypted key in PEM format");
  if (X509_check_private_key(SSL_CTX_get0_certificate(native_), key.get()) != 1 ||
      SSL_CTX_use_PrivateKey(native_, key.get()) != 1) {
    return OpenSslError("it does not belong to the certificate");
  }
  pem_.key = Written([&key](BIO* out) {
    PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
  ERR_clear_error();
  return absl::OkStatus();
}

absl::Status Context::CheckUsage() const {
  if (pem_.cert.empty() || pem_.ca.empty()) return absl::OkStatus();
  X509* own = SSL_CTX_get0_certificate(native_);
  const auto allows = [&](int purpose) {
    return X509_check_purpose(own, purpose, /*ca=*/0) == 1 &&
           VerifyOwnChain(native_, purpose, X509_V_FLAG_NO_CHECK_TIME) !=
               X509_V_ERR_INVALID_PURPOSE;
  };
  const bool server = side_ == Side::kServer;
  if (!allows(X509_PURPOSE_SSL_CLIENT) || (server && !allows(X509_PURPOSE_SSL_SERVER))) {
    return InvalidArgument("{}its key usage, and that of its issuers, must allow {}clientAuth",
                           server ? "servers connect to each other, so " : "",
                           server ? "serverAuth and " : "");
  }
  return Identify(own).status();
}

absl::Status Context::CheckChain() const {
  if (pem_.cert.empty() || pem_.ca.empty()) return absl::OkStatus();
  const int verdict = VerifyOwnChain(native_, /*purpose=*/0, /*flags=*/0);
  if (verdict == X509_V_OK) return absl::OkStatus();
  return InvalidArgument("its chain does not lead to a valid root in the CA file ({})",
                         X509_verify_cert_error_string(verdict));
}

absl::Status Context::CheckHost(const std::string& host) const {
  if (pem_.cert.empty()) return absl::OkStatus();
  X509* own = SSL_CTX_get0_certificate(native_);
  const bool named = X509_check_ip_asc(own, host.c_str(), 0) == 1 ||
                     X509_check_host(own, host.data(), host.size(), 0, nullptr) == 1;
  ERR_clear_error();
  return named ? absl::OkStatus()
               : InvalidArgument("it does not name {}, which this server advertises", host);
}

absl::Status Context::CheckName(const std::vector<std::string>& admitted) const {
  if (pem_.cert.empty() || admitted.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Peer own, Identify(SSL_CTX_get0_certificate(native_)));
  if (std::ranges::find(admitted, own.name) != admitted.end()) return absl::OkStatus();
  return InvalidArgument(
      "its name \"{}\" is not in member-cn (or cert-allowed-cn, if there is no member-cn)",
      own.name);
}

void Context::CopyTo(SSL_CTX* other) const {
  SSL_CTX_set1_cert_store(other, SSL_CTX_get_cert_store(native_));
  if (pem_.cert.empty()) return;
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(native_, &chain);
  SSL_CTX_use_cert_and_key(other, SSL_CTX_get0_certificate(native_),
                           SSL_CTX_get0_privatekey(native_), chain, /*override=*/1);
}

}  // namespace tikv::tls
