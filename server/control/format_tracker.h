// FormatTracker: the cluster format as a store knows it.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <functional>
#include <vector>

#include "lib/base/callback.h"
#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "proto/metapb.pb.h"

namespace tikv::server {

// The highest format that PD has ever told this store; 0 if none.
absl::StatusOr<int> ReadRecordedFormat(const engine::Reader& engine);

// Follows PD's replies.  A PD leader of 0.1.0 names no format and admits any store, so under it the
// tracker takes the oldest store's format, and looks again every second.
// Lives on `strand`, which is stopped before the tracker is destroyed.
class FormatTracker {
 public:
  using Stores = absl::StatusOr<std::vector<metapb::Store>>;

  // `list_stores` asks PD and answers on the strand.  `on_change` gets each new value of usable().
  FormatTracker(engine::KvEngine* engine, Executor* strand,
                std::function<void(Callback<Stores>)> list_stores,
                std::function<void(int)> on_change);

  // The format that features may use; 0 while it is unknown, as after a start.  Thread-safe.
  int usable() const { return usable_; }
  // Like usable(), but while that is unknown, the recorded format if its locks have commit floors.
  // A store that has just restarted must not write locks without one.  Thread-safe.
  int in_force() const;
  // As ReadRecordedFormat.
  int recorded() const { return recorded_; }

  // Takes the format in a reply, 0 if it has none.  Fails if this store is too old for it (see
  // IsServerTooOld) or cannot record it.
  absl::Status OnReply(int format);
  // Takes a store that is about to get Raft messages.  It may have joined since the last look.
  void OnPeer(const metapb::Store& store);

 private:
  void PollStores();
  void OnStores(const Stores& stores);
  void SetUsable(int format);

  engine::KvEngine* const engine_;
  Executor* const strand_;
  const std::function<void(Callback<Stores>)> list_stores_;
  const std::function<void(int)> on_change_;
  std::atomic<int> usable_{0};
  std::atomic<int> recorded_;
  TimerId next_poll_ = TimerId::kNone;  // Set while PD names no format.
  bool listing_ = false;
  int oldest_peer_ = 0;  // The lowest format in OnPeer since the latest list was asked for.
};

}  // namespace tikv::server
