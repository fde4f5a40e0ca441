// Files: the TLS settings of a server or a client.
#pragma once

#include <string>
#include <vector>

namespace tikv::tls {

// PEM files.  A server with a CA file wants a certificate that it has signed from every client.  A
// client without one trusts the system's authorities.
struct Files {
  std::string ca_path;
  std::string cert_path;
  std::string key_path;
  // For servers.  Unless both are empty, a client's name (peer.h) must be in the first, or one of
  // its subject alternative names in the second.
  std::vector<std::string> allowed_names;
  std::vector<std::string> allowed_alt_names;
  // For servers: what their own certificate should have.
  std::vector<std::string> own_hosts;  // All of these, which they advertise.
  std::vector<std::string> own_names;  // One of these, which their peers admit.  Empty: any.

  // Whether a server uses TLS.
  bool enabled() const { return !cert_path.empty(); }
  // Whether a client does without.
  bool empty() const { return ca_path.empty() && cert_path.empty() && key_path.empty(); }
};

}  // namespace tikv::tls
