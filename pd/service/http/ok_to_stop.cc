// stores/ok-to-stop: asks every store for its leaders' views, and judges by them.  POST also
// reserves the stores, and DELETE releases them.
#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <atomic>

#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/stop_check.h"
#include "pd/cluster/stop_reservations.h"
#include "pd/meta/meta_store.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

// The reservations as they were read, which may be written back only if nobody else has.
struct Record {
  StopReservations reservations;
  meta::Compare unchanged;
};

void ReadRecord(Api& api, const CallPtr& call, std::function<void(Record)> then) {
  const std::string key = meta::KeyRoot(api.cluster().cluster_id()) + "stop_reservations";
  api.meta().Range(
      meta::KeySelector::Single(key), {},
      [&api, call, key, then = std::move(then)](absl::StatusOr<meta::RangeResult> found) {
        if (!found.ok()) return call->Error(found.status());
        const meta::KeyValue kv = found->kvs.empty() ? meta::KeyValue() : found->kvs[0];
        then({api.cluster().Read([&](const ClusterState& state) {
                return StopReservations(kv.value, state.stores, api.cluster().NowMs());
              }),
              found->kvs.empty() ? meta::Compare::Missing(key)
                                 : meta::Compare::ModRevisionIs(key, kv.mod_revision)});
      });
}

void SaveRecord(Api& api, const CallPtr& call, const Record& record, Json reply) {
  meta::Txn txn;
  txn.when = {record.unchanged};
  txn.then = {meta::Op::Put(record.unchanged.key, record.reservations.Serialize())};
  api.meta().Commit(std::move(txn), [call, reply = std::move(reply)](
                                        absl::StatusOr<meta::TxnResult> result) mutable {
    if (!result.ok()) return call->Error(result.status());
    if (result->succeeded) return call->Reply(std::move(reply));
    call->Message("somebody else has just changed the reservations: try again", 409);
  });
}

// nullopt after a 400.
std::optional<std::string> ReadHolder(const CallPtr& call) {
  std::string holder = call->Query("holder");
  if (holder.empty() || holder.size() > 128 || !std::ranges::all_of(holder, absl::ascii_isgraph)) {
    return call->Refuse("holder must be a name of 1 to 128 ASCII characters without spaces");
  }
  return holder;
}

// One request.  Its calls to the stores keep it alive.  It reads the reservations before it asks
// the stores, so a store whose reservation has ended with its restart is seen as it is afterwards.
class StopSurvey : public std::enable_shared_from_this<StopSurvey> {
 public:
  // `slot`: held for as long as it runs.
  StopSurvey(Api* api, CallPtr call, std::shared_ptr<void> slot)
      : api_(*api), call_(std::move(call)), slot_(std::move(slot)) {}

  void Start(bool reserve) {
    if (!ReadQuery() || (reserve && !ReadReservation())) return;
    ReadRecord(api_, call_, [self = shared_from_this()](Record record) {
      self->reserved_ = record.reservations.StoresOfOthers(self->holder_);
      self->record_ = std::move(record);
      self->api_.cluster().host().pool->Post([self] { self->AskStores(); });
    });
  }

 private:
  void AskStores() {
    if (const absl::Status s =
            api_.cluster().Read([this](const ClusterState& state) { return ListStores(state); });
        !s.ok()) {
      return call_->Error(s);
    }
    for (const auto& [id, address] : addresses_) AskStore(id, /*attempt=*/1);
    if (!addresses_.empty()) return;
    const MutexLock lock(&mutex_);
    Reply();
  }

  // A broken connection says nothing about the store.  One that is down refuses the next at once.
  void AskStore(uint64_t store, int attempt) {
    constexpr int kAttempts = 3;
    replicapb::LeaderViewsRequest request;
    request.set_cluster_id(api_.cluster().cluster_id());
    rpc::CallUnary<replicapb::LeaderViewsResponse>(
        *api_.context().channels->Get(addresses_.at(store)), "/replicapb.Replicas/GetLeaderViews",
        request, {.timeout = std::chrono::seconds(2), .runner = api_.cluster().host().pool},
        [self = shared_from_this(), store,
         attempt](absl::StatusOr<replicapb::LeaderViewsResponse> views) {
          if (absl::IsUnavailable(views.status()) && attempt < kAttempts)
            return self->AskStore(store, attempt + 1);
          self->OnViews(store, std::move(views));
        });
  }

