#include "operator/pdapi/client.h"

#include <algorithm>
#include <functional>

#include "lib/base/status.h"
#include "lib/http/message.h"
#include "operator/pdapi/read.h"
#include "protocol/reason.h"

namespace tikv_operator::pdapi {
namespace {

namespace protocol = tikv::protocol;

using api::Json;
using tikv::http::Response;

constexpr char kEvictLeaders[] = "evict-leader-scheduler";

// What is asked of PD.
struct Request {
  std::string method, path;
  Json body;
  int also_good = 200;  // The code that says: it is so already.
  const char* api = "v1";
};

std::string PathOf(const Maintenance& task) {
  return fmt::format("maintenance/{}/{}", task.type, task.id);
}

Request ToRequest(const EvictLeaders& c) {
  return {"POST", "schedulers", {{"name", kEvictLeaders}, {"store_id", c.store}}};
}
Request ToRequest(const StopEvicting& c) {
  return {"DELETE", fmt::format("schedulers/{}-{}", kEvictLeaders, c.store), nullptr, 404};
}
Request ToRequest(const ReserveStop& c) {
  return {
      "POST",
      fmt::format("stores/ok-to-stop?ids={0}&ignore-unreplicated=true&ttl=300&holder=operator-{0}",
                  c.store),
      nullptr, 405};
}
Request ToRequest(const RemoveStore& c) {
  return {"DELETE", fmt::format("store/{}", c.store), nullptr, 410};
}
Request ToRequest(const KeepStore& c) {
  return {"POST", fmt::format("store/{}/state?state=Up", c.store), nullptr};
}
Request ToRequest(const DeleteLabel& c) {
  return {"DELETE", fmt::format("store/{}/label", c.store), c.name};
}
Request ToRequest(const SetLabels& c) {
  return {"POST", fmt::format("store/{}/label", c.store), c.labels};
}
Request ToRequest(const RemoveMember& c) {
  return {"DELETE", fmt::format("members/id/{}", c.id), nullptr};
}
Request ToRequest(const TransferLeader& c) { return {"POST", "leader/transfer/" + c.to, nullptr}; }
Request ToRequest(const SetReplication& c) {
  std::string labels;
  for (const std::string& label : c.location_labels) labels += (labels.empty() ? "" : ",") + label;
  return {
      "POST", "config/replicate", {{"max-replicas", c.max_replicas}, {"location-labels", labels}}};
}

Request ToRequest(const SetGcLifetime& c) {
  return {"POST", "gc/lifetime", {{"lifetime", absl::FormatDuration(c.lifetime)}}};
}

Request ToRequest(const EndBackupLog&) { return {"DELETE", "backup/log", nullptr, 404}; }

Request ToRequest(const SetRules& c) {
  return {"POST", "config/placement-rule/" + c.bundle.group, api::ToJson(c.bundle)};
}
Request ToRequest(const DeleteRules& c) {
  return {"DELETE", "config/placement-rule/" + c.group, nullptr};
}

Request ToRequest(const SetAccessMode& c) { return {"PUT", "access/mode", {{"mode", c.mode}}}; }
Request ToRequest(const SetGrant& c) {
  return {"PUT", "access/grants/" + tikv::http::PercentEncode(c.name), api::ToJson(c.grant)};
}
Request ToRequest(const RevokeGrant& c) {
  return {"DELETE", "access/grants/" + tikv::http::PercentEncode(c.name), nullptr, 404};
}
Request ToRequest(const CreateKeyspace& c) {
  const Json config = {{"gc_management_type", "keyspace_level"}};
  return {"POST", "keyspaces", {{"name", c.name}, {"config", config}}, 200, "v2"};
}
Request ToRequest(const DeleteKeyspace& c) {
  return {"DELETE", "keyspaces/" + tikv::http::PercentEncode(c.name), nullptr, 404, "v2"};
}

// 404: also PDs that know nothing of it.
Request ToRequest(const BeginMaintenance& c) { return {"PUT", PathOf(c.task), nullptr, 404, "v2"}; }
Request ToRequest(const EndMaintenance& c) {
  return {"DELETE", PathOf(c.task), nullptr, 404, "v2"};
}

absl::StatusOr<Response> Send(tikv::http::Client* http, const std::string& pd,
                              const Request& request) {
  tikv::http::ClientRequest out{request.method,
                                fmt::format("{}/pd/api/{}/{}", pd, request.api, request.path)};
  if (!request.body.is_null()) {
    out.body = request.body.dump();
    out.headers = {{"Content-Type", "application/json"}};
  }
  absl::StatusOr<Response> response = http->Fetch(std::move(out));
  if (response.ok()) return response;
  return tikv::Annotate(response.status(), pd);
}

constexpr size_t kShown = 300;  // Of an answer.

absl::Status Refusal(const Request& request, const Response& response) {
  const absl::Status refusal =
      tikv::FailedPrecondition("PD answers {} {} with {}: {}", request.method, request.path,
                               response.status, response.body.substr(0, kShown));
  const auto reason = tikv::http::FindHeader(response.headers, protocol::kReasonHeader);
  return reason ? protocol::WithReason(protocol::ParseReason(*reason), refusal) : refusal;
}

// A look at PD, request by request.
class PictureReader {
 public:
  PictureReader(tikv::http::Client* http, const std::string& pd, absl::Time now)
      : http_(http), pd_(pd) {
    picture_.taken = now;
  }

