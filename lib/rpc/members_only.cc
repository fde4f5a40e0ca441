#include "lib/rpc/members_only.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {

void RestrictToMembers(Server* server, std::string_view path,
                       const std::vector<std::string>& member_names) {
  bool found = false;
  for (auto& [name, method] : server->state()->methods) {
    if (path.ends_with('/') ? !name.starts_with(path) : name != path) continue;
    method.member_names = member_names;
    found = true;
  }
  CHECK(found) << "no method is registered at " << path;
}

void CheckRequestsOfOthers(Server* server, const std::string& path,
                           const std::vector<std::string>& member_names, RequestCheck check) {
  auto& methods = server->state()->methods;
  const auto found = methods.find(path);
  CHECK(found != methods.end() && found->second.unary) << "no unary method at " << path;
  found->second.member_names = member_names;
  found->second.check_others = std::move(check);
}

absl::Status CheckMember(const std::vector<std::string>& member_names,
                         std::string_view certificate_name, std::string_view method) {
  if (member_names.empty() || std::ranges::count(member_names, certificate_name) > 0) {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(
      fmt::format("only cluster members may call {}: the certificate's name \"{}\" is not in "
                  "security.member-cn",
                  method, certificate_name.substr(0, 255)));
}

tls::Files AdmittingMembers(tls::Files files, const std::vector<std::string>& member_names) {
  const bool by_name_alone = member_names.empty() && files.allowed_alt_names.empty();
  files.own_names = by_name_alone ? files.allowed_names : member_names;
  if (files.allowed_names.empty() && files.allowed_alt_names.empty()) return files;
  files.allowed_names.insert(files.allowed_names.end(), member_names.begin(), member_names.end());
  return files;
}

}  // namespace tikv::rpc
