#include "operator/spec/privileges.h"

namespace tikv_operator::spec {
namespace {

using api::At, api::Json;

std::string InContainer(const Json& container) {
  const Json& context = At(container, {"securityContext"});
  if (At(context, {"privileged"}) == true) return "privileged";
  if (!At(context, {"capabilities", "add"}).empty()) return "capabilities";
  for (const Json& port : At(container, {"ports"})) {
    if (!At(port, {"hostPort"}).is_null()) return "hostPort";
  }
  return "";
}

}  // namespace

std::string PrivilegeIn(const Json& pod) {
  const Json& spec = At(pod, {"spec"});
  for (const char* name : {"hostNetwork", "hostPID", "hostIPC"}) {
    if (At(spec, {name}) == true) return name;
  }
  for (const Json& volume : At(spec, {"volumes"})) {
    if (!At(volume, {"hostPath"}).is_null()) return "hostPath";
  }
  for (const char* kind : {"containers", "initContainers", "ephemeralContainers"}) {
    for (const Json& container : At(spec, {kind})) {
      if (std::string found = InContainer(container); !found.empty()) return found;
    }
  }
  return "";
}

}  // namespace tikv_operator::spec
