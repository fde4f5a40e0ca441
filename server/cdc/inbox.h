// Inbox: carries what happens to watched regions from the raftstore's threads to the feed's.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "server/port/region_observer.h"

namespace tikv::server::cdc {

// One of three things.
struct RegionEvent {
  RegionId region;
  uint64_t sequence = 0;  // Rises with each event of the inbox.
  std::optional<ReplicaChange> change;
  bool overflowed = false;  // Commands are missing from here on.
  CommandKind kind = CommandKind::kUnknown;
  std::string commands;  // They are in the engine.  Empty for an import.
};

// Never makes the raftstore wait: commands beyond the limit are dropped.  Only a region that has
// used its share of the limit loses any, so a flood in one does not end the watches of others.
// While nothing is watched, an entry costs one atomic load.  Thread-safe.
class Inbox final : public RegionObserver {
 public:
  // `on_first` is called, on any thread, when an event comes to an empty inbox.
  explicit Inbox(std::function<void()> on_first) : on_first_(std::move(on_first)) {}

  void SetLimit(size_t bytes) { limit_ = bytes; }
  // What is not in a snapshot of the engine that is taken after Watch will be in an event.
  void Watch(RegionId region);
  void Unwatch(RegionId region);
  // A region's commands are in the order of its log.
  std::vector<RegionEvent> Take();
  // A change of the replica after `event` that lets the store delete data of its range.  If there
  // is none, the reads before this call have missed nothing.  kDataGone if it is not watched.
  std::optional<ReplicaChange> ChangeAfter(const RegionEvent& event);

  void AfterApply(const CommittedCommands& commands) override;
  void OnReplicaChanged(RegionId region, ReplicaChange change) override;

 private:
  // What a watched region has added before one Take.
  struct Usage {
    uint64_t take = 0;
    size_t bytes = 0;
    bool overflowed = false;
  };
  struct Watched {
    Usage usage;
    // The last change other than kFollows, and its event's sequence.
    ReplicaChange change = ReplicaChange::kDataGone;
    uint64_t changed_at = 0;
  };

  void Add(RegionEvent event, std::string_view commands);

  const std::function<void()> on_first_;
  std::atomic<size_t> limit_{0};
  std::atomic<bool> watching_{false};
  Mutex mutex_;
  absl::flat_hash_map<uint64_t, Watched> watched_ ABSL_GUARDED_BY(mutex_);
  uint64_t next_take_ ABSL_GUARDED_BY(mutex_) = 1;
  uint64_t next_sequence_ ABSL_GUARDED_BY(mutex_) = 1;
  std::vector<RegionEvent> events_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace tikv::server::cdc
