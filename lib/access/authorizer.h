// Authorizer: applies the access table to the calls that a store or a PD member receives.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/access/audit_log.h"
#include "lib/access/policy.h"
#include "lib/access/published.h"
#include "lib/access/rules.h"
#include "lib/base/mutex.h"
#include "lib/http/router.h"
#include "lib/rpc/disconnect.h"
#include "lib/rpc/server.h"

namespace tikv::access {

class OpenStreams;

// A member that relays a call shows its own certificate, so it must add this gRPC metadata or HTTP
// header, in place of any that the client has sent.  It is believed only from members.
inline constexpr char kCallerHeader[] = "tikv-caller";
std::pair<std::string, std::string> CallerHeader(std::string_view name);

// Starts with access control off.  Thread-safe.  It must outlive the calls of what it guards.
class Authorizer {
 public:
  // `on_refusal` gets the name of each caller with a grant who is refused, or would be.
  Authorizer(std::vector<std::string> member_names, Clock* clock, log::Logger log,
             std::function<void(std::string_view)> on_refusal = nullptr);

  // Applies to all later requests.  Streams of callers who lose a right end with UNAVAILABLE,
  // unless anyone may open them, and gRPC connections end with their grant.  One thread at a time.
  void SetTable(const protocol::AccessTable& table);
  // Ends streams in the same way, for a right that is lost by other means.
  void EndStreams(absl::FunctionRef<bool(const Caller&)> loses_rights);
  bool enabled() const { return !policy_.empty(); }
  uint64_t stamp() const { return policy_.stamp(); }  // Rises with each SetTable.

  Caller Identify(const rpc::CallContext& call) const;
  Caller Identify(const http::Request& request) const;

  // Logs that the caller lacks a right.  Returns PermissionDenied, or OK in log-only mode.
  // `reason` must not contain user keys.  REQUIRES: the caller is not unrestricted.
  absl::Status Deny(const Caller& caller, std::string_view action, std::string_view reason);
  // Applies one row of rules.h.
  absl::Status Check(const Caller& caller, std::string_view action, Audience audience);
  AuditLog& audit() { return audit_; }

  // These apply rules.h to all that is registered so far, and log an error for what it does not
  // list.  Call them last before the server starts.
  void Guard(rpc::Server* server);
  void Guard(http::Router* router);

 private:
  bool IsMember(std::string_view name) const;
  void DisconnectRevoked(std::shared_ptr<const Policy> before);
  Caller CallerOf(std::string_view name, std::optional<std::string_view> header,
                  std::string_view address) const;
  Audience Classify(std::string_view action) const;
  rpc::UnaryHandler Guarded(Audience audience, rpc::UnaryHandler handler);
  rpc::StreamFactory Guarded(Audience audience, rpc::StreamFactory factory);

  const std::vector<std::string> member_names_;
  const log::Logger log_;
  const std::function<void(std::string_view)> on_refusal_;
  const std::shared_ptr<OpenStreams> streams_;
  AuditLog audit_;
  Published<Policy> policy_;  // Null while access control is off.
  Mutex mutex_;
  std::vector<rpc::Disconnector> servers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::access
