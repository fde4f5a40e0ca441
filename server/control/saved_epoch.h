// SavedEpoch: a store's copy of the history epoch, by which PD notices that its own data is older.
#pragma once

#include <string>

#include "lib/engine/engine.h"
#include "proto/pdpb.pb.h"

namespace tikv::server {

// Not thread-safe.  `engine` must outlive it.
class SavedEpoch {
 public:
  explicit SavedEpoch(engine::KvEngine* engine);

  void AddTo(pdpb::StoreHeartbeatRequest* heartbeat) const;
  // Writes only when the epoch has changed.
  absl::Status Follow(const pdpb::StoreHeartbeatResponse& reply);

 private:
  engine::KvEngine* const engine_;
  std::string record_;
};

}  // namespace tikv::server
