#include "client/ctl/recovery_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <thread>

#include "client/admin/access_api.h"
#include "client/admin/pd_api.h"
#include "client/ctl/cluster_status.h"
#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/env/posix/clock.h"
#include "lib/rpc/typed.h"
#include "proto/etcdserverpb.pb.h"
#include "protocol/pd_recovery.h"
#include "protocol/reason.h"

namespace tikv::protocol {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RecoveryInfo, cluster_id, store_id, max_id, max_ts,
                                   gc_safe_point, peer_stores)
}

namespace tikv::client {
namespace {

constexpr char kRecoveryPath[] = "/pd/api/v1/admin/unsafe/remove-failed-stores";

// Repeats `attempt` while it returns Unavailable, and says now and then what it waits for.
absl::Status WaitFor(int seconds, const std::function<absl::Status()>& attempt) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(seconds);
  for (int attempts = 0;; ++attempts) {
    absl::Status status = attempt();
    if (!absl::IsUnavailable(status) || std::chrono::steady_clock::now() > deadline) return status;
    if (attempts % 20 == 4) fmt::print(stderr, "{}\n", Message(status));
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
  }
}

std::string BoundText(const nlohmann::json& hex, const char* open) {
  const std::string key = Unhex(CellOf(hex)).value_or("");
  std::string_view rest = key;
  const std::optional<std::string> decoded = DecodeMemcomparable(&rest);
  return key.empty() ? open : Printable(decoded && rest.empty() ? *decoded : key);
}

std::string DamageText(const nlohmann::json& stage, bool done) {
  std::vector<std::vector<std::string>> rows = {{"FROM", "TO", "LOSS"}};
  size_t emptied = 0;
  for (const nlohmann::json& range : MemberOf(stage, "ranges")) {
    const bool all = MemberOf(range, "region") == 0;
    emptied += all ? 1 : 0;
    rows.push_back({BoundText(MemberOf(range, "start_key"), "(start)"),
                    BoundText(MemberOf(range, "end_key"), "(end)"),
                    all ? "all data: no replica is left"
                        : fmt::format("writes that did not reach store {}",
                                      CellOf(MemberOf(range, "store")))});
  }
  std::string text = rows.size() > 1 ? Align(rows) : "";
  for (const nlohmann::json& detail : MemberOf(stage, "details")) text += CellOf(detail) + "\n";
  const size_t kept = rows.size() - 1 - emptied;
  if (done)
    return text + fmt::format(
                      "Every region has a leader again. Ranges that may have lost writes: {}; that "
                      "lost all data: {}.\n",
                      kept, emptied);
  return text + fmt::format(
                    "Dry run: nothing was changed. Ranges that may lose writes: {}; that would "
                    "lose all data: {}.\n",
                    kept, emptied);
}

// PD takes a store for lost only after 20 seconds of silence.
absl::Status StartRecovery(const PdApi& pd, const RecoveryCommand& command) {
  const nlohmann::json request = {{"stores", command.lost_stores},
                                  {"dry-run", !command.confirmed},
                                  {"timeout", command.wait_seconds}};
  return WaitFor(std::min(command.wait_seconds, 30), [&] {
    const absl::Status status = pd.Call("POST", kRecoveryPath, request).status();
    const protocol::Reason reason = protocol::ReasonOf(status);
    // The caller checks that it is the same request.
    if (reason == protocol::Reasons::RECOVERY_RUNNING) return absl::OkStatus();
    return reason == protocol::Reasons::TEMPORARY ? absl::UnavailableError(status.message())
                                                  : status;
  });
}

absl::StatusOr<protocol::RecoveryInfo> AskStore(http::Client* http, const std::string& url) {
  ASSIGN_OR_RETURN(
      const http::Response response,
      http->Fetch({.url = url + "/recovery-info", .timeout = std::chrono::minutes(5)}));
  if (response.status == 403)
    return PermissionDenied("{} answered 403: {}", url, Printable(response.body.substr(0, 200)));
  try {
    const auto json = nlohmann::json::parse(response.body);
    auto info = json.get<protocol::RecoveryInfo>();
    info.cluster_format = json.value("cluster_format", 0);  // Stores of 0.1.0 have none.
    info.max_keyspace_id = json.value("max_keyspace_id", 0U);
    info.access_mode = json.value("access_mode", 0);
    return info;
  } catch (const nlohmann::json::exception&) {
    return FailedPrecondition(
        "{} is not the status address of a store with data: it answered {} {}", url,
        response.status, Printable(response.body.substr(0, 100)));
  }
}

// Returns the id of the cluster that PD had already, or 0.
absl::StatusOr<uint64_t> PutIfEmpty(const Common& common,
                                    const protocol::RecoveredMetadata& metadata) {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare* missing = txn.add_compare();
  missing->set_key(protocol::kClusterIdRecord);
  missing->set_target(etcdserverpb::Compare::CREATE);
  missing->set_create_revision(0);
  txn.add_failure()->mutable_request_range()->set_key(protocol::kClusterIdRecord);
  for (const auto& [key, value] : metadata.records) {
    etcdserverpb::PutRequest* put = txn.add_success()->mutable_request_put();
    put->set_key(key);
    put->set_value(value);
  }
  rpc::GrpcChannelPool channels(
      {.tls = {.ca_path = common.ca, .cert_path = common.cert, .key_path = common.key}});
  absl::StatusOr<etcdserverpb::TxnResponse> reply = InvalidArgument("--pd is empty");
  for (const std::string& endpoint : common.Endpoints()) {
    reply = rpc::CallUnaryAndWait<etcdserverpb::TxnResponse>(
        *channels.Get(endpoint), "/etcdserverpb.KV/Txn", txn, {.timeout = common.timeout()});
    if (reply.ok()) break;
  }
  if (absl::IsUnavailable(reply.status()) || absl::IsDeadlineExceeded(reply.status())) {
    return Unavailable("waiting for an empty PD with --await-recovery at {}: {}", common.pd,
                       Message(reply.status()));
  }
  RETURN_IF_ERROR(reply.status());
  if (reply->succeeded()) return 0;
  for (const etcdserverpb::ResponseOp& op : reply->responses()) {
    for (const auto& record : op.response_range().kvs()) {
      if (record.value().size() == 8) return GetBig64(record.value());
    }
  }
  return DataLoss("PD's cluster id is damaged");
}

absl::Status CheckStoresAreBack(const PdApi& pd,
                                const std::vector<protocol::RecoveryInfo>& stores) {
  for (const protocol::RecoveryInfo& store : stores) {
    absl::Status found = pd.Read(fmt::format("/pd/api/v1/store/{}", store.store_id)).status();
    if (absl::IsPermissionDenied(found)) return found;
    if (!found.ok())
      return Unavailable("PD is rebuilt; waiting for store {} to register", store.store_id);
  }
  if (std::ranges::none_of(stores, &protocol::RecoveryInfo::access_mode)) return absl::OkStatus();
  return Annotate(AwaitInForce(pd, {}).status(), "waiting for the access table");
}

}  // namespace

