// Hibernation: puts idle regions to sleep and wakes them.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"
#include "server/raftstore/shard/store_liveness.h"

namespace tikv::server {

// A leader that has been idle for a few ticks asks its followers to sleep, and sleeps itself once
// all have agreed whose store is running.  Stores then ping each other on behalf of all their
// regions.  A replica wakes on a request or a message, and when a store that it depends on stops or
// returns.  Sleep only suspends ticks, so it cannot shorten the silence that leases rely on.
class Hibernation {
 public:
  // After a store stops or returns, its regions wake at this rate unless they are asked for.
  static constexpr size_t kWakesPerSecond = 2000;
  // Sleeping replicas are visited at no more than this rate, for their heartbeats to PD.
  static constexpr size_t kVisitsPerSecond = 150;

  Hibernation(ShardContext* context, ReplicaSet* replicas)
      : context_(*context), replicas_(*replicas), incarnation_(context->random->Next()) {}

  // Until then this shard sends nothing that stores of an older format would not know.
  void Allow() { allowed_ = true; }

  // Adds a peer that was loaded at startup.  It sleeps until its turn, or until it is asked for.
  void AddDormant(std::unique_ptr<Peer> peer, MonotonicTime now);
  // Call before giving a replica work.
  void Wake(Replica* replica);
  void WakeForRead(Replica* replica, MonotonicTime now);
  // Call before the replica steps this message.
  void WakeFor(Replica* replica, const eraftpb::Message& message);
  // Brings a sleeping leader's Peer::LastAlive up to date.
  void RefreshMembers(const Replica& replica) const;

  // Whether the store's pings arrive.
  bool IsLive(StoreId store) const { return liveness_.IsLive(store); }
  bool has_queued_wakes() const { return !wake_queue_.empty(); }

  static bool IsPing(const raft_serverpb::RaftMessage& message) {
    return message.region_id() == 0 && message.has_extra_msg();
  }
  void OnPing(const raft_serverpb::RaftMessage& ping, MonotonicTime now);
  // REQUIRES: the sender is a member of the replica's region.
  void OnExtraMessage(Replica* replica, const raft_serverpb::RaftMessage& message,
                      MonotonicTime now);

  void Tick(MonotonicTime now);
  // After the tick of a replica that is awake.
  void TickAwake(Replica* replica, MonotonicTime now);

 private:
  bool enabled() const { return allowed_ && context_.config->hibernate; }
  void WakeUp(Replica* replica, bool tell_leader);
  void Sleep(Replica* replica, MonotonicTime now);
  bool LeaderIsIdle(Replica* replica, MonotonicTime now) const;
  bool AllAgreed(const Replica& replica) const;
  bool IsExcused(const Peer& leader, const metapb::Peer& member) const;
  void OnSleepRequest(Replica* replica, const raft_serverpb::RaftMessage& request,
                      MonotonicTime now);
  void Send(const Peer& peer, const metapb::Peer& to, raft_serverpb::ExtraMessageType type);
  void SendPing(StoreId to, raft_serverpb::ExtraMessageType type);
  void QueueWake(Replica* replica);
  void QueueDependents(const std::vector<StoreId>& stores);
  void WakeQueued();
  void VisitSleepers(MonotonicTime now);

  ShardContext& context_;
  ReplicaSet& replicas_;
  const uint64_t incarnation_;
  bool allowed_ = false;
  bool was_enabled_ = false;  // At the last tick.
  int ticks_since_ping_ = 0;
  StoreLiveness liveness_;
  std::deque<RegionId> wake_queue_;
  std::vector<RegionId> to_visit_;
  Period visits_;
};

}  // namespace tikv::server
