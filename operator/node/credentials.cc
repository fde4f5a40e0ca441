#include "operator/node/credentials.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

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

}  // namespace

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
