#include "client/ctl/store_command.h"

#include <nlohmann/json.hpp>

#include "client/ctl/cluster_status.h"
#include "client/ctl/raw_command.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using nlohmann::json;

std::string StoreTable(const json& stores) {
  std::vector<std::vector<std::string>> rows;
  rows.push_back({"STORE", "STATE", "ADDRESS", "LEADERS", "REGIONS", "SIZE", "AVAILABLE", "WEIGHTS",
                  "LABELS"});
  for (const json& entry : stores) {
    const auto meta = [&](const char* name) {
      return CellOf(MemberOf(MemberOf(entry, "store"), name));
    };
    const auto status = [&](const char* name) {
      return CellOf(MemberOf(MemberOf(entry, "status"), name));
    };
    std::string labels;
    for (const json& label : MemberOf(MemberOf(entry, "store"), "labels")) {
      labels += fmt::format("{}{}={}", labels.empty() ? "" : ",", CellOf(MemberOf(label, "key")),
                            CellOf(MemberOf(label, "value")));
    }
    rows.push_back({meta("id"), meta("state_name"), meta("address"), status("leader_count"),
                    status("region_count"), status("used_size"), status("available"),
                    status("leader_weight") + "/" + status("region_weight"),
                    labels.empty() ? "-" : labels});
  }
  return Align(rows);
}

absl::StatusOr<json> ParseLabels(const std::vector<std::string>& words) {
  json labels = json::object();
  for (const std::string& word : words) {
    const size_t equals = word.find('=');
    if (equals == 0 || equals == std::string::npos || equals + 1 == word.size()) {
      return InvalidArgument("\"{}\" is not a label: expected KEY=VALUE", Printable(word));
    }
    labels[word.substr(0, equals)] = word.substr(equals + 1);
  }
  return labels;
}

absl::StatusOr<std::string> ShowLimits(const PdApi& pd, const StoreCommand& c) {
  ASSIGN_OR_RETURN(const json limits, pd.Read("/pd/api/v1/stores/limit"));
  if (c.json) return Indented(limits);
  std::vector<std::vector<std::string>> rows;
  rows.push_back({"STORE", "ADD-PEER", "REMOVE-PEER"});
  for (const auto& store : limits.items()) {
    rows.push_back({store.key(), CellOf(MemberOf(store.value(), "add-peer")),
                    CellOf(MemberOf(store.value(), "remove-peer"))});
  }
  return Align(rows);
}

}  // namespace

absl::StatusOr<std::string> RunStore(const PdApi& pd, const StoreCommand& c) {
  const std::string all = "/pd/api/v1/stores";
  const std::string one = fmt::format("/pd/api/v1/store/{}", c.id);
  if (c.verb == "list") {
    ASSIGN_OR_RETURN(const json reply, pd.Read(c.all ? all + "?state=0&state=1&state=2" : all));
    return c.json ? Indented(reply) : StoreTable(MemberOf(reply, "stores"));
  }
  if (c.verb == "show") {
    ASSIGN_OR_RETURN(const json store, pd.Read(one));
    return c.json ? Indented(store) : StoreTable(json::array({store}));
  }
  if (c.verb == "label") {
    ASSIGN_OR_RETURN(const json labels, ParseLabels(c.labels));
    return pd.Change("POST", one + "/label", labels, c.json);
  }
  if (c.verb == "unlabel") return pd.Change("DELETE", one + "/label", c.label_key, c.json);
  if (c.verb == "delete") return pd.Change("DELETE", one, nullptr, c.json);
  if (c.verb == "cancel-delete") return pd.Change("POST", one + "/state?state=Up", nullptr, c.json);
  if (c.verb == "remove-tombstones") {
    return pd.Change("DELETE", all + "/remove-tombstone", nullptr, c.json);
  }
  if (c.verb == "weight") {
    return pd.Change("POST", one + "/weight",
                     {{"leader", c.leader_weight}, {"region", c.region_weight}}, c.json);
  }
  if (c.rate < 0) return ShowLimits(pd, c);
  json limit = {{"rate", c.rate}};
  if (!c.limit_type.empty()) limit["type"] = c.limit_type;
  return pd.Change("POST", (c.id == 0 ? all : one) + "/limit", limit, c.json);
}

}  // namespace tikv::client
