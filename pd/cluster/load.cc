// How a Cluster begins and ends to serve.
#include <absl/strings/str_split.h>

#include <algorithm>
#include <charconv>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "pd/cluster/cluster.h"
#include "pd/core/config_file.h"
#include "pd/core/gc_config.h"
#include "pd/core/json.h"
#include "pd/schedule/scheduler_keys.h"

namespace tikv::pd {
namespace {

constexpr std::chrono::milliseconds kTick{100};
// So many saved regions are read before the leader serves, and then at a time while it does.
constexpr size_t kFirstPage = 16'384, kLaterPage = 4'096;

uint64_t Number(std::string_view text) {
  uint64_t v = 0;
  std::from_chars(text.data(), text.data() + text.size(), v);
  return v;
}

double Fraction(std::string_view text) {
  double v = 1;
  std::from_chars(text.data(), text.data() + text.size(), v);
  return v > 0 ? v : 1;
}

// nullopt for what is no JSON object.
std::optional<ServiceSafePoint> ReadSafePoint(std::string_view text) {
  const auto json = ParseJson(text);
  if (!json.ok() || !json->is_object()) return std::nullopt;
  return ServiceSafePoint{JsonMember(*json, "safe_point", uint64_t{0}),
                          JsonMember(*json, "expired_at", int64_t{0})};
}

std::string After(const std::string& key, const std::string& prefix) {
  return key.substr(prefix.size());
}

// `path` is KIND/KEYSPACE or KIND/KEYSPACE/BARRIER.  Other records of keyspaces are skipped.
void LoadKeyspaceGc(const std::string& path, const std::string& value, ClusterState* state) {
  const std::vector<std::string> parts = absl::StrSplit(path, absl::MaxSplits('/', 2));
  if (parts.size() < 2) return;
  const auto scope = state->keyspace_gc.find(static_cast<uint32_t>(Number(parts[1])));
  if (scope == state->keyspace_gc.end()) return;
  GcState& gc = scope->second;
  if (parts[0] == Keys::kGcSafePoint) {
    gc.Load(Number(value), gc.txn_safe_point());
  } else if (parts[0] == Keys::kTxnSafePoint) {
    gc.Load(gc.gc_safe_point(), Number(value));
  } else if (parts[0] == Keys::kLifetimeMs) {
    gc.set_lifetime_ms(static_cast<int64_t>(std::min<uint64_t>(Number(value), INT64_MAX)));
  } else if (parts[0] == Keys::kBarriers && parts.size() == 3) {
    if (auto point = ReadSafePoint(value)) gc.LoadService(parts[2], *point);
  }
}

}  // namespace

void Cluster::OnBecomeLeader(uint64_t term) {
  host_.executor->Post([this, term] { Load(term); });
}

void Cluster::OnLoseLeadership(uint64_t term) {
  term_ = 0;
  bootstrapped_ = false;
  host_.executor->Post([this, term] { Unload(term); });
}

void Cluster::Load(uint64_t term) {
  if (host_.meta->leader_term() != term) return;
  if (keys_ == nullptr) keys_ = std::make_unique<Keys>(meta::KeyRoot(cluster_id()));
  ClusterState fresh;
  std::string first_region;
  if (absl::Status s = LoadRecords(&fresh, &first_region); !s.ok()) {
    // Every member holds the same records, so none could do better.  Rare looks are enough: the
    // record has to be put right from outside, which the etcd services allow meanwhile.
    Trouble(s);
    host_.executor->PostAfter(std::chrono::seconds(1), [this, term] { Load(term); });
    return;
  }
  Trouble(absl::OkStatus());
  RegionCache::Page saved = ReadSavedRegions("", kFirstPage);
  EndStreams();  // A heartbeat may have overtaken Unload.
  std::lock_guard lock(mu_);
  if (host_.meta->leader_term() != term) return;
  wall_ahead_nanos_ = host_.clock->Wall().nanos - host_.clock->Now().nanos;
  next_store_check_ms_ = next_flush_ms_ = 0;
  writer_.Recover();
  fresh.checker = RegionChecker(&state_.operators);
  {
    std::lock_guard routing(routing_mu_);
    state_ = std::move(fresh);
  }
  state_.operators.Observe(metrics_.get());
  state_.checker = RegionChecker(&state_.operators);
  state_.leader_since_ms = NowMs();
  state_.stores.ForgetFuture(state_.leader_since_ms);
  state_.Counts(state_.leader_since_ms);  // Before there are regions to count again.
  AddSavedRegions(term, std::move(saved), first_region);
  term_ = term;
  bootstrapped_ = state_.bootstrapped;
  ExtendIds();
  ExpireLabels();
  RaiseFormat();
  if (state_.bootstrapped) CreatePreallocatedKeyspaces();
  // Of this term only: leadership may go and come back before the first is due.
  host_.executor->PostAfter(kTick, [this, term] {
    if (term_ == term) Tick();
  });
}

void Cluster::Trouble(const absl::Status& why) {
  std::string text(Message(why));
  {
    std::lock_guard lock(mu_);
    if (trouble_ == text) return;
    trouble_ = text;
  }
  if (!why.ok() && host_.report) host_.report("elected leader, but cannot serve", text);
}

void Cluster::Warn(const std::vector<std::string>& sentences) const {
  if (!host_.warn) return;
  for (const std::string& sentence : sentences) host_.warn(sentence);
}

void Cluster::Restore() {
  const uint64_t term = term_;
  if (term == 0) return;  // Load begins anew.
  // Behind what failed in the log of this term: once it is through, the failed change has taken
  // effect after all or never will.
  meta::Txn barrier;
  barrier.leader_term = term;
  host_.meta->Commit(std::move(barrier), [this, term](absl::StatusOr<meta::TxnResult> result) {
    host_.executor->Post([this, term, ok = result.ok()] {
      if (ok) return FinishRestore(term);
      host_.executor->PostAfter(std::chrono::milliseconds(200), [this, term] {
        if (term_ == term) Restore();
      });
    });
  });
}

void Cluster::FinishRestore(uint64_t term) {
  if (term_ != term) return;
  ClusterState fresh;
  std::string unused;
  absl::Status s = LoadRecords(&fresh, &unused);
  Trouble(s);
  if (!s.ok()) {
    host_.executor->PostAfter(std::chrono::seconds(1), [this, term] { FinishRestore(term); });
    return;
  }
  std::lock_guard lock(mu_);
  if (term_ != term) return;
  for (const auto& [id, old] : state_.stores.all()) {
    if (StoreInfo* store = fresh.stores.FindMutable(StoreId(id))) store->KeepVolatile(old);
  }
  for (SchedulerEntry& entry : fresh.schedulers) {
    const SchedulerEntry* old = state_.FindScheduler(entry.scheduler->name());
    if (old == nullptr) continue;
    entry.paused_at_ms = old->paused_at_ms;
    entry.paused_until_ms = old->paused_until_ms;
  }
  state_.bootstrapped = fresh.bootstrapped;
  state_.meta = std::move(fresh.meta);
  state_.bootstrap_time_s = fresh.bootstrap_time_s;
  state_.format = fresh.format;
  state_.config = fresh.config;
  state_.stores = std::move(fresh.stores);
  state_.schedulers = std::move(fresh.schedulers);
  state_.keyspaces = std::move(fresh.keyspaces);
  state_.labels = std::move(fresh.labels);
  state_.rules = std::move(fresh.rules);
  state_.dr = std::move(fresh.dr);
  state_.patrol.Recheck();
  state_.gc = std::move(fresh.gc);
  state_.keyspace_gc = std::move(fresh.keyspace_gc);
  state_.history_start = fresh.history_start;
  state_.external_ts = fresh.external_ts;
  state_.markers = std::move(fresh.markers);
  bootstrapped_ = state_.bootstrapped;
  writer_.Recover();
  ExtendIds();
  if (state_.bootstrapped) CreatePreallocatedKeyspaces();
}

void Cluster::Unload(uint64_t term) {
  RegionTable regions;  // Freed outside the locks.
  {
    std::lock_guard lock(mu_);
    if (term_ != 0 && term_ != term) return;  // Leads again already.
    // A Load that ran while leadership ended may have set it after OnLoseLeadership.
    term_ = 0;
    bootstrapped_ = false;
    state_.ids.Fail(Unavailable("not leader"));
    state_.operators.Clear();
    std::lock_guard routing(routing_mu_);
    std::swap(regions, state_.regions);
  }
  EndStreams();
  if (cache_ != nullptr) cache_->Flush().IgnoreError();
}

RegionCache::Page Cluster::ReadSavedRegions(const std::string& from, size_t limit) {
  if (cache_ == nullptr) return {};
  RegionCache::Page page = cache_->Load(from, limit);
  // A cache only: heartbeats bring what it cannot.
  if (!page.status.ok() && host_.report) {
    host_.report("the region cache cannot be read", Message(page.status));
  }
  return page;
}

void Cluster::AddSavedRegions(uint64_t term, RegionCache::Page page,
                              const std::string& first_region) {
  state_.loading = page.next.has_value();
  if (state_.loading) {
    // The next page is read while this one is added.  On the executor, each page would wait behind
    // the heartbeats that all stores send to a new leader.
    TaskRunner* loader = host_.pool != nullptr ? host_.pool : host_.executor;
    loader->Post([this, term, from = *std::move(page.next), first_region] {
      RegionCache::Page next = ReadSavedRegions(from, kLaterPage);
      std::lock_guard lock(mu_);
      if (term_ == term) AddSavedRegions(term, std::move(next), first_region);
    });
  }
  for (std::shared_ptr<RegionInfo>& region : page.regions) {
    if (state_.merges.Outdates(*region)) {
      cache_->Remove(region->id());
      continue;
    }
    std::lock_guard routing(routing_mu_);
    for (const RegionPtr& outdated : state_.regions.PutSaved(std::move(region))) {
      cache_->Remove(outdated->id());
    }
  }
  if (state_.loading) return;
  auto region = std::make_shared<RegionInfo>();
  if (region->meta.ParseFromString(first_region) && region->id() && region->HasValidRange() &&
      !state_.merges.Outdates(*region) &&
      state_.regions.Scan(region->start(), region->end(), 1).empty()) {
    std::lock_guard routing(routing_mu_);
    state_.regions.PutSaved(std::move(region));
  }
}

absl::Status Cluster::LoadRecords(ClusterState* state, std::string* first_region) const {
  ASSIGN_OR_RETURN(meta::RangeResult all,
                   host_.meta->RangeLocal(meta::KeyRange::Prefix(keys_->root())));
  std::map<std::string, std::string> schedulers;
  // pd-server does not start with a file that this refuses.
  const FileConfig file = ReadFileConfig(host_.config_text, "file").value_or(FileConfig());
  state->config = file.config;
  for (const meta::KeyValue& kv : all.kvs) {
    if (kv.key.starts_with(keys_->Regions())) {
      *first_region = kv.value;
    } else if (kv.key.starts_with(keys_->Schedulers())) {
      schedulers[After(kv.key, keys_->Schedulers())] = kv.value;
    } else if (absl::Status s = LoadRecord(kv, state); !s.ok()) {
      return DataLoss("cannot decode the record {} ({}): repair it with etcdctl", kv.key,
                      Message(s));
    }
  }
  // These belong to keyspaces and stores, which may stand behind them.
  for (const meta::KeyValue& kv : all.kvs) {
    if (kv.key.starts_with(keys_->KeyspaceRecords())) {
      LoadKeyspaceGc(After(kv.key, keys_->KeyspaceRecords()), kv.value, state);
    }
    if (!kv.key.starts_with(keys_->Weights())) continue;
    StoreInfo* s = state->stores.FindMutable(StoreId(Number(After(kv.key, keys_->Weights()))));
    if (s == nullptr) continue;
    (kv.key == keys_->LeaderWeight(s->meta.id()) ? s->leader_weight : s->region_weight) =
        Fraction(kv.value);
  }
  for (auto& [id, gc] : state->keyspace_gc) gc.RaiseTo(state->history_start);
  LoadSchedulers(state, schedulers);
  LoadLabelRules(all.kvs, state);
  RETURN_IF_ERROR(LoadRules(all.kvs, state));
  Warn(file.OverriddenBy(state->config));
  if (state->config.dr().enabled && !state->config.dr().active()) Warn({DrConfig::kIncomplete});
  return absl::OkStatus();
}

absl::Status Cluster::LoadRecord(const meta::KeyValue& kv, ClusterState* state) const {
  const absl::Status bad = DataLoss("not a valid message of the expected type");
  if (kv.key == keys_->Cluster()) {
    if (!state->meta.ParseFromString(kv.value)) return bad;
    state->bootstrapped = true;
  } else if (kv.key == keys_->BootstrapTime()) {
    state->bootstrap_time_s = static_cast<int64_t>(Number(kv.value));
    state->keyspaces.SetBootstrapTime(state->bootstrap_time_s);
  } else if (kv.key == keys_->Format()) {
    const uint64_t format = Number(kv.value);
    if (format == 0 || format > kCurrentFormat) return DataLoss("it is not a known cluster format");
    state->format = static_cast<int>(format);
  } else if (kv.key == keys_->AllocId()) {
    if (kv.value.size() != 8) return DataLoss("it is not 8 bytes long");
    state->ids.Reset(GetBig64(kv.value));
  } else if (kv.key == keys_->Config()) {
    RETURN_IF_ERROR(state->config.Load(kv.value));
  } else if (kv.key == keys_->DrState()) {
    RETURN_IF_ERROR(state->dr.Load(kv.value));
  } else if (kv.key == keys_->ExternalTimestamp()) {
    state->external_ts = Number(kv.value);
  } else if (kv.key == keys_->LastKeyspaceId()) {
    state->keyspaces.Reserve(static_cast<uint32_t>(Number(kv.value)));
  } else if (kv.key == keys_->HistoryStart()) {
    state->history_start = Number(kv.value);
  } else if (kv.key == keys_->GcSafePoint()) {
    state->gc.Load(Number(kv.value), state->gc.txn_safe_point());
  } else if (kv.key == keys_->TxnSafePoint()) {
    state->gc.Load(state->gc.gc_safe_point(), Number(kv.value));
  } else if (kv.key.starts_with(keys_->ServiceSafePoints())) {
    if (auto point = ReadSafePoint(kv.value)) {
      state->gc.LoadService(After(kv.key, keys_->ServiceSafePoints()), *point);
    }
  } else if (kv.key.starts_with(keys_->GlobalBarriers())) {
    if (auto point = ReadSafePoint(kv.value)) {
      state->gc.LoadGlobalBarrier(After(kv.key, keys_->GlobalBarriers()), *point);
    }
  } else if (kv.key.starts_with(keys_->Stores())) {
    metapb::Store store;
    if (!store.ParseFromString(kv.value) || store.id() == 0) return bad;
    state->stores.Load(std::move(store));
  } else if (kv.key.starts_with(keys_->Keyspaces())) {
    Keyspace keyspace;
    if (!keyspace.ParseFromString(kv.value) || keyspace.name().empty()) return bad;
    if (HasOwnSafePoints(keyspace)) state->keyspace_gc.try_emplace(keyspace.id());
    state->keyspaces.Load(std::move(keyspace));
  } else if (kv.key.starts_with(keys_->Merges())) {
    state->merges.Load(kv.value);
  } else if (kv.key.starts_with(keys_->Marker(""))) {
    state->markers.insert(After(kv.key, keys_->Marker("")));
  }
  return absl::OkStatus();
}

void Cluster::LoadSchedulers(ClusterState* state,
                             const std::map<std::string, std::string>& configs) const {
  std::vector<std::string> notes;
  for (const auto& entry : state->config.Section("schedule").at("schedulers-v2")) {
    auto scheduler = SchedulerOfEntry(entry, &notes);
    if (scheduler == nullptr) continue;
    // A file has one entry for each store of evict-leader and grant-leader.
    if (SchedulerEntry* first = state->FindScheduler(scheduler->name())) {
      for (const StoreId store : scheduler->Stores()) first->scheduler->AddStore(store);
      continue;
    }
    if (auto config = configs.find(scheduler->name()); config != configs.end()) {
      scheduler->Load(ParseJson(config->second).value_or(Scheduler::Json()));
    }
    state->schedulers.push_back({std::move(scheduler)});
  }
  Warn(notes);
}

void Cluster::ChangeSchedulers(const std::function<absl::Status(ClusterState&)>& change,
                               Done done) {
  Change(
      [&](ClusterState& state) -> absl::StatusOr<std::vector<meta::Op>> {
        std::vector<std::string> before;
        for (const auto& e : state.schedulers) before.push_back(e.scheduler->name());
        RETURN_IF_ERROR(change(state));
        PauseLeaderMoves();
        // Defaults stay in the list, disabled when removed, so that a restart does not revive them.
        Config::Json list = Config::Json::array();
        auto add = [&](const std::string& type, bool disabled) {
          list.push_back(
              {{"type", type}, {"args", nullptr}, {"disable", disabled}, {"args-payload", ""}});
        };
        for (const std::string& name : DefaultSchedulers()) {
          add(NewScheduler(name)->type(), state.FindScheduler(name) == nullptr);
        }
        std::vector<meta::Op> ops;
        for (const auto& e : state.schedulers) {
          const auto& defaults = DefaultSchedulers();
          if (std::find(defaults.begin(), defaults.end(), e.scheduler->name()) == defaults.end()) {
            add(e.scheduler->type(), false);
          }
          ops.push_back(meta::Op::Put(keys_->Scheduler(e.scheduler->name()),
                                      e.scheduler->ConfigJson().dump()));
          std::erase(before, e.scheduler->name());
        }
        for (const std::string& gone : before) {
          ops.push_back(meta::Op::Delete(keys_->Scheduler(gone)));
        }
        RETURN_IF_ERROR(state.config.UpdateSection("schedule", {{"schedulers-v2", list}}));
        ops.push_back(ConfigOp());
        return ops;
      },
      std::move(done));
}

}  // namespace tikv::pd