  absl::StatusOr<Picture> Take(Extras extras) {
    bool has_leader = false;
    RETURN_IF_ERROR(Get("members", [&](const api::Reader& answer, Picture* picture) {
      has_leader = ReadMembers(answer, picture);
    }));
    if (!has_leader) return tikv::Unavailable("PD has no leader");
    RETURN_IF_ERROR(Get("health", ReadHealth));
    RETURN_IF_ERROR(Get("config", ReadConfig));
    const absl::Status stores = Get("stores?state=0&state=1&state=2", ReadStores);
    // So it answers while no store has ever come.
    if (!stores.ok() && protocol::ReasonOf(stores) == protocol::Reasons::NOT_BOOTSTRAPPED)
      return std::move(picture_);
    RETURN_IF_ERROR(stores);
    RETURN_IF_ERROR(
        GetIfThere(fmt::format("scheduler-config/{}/list", kEvictLeaders), ReadEvicting));
    RETURN_IF_ERROR(Get({"GET", "maintenance", nullptr, 404, "v2"}, ReadMaintenance));
    RETURN_IF_ERROR(Get({"GET", "regions/health", nullptr, 404, "v2"}, ReadRegionHealth));
    RETURN_IF_ERROR(GetIfThere("cluster/format", ReadFormat));
    RETURN_IF_ERROR(GetIfThere("backup/status", ReadLogPositions));
    TakeStopObstacles();
    TakeAccess(extras.keyspaces);
    RETURN_IF_ERROR(TakeTroubles());
    RETURN_IF_ERROR(GetIfThere("config/placement-status?limit=1", ReadPlacement));
    if (extras.rules && picture_.placement && !picture_.rules_disabled) {
      RETURN_IF_ERROR(Get("config/placement-rule", ReadRules));
    }
    return std::move(picture_);
  }

 private:
  using Read = std::function<void(const api::Reader&, Picture*)>;

  // Without an answer no store may stop and no leader is confirmed, but everything else can go on.
  void TakeStopObstacles() {
    absl::Status status =
        GetIfThere("stores/ok-to-stop?ignore-unreplicated=true", ReadStopObstacles);
    // That leaves out regions with two voters, which need each other to elect a leader.
    if (status.ok() && picture_.max_replicas == 2)
      status = GetIfThere("stores/ok-to-stop", ReadLeaderTrouble);
    if (status.ok()) return;
    picture_.leader_trouble = tikv::Message(status);
    for (const Store& store : picture_.stores)
      picture_.stop_obstacles[store.id] = tikv::Message(status);
  }

  // Without an answer no grant changes, but everything else can go on.
  void TakeAccess(bool with_keyspaces) {
    absl::Status status = Get("access", ReadAccess);
    if (status.ok() && with_keyspaces)
      status = Get({"GET", "keyspaces", nullptr, 200, "v2"}, ReadKeyspaces);
    if (status.ok()) return;
    picture_.access.reset();
    picture_.keyspaces.reset();
    picture_.access_error = tikv::Message(status);
  }

