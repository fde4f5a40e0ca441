#include "client/ctl/trace_command.h"

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>

#include "client/admin/pd_api.h"
#include "client/ctl/cluster_status.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using nlohmann::json;

// Status addresses of the stores, with the scheme that PD is spoken to.
absl::StatusOr<std::vector<std::string>> StatusUrls(http::Client* client,
                                                    const std::vector<std::string>& endpoints) {
  absl::Status last = InvalidArgument("no PD endpoint is given");
  for (const std::string& endpoint : endpoints) {
    auto reply = client->Fetch({.url = endpoint + "/pd/api/v1/stores"});
    if (reply.ok() && reply->status == 403) return RefusalOf(*reply);
    if (!reply.ok() || reply->status != 200) {
      last = reply.ok() ? Unavailable("{} answered {}", endpoint, reply->status) : reply.status();
      continue;
    }
    const json body = json::parse(reply->body, nullptr, /*allow_exceptions=*/false);
    if (!body.is_object()) return Unavailable("{} did not answer with JSON", endpoint);
    const std::string scheme = endpoint.substr(0, endpoint.find("://") + 3);
    std::vector<std::string> urls;
    for (const json& entry : body.value("stores", json::array())) {
      const json store = entry.value("store", json::object());
      const std::string address = store.value("status_address", "");
      if (!address.empty() && store.value("state_name", "") != "Tombstone") {
        urls.push_back(scheme + address);
      }
    }
    return urls;
  }
  return Unavailable("no PD answers: {}", Message(last));
}

http::ClientRequest TraceRequest(const std::string& url, const TraceCommand& command) {
  constexpr std::chrono::seconds kMargin{5};
  return {.method = "POST",
          .url = fmt::format("{}/debug/trace?count={}&slower_us={}&seconds={}&type={}", url,
                             command.count, command.slower_than.count(), command.patience.count(),
                             command.type),
          .timeout = command.patience + kMargin};
}

}  // namespace

const std::vector<std::string>& StageNames() {
  static const std::vector<std::string> names = {"wait", "read",      "queue", "propose",
                                                 "log",  "replicate", "apply", "reply"};
  return names;
}

absl::Status ParseTrace(const std::string& store, const std::string& body,
                        std::vector<TracedCall>* calls) {
  const json list = json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!list.is_array()) return InvalidArgument("store {} did not answer with a trace", store);
  try {
    for (const json& item : list) {
      TracedCall call{store,
                      item.at("type"),
                      item.at("client"),
                      item.at("key"),
                      item.at("region"),
                      item.at("total_us"),
                      {}};
      for (const std::string& name : StageNames()) {
        call.stages_us.push_back(item.at("stages_us").at(name));
      }
      calls->push_back(std::move(call));
    }
  } catch (const json::exception& e) {
    return InvalidArgument("store {} returned an invalid trace: {}", store, e.what());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<TracedCall>> FetchTrace(http::Client* client,
                                                   const std::vector<std::string>& endpoints,
                                                   const TraceCommand& command) {
  ASSIGN_OR_RETURN(const std::vector<std::string> urls, StatusUrls(client, endpoints));
  using Answer = absl::StatusOr<http::Response>;
  std::vector<std::future<Answer>> answers;
  for (const std::string& url : urls) {
    auto promise = std::make_shared<std::promise<Answer>>();
    answers.push_back(promise->get_future());
    client->FetchAsync(TraceRequest(url, command),
                       [promise](Answer answer) { promise->set_value(std::move(answer)); });
  }
  std::vector<TracedCall> calls;
  absl::Status last = absl::OkStatus();
  size_t answered = 0;
  for (size_t i = 0; i < urls.size(); ++i) {
    const Answer answer = answers[i].get();
    if (!answer.ok()) {
      last = answer.status();
    } else if (answer->status == 400) {
      return InvalidArgument("{}", answer->body.substr(0, answer->body.find('\n')));
    } else if (answer->status != 200) {
      last = Unavailable("store {} answered {}", urls[i], answer->status);
    } else {
      const std::string store = urls[i].substr(urls[i].find("://") + 3);
      RETURN_IF_ERROR(ParseTrace(store, answer->body, &calls));
      ++answered;
    }
  }
  if (answered == 0 && !last.ok()) return Unavailable("no store answers: {}", Message(last));
  std::stable_sort(calls.begin(), calls.end(), [](const TracedCall& a, const TracedCall& b) {
    return a.total_us > b.total_us;
  });
  return calls;
}

std::string FormatTrace(const std::vector<TracedCall>& calls, bool as_json) {
  if (as_json) {
    json out = json::array();
    for (const TracedCall& call : calls) {
      json stages = json::object();
      for (size_t i = 0; i < StageNames().size(); ++i) stages[StageNames()[i]] = call.stages_us[i];
      out.push_back({{"store", call.store},
                     {"type", call.type},
                     {"region", call.region},
                     {"client", call.client},
                     {"key", call.key},
                     {"total_us", call.total_us},
                     {"stages_us", stages}});
    }
    return out.dump(2) + "\n";
  }
  if (calls.empty()) return "no matching request arrived\n";
  std::vector<std::vector<std::string>> rows;
  rows.push_back({"STORE", "TYPE", "REGION", "TOTAL us"});
  for (const std::string& name : StageNames()) rows[0].push_back(name);
  rows[0].insert(rows[0].end(), {"CLIENT", "KEY"});
  for (const TracedCall& call : calls) {
    std::vector<std::string> row = {call.store, call.type, std::to_string(call.region),
                                    std::to_string(call.total_us)};
    for (const int64_t us : call.stages_us) row.push_back(us == 0 ? "" : std::to_string(us));
    row.insert(row.end(), {call.client, call.key});
    rows.push_back(std::move(row));
  }
  return Align(rows);
}

}  // namespace tikv::client
