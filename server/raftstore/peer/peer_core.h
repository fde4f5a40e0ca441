// PeerCore: who a replica is, its region, and its Raft node.  The other parts of a Peer build on
// it.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/random.h"
#include "lib/raft/event_log.h"
#include "lib/raft/raw_node.h"
#include "proto/metapb.pb.h"
#include "proto/raft_serverpb.pb.h"
#include "server/admission/admission_controller.h"
#include "server/port/replicated_engine.h"
#include "server/raftstore/apply/applier.h"
#include "server/raftstore/config.h"
#include "server/raftstore/peer/commit_rule.h"
#include "server/raftstore/peer/disk_table.h"
#include "server/raftstore/peer/observer.h"
#include "server/raftstore/peer/peer_storage.h"
#include "server/raftstore/peer/replica_log.h"
#include "server/raftstore/peer/request_check.h"
#include "server/raftstore/peer/store_metrics.h"
#include "server/raftstore/router/read_delegates.h"
#include "server/raftstore/router/region_map.h"

namespace tikv::engine {
class KvEngine;
}

namespace tikv::server {

// What the replicas of a shard share.  It and everything in it outlive them.
struct PeerContext {
  const RaftStoreConfig* config = nullptr;
  StoreId store;
  engine::KvEngine* engine = nullptr;  // Only read.
  raftlog::RaftLog* log = nullptr;     // Only read.
  Random* random = nullptr;
  ReadDelegates* delegates = nullptr;
  const RegionMap* regions = nullptr;
  const DiskTable* disks = nullptr;
  const CommitRule* commit_rule = nullptr;
  ReplicaLog* events = nullptr;
  StoreMetrics* metrics = nullptr;
  AdmissionController* admission = nullptr;
  ReplicaObserver* observer = nullptr;
  const HandoverCheck* handover_check = nullptr;  // Empty: transfers never wait.
  bool apply_unpersisted = false;  // A leader may apply writes that only others have on disk yet.
  bool command_kinds = false;      // Entries may say what kind their commands are.
  // Followers' timers stand still until then, because the last process had a longer vote delay.
  MonotonicTime timers_start;
  // Whether a replica starts with raft::Config::rolled_back.  Empty: none does.
  std::function<bool(RegionId, PeerId)> is_rolled_back;
};

//   kUninitialized --> kInstalling <--> kNormal <--> kAsleep
//                                         `--> kStopped
enum class PeerPhase : uint8_t {
  kUninitialized,  // Created by a message.  It may vote, but has no range and no data.
  kInstalling,     // A snapshot is replacing its data.  It produces no Ready meanwhile.
  kNormal,
  kAsleep,   // Hibernating: it is not ticked, so its lease runs out, but it answers heartbeats.
  kStopped,  // The source of a merge, about to be taken over.  It takes no part in Raft.
};

// Only Peer changes the phase and the applier.  Its parts drive Raft through node(), which Peer
// does not pass on.  Not thread-safe.
class PeerCore : private raft::EventLog {
 public:
  PeerCore(const PeerContext* context, PeerId id, Applier applier);
  // Once, before anything that needs Raft.  `limit` must outlive this object's use.
  absl::Status StartRaft(raft::CommitLimit* limit, bool restarted);

  const PeerContext& context() const { return context_; }
  const RaftStoreConfig& config() const { return *context_.config; }
  RegionId region_id() const { return RegionId(region().id()); }
  PeerId id() const { return id_; }
  bool installing() const { return phase_ == PeerPhase::kInstalling; }
  bool asleep() const { return phase_ == PeerPhase::kAsleep; }
  bool stopped() const { return phase_ == PeerPhase::kStopped; }
  // Whether it has a range, which it keeps while it installs a later snapshot.
  bool initialized() const { return region().peers_size() > 0; }
  // These four are as of the last finished apply task.
  const metapb::Region& region() const { return applier_.region(); }
  const ApplyState& apply_state() const { return applier_.state(); }
  const MergePtr& merge() const { return applier_.merge(); }
  const Applier& applier() const { return applier_; }

  const raft::RawNode& raft() const { return *node_; }
  raft::RawNode& node() { return *node_; }
  uint64_t term() const { return node_->term(); }
  bool IsLeader() const { return node_->IsLeader() && !stopped(); }
  // A leader that has applied all that earlier leaders committed.
  bool IsEstablishedLeader() const { return IsLeader() && applier_.applied_term() == term(); }
  // The leader as far as known; null otherwise.
  const metapb::Peer* Leader() const;
  metapb::Peer Self() const;
  // What a client that knows the region would send.
  RequestHeader OwnHeader() const;
  // A message to `to` without content.
  raft_serverpb::RaftMessage Envelope(const metapb::Peer& to) const;

  // CheckReplica, and then the region's version.  Empty: go on.
  RegionError CheckHeader(const RequestHeader& header, CheckKind kind) const;
  RegionError EpochNotMatch(uint64_t known_version) const;
  RegionError LeadershipLost() const;

 protected:
  // A member, or a recent sender that is none; null otherwise.
  const metapb::Peer* FindKnownPeer(uint64_t id) const;
  void RememberOutsider(const metapb::Peer& peer);

  const PeerContext& context_;
  const PeerId id_;
  PeerPhase phase_;
  Applier applier_;
  PeerStorage storage_;
  std::unique_ptr<raft::RawNode> node_;

 private:
  bool Enabled(Level level) const override;
  void Write(Level level, const std::string& text) override;

  std::vector<metapb::Peer> outsiders_;  // Not in region(), but they may have to be answered.
};

}  // namespace tikv::server
