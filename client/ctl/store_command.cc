#include "client/ctl/store_command.h"

#include <nlohmann/json.hpp>
#include <random>

#include "client/ctl/cluster_status.h"
#include "client/ctl/data_format.h"
#include "lib/base/status.h"
#include "lib/config/units.h"
#include "lib/env/posix/threads.h"
#include "lib/http/message.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

using nlohmann::json;

constexpr char kStopPath[] = "/pd/api/v1/stores/ok-to-stop";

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
  rows.push_back({"STORE", "ADD-PEER", "REMOVE-PEER", "COPIES"});
  for (const auto& store : limits.items()) {
    const uint64_t bytes = NumberAt(store.value(), "bytes-per-second");
    rows.push_back({store.key(), CellOf(MemberOf(store.value(), "add-peer")),
                    CellOf(MemberOf(store.value(), "remove-peer")),
                    bytes == 0 ? "-" : config::FormatSize({bytes}) + "/s"});
  }
  return Align(rows);
}

absl::StatusOr<json> AskOkToStop(const PdApi& pd, const StopCommand& command) {
  ASSIGN_OR_RETURN(const json known, pd.Read("/pd/api/v1/stores"));
  std::string ids;
  for (const std::string& typed : command.stores) {
    const json& all = MemberOf(known, "stores");
    const auto store = std::find_if(all.begin(), all.end(), [&](const json& item) {
      const json& meta = MemberOf(item, "store");
      return CellOf(MemberOf(meta, "id")) == typed || CellOf(MemberOf(meta, "address")) == typed;
    });
    if (store == all.end())
      return NotFound("there is no store {}; `tikv-ctl store list` shows their IDs and addresses",
                      typed);
    ids += (ids.empty() ? "" : ",") + CellOf(MemberOf(MemberOf(*store, "store"), "id"));
  }
  const std::string path =
      fmt::format("{}?ids={}&ignore-unreplicated={}&holder={}", kStopPath, ids,
                  command.ignore_unreplicated, http::PercentEncode(command.holder));
  auto answer =
      command.reserve_seconds == 0
          ? pd.Read(path)
          : pd.Call("POST", fmt::format("{}&ttl={}", path, command.reserve_seconds), nullptr);
  if (PdAnswered(answer.status(), 404) || PdAnswered(answer.status(), 405))
    return FailedPrecondition("this PD is too old to answer: upgrade PD first");
  if (!PdAnswered(answer.status(), 409)) return answer;
  ASSIGN_OR_RETURN(json reasons, pd.Read(path));
  if (reasons.is_object()) reasons["ok"] = false;
  return reasons;
}

std::string DescribeStop(const json& answer) {
  std::string text = MemberOf(answer, "ok") == true
                         ? "Safe to stop.\n"
                         : fmt::format("Not safe to stop. Regions in the way: {}\n",
                                       CellOf(MemberOf(answer, "count")));
  for (const json& region : MemberOf(answer, "regions")) {
    text += fmt::format("  region {}: {}\n", CellOf(MemberOf(region, "id")),
                        CellOf(MemberOf(region, "reason")));
  }
  for (const json& other : MemberOf(answer, "reservations")) {
    text += fmt::format("Store {} is reserved by {} for {} more seconds.\n",
                        CellOf(MemberOf(other, "store")), CellOf(MemberOf(other, "holder")),
                        CellOf(MemberOf(other, "left_seconds")));
  }
  for (const json& store : MemberOf(answer, "unverified_stores")) {
    text += fmt::format(
        "Warning: store {} runs 0.1.0, whose leaders do not report every replica that is behind.\n",
        CellOf(store));
  }
  return text;
}

}  // namespace

absl::StatusOr<RawOutput> RunOkToStop(const PdApi& pd, const StopCommand& typed) {
  StopCommand command = typed;
  if (command.reserve_seconds > 0 && command.holder.empty()) {
    std::random_device random;
    command.holder = fmt::format("tikv-ctl-{:08x}{:08x}", random(), random());
  }
  absl::StatusOr<json> answer;
  const absl::Status safe = RetryWhileUnavailable(
      &PosixThreads(), std::chrono::seconds(command.wait_seconds), [&]() -> absl::Status {
        answer = AskOkToStop(pd, command);
        RETURN_IF_ERROR(answer.status());
        return MemberOf(*answer, "ok") == true ? absl::OkStatus() : Unavailable("not yet");
      });
  if (protocol::DeclaredReason(safe) == protocol::Reasons::OUTCOME_UNKNOWN) {
    return protocol::WithReason(
        protocol::Reasons::OUTCOME_UNKNOWN,
        absl::UnknownError(fmt::format(
            "{}\nDo not stop the store. To end a reservation: tikv-ctl store release {}",
            Message(safe), command.holder)));
  }
  RETURN_IF_ERROR(answer.status());
  std::string text = DescribeStop(*answer);
  if (safe.ok() && command.reserve_seconds > 0) {
    (*answer)["holder"] = command.holder;
    text += fmt::format("Reserved until the restart. To give up: tikv-ctl store release {}\n",
                        command.holder);
  }
  return RawOutput{.text = command.json ? Indented(*answer) : text, .done = safe.ok()};
}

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
  if (c.verb == "release") {
    return pd.Change("DELETE",
                     fmt::format("{}?holder={}", kStopPath, http::PercentEncode(c.holder)), nullptr,
                     c.json);
  }
  if (c.verb == "reset-limit") {
    return pd.Change("DELETE", (c.id == 0 ? all : one) + "/limit", nullptr, c.json);
  }
  if (c.rate < 0) return ShowLimits(pd, c);
  json limit = {{"rate", c.rate}};
  if (!c.limit_type.empty()) limit["type"] = c.limit_type;
  return pd.Change("POST", (c.id == 0 ? all : one) + "/limit", limit, c.json);
}

}  // namespace tikv::client
