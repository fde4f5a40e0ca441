#include "lib/tls/validity.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <ctime>
#include <utility>

namespace tikv::tls {
namespace {

int64_t UnixSecondsOf(const ASN1_TIME* when) {
  std::tm parts{};
  return ASN1_TIME_to_tm(when, &parts) == 1 ? timegm(&parts) : 0;
}

std::optional<ValidityPeriod> PeriodOfAuthority(X509_STORE* trusted, X509* issued) {
  std::optional<ValidityPeriod> best;
  bool best_signed = false;
  const STACK_OF(X509_OBJECT)* objects = X509_STORE_get0_objects(trusted);
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    const X509* authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
    if (authority == nullptr) continue;  // A revocation list.
    const bool has_signed = X509_verify(issued, X509_get0_pubkey(authority)) == 1;
    const ValidityPeriod period = PeriodOf(authority);
    if (!best || std::pair(has_signed, period.expiry) > std::pair(best_signed, best->expiry)) {
      best = period;
      best_signed = has_signed;
    }
  }
  ERR_clear_error();  // Or the thread's next TLS call would report the failed verifications.
  return best;
}

}  // namespace

ValidityPeriod PeriodOf(const X509* certificate) {
  return {UnixSecondsOf(X509_get0_notBefore(certificate)),
          UnixSecondsOf(X509_get0_notAfter(certificate))};
}

CertificateValidity ValidityOf(SSL_CTX* context) {
  X509* top = SSL_CTX_get0_certificate(context);
  ValidityPeriod shortest = PeriodOf(top);
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    top = sk_X509_value(chain, i);
    if (const ValidityPeriod period = PeriodOf(top); period.expiry < shortest.expiry)
      shortest = period;
  }
  return {shortest, PeriodOfAuthority(SSL_CTX_get_cert_store(context), top)};
}

}  // namespace tikv::tls