  bool ReadReservation() {
    constexpr int64_t kLongest = 86'400;
    if (stopping_.empty() || !absl::SimpleAtoi(call_->Query("ttl"), &ttl_seconds_) ||
        ttl_seconds_ < 1 || ttl_seconds_ > kLongest) {
      call_->Message(fmt::format("a reservation needs ids, and a ttl of 1 to {} seconds", kLongest),
                     400);
      return false;
    }
    holder_ = ReadHolder(call_).value_or("");
    return !holder_.empty();
  }

  bool ReadQuery() {
    holder_ = call_->Query("holder");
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
    if (!state.regions.Covered())
      return protocol::WithReason(protocol::Reasons::TEMPORARY,
                                  Unavailable("PD does not know all regions yet"));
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
    const StopVerdict verdict = check_.Judge(stopping, ignore_unreplicated_, reserved_);
    Json regions = Json::array();
    for (const auto& [id, reason] : verdict.reasons)
      regions.push_back({{"id", id}, {"reason", reason.text}, {"leaderless", reason.leaderless}});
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
    Json& others = reply["reservations"] = Json::array();
    for (const uint64_t id : reserved_) {
      const StopReservations::Reservation& one = record_->reservations.by_store().at(id);
      others.push_back({{"store", id},
                        {"holder", one.holder},
                        {"left_seconds", (one.until_ms - api_.cluster().NowMs()) / 1000}});
      // Its restart would end the reservation of whoever has yet to stop it.
      if (ttl_seconds_ > 0 && stopping_.contains(id)) reply["ok"] = false;
    }
    if (ttl_seconds_ == 0) return call_->Reply(std::move(reply));
    if (reply["ok"] == false) return call_->Reply(std::move(reply), 409);
    Reserve(std::move(reply));
  }

  void Reserve(Json reply) {
    const int64_t until_ms = api_.cluster().NowMs() + 1000 * ttl_seconds_;
    const absl::Status status = api_.cluster().Read([&](const ClusterState& state) -> absl::Status {
      for (const uint64_t id : stopping_) {
        ASSIGN_OR_RETURN(const StoreInfo* store, state.stores.Get(StoreId(id)));
        record_->reservations.Reserve(*store, holder_, until_ms);
      }
      return absl::OkStatus();
    });
    status.ok() ? SaveRecord(api_, call_, *record_, std::move(reply)) : call_->Error(status);
  }

  Api& api_;
  const CallPtr call_;
  const std::shared_ptr<void> slot_;
  std::set<uint64_t> stopping_;  // Empty: each store by itself.
  bool ignore_unreplicated_ = false;
  std::string holder_;
  int64_t ttl_seconds_ = 0;  // 0: it reserves nothing.
  std::optional<Record> record_;
  std::set<uint64_t> reserved_;  // By others.
  std::vector<uint64_t> stores_;
  std::map<uint64_t, std::string> addresses_;
  Mutex mutex_;
  StopCheck check_ ABSL_GUARDED_BY(mutex_);
  size_t answers_ ABSL_GUARDED_BY(mutex_) = 0;
};

void Release(Api& api, const CallPtr& call) {
  const std::optional<std::string> holder = ReadHolder(call);
  if (!holder) return;
  ReadRecord(api, call, [&api, call, holder](Record record) {
    record.reservations.Release(*holder);
    SaveRecord(api, call, record, fmt::format("{} has no reservations now.", *holder));
  });
}

}  // namespace

void RegisterStopRoutes(Api& routes) {
  const auto running = std::make_shared<std::atomic<int>>(0);
  for (const bool reserve : {false, true}) {
    routes.Route(reserve ? "POST" : "GET", "stores/ok-to-stop", Served::kCluster,
                 [running, reserve](Api& api, const CallPtr& call) {
                   constexpr int kMaxSurveys = 4;  // Each holds a view of every region.
                   if (api.context().channels == nullptr)
                     return call->Message("this PD cannot reach the stores", 501);
                   std::shared_ptr<void> slot(nullptr, [running](void*) { --*running; });
                   if (++*running > kMaxSurveys) {
                     call->DeclareReason(protocol::Reasons::TEMPORARY);
                     return call->Message("too many of these requests are running", 503);
                   }
                   std::make_shared<StopSurvey>(&api, call, std::move(slot))->Start(reserve);
                 });
  }
  routes.Route("DELETE", "stores/ok-to-stop", Served::kCluster, Release);
}

}  // namespace tikv::pd