  absl::Status TakeTroubles() {
    bool all_up = true;
    for (const Store& store : picture_.stores) {
      all_up &= store.state == "Up" || store.state == "Tombstone";
      // Before 0.3.0, the list of stores lacked it.
      if (store.state != "Offline" || picture_.progress.contains(store.id)) continue;
      RETURN_IF_ERROR(GetIfThere(fmt::format("stores/progress?id={}", store.id),
                                 std::bind_front(ReadProgress, store.id)));
    }
    // With a store away that would be a long list, and nothing is done then anyway.
    return all_up ? Get("regions/check/down-peer", ReadDownPeers) : absl::OkStatus();
  }

  // `also_good`: there is nothing to read.
  absl::Status Get(const Request& request, const Read& read) {
    ASSIGN_OR_RETURN(const Response response, Send(http_, pd_, request));
    if (response.status != 200) {
      return response.status == request.also_good ? absl::OkStatus() : Refusal(request, response);
    }
    const Json json = Json::parse(response.body, nullptr, false);
    if (json.is_discarded()) return Refusal(request, response);
    absl::Status status;
    read(api::Reader(json, request.path, &status), &picture_);
    return status;
  }
  absl::Status Get(const std::string& path, const Read& read) {
    return Get(Request{"GET", path, nullptr}, read);
  }
  absl::Status GetIfThere(const std::string& path, const Read& read) {
    return Get(Request{"GET", path, nullptr, 404}, read);
  }

  tikv::http::Client* const http_;
  const std::string& pd_;
  Picture picture_;
};

}  // namespace

absl::StatusOr<Picture> Look(tikv::http::Client* http, const std::string& pd, absl::Time now,
                             Extras extras) {
  return PictureReader(http, pd, now).Take(extras);
}

absl::Status Do(tikv::http::Client* http, const std::string& pd, const Call& call) {
  const Request request = std::visit([](const auto& c) { return ToRequest(c); }, call);
  ASSIGN_OR_RETURN(const Response response, Send(http, pd, request));
  if (response.status == 200 || response.status == request.also_good) return absl::OkStatus();
  if (std::holds_alternative<ReserveStop>(call)) {
    if (response.status == 404) return absl::OkStatus();  // Like 405: PD is too old to reserve.
    return tikv::Aborted("{}", tikv::Message(Refusal(request, response)));
  }
  return Refusal(request, response);
}

absl::StatusOr<ConfigRefusal> Post(tikv::http::Client* http, const std::string& url,
                                   const std::string& body) {
  tikv::http::ClientRequest request{"POST", url, {{"Content-Type", "application/json"}}, body};
  ASSIGN_OR_RETURN(const Response response, http->Fetch(std::move(request)));
  if (response.status == 200) return ConfigRefusal();
  // An answer of another kind than a refusal, such as 503 while PD has no leader, may change.
  if (response.status > 500) return tikv::Unavailable("{}: {}", response.status, response.body);
  const std::string said = response.body.substr(0, response.body.find('\n')).substr(0, kShown);
  ConfigRefusal refusal{said.empty() ? fmt::format("status {}", response.status) : said};
  if (const auto reason = tikv::http::FindHeader(response.headers, protocol::kReasonHeader))
    refusal.needs_restart = protocol::ParseReason(*reason) == protocol::Reasons::NEEDS_RESTART;
  return refusal;
}

absl::Status Probe(tikv::http::Client* http, const std::string& address, bool connect) {
  const absl::Status status =
      http->Fetch({.url = "http://" + address + "/", .timeout = std::chrono::seconds(2)}).status();
  const auto failed_to = [&](std::string_view step) {
    return tikv::Message(status).find(fmt::format(": {}: ", step)) != std::string_view::npos;
  };
  if (failed_to("resolve")) return status;
  // Any later error is fine: the server may speak only gRPC or TLS.
  return connect && (failed_to("connect") || absl::IsDeadlineExceeded(status)) ? status
                                                                               : absl::OkStatus();
}

}  // namespace tikv_operator::pdapi
