// Peer: who is at the other end of a TLS connection.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <vector>

#include "lib/tls/files.h"

struct ssl_st;
struct x509_st;

namespace tikv::tls {

// What a verified certificate says of its holder.  A peer without one has the default values.
struct Peer {
  // What grants and lists of members go by: the common name; without one, the only URI (a SPIFFE
  // ID); without any URI, the first DNS name; else "".  Alternative names never count beside a
  // common name, because clients often share them with the servers.
  std::string name;
  std::vector<std::string> alt_names;  // URIs, DNS names and IP addresses.
  int64_t expiry = INT64_MAX;          // Of the first in its chain to expire, in Unix seconds.

  // By the system's clock, as in the handshake.  0 or less: the certificate has expired.
  int64_t SecondsLeft() const;
};

// InvalidArgument if the certificate has several common names.
absl::StatusOr<Peer> Identify(const x509_st* certificate);
// The client of a server's session, after the handshake.  Fails as Identify does, or with
// PermissionDenied if the certificate has expired or `files` does not allow its names.
absl::StatusOr<Peer> AdmitClient(const ssl_st* session, const Files& files);
// Whether the lists of allowed names let the peer in.
bool Allows(const Files& files, const std::string& name, const std::vector<std::string>& alt_names);

}  // namespace tikv::tls
