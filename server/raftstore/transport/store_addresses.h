// Where the other stores are, as PD knows.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>

#include <map>
#include <string>

#include "lib/base/callback.h"
#include "lib/base/mutex.h"
#include "lib/base/strong_id.h"
#include "lib/env/executor.h"
#include "proto/metapb.pb.h"

namespace tikv::server {

class PdClient;

// Asks PD each time: connections are made seldom, and a store may have moved.  Unless PD answers
// at once, a store is where it was last: the stores must find each other without it.  Callbacks run
// on `strand`.  `pd` and `strand` must outlive this object, and this object every callback.
class StoreAddresses {
 public:
  StoreAddresses(PdClient* pd, Executor* strand) : pd_(pd), strand_(strand) {}
  virtual ~StoreAddresses() = default;
  // NotFound: no such store, or it is a tombstone.
  virtual void Find(StoreId store, Callback<absl::StatusOr<std::string>> done);
  // Whether PD has named it: anybody can invent others.  On the strand.
  bool Known(StoreId store) const { return last_.contains(store); }
  // Whether both had the same label "zone" when PD was last asked.  From any thread; it never
  // waits, but asks PD again if that was long ago, since labels change online.
  bool InSameZone(StoreId a, StoreId b, MonotonicTime now);

 private:
  struct Zone {
    std::string name;
    MonotonicTime next_refresh;
  };

  std::string ZoneOf(StoreId store, MonotonicTime now);
  void NoteZone(const metapb::Store& store);

  PdClient* pd_;
  Executor* strand_;
  std::map<StoreId, std::string> last_;  // On the strand.
  Mutex mutex_;
  std::map<StoreId, Zone> zones_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::server
