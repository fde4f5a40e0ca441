#include "client/ctl/format_command.h"

#include <nlohmann/json.hpp>

#include "lib/base/status.h"

namespace tikv::client {
namespace {

std::string DescribeFormat(const nlohmann::json& state) {
  const nlohmann::json& format = MemberOf(state, "format");
  std::string text = fmt::format("Cluster format: {}\nNewest format that PD understands: {}\n",
                                 CellOf(format), CellOf(MemberOf(state, "newest")));
  if (const nlohmann::json& usable = MemberOf(state, "usable"); usable != format) {
    text += fmt::format("Features are limited to format {} by a store below.\n", CellOf(usable));
  }
  for (const nlohmann::json& blocker : MemberOf(state, "blockers")) {
    text += fmt::format("Blocks a raise: {}\n", CellOf(blocker));
  }
  return text;
}

absl::StatusOr<std::string> CallFormatApi(const PdApi& pd, std::string_view verb, bool json) {
  const std::string path = "/pd/api/v1/cluster/format";
  if (verb == "release") return pd.Change("DELETE", path + "/hold", nullptr, json);
  if (verb == "hold") RETURN_IF_ERROR(pd.Call("POST", path + "/hold", nullptr).status());
  ASSIGN_OR_RETURN(const nlohmann::json state, pd.Read(path));
  return json ? Indented(state) : DescribeFormat(state);
}

}  // namespace

absl::StatusOr<std::string> RunFormat(const PdApi& pd, std::string_view verb, bool json) {
  absl::StatusOr<std::string> text = CallFormatApi(pd, verb, json);
  if (!PdAnswered(text.status(), 404)) return text;
  return FailedPrecondition(
      "this PD keeps no cluster format: upgrade all PD members, then run this command again before "
      "you upgrade the stores");
}

}  // namespace tikv::client
