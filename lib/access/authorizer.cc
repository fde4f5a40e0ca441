#include "lib/access/authorizer.h"

#include <algorithm>

#include "lib/access/open_streams.h"
#include "lib/base/status.h"
#include "lib/rpc/divert.h"

namespace tikv::access {
namespace {

using protocol::AccessTable;
using protocol::Grant;

bool IsAdmin(const protocol::Rights* rights) {
  return rights != nullptr && rights->grant().role() == Grant::ADMIN;
}

bool LosesRights(const Policy* before, const Caller& now) {
  if (before == nullptr || before->mode() == AccessTable::LOG) return true;
  const std::shared_ptr<const protocol::Rights> had = before->Find(now.name);
  return had != nullptr && (now.rights == nullptr || !now.rights->Includes(*had));
}

// Parameters that may be user keys are left out.
std::string ParametersOf(const http::Request& request) {
  std::string text;
  for (const auto& [name, value] : request.params) {
    if (name.find("key") != std::string::npos) continue;
    text += fmt::format("{}{}={}", text.empty() ? "" : " ", name, value.substr(0, 256));
  }
  return text;
}

}  // namespace

std::pair<std::string, std::string> CallerHeader(std::string_view name) {
  // A name that a header cannot carry has no grant either.  The brackets keep spaces at its ends.
  const bool plain = name.size() <= protocol::kMaxGrantNameBytes &&
                     std::ranges::all_of(name, [](char c) { return c >= ' ' && c <= '~'; });
  return {kCallerHeader, fmt::format("<{}>", plain ? name : "")};
}

Authorizer::Authorizer(std::vector<std::string> member_names, Clock* clock, log::Logger log,
                       std::function<void(std::string_view)> on_refusal)
    : member_names_(std::move(member_names)),
      log_(std::move(log)),
      on_refusal_(std::move(on_refusal)),
      streams_(std::make_shared<OpenStreams>()),
      audit_(clock, log_) {}

void Authorizer::SetTable(const AccessTable& table) {
  const std::shared_ptr<const Policy> before = policy_.Get();
  policy_.Set(table.mode() == AccessTable::OFF ? nullptr : std::make_shared<Policy>(table));
  EndStreams([&](const Caller& caller) { return LosesRights(before.get(), caller); });
  if (before != nullptr && table.mode() == AccessTable::ENFORCE) DisconnectRevoked(before);
}

// The client may connect again, and is then told why it is refused.
void Authorizer::DisconnectRevoked(std::shared_ptr<const Policy> before) {
  const rpc::NameFilter revoked = [before = std::move(before), now = policy_.Get(),
                                   members = member_names_](std::string_view name) {
    return before->Find(name) != nullptr && now->Find(name) == nullptr &&
           std::ranges::count(members, name) == 0;
  };
  const MutexLock lock(&mutex_);
  for (const rpc::Disconnector& disconnect : servers_) disconnect(revoked);
}

void Authorizer::EndStreams(absl::FunctionRef<bool(const Caller&)> loses_rights) {
  for (const rpc::ServerStream& stream : streams_->List()) {
    const Caller caller = Identify(stream.context());
    if (!caller.enforced() || !loses_rights(caller)) continue;
    stream.Finish(Unavailable("the rights of this certificate have changed: call again"));
  }
}

bool Authorizer::IsMember(std::string_view name) const {
  return std::ranges::find(member_names_, name) != member_names_.end();
}

Caller Authorizer::Identify(const rpc::CallContext& call) const {
  return CallerOf(call.certificate_name(), call.Find(kCallerHeader), call.peer());
}

Caller Authorizer::Identify(const http::Request& request) const {
  return CallerOf(request.certificate_name, request.Header(kCallerHeader), request.peer);
}

Caller Authorizer::CallerOf(std::string_view name, std::optional<std::string_view> header,
                            std::string_view address) const {
  if (header && IsMember(name)) {
    name = header->size() < 2 ? "" : header->substr(1, header->size() - 2);
  }
  Caller caller{.name = name, .address = address};
  const std::shared_ptr<const Policy> policy = policy_.Get();
  if (policy == nullptr || IsMember(name)) return caller;
  std::shared_ptr<const protocol::Rights> rights = policy->Find(name);
  caller.unrestricted = IsAdmin(rights.get());
  caller.log_only = policy->mode() == AccessTable::LOG;
  if (!caller.unrestricted) caller.rights = std::move(rights);
  return caller;
}

absl::Status Authorizer::Deny(const Caller& caller, std::string_view action,
                              std::string_view reason) {
  if (caller.rights == nullptr) {
    reason = "this certificate's name has no grant";
  } else if (on_refusal_) {
    on_refusal_(caller.name);
  }
  audit_.Refusal(caller, action, reason);
  if (!caller.enforced()) return absl::OkStatus();
  return PermissionDenied("permission denied for \"{}\": {}: {}", PrintableName(caller), action,
                          reason);
}

absl::Status Authorizer::Check(const Caller& caller, std::string_view action, Audience audience) {
  if (caller.unrestricted) return absl::OkStatus();
  switch (audience) {
    case Audience::kAnyone:
    case Audience::kOwner:
      return absl::OkStatus();
    case Audience::kGranted:
      return caller.rights != nullptr ? absl::OkStatus() : Deny(caller, action, "");
    case Audience::kMonitor:
      if (caller.rights != nullptr && caller.rights->grant().role() == Grant::MONITOR) {
        return absl::OkStatus();
      }
      return Deny(caller, action, "it needs the role monitor or admin");
    case Audience::kAdmin:
    case Audience::kAdminChange:
      break;
  }
  return Deny(caller, action, "it needs the role admin");
}

Audience Authorizer::Classify(std::string_view action) const {
  const std::optional<Audience> audience = AudienceOf(action);
  if (!audience) LOG_ERROR(log_, "no access rule, so only for administrators", {"action", action});
  return audience.value_or(Audience::kAdminChange);
}

void Authorizer::Guard(rpc::Server* server) {
  rpc::WrapHandlers(server, [this](const std::string& path, rpc::UnaryHandler* unary,
                                   rpc::StreamFactory* stream) {
    const Audience audience = Classify(path);
    if (audience == Audience::kAnyone) return;
    if (stream != nullptr) {
      *stream = Guarded(audience, std::move(*stream));
    } else if (audience != Audience::kOwner) {
      *unary = Guarded(audience, std::move(*unary));
    }
  });
  const MutexLock lock(&mutex_);
  servers_.push_back(rpc::DisconnectorOf(*server));
}

rpc::UnaryHandler Authorizer::Guarded(Audience audience, rpc::UnaryHandler handler) {
  return [this, audience, handler = std::move(handler)](rpc::UnaryCall& call,
                                                        rpc::RawResponder responder) {
    if (enabled()) {
      const Caller caller = Identify(call.context());
      const std::string_view path = call.context().path();
      if (absl::Status s = Check(caller, path, audience); !s.ok()) return responder.Fail(s);
      if (audience == Audience::kAdminChange) audit_.Change(caller, path);
    }
    handler(call, std::move(responder));
  };
}

rpc::StreamFactory Authorizer::Guarded(Audience audience, rpc::StreamFactory factory) {
  return [this, audience, factory = std::move(factory)](const rpc::ServerStream& stream,
                                                        const rpc::CallContext& call) {
    if (IsMember(call.certificate_name()) && !call.Find(kCallerHeader))
      return factory(stream, call);
    // Listed before it is checked, so that no change of the table falls in between.
    return streams_->Track(stream, [&]() -> std::unique_ptr<rpc::StreamHandler> {
      const Caller caller = Identify(call);
      if (absl::Status s = Check(caller, call.path(), audience); !s.ok()) {
        stream.Finish(s);
        return nullptr;
      }
      if (enabled() && audience == Audience::kAdminChange) audit_.Change(caller, call.path());
      return factory(stream, call);
    });
  };
}

void Authorizer::Guard(http::Router* router) {
  router->WrapHandlers([this](const std::string& action, http::Handler* handler) {
    *handler = [this, action, audience = Classify(action), inner = std::move(*handler)](
                   http::Request request, http::Responder responder) {
      const Caller caller = Identify(request);
      if (absl::Status s = Check(caller, action, audience); !s.ok()) {
        http::Response refusal = http::Response::Text(403, fmt::format("{}\n", Message(s)));
        if (caller.rights == nullptr) refusal.headers.emplace_back("Connection", "close");
        return responder.Send(std::move(refusal));
      }
      if (enabled() && audience == Audience::kAdminChange) {
        audit_.Change(caller, action, ParametersOf(request));
      }
      inner(std::move(request), std::move(responder));
    };
  });
}

}  // namespace tikv::access
