// admin/history-start: a restore tells PD from which timestamp on the cluster's data is complete.
#include <absl/strings/numbers.h>

#include <atomic>

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "pd/core/json.h"
#include "pd/service/http/api.h"
#include "pd/tso/tso.h"
#include "proto/extensions.pb.h"
#include "protocol/backup.h"

namespace tikv::pd {
namespace {

absl::Status CheckHistoryMayStart(Api& api, uint64_t ts) {
  const auto key = std::string(protocol::kBackupConfigPath).append(protocol::kRestoreItem);
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   api.meta().RangeLocal(meta::KeyRange::Single(key)));
  const Json restore = found.kvs.empty() ? Json() : ParseJson(found.kvs[0].value).value_or(Json());
  if (JsonMember(restore, "finished", true)) {
    return InvalidArgument("the start of history can be set only during a restore");
  }
  ASSIGN_OR_RETURN(const tso::Timestamp now, api.cluster().host().tso->Allocate(1));
  if (ts <= now.Compose()) return absl::OkStatus();
  return InvalidArgument("timestamp {} is in the future: PD's current one is {}", ts,
                         now.Compose());
}

// A store that does not answer learns of the safe points at its next start or poll.
void ReplyOnceStoresKnow(Api& api, const CallPtr& call) {
  static constexpr char kDone[] = "The safe points are raised.";
  std::vector<std::string> addresses;
  api.cluster().Read([&](const ClusterState& state) {
    for (const auto& [id, store] : state.stores.all()) {
      if (!store.removed()) addresses.push_back(store.meta.address());
    }
  });
  if (addresses.empty()) return call->Message(kDone);
  const auto missing = std::make_shared<std::atomic<size_t>>(addresses.size());
  for (const std::string& address : addresses) {
    rpc::CallUnary<replicapb::RefreshResponse>(
        *api.context().channels->Get(address), "/replicapb.Replicas/RefreshSafePoints",
        replicapb::RefreshRequest(),
        {.timeout = std::chrono::seconds(2), .runner = api.cluster().host().pool},
        [call, missing](const absl::StatusOr<replicapb::RefreshResponse>&) {
          if (--*missing == 0) call->Message(kDone);
        });
  }
}

void SetHistoryStart(Api& api, const CallPtr& call) {
  const std::optional<Json> body = call->Body(false);
  if (!body) return;
  uint64_t ts = 0;
  if (!absl::SimpleAtoi(JsonMember(*body, "timestamp", std::string()), &ts)) {
    return call->Message("expected an object with \"timestamp\" as a decimal string", 400);
  }
  if (const absl::Status s = CheckHistoryMayStart(api, ts); !s.ok()) return call->Error(s);
  api.cluster().safe_points().StartHistoryAt(ts, [&api, call](const absl::Status& s) {
    s.ok() ? ReplyOnceStoresKnow(api, call) : call->Error(s);
  });
}

}  // namespace

void RegisterHistoryRoutes(Api& api) {
  api.Route("POST", "admin/history-start", Served::kCluster, SetHistoryStart);
}

}  // namespace tikv::pd
