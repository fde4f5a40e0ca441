#include "client/admin/access_api.h"

#include <nlohmann/json.hpp>

#include "lib/base/status.h"

namespace tikv::client {

std::string GrantPath(const std::string& name) {
  return fmt::format("{}/grants/{}", kAccessPath, http::PercentEncode(name));
}

std::string KeyspacePath(const std::string& name) {
  return fmt::format("{}/{}", kKeyspacesPath, http::PercentEncode(name));
}

bool AwaitsDeletion(const nlohmann::json& keyspace) { return keyspace.contains("deletion"); }

bool HasOwnGc(const nlohmann::json& keyspace) {
  return TextAt(MemberOf(keyspace, "config"), kGcTypeItem) == kOwnGcType;
}

absl::Status CheckTableKnown(const nlohmann::json& access) {
  if (NumberAt(access, "version") != 1) return absl::OkStatus();
  return Unavailable("PD was rebuilt, and waits for a store's copy of the grants");
}

// A new leader of PD first has to hear from the stores.
absl::Status PutAccessMode(const PdApi& pd, const std::string& mode) {
  return RetryWhileUnavailable(pd.threads, std::chrono::seconds(3), [&] {
    return pd.Call("PUT", std::string(kAccessPath) + "/mode", {{"mode", mode}}).status();
  });
}

absl::StatusOr<nlohmann::json> AwaitInForce(const PdApi& pd, std::chrono::milliseconds limit,
                                            const std::string& ready_path) {
  nlohmann::json access;
  RETURN_IF_ERROR(RetryWhileUnavailable(pd.threads, limit, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(access, pd.Read(kAccessSummaryPath));
    RETURN_IF_ERROR(CheckTableKnown(access));
    if (const nlohmann::json& behind = MemberOf(access, "stores_behind"); !behind.empty()) {
      return Unavailable("these stores have not confirmed it: {}", ListOf(behind));
    }
    if (ready_path.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const nlohmann::json subject, pd.Read(ready_path));
    if (MemberOf(subject, "ready") == true) return absl::OkStatus();
    return Unavailable("regions are not yet split at the granted ranges");
  }));
  return MemberOf(access, "stores_unreachable");
}

std::string UnreachableStoresWarning(const nlohmann::json& ids) {
  return "these stores are unreachable, and keep the old rules until they reach PD: " + ListOf(ids);
}

absl::StatusOr<std::string> ChangeReport::WhenInForce(const PdApi& pd, const std::string& sentence,
                                                      nlohmann::json details,
                                                      const std::string& ready_path) const {
  const auto unreachable = AwaitInForce(pd, std::chrono::seconds(wait_seconds), ready_path);
  RETURN_IF_ERROR(
      Annotate(unreachable.status(), "the change is saved, but may not be in force yet"));
  if (!unreachable->empty()) {
    fmt::print(stderr, "warning: {}\n", UnreachableStoresWarning(*unreachable));
  }
  if (!json) return sentence + "\n";
  if (!details.is_object()) details = nlohmann::json::object();
  details["stores_unreachable"] = *unreachable;
  return Indented(details);
}

}  // namespace tikv::client
