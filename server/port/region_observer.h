// RegionObserver: the one interface through which features follow what a store's replicas do.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/callback.h"
#include "proto/metapb.pb.h"
#include "server/port/request_header.h"

namespace tikv::server {

// Called on the raftstore's threads, several at once, which it must not hold up.  `commands` are
// encoded WriteCommands; every replica reports them, and does so again when it replays its log.
class RegionObserver {
 public:
  virtual ~RegionObserver() = default;

  // The commands are committed, and no reader sees them yet.
  virtual void BeforeApply(RegionId region, std::string_view commands) = 0;
  // The engine holds them, and no ReplicaPosition includes them yet.
  virtual void AfterApply(std::string_view commands) = 0;
  // The engine has taken a region's data from a snapshot; likewise.  This one may read the disk.
  virtual void OnSnapshotInstalled(const metapb::Region& region) = 0;
  // A follower wants a read index from this store.  It gets one if `done`, which may run on any
  // thread, says true.
  virtual void OnFollowerRead(RegionId region, ReadFence fence, Callback<bool> done) = 0;
  // What another store's observer has sent.  Neither argument has been checked.
  virtual void OnStoreMessage(StoreId from, std::string message) = 0;
};

// A replica's role, range and progress at one moment.
struct ReplicaPosition {
  RegionId id;
  std::shared_ptr<const metapb::Region> region;  // Null: this store has no data of the region.
  uint64_t term = 0;
  uint64_t applied = 0;
  // It leads, has applied what earlier leaders committed, and is not frozen by a merge or
  // flashback.
  bool leads = false;
};

// For the observer on another store.
struct StoreMessage {
  StoreId to;
  std::string bytes;
};

// What the raftstore offers its observer.  Thread-safe.
class RegionFeed {
 public:
  virtual ~RegionFeed() = default;

  // At most once.  The raftstore's threads must be stopped before the observer is destroyed.
  virtual void Subscribe(RegionObserver* observer) = 0;
  // The replicas that may have changed since the last call, or all at the first, each as of a
  // moment after this call.  It wakes none.  `done` runs on a Raft thread.  One call at a time.
  virtual void CollectPositions(Callback<std::vector<ReplicaPosition>> done) = 0;
  // They travel with Raft's messages, and may be lost like those.  Stores older than format 5 drop
  // them.
  virtual void SendToStores(std::vector<StoreMessage> messages) = 0;
};

}  // namespace tikv::server
