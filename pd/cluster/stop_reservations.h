// StopReservations: the stores that somebody has been allowed to stop.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "pd/core/store.h"

namespace tikv::pd {

// A plain value, kept as one record in the metadata store.  A reservation ends when it is released,
// when its time is up, or when its store has restarted: from then on the leaders' views show
// whether the store is back.
class StopReservations {
 public:
  struct Reservation {
    std::string holder;
    int64_t until_ms = 0;
    int64_t store_started_s = 0;
  };

  // Keeps those that have not ended.  An empty or unreadable record has none.
  StopReservations(std::string_view record, const StoreTable& stores, int64_t now_ms);
  std::string Serialize() const;

  void Reserve(const StoreInfo& store, const std::string& holder, int64_t until_ms);
  void Release(std::string_view holder);

  const std::map<uint64_t, Reservation>& by_store() const { return by_store_; }
  std::set<uint64_t> StoresOfOthers(std::string_view holder) const;

 private:
  std::map<uint64_t, Reservation> by_store_;
};

}  // namespace tikv::pd
