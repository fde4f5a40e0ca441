// GET stores/ok-to-stop: asks every store for its leaders' views, and judges by them.
#include <absl/strings/str_split.h>

#include <atomic>

#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/stop_check.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

// One request.  Its calls to the stores keep it alive.
class StopSurvey : public std::enable_shared_from_this<StopSurvey> {
 public:
  // `slot`: held for as long as it runs.
  StopSurvey(Api* api, CallPtr call, std::shared_ptr<void> slot)
      : api_(*api), call_(std::move(call)), slot_(std::move(slot)) {}

  void Start() {
    if (!ReadQuery()) return;
    if (const absl::Status s =
            api_.cluster().Read([this](const ClusterState& state) { return ListStores(state); });
        !s.ok()) {
      return call_->Error(s);
    }
    replicapb::LeaderViewsRequest request;
    request.set_cluster_id(api_.cluster().cluster_id());
    for (const auto& store : addresses_) {
      rpc::CallUnary<replicapb::LeaderViewsResponse>(
          *api_.context().channels->Get(store.second), "/replicapb.Replicas/GetLeaderViews",
          request, {.timeout = std::chrono::seconds(2), .runner = api_.cluster().host().pool},
          [self = shared_from_this(),
           id = store.first](absl::StatusOr<replicapb::LeaderViewsResponse> views) {
            self->OnViews(id, std::move(views));
          });
    }
    if (!addresses_.empty()) return;
    const MutexLock lock(&mutex_);
    Reply();
  }

 private:
  bool ReadQuery() {
    const std::string ignore = call_->Query("ignore-unreplicated");
    if (!ignore.empty() && ignore != "true" && ignore != "false") {
      call_->Message("ignore-unreplicated must be true or false", 400);
      return false;
    }
    ignore_unreplicated_ = ignore == "true";
    if (!call_->request().Query("ids")) return true;
    const std::vector<std::string> ids = absl::StrSplit(call_->Query("ids"), ',');
    for (const std::string& text : ids) {
      const std::optional<uint64_t> id = call_->Id(text);
      if (!id) return false;
      stopping_.insert(*id);
    }
    return true;
  }

  absl::Status ListStores(const ClusterState& state) {
    for (const uint64_t id : stopping_) {
      if (state.stores.Find(StoreId(id)) == nullptr) return NotFound("store {} not found", id);
    }
    if (!state.regions.Covered()) return Unavailable("PD does not know all regions yet");
    const int64_t now = api_.cluster().NowMs();
    for (const auto& [id, store] : state.stores.all()) {
      if (!store.removed()) stores_.push_back(id);
      if (store.removed() || store.SilentFor(0, now, state.leader_since_ms)) {
        const MutexLock lock(&mutex_);
        check_.AddUnreachableStore(id, "it sends no heartbeats");
      } else {
        addresses_[id] = store.meta.address();
      }
    }
    return absl::OkStatus();
  }

  void OnViews(uint64_t store, absl::StatusOr<replicapb::LeaderViewsResponse> views) {
    const MutexLock lock(&mutex_);
    if (views.ok()) {
      check_.AddViews(*std::move(views));
    } else if (absl::IsUnimplemented(views.status())) {
      check_.AddLegacyStore(store);
    } else {
      check_.AddUnreachableStore(store, std::string(Message(views.status())));
    }
    if (++answers_ == addresses_.size()) Reply();
  }

  Json Judge(const std::set<uint64_t>& stopping) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const StopVerdict verdict = check_.Judge(stopping, ignore_unreplicated_);
    Json regions = Json::array();
    for (const auto& [id, reason] : verdict.reasons)
      regions.push_back({{"id", id}, {"reason", reason}});
    return {{"ok", verdict.blocking == 0},
            {"count", verdict.blocking},
            {"regions", std::move(regions)}};
  }

  void Reply() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    check_.Complete(api_.cluster().regions().Scan("", "", 0));
    Json reply = stopping_.empty() ? Json{{"stores", Json::array()}} : Judge(stopping_);
    for (size_t i = 0; stopping_.empty() && i < stores_.size(); ++i) {
      reply["stores"].emplace_back(Judge({stores_[i]}))["id"] = stores_[i];
    }
    reply["unverified_stores"] = check_.legacy_stores();
    call_->Reply(std::move(reply));
  }

  Api& api_;
  const CallPtr call_;
  const std::shared_ptr<void> slot_;
  std::set<uint64_t> stopping_;  // Empty: each store by itself.
  bool ignore_unreplicated_ = false;
  std::vector<uint64_t> stores_;
  std::map<uint64_t, std::string> addresses_;
  Mutex mutex_;
  StopCheck check_ ABSL_GUARDED_BY(mutex_);
  size_t answers_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace

void RegisterStopRoutes(Api& routes) {
  routes.Route("GET", "stores/ok-to-stop", Served::kCluster,
               [running = std::make_shared<std::atomic<int>>(0)](Api& api, const CallPtr& call) {
                 constexpr int kMaxSurveys = 4;  // Each holds a view of every region.
                 if (api.context().channels == nullptr)
                   return call->Message("this PD cannot reach the stores", 501);
                 std::shared_ptr<void> slot(nullptr, [running](void*) { --*running; });
                 if (++*running > kMaxSurveys)
                   return call->Message("too many of these requests are running", 503);
                 std::make_shared<StopSurvey>(&api, call, std::move(slot))->Start();
               });
}

}  // namespace tikv::pd
