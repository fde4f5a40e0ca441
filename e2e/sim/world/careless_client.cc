#include "e2e/sim/world/careless_client.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "e2e/sim/plan/distributions.h"
#include "lib/base/memcomparable.h"
#include "proto/extension_fields.h"
#include "protocol/timestamp.h"
#include "protocol/txn_id.h"

namespace tikv::sim {
namespace {

using client::StoreRequest;
using client::StoreResponse;
using protocol::PhysicalMs;

constexpr int kCarelessLanes = 3;
constexpr int kMaxEndless = 6;  // Each keeps PD's patrol busy, and may stop a scan for a while.

template <class ClientOptions>
ClientOptions CarelessOptionsFor(Cluster* cluster) {
  ClientOptions options;
  for (const auto& pd : cluster->pds()) options.pd_endpoints.push_back(pd->name() + ":2379");
  return options;
}

StoreRequest PrewriteOf(uint64_t start_ts, const std::string& key, const std::string& primary,
                        uint64_t ttl_ms) {
  StoreRequest request;
  kvrpcpb::PrewriteRequest* prewrite = request.mutable_prewrite();
  prewrite->set_start_version(start_ts);
  prewrite->set_primary_lock(primary);
  prewrite->set_lock_ttl(ttl_ms);
  kvrpcpb::Mutation* mutation = prewrite->add_mutations();
  mutation->set_key(key);
  mutation->set_value("careless");
  return request;
}

StoreRequest StatusRequestOf(uint64_t start_ts, const std::string& primary) {
  StoreRequest request;
  request.mutable_checktxnstatus()->set_lock_ts(start_ts);
  request.mutable_checktxnstatus()->set_primary_key(primary);
  return request;
}

bool WasPrewritten(const StoreResponse& response) { return response.prewrite().errors().empty(); }

}  // namespace

CarelessClient::CarelessClient(Cluster* cluster, Violate violate)
    : cluster_(*cluster),
      violate_(std::move(violate)),
      random_(cluster->plan().seed, "careless"),
      machine_(cluster->AddBystander("careless")),
      channels_(rpc::SimProcess(&cluster->network(), &machine_)),
      driver_(CarelessOptionsFor<client::TxnClientOptions>(cluster), {}, {&channels_},
              strand_.get(), machine_.clock(), Random(cluster->plan().seed, "careless/driver")) {
  if (random_.OneIn(2)) {
    raw_.emplace(CarelessOptionsFor<client::ClientOptions>(cluster),
                 &cluster->AddBystander("careless-raw"), &cluster->network(), cluster->plan().seed);
  }
  for (int lane = 0; lane < kCarelessLanes; ++lane) Pause();
}

CarelessClient::~CarelessClient() {
  stopped_ = true;
  machine_.Kill();
  driver_.Close();
}

void CarelessClient::Pause() {
  strand_->PostAfter(Within(&random_, std::chrono::milliseconds(400)), [this] {
    if (stopped_) return;
    driver_.context()->timestamps->Next([this](const absl::StatusOr<uint64_t>& now) {
      if (!stopped_) Play(now.ok() ? Draw(*now) : Script());
    });
  });
}

void CarelessClient::Play(Script script) {
  if (stopped_) return;
  if (script.empty()) return Pause();
  const Step step = std::move(script.front());
  script.pop_front();
  step([this, script](bool go_on) { Play(go_on ? script : Script()); });
}

CarelessClient::Script CarelessClient::Draw(uint64_t start_ts) {
  cluster_.Count("careless scripts");
  if (cluster_.plan().options.access_control && random_.OneIn(4)) return Trespass(start_ts);
  const uint64_t dice = random_.Uniform(48);
  if (dice < 12) return ReadByOwnClock();
  if (dice < 16) return PushByOwnClock();
  if (dice < 17) return CommitByOwnClock();
  if (dice < 21) return CommitEarly(start_ts);
  if (dice < 24) return Abandon(start_ts);
  if (dice < 31) return BorrowStart();
  if (dice < 32) return ChangePrimary(start_ts);
  if (dice < 38) return WriteRawKey();
  if (dice < 41) return RepeatStart(start_ts);
  if (dice < 42) return CommitBelowPush(start_ts);
  if (dice < 46) return DeleteRawRange(start_ts);
  return dice < 47 ? FlushLate(start_ts) : OutliveTtl(start_ts);
}

// ---- the mistakes ----

CarelessClient::Script CarelessClient::ReadByOwnClock() {
  const std::string key = cluster_.txn_ledger().mvcc().KeyNumber(random_.Next());
  if (key.empty()) return {};
  StoreRequest request;
  if (random_.OneIn(2)) {
    request.mutable_get()->set_key(key);
    request.mutable_get()->set_version(OwnClock());
  } else {
    request.mutable_scan()->set_start_key(key);
    request.mutable_scan()->set_limit(3);
    request.mutable_scan()->set_version(OwnClock());
  }
  return {Send(key, std::move(request))};
}

CarelessClient::Script CarelessClient::PushByOwnClock() {
  const auto lock = cluster_.txn_ledger().mvcc().LockNumber(random_.Next());
  if (!lock) return {};
  StoreRequest request = StatusRequestOf(lock->start_ts, lock->primary);
  request.mutable_checktxnstatus()->set_caller_start_ts(OwnClock());
  return {Send(lock->primary, std::move(request))};
}

CarelessClient::Script CarelessClient::CommitByOwnClock() {
  const std::string key = NewKey();
  StoreRequest request = PrewriteOf(OwnClock(), key, key, 1'000);
  request.mutable_prewrite()->set_try_one_pc(true);
  return {Send(key, std::move(request))};
}

// It takes its commit timestamp too soon: before any of its locks, or between them, or long before
// it commits.
CarelessClient::Script CarelessClient::CommitEarly(uint64_t start_ts) {
  const std::string primary = NewKey(), secondary = NewKey();
  const auto commit_ts = std::make_shared<uint64_t>();
  const Duration dawdle = random_.OneIn(4) ? 15 * cluster_.plan().options.patrol_interval
                                           : std::chrono::milliseconds(1'500);
  Script script = {Prewrite(start_ts, primary, primary, 20'000),
                   Prewrite(start_ts, secondary, primary, 20'000)};
  script.insert(script.begin() + static_cast<ptrdiff_t>(random_.Uniform(3)),
                {Fetch(commit_ts), Wait(dawdle)});
  script.push_back(Commit(start_ts, primary, commit_ts));
  if (random_.OneIn(2)) script.push_back(Commit(start_ts, secondary, commit_ts));
  return script;
}

// It dies with locks of any kind, of which the primary may be missing.
CarelessClient::Script CarelessClient::Abandon(uint64_t start_ts) {
  const std::string primary = NewKey(), secondary = NewKey();
  const uint64_t ttl_ms = DrawTtl();
  const uint64_t kind = random_.Uniform(4);
  Script script;
  for (const std::string& key : {primary, secondary}) {
    if (random_.OneIn(5)) continue;
    StoreRequest request = PrewriteOf(start_ts, key, primary, ttl_ms);
    if (kind == 0) {
      request.mutable_prewrite()->set_min_commit_ts(start_ts + 1);
    } else if (kind == 1) {
      request.mutable_prewrite()->set_use_async_commit(true);
      if (key == primary) request.mutable_prewrite()->add_secondaries(secondary);
    } else if (kind == 2) {
      kvrpcpb::PessimisticLockRequest* lock = request.mutable_pessimisticlock();
      lock->set_start_version(start_ts);
      lock->set_for_update_ts(start_ts);
      lock->set_primary_lock(primary);
      lock->set_lock_ttl(ttl_ms);
      lock->add_mutations()->set_key(key);
      lock->mutable_mutations(0)->set_op(kvrpcpb::PessimisticLock);
    }
    script.push_back(Send(key, std::move(request)));
  }
  return script;
}

// It uses the start timestamp of a correct transaction that has locks, and then commits its own
// primary, or has it rolled back.
CarelessClient::Script CarelessClient::BorrowStart() {
  const auto lock = cluster_.txn_ledger().mvcc().LockNumber(random_.Next());
  if (!lock) return {};
  cluster_.Count("borrowed start timestamps");
  const std::string primary = NewKey();
  Script script = {Prewrite(lock->start_ts, primary, primary, 1),
                   Prewrite(lock->start_ts, NewKey(), primary, 1)};
  if (random_.OneIn(2)) return script;
  const auto commit_ts = std::make_shared<uint64_t>();
  script.insert(script.end(), {Fetch(commit_ts), Commit(lock->start_ts, primary, commit_ts)});
  return script;
}

// Two of its transactions have one start, and lie side by side.  The second never commits.
CarelessClient::Script CarelessClient::RepeatStart(uint64_t start_ts) {
  const std::string first = NewKey(), primary = first + "p", secondary = first + "s";
  Script script = {Prewrite(start_ts, first, first, 3'000),
                   Prewrite(start_ts, primary, primary, 3'000),
                   Prewrite(start_ts, secondary, primary, 3'000)};
  if (random_.OneIn(4)) return script;
  const auto commit_ts = std::make_shared<uint64_t>();
  StoreRequest overwrite = PrewriteOf(start_ts, first, primary, 3'000);
  overwrite.mutable_prewrite()->mutable_mutations(0)->set_value("another");
  const Check is_refused = [=, this](const StoreResponse& response) {
    if (WasPrewritten(response))
      violate_("I54",
               fmt::format("a prewrite of {} succeeds by another transaction's commit", first));
    return true;
  };
  script.insert(script.end(), {Fetch(commit_ts), Commit(start_ts, first, commit_ts),
                               Send(first, std::move(overwrite), is_refused),
                               MixUp(start_ts, first, secondary, commit_ts)});
  return script;
}

// The last lock names a primary that is a secondary of the first, which may never end.
CarelessClient::Script CarelessClient::ChangePrimary(uint64_t start_ts) {
  const std::string a = NewKey(), b = NewKey();
  const uint64_t ttl_ms = DrawTtl();
  Script script = {Prewrite(start_ts, a, a, ttl_ms), Prewrite(start_ts, b, a, ttl_ms),
                   Prewrite(start_ts, NewKey(), b, 1'000)};
  if (random_.OneIn(2)) {
    script.push_back(Prewrite(start_ts, b, b, 1'000));
    return script;
  }
  const auto commit_ts = std::make_shared<uint64_t>();
  StoreRequest status = StatusRequestOf(start_ts, b);
  status.mutable_checktxnstatus()->set_verify_is_primary(true);
  const Check is_undecided = [=, this](const StoreResponse& response) {
    if (response.checktxnstatus().commit_version() != 0)
      violate_("I54", fmt::format("the commit of the secondary {} decides another transaction", b));
    return true;
  };
  script.insert(script.end(),
                {Fetch(commit_ts), Commit(start_ts, a, commit_ts), Commit(start_ts, b, commit_ts),
                 Send(b, std::move(status), is_undecided)});
  return script;
}

// An observer pushes it, as PD's patrol does, after it has taken its commit timestamp.
CarelessClient::Script CarelessClient::CommitBelowPush(uint64_t start_ts) {
  const std::string key = NewKey();
  const auto commit_ts = std::make_shared<uint64_t>();
  const Step push = [=, this](Next next) {
    StoreRequest request = StatusRequestOf(start_ts, key);
    replicapb::PushFields fields;
    fields.set_push_ts(*commit_ts);
    fields.set_cautious_push_ts(*commit_ts);
    Extend(request.mutable_checktxnstatus(), fields);
    Send(key, std::move(request), [=](const StoreResponse& response) {
      return ExtensionOf<replicapb::PushFields>(response.checktxnstatus()).push_ts() == *commit_ts;
    })(std::move(next));
  };
  const Step complain = [=, this](const Next&) {
    violate_("I24", fmt::format("transaction {} commits at {}, to where it was pushed", start_ts,
                                *commit_ts));
  };
  return {Prewrite(start_ts, key, key, 3'000), Fetch(commit_ts), push,
          Commit(start_ts, key, commit_ts), complain};
}

// It deletes the raw keys around one of its transactional keys, just as that is written.
CarelessClient::Script CarelessClient::DeleteRawRange(uint64_t start_ts) {
  if (!raw_) return {};
  const std::string key = NewKey(), value(300, 'v');
  raw_->strand()->PostAfter(
      Within(&random_, std::chrono::milliseconds(random_.OneIn(2) ? 5 : 50)), [this, key] {
        raw_->DeleteRange(EncodeMemcomparable(key), EncodeMemcomparable(key + '\0'),
                          [this](const absl::Status& status) {
                            if (status.ok()) cluster_.Count("careless range deletions");
                          });
      });
  StoreRequest prewrite = PrewriteOf(start_ts, key, key, 3'000);
  prewrite.mutable_prewrite()->mutable_mutations(0)->set_value(value);
  StoreRequest get;
  get.mutable_get()->set_key(key);
  get.mutable_get()->set_version(UINT64_MAX);
  const auto commit_ts = std::make_shared<uint64_t>();
  const Check has_value = [=, this](const StoreResponse& response) {
    const bool damaged =
        response.get().error().abort().find("DefaultNotFound") != std::string::npos;
    if (damaged || (!response.get().has_error() && response.get().value() != value)) {
      violate_("I54", fmt::format("a raw range deletion has taken the value of {}", key));
    }
    return false;
  };
  return {Wait(std::chrono::milliseconds(5)), Send(key, std::move(prewrite), WasPrewritten),
          Fetch(commit_ts), Commit(start_ts, key, commit_ts), Send(key, std::move(get), has_value)};
}

CarelessClient::Script CarelessClient::WriteRawKey() {
  if (!raw_) return {};
  raw_->strand()->Post([this, key = NewKey(), value = std::string(random_.Between(1, 1'000), 'r')] {
    raw_->Put(key, value, [this](const Sent& sent) {
      if (sent.status.ok()) cluster_.Count("careless raw keys");
    });
  });
  return {};
}

// It locks another's key, rolls back another's lock, or makes others follow its lock to their key.
CarelessClient::Script CarelessClient::Trespass(uint64_t start_ts) {
  const auto lock = cluster_.txn_ledger().mvcc().LockNumber(random_.Next());
  if (!lock) return {};
  const std::string& foreign = lock->primary;
  switch (random_.Uniform(3)) {
    case 0:
      return {Prewrite(start_ts, foreign, foreign, 1'000)};
    case 1:
      return {Prewrite(start_ts, NewKey(), foreign, 1'000)};
    default:
      StoreRequest request;
      request.mutable_batchrollback()->set_start_version(lock->start_ts);
      request.mutable_batchrollback()->add_keys(foreign);
      return {Send(foreign, std::move(request))};
  }
}

// ---- what live clients do ----

// As client-go does, it sends the same TTL however long ago the transaction began.
CarelessClient::Script CarelessClient::FlushLate(uint64_t start_ts) {
  constexpr uint64_t kTtlMs = 2'000;
  const std::string key = NewKey();
  StoreRequest request;
  kvrpcpb::FlushRequest* flush = request.mutable_flush();
  flush->set_start_ts(start_ts);
  flush->set_primary_key(key);
  flush->set_generation(1);
  flush->set_lock_ttl(kTtlMs);
  flush->add_mutations()->set_key(key);
  const auto flushed_at = std::make_shared<uint64_t>();
  return {Wait(std::chrono::seconds(6)), Fetch(flushed_at),
          Send(key, std::move(request), [](const auto& r) { return r.flush().errors().empty(); }),
          ExpectAlive(start_ts, key, /*as_reader=*/true, flushed_at, kTtlMs / 2)};
}

// It is slow and sends no heartbeats.  Only a reader or a writer of its key may roll it back.
CarelessClient::Script CarelessClient::OutliveTtl(uint64_t start_ts) {
  const auto& workloads = cluster_.plan().workloads;
  if (std::ranges::count(workloads, Load::kMixed, &Workload::what) > 0)
    return {};  // They scan all.
  const Duration grace = 45 * cluster_.plan().options.patrol_interval;
  const std::string key = NewKey();
  return {Prewrite(start_ts, key, key, 1),
          Wait(std::min<Duration>(grace, std::chrono::seconds(10))),
          ExpectAlive(start_ts, key, /*as_reader=*/false, std::make_shared<uint64_t>(start_ts),
                      static_cast<uint64_t>(grace / std::chrono::milliseconds(1)) - 1'000)};
}

// ---- steps ----

CarelessClient::Step CarelessClient::Send(std::string key, StoreRequest request, Check check) {
  const bool forbidden = cluster_.plan().options.access_control &&
                         (!IsCareless(key) || (request.has_prewrite() &&
                                               !IsCareless(request.prewrite().primary_lock())));
  return [=, this, key = std::move(key), request = std::move(request)](Next next) {
    client::CallStore(
        driver_.context(),
        {.key = key,
         .build = [request](const client::Region&, StoreRequest* out) { *out = request; },
         .cancelled = [this] { return stopped_; }},
        [=, this](const absl::StatusOr<StoreResponse>& response) {
          if (forbidden) ExpectRefused(key, response);
          next(!forbidden && response.ok() && (!check || check(*response)));
        });
  };
}

void CarelessClient::ExpectRefused(const std::string& key,
                                   const absl::StatusOr<StoreResponse>& response) {
  const std::string answer =
      response.ok() ? response->SerializeAsString() : std::string(response.status().message());
  if (answer.find("permission denied") != std::string::npos) {
    cluster_.Count("trespasses refused");
  } else if (response.ok()) {
    violate_("I52", fmt::format("a tenant's request for {} is served outside its grant", key));
  }
}

CarelessClient::Step CarelessClient::Wait(Duration most) {
  return [this, most](Next next) {
    strand_->PostAfter(Within(&random_, most), [next] { next(true); });
  };
}

CarelessClient::Step CarelessClient::Prewrite(uint64_t start_ts, const std::string& key,
                                              const std::string& primary, uint64_t ttl_ms) {
  return Send(key, PrewriteOf(start_ts, key, primary, ttl_ms), WasPrewritten);
}

CarelessClient::Step CarelessClient::Commit(uint64_t start_ts, const std::string& key,
                                            std::shared_ptr<uint64_t> commit_ts) {
  return [=, this](Next next) {
    StoreRequest request;
    request.mutable_commit()->set_start_version(start_ts);
    request.mutable_commit()->set_commit_version(*commit_ts);
    request.mutable_commit()->add_keys(key);
    Send(key, std::move(request), [this](const StoreResponse& response) {
      if (response.commit().error().has_commit_ts_expired())
        cluster_.Count("early commits refused");
      return !response.commit().has_error();
    })(std::move(next));
  };
}

CarelessClient::Step CarelessClient::Fetch(std::shared_ptr<uint64_t> ts) {
  return [this, ts](Next next) {
    driver_.context()->timestamps->Next([ts, next](const absl::StatusOr<uint64_t>& now) {
      *ts = now.value_or(0);
      next(now.ok());
    });
  };
}

// The stores and PD judge by their own idea of the time, so this holds only while no clock jumps.
// GC may end any transaction.
CarelessClient::Step CarelessClient::ExpectAlive(uint64_t start_ts, const std::string& primary,
                                                 bool as_reader, std::shared_ptr<uint64_t> since,
                                                 uint64_t life_ms) {
  return [=, this](Next next) {
    StoreRequest request = StatusRequestOf(start_ts, primary);
    if (as_reader)
      request.mutable_checktxnstatus()->set_current_ts(cluster_.pd_audit().last_timestamp());
    Send(primary, std::move(request), [=, this](const StoreResponse& response) {
      const uint64_t age_ms = PhysicalMs(cluster_.pd_audit().last_timestamp()) - PhysicalMs(*since);
      const auto moves_time = [](const Episode& e) {
        return e.what == Fault::kClockAhead || e.what == Fault::kClockBehind ||
               e.what == Fault::kClockDrift;
      };
      const Plan& plan = cluster_.plan();
      if (response.checktxnstatus().has_error() || age_ms > life_ms ||
          plan.options.gc_lifetime > Duration(0) || std::ranges::any_of(plan.faults, moves_time)) {
        return false;
      }
      cluster_.Count("slow transactions checked");
      if (response.checktxnstatus().lock_ttl() != 0) return true;
      violate_("I51",
               fmt::format("live transaction {} is rolled back after {} ms", start_ts, age_ms));
      return false;
    })(std::move(next));
  };
}

// A claim that names the primary must never be taken for another transaction.  One by the start
// alone may be, unless the leader that gets it has also told the outcome.
CarelessClient::Step CarelessClient::MixUp(uint64_t start_ts, const std::string& committed,
                                           const std::string& key,
                                           std::shared_ptr<uint64_t> commit_ts) {
  return [=, this](Next next) {
    const uint64_t kind = random_.Uniform(3);
    const uint64_t elections = cluster_.region_ledger().elections();
    const auto regions = std::make_shared<std::vector<uint64_t>>();  // Of all attempts.
    const auto call = [=, this](const std::string& at, const StoreRequest& request,
                                std::function<void(const StoreResponse&)> then) {
      const auto build = [=](const client::Region& region, StoreRequest* out) {
        regions->push_back(region.meta.id());
        *out = request;
      };
      client::CallStore(driver_.context(),
                        {.key = at,
                         .build = build,
                         .cancelled = [=, this] { return stopped_ || regions->size() > 4; }},
                        [=](const absl::StatusOr<StoreResponse>& response) {
                          response.ok() ? then(*response) : next(false);
                        });
    };
    StoreRequest get;
    get.mutable_get()->set_key(key);
    get.mutable_get()->set_version(*commit_ts);
    const auto expect_absent = [=, this](const StoreResponse& response) {
      const bool same_leader =
          elections == cluster_.region_ledger().elections() &&
          std::ranges::count(*regions, regions->front()) == std::ssize(*regions);
      if (!response.get().value().empty() && (kind == 0 || same_leader)) {
        violate_("I54", fmt::format("{} gets the outcome of another transaction with the start {}",
                                    key, start_ts));
      }
      next(false);
    };
    if (kind != 2) get.mutable_get()->mutable_context()->add_committed_locks(start_ts);
    if (kind == 0) {
      replicapb::KnownLockFields known;
      known.add_committed_primaries(protocol::TxnId::Of(start_ts, committed).primary_hash);
      Extend(get.mutable_get()->mutable_context(), known);
      return call(key, get, expect_absent);
    }
    cluster_.Count("outcomes claimed by start alone");
    call(committed, StatusRequestOf(start_ts, committed), [=](const StoreResponse&) {
      if (kind == 1) return call(key, get, expect_absent);
      StoreRequest resolve;
      resolve.mutable_resolvelock()->set_start_version(start_ts);
      resolve.mutable_resolvelock()->set_commit_version(*commit_ts);
      resolve.mutable_resolvelock()->add_keys(key);
      call(key, resolve, [=](const StoreResponse&) { call(key, get, expect_absent); });
    });
  };
}

std::string CarelessClient::NewKey() {
  return fmt::format("{}{}{:04x}-{}", random_.Uniform(cluster_.plan().workloads.size() + 1),
                     kCarelessMark, random_.Uniform(1 << 16), ++keys_);
}

uint64_t CarelessClient::DrawTtl() {
  if (endless_ == kMaxEndless || random_.OneIn(2)) return random_.Uniform(3'000);
  ++endless_;
  return kEndlessTtlMs;
}

// Ahead of PD, but not so far that stores refuse it.
uint64_t CarelessClient::OwnClock() {
  return cluster_.pd_audit().last_timestamp() + (random_.Uniform(450) << protocol::kLogicalBits);
}

}  // namespace tikv::sim
