// X.509 certificates as PEM texts: making, reading and checking them.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <string>
#include <vector>

namespace tikv_operator::node {

// The contents of a TLS secret.  `ca` may hold several certificates.
struct Credentials {
  std::string ca, cert, key;
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

// InvalidArgument: programs would not start with them.
absl::Status CheckCredentials(const Credentials& credentials);

// Who a certificate is for.
struct Subject {
  std::string common_name;
  std::vector<std::string> hosts;  // DNS names, sorted.  Without any it cannot be a server's.
  friend bool operator==(const Subject&, const Subject&) = default;
};

// One certificate.
struct Certificate {
  std::string pem;
  Subject subject;
  absl::Time issued, expires;
};
// All that `pem` holds, in order.
std::vector<Certificate> ReadCertificates(const std::string& pem);

// A new key and its certificate, signed by `authority` or, if that is null, by itself as a CA.  The
// result has no `ca`.
absl::StatusOr<Credentials> IssueCertificate(const Subject& subject, const Credentials* authority,
                                             absl::Time now, absl::Duration lifetime);

// Whether a chain leads from `cert`, which may include intermediates, to one of `authorities`.
// Times are not checked.
bool IsTrusted(const std::string& cert, const std::string& authorities);
bool CoversHost(const std::string& cert, const std::string& host);

}  // namespace tikv_operator::node
