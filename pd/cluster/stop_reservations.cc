#include "pd/cluster/stop_reservations.h"

#include <nlohmann/json.hpp>

#include "pd/core/json.h"

namespace tikv::pd {

StopReservations::StopReservations(std::string_view record, const StoreTable& stores,
                                   int64_t now_ms) {
  const auto list = ParseJson(record);
  if (!list.ok() || !list->is_array()) return;
  for (const auto& item : *list) {
    const StoreInfo* store = stores.Find(StoreId(JsonMember(item, "store", uint64_t{0})));
    Reservation one{JsonMember(item, "holder", std::string()),
                    JsonMember(item, "until_ms", int64_t{0}),
                    JsonMember(item, "store_started_s", int64_t{0})};
    const bool holds = store != nullptr && !store->removed() && now_ms < one.until_ms &&
                       store->meta.start_timestamp() == one.store_started_s;
    if (holds) by_store_[store->meta.id()] = std::move(one);
  }
}

std::string StopReservations::Serialize() const {
  nlohmann::json list = nlohmann::json::array();
  for (const auto& [store, one] : by_store_) {
    list.push_back({{"store", store},
                    {"holder", one.holder},
                    {"until_ms", one.until_ms},
                    {"store_started_s", one.store_started_s}});
  }
  return list.dump();
}

void StopReservations::Reserve(const StoreInfo& store, const std::string& holder,
                               int64_t until_ms) {
  by_store_[store.meta.id()] = {holder, until_ms, store.meta.start_timestamp()};
}

void StopReservations::Release(std::string_view holder) {
  std::erase_if(by_store_, [&](const auto& entry) { return entry.second.holder == holder; });
}

std::set<uint64_t> StopReservations::StoresOfOthers(std::string_view holder) const {
  std::set<uint64_t> stores;
  for (const auto& [store, one] : by_store_) {
    if (one.holder != holder) stores.insert(store);
  }
  return stores;
}

}  // namespace tikv::pd
