// SnapshotDelegation: fills a replica from a follower in its own zone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// A leader asks a follower, the *delegate*, to send a snapshot in the leader's name.  That is safe
// because whatever the delegate has applied in this term is a committed prefix of the leader's log.
// The recipient sees an ordinary snapshot, and acknowledges it to the leader.
//
// The leader repeats its request every tick, and the delegate answers with the state of the
// transfer, so any message may be lost.  After kMaxAttempts failures the leader sends by itself.
class SnapshotDelegation {
 public:
  static constexpr int kMaxAttempts = 3;

  SnapshotDelegation(ShardContext* context, ReplicaSet* replicas)
      : context_(*context), replicas_(*replicas) {}

  // Until then this shard asks nobody, since stores of an older format would not answer.
  void Allow() { allowed_ = true; }
  // False if the leader has to send this MsgSnapshot itself.  Otherwise Raft hears the outcome.
  bool Delegate(const Peer& leader, const raft_serverpb::RaftMessage& snapshot);
  // REQUIRES: the sender is a member of the replica's region.
  void OnExtraMessage(Replica* replica, const raft_serverpb::RaftMessage& message);
  // After a round of the replica, which may have taken the snapshot that a transfer waits for.
  void Advance(Replica* replica);
  // False if the snapshot was not sent as a delegate.
  bool OnSnapshotSent(RegionId region, PeerId to, bool success);
  void Tick();

 private:
  using Recipient = std::pair<RegionId, PeerId>;
  // On the leader's side.
  struct Order {
    std::optional<raft_serverpb::RaftMessage> request;  // Unset between attempts.
    int attempts = 0;
    int silent_ticks = 0;
  };
  // On the delegate's side.
  struct Transfer {
    enum class State : uint8_t { kWaiting, kSending, kSent, kFailed };
    raft_serverpb::RaftMessage request;
    State state = State::kWaiting;
    int silent_ticks = 0;
  };

  const metapb::Peer* FindDelegate(const Peer& leader, const metapb::Peer& to) const;
  // Returns whether the order is still needed.
  bool TickOrder(const Recipient& to, Order* order);
  void EndAttempt(Replica* leader, PeerId to, Order* order, bool success);
  void OnRequest(Replica* replica, const Recipient& to, const raft_serverpb::RaftMessage& request);
  void OnResponse(Replica* leader, const Recipient& to, const raft_serverpb::RaftMessage& response);
  void TrySend(Peer* peer, Transfer* transfer);

  ShardContext& context_;
  ReplicaSet& replicas_;
  bool allowed_ = false;
  std::map<Recipient, Order> orders_;
  std::map<Recipient, Transfer> transfers_;
};

}  // namespace tikv::server
