// Who has sent an HTTP request, and the log of what it has changed.
#pragma once

#include <string>
#include <string_view>

#include "lib/access/authorizer.h"
#include "pd/service/http/api.h"

namespace tikv::pd {

// The name in the client's certificate, also behind a follower; "" without one.
inline std::string CallerName(const Cluster& cluster, const HttpCall& call) {
  const access::Authorizer* authorizer = cluster.host().authorizer;
  return authorizer == nullptr ? "" : std::string(authorizer->Identify(call.request()).name);
}

// Logs in every mode of access control.  From any thread.
inline void AuditChange(const Cluster& cluster, const HttpCall& call, std::string_view action,
                        std::string_view details) {
  if (access::Authorizer* authorizer = cluster.host().authorizer) {
    authorizer->audit().Change(authorizer->Identify(call.request()), action, details);
  }
}

}  // namespace tikv::pd
