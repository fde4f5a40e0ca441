#include "pd/schedule/scheduler_keys.h"

#include <absl/strings/numbers.h>
#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "pd/core/config_keys.h"
#include "pd/core/json.h"

namespace tikv::pd {

const config::KeyTable& SchedulerKeys() {
  using config::NoEffect;
  using config::Works;
  static const auto* const kKeys = new config::KeyTable({
      Works("{balance-leader,evict-leader,evict-slow-store}-scheduler.batch",
            "leader transfers per scheduler run"),
      Works("{evict-leader,grant-leader}-scheduler.store-id-ranges",
            "the affected stores, always with their whole key range; `store_id` adds a store"),
      Works("evict-slow-store-scheduler.recovery-duration",
            "seconds that a slow store must be healthy again before it gets leaders back"),
      Works("evict-slow-store-scheduler.evicted-stores",
            "the store currently evicted as slow; read-only"),
      Works("balance-hot-region-scheduler.{min-hot-byte-rate,min-hot-key-rate,min-hot-query-rate}",
            "rate per second below which a hot region is not moved to even out that dimension"),
      Works(
          "balance-hot-region-scheduler.src-tolerance-ratio",
          "a store gives hot regions away while its load exceeds the mean times this; at least 1"),
      Works("balance-hot-region-scheduler.dst-tolerance-ratio",
            "how much busier the source store must be than the target would be after the move; at "
            "least 1"),
      Works("balance-hot-region-scheduler.minor-dec-ratio",
            "a move must lower the source store's load to this share or less"),
      Works("balance-hot-region-scheduler.max-zombie-rounds",
            "store heartbeats for which a hot region stays in place after it has moved"),
      Works("balance-hot-region-scheduler.max-peer-number",
            "hot regions of one store that are considered for a move"),
      Works("balance-hot-region-scheduler.{read-priorities,write-leader-priorities,"
            "write-peer-priorities}",
            "the dimensions to even out, in order: `byte`, `key` or `query`; `cpu` means `query`"),
      Works("balance-hot-region-scheduler.forbid-rw-type",
            "`read` or `write`: ignore that kind of traffic"),
      config::Unsafe("balance-leader-scheduler.ranges", "leaders are balanced over all keys", {}),
      NoEffect("balance-hot-region-scheduler.min-hot-cpu-rate",
               "stores do not report CPU time by region"),
      NoEffect("balance-hot-region-scheduler.{byte-rate-rank-step-ratio,key-rate-rank-step-ratio,"
               "query-rate-rank-step-ratio,count-rank-step-ratio,great-dec-ratio,"
               "strict-picking-store,enable-for-tiflash,rank-formula-version,split-thresholds,"
               "history-sample-duration,history-sample-interval}",
               "the scheduler picks the move that evens two stores out most and worsens no other "
               "dimension; stores split hot regions themselves"),
  });
  return *kKeys;
}

std::vector<config::KeyInfo> SchedulerDefaults() {
  std::vector<std::string> names = DefaultSchedulers();
  names.insert(names.end(), {"evict-leader-scheduler", "grant-leader-scheduler"});
  std::vector<config::KeyInfo> keys;
  for (const std::string& name : names) {
    ListJsonKeys(SchedulerKeys(), name + ".", NewScheduler(name)->ConfigJson(), &keys);
  }
  return keys;
}

std::unique_ptr<Scheduler> SchedulerOfEntry(const Scheduler::Json& entry,
                                            std::vector<std::string>* notes) {
  if (JsonMember(entry, "disable", false)) return nullptr;
  const std::string type = JsonMember(entry, "type", std::string());
  auto scheduler =
      NewScheduler((type == "hot-region" ? "balance-hot-region" : type) + "-scheduler");
  if (scheduler == nullptr) {
    notes->push_back(fmt::format(
        "the scheduler of type \"{}\" has no effect: {}", type.substr(0, 64),
        type == "label" ? "reject-leader is always enforced" : "it is not implemented"));
    return nullptr;
  }
  const auto args = entry.find("args");
  if (args == entry.end() || !args->is_array()) return scheduler;
  size_t used = 0;
  uint64_t store = 0;
  if (scheduler->PerStore() && !args->empty() && args->front().is_string() &&
      absl::SimpleAtoi(args->front().get<std::string>(), &store)) {
    scheduler->AddStore(StoreId(store));
    used = 1;
  }
  if (std::any_of(args->begin() + used, args->end(), [](const auto& arg) { return arg != ""; })) {
    notes->push_back(fmt::format(
        "args of the scheduler of type \"{}\" have no effect, except a store id", type));
  }
  return scheduler;
}

}  // namespace tikv::pd
