// Methods that only the cluster's own servers may call, told apart from clients by the name in
// their certificate (security.member-cn).
#pragma once

#include <absl/status/status.h>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/tls/files.h"

namespace tikv::rpc {

class Server;

// Refuses calls of the registered methods whose path is `path`, or begins with it if it ends in a
// slash, before their messages are read; see CheckMember. Call it before Server::Listen.
// REQUIRES: there is such a method.
void RestrictToMembers(Server* server, std::string_view path,
                       const std::vector<std::string>& member_names);

// Judges a serialized request. Runs on the server's loops, so it must be thread-safe.
using RequestCheck = std::function<absl::Status(std::string_view request)>;

// Lets callers other than members use the unary method `path` only with requests that pass `check`.
// Call it before Server::Listen. REQUIRES: there is such a method.
void CheckRequestsOfOthers(Server* server, const std::string& path,
                           const std::vector<std::string>& member_names, RequestCheck check);

// PermissionDenied unless `member_names` is empty or has `certificate_name`.
absl::Status CheckMember(const std::vector<std::string>& member_names,
                         std::string_view certificate_name, std::string_view method);

// `files` with the members among its allowed names, unless it allows everybody.  Sets `own_names`
// too.
tls::Files AdmittingMembers(tls::Files files, const std::vector<std::string>& member_names);

}  // namespace tikv::rpc
