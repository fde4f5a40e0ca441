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
#include "server/port/write_command.h"

namespace tikv::server {

// The encoded WriteCommands of one entry, valid during the call that shows them.
struct CommittedCommands {
  RegionId region;
  CommandKind kind = CommandKind::kUnknown;
  std::string_view encoded;
};

// Why a replica's commands no longer tell the whole story of its range.
enum class ReplicaChange : uint8_t {
  kNewVersion,  // By a split, a step of a merge or a restore fence.
  kDataGone,    // It is about to be destroyed, merged away, or replaced by a snapshot.
  kFollows,     // It does not lead, or no longer does.
};

// Called on the raftstore's threads, several at once, which it must not hold up.  Every replica
// reports its commands in the order of its log, and does so again when it replays the log.
class RegionObserver {
 public:
  virtual ~RegionObserver() = default;

  // No reader sees the commands yet.
  virtual void BeforeApply(const CommittedCommands&) {}
  // The engine holds them, and no ReplicaPosition includes them yet.
  virtual void AfterApply(const CommittedCommands&) {}
  // The engine has taken a region's data from a snapshot; likewise.  This one may read the disk.
  virtual void OnSnapshotInstalled(const metapb::Region&) {}
  // On the region's Raft thread, before data is deleted or a ReplicaPosition shows the change.
  virtual void OnReplicaChanged(RegionId, ReplicaChange) {}
  // What another store has sent with RegionFeed::SendToStores.  Neither argument has been checked.
  virtual void OnStoreMessage(StoreId, std::string_view) {}
};

// Prepares a leader for its followers' transactional reads.  Called like a RegionObserver.
class ReadFencer {
 public:
  virtual ~ReadFencer() = default;

  // The follower gets its read index if `done`, which may run on any thread, says true.
  virtual void Fence(RegionId region, ReadFence fence, Callback<bool> done) = 0;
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

// For the observers on another store.
struct StoreMessage {
  StoreId to;
  std::string bytes;
};

// What the raftstore offers its observers.  Thread-safe.
class RegionFeed {
 public:
  virtual ~RegionFeed() = default;

  // Observers are called in the order in which they subscribed.  The raftstore's threads must be
  // stopped before an observer or the fencer is destroyed.
  virtual void Subscribe(RegionObserver* observer) = 0;
  // Without one, followers send their transactional reads to the leader.
  virtual void SetReadFencer(ReadFencer* fencer) = 0;
  // The replicas that may have changed since the last call, or all at the first, each as of a
  // moment after this call.  It wakes none.  `done` runs on a Raft thread.  One call at a time.
  virtual void CollectPositions(Callback<std::vector<ReplicaPosition>> done) = 0;
  // They travel with Raft's messages, and may be lost like those.  Stores older than format 5 drop
  // them.
  virtual void SendToStores(std::vector<StoreMessage> messages) = 0;
};

}  // namespace tikv::server