absl::StatusOr<std::string> RecoverQuorum(const Common& common, const RecoveryCommand& command) {
  http::Client http(common.Http());
  const PdApi pd{&http, common.Urls(), common.timeout()};
  RETURN_IF_ERROR(StartRecovery(pd, command));
  const nlohmann::json stores = std::set(command.lost_stores.begin(), command.lost_stores.end());
  nlohmann::json stage;
  RETURN_IF_ERROR(WaitFor(command.wait_seconds + 5, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const nlohmann::json stages, pd.Read(std::string(kRecoveryPath) + "/show"));
    stage = stages.is_array() && !stages.empty() ? stages.back() : nullptr;
    if (MemberOf(stage, "state").is_null())
      return Aborted(
          "PD's leader has changed: run the command again, but take the affected ranges from the "
          "first dry run");
    if (stage["stores"] != stores || stage["dry-run"] == command.confirmed)
      return Aborted("another recovery or dry run is in progress");
    if (stage["state"] == "failed") return absl::AbortedError(CellOf(stage["info"]));
    const nlohmann::json& details = stage["details"];
    return stage["state"] == "finished"
               ? absl::OkStatus()
               : absl::UnavailableError(CellOf(details.empty() ? details : details.front()));
  }));
  return common.json() ? Indented(stage) : DamageText(stage, command.confirmed);
}

absl::StatusOr<std::string> RecoverPd(const Common& common, const RecoveryCommand& command) {
  http::Client http(common.Http());
  std::vector<protocol::RecoveryInfo> stores;
  for (const std::string& address : command.status_addresses) {
    const std::string scheme = address.find("://") != std::string::npos ? ""
                               : common.ca.empty()                      ? "http://"
                                                                        : "https://";
    RETURN_IF_ERROR(WaitFor(std::min(command.wait_seconds, 15), [&] {
      const auto info = AskStore(&http, scheme + address);
      if (info.ok()) stores.push_back(*info);
      return info.status();
    }));
  }
  ASSIGN_OR_RETURN(
      const auto metadata,
      protocol::RecoverMetadata(stores, {command.lost_stores.begin(), command.lost_stores.end()},
                                EntropySeed()));
  uint64_t existing = 0;
  if (command.confirmed) {
    RETURN_IF_ERROR(WaitFor(command.wait_seconds, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(existing, PutIfEmpty(common, metadata));
      return absl::OkStatus();
    }));
    if (existing != 0 && existing != metadata.cluster_id) {
      return FailedPrecondition(
          "PD serves cluster {}, not the stores' cluster {}: start it with an empty data directory "
          "and --await-recovery",
          existing, metadata.cluster_id);
    }
    RETURN_IF_ERROR(WaitFor(command.wait_seconds, [&] {
      return CheckStoresAreBack({&http, common.Urls(), common.timeout()}, stores);
    }));
  }
  if (common.json())
    return Indented({{"cluster_id", std::to_string(metadata.cluster_id)},
                     {"last_id", metadata.last_id},
                     {"last_timestamp", std::to_string(metadata.last_ts)},
                     {"changed", command.confirmed && existing == 0}});
  if (existing != 0)
    return fmt::format("PD serves cluster {} already; nothing was changed.\n", existing);
  return fmt::format(
      "{} cluster {} from {} stores, with ids above {} and timestamps above {}.\n"
      "A rebuilt PD has no keyspaces, and runs no GC until `tikv-ctl gc lifetime` sets a "
      "lifetime.\n",
      command.confirmed ? "Rebuilt" : "Dry run: would rebuild", metadata.cluster_id, stores.size(),
      metadata.last_id, metadata.last_ts);
}

}  // namespace tikv::client
