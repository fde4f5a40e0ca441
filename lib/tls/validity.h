// When the certificates of a TLS context are valid.
#pragma once

#include <cstdint>
#include <optional>

struct ssl_ctx_st;
struct x509_st;

namespace tikv::tls {

// A certificate's notBefore and notAfter, in Unix seconds.
struct ValidityPeriod {
  int64_t start = 0;
  int64_t expiry = 0;
};

// What limits the life of a server's TLS files.
struct CertificateValidity {
  ValidityPeriod certificate;  // The one of its chain that expires first.
  // A bundle may keep old CAs.  This is the last to expire of those that signed the chain, or of
  // all if none did.  nullopt without a CA.
  std::optional<ValidityPeriod> authority;
};

ValidityPeriod PeriodOf(const x509_st* certificate);
// REQUIRES: the context has a certificate, and no other thread uses it.
CertificateValidity ValidityOf(ssl_ctx_st* context);

}  // namespace tikv::tls
