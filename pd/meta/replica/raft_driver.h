// The Raft node with its log, its messages and its snapshots.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/random.h"
#include "pd/meta/replica/context.h"
#include "pd/meta/replica/log_storage.h"

namespace tikv::pd::meta {

// Does the I/O that Raft asks for, but applies nothing.  It also shields Raft from what anybody can
// send to the peer port, and keeps the promise behind the leader's lease: after a heartbeat this
// member votes for nobody else for a while, even if it restarts with a shorter election timeout.
//
// Runs on the replica's strand; the arguments must outlive it.  An error means that the disk has
// failed or is damaged, and nothing more may be written.
class RaftDriver {
 public:
  // `on_snapshot_sent` may run on any thread; pass its arguments to RawNode::ReportSnapshot.
  RaftDriver(const ReplicaOptions* options, const ReplicaDeps* deps,
             std::function<void(uint64_t to, bool success)> on_snapshot_sent);
  absl::Status Open(Random* random);  // Once, before anything else.

  raft::RawNode& node() { return *node_; }
  uint64_t ticks() const { return ticks_; }
  // Until when no other member can lead, in nanoseconds of MonotonicTime; 0: no lease.
  int64_t LeaseExpiry() const;

  void Start();
  absl::Status Tick();
  // Whether messages and calls of this sender count.
  bool Hears(uint64_t from) const;
  void Step(eraftpb::Message message);
  // Takes over the file, which stays until it is installed or DiscardSnapshot is called.
  void StepSnapshot(eraftpb::Message message, std::string path);
  void DiscardSnapshot();

  // These carry out a Ready, in this order.
  void Send(std::vector<eraftpb::Message> messages);
  absl::Status InstallSnapshot(const eraftpb::SnapshotMetadata& metadata);
  absl::Status Persist(raft::Ready* ready);  // Also sends what waited for the write.

  // Tells the transport the state machine's members.
  void PublishPeers();
  void SendAlive();
  absl::Status TruncateLog();

 private:
  struct SnapshotFile {
    uint64_t index;
    std::string path;
  };

  void Stamp();
  absl::Status RecordVoteDelay();
  absl::Status Write(const raft::Ready& ready);
  void TimeRoundTrip(const eraftpb::Message& answer);

  const ReplicaOptions& options_;
  const ReplicaDeps& deps_;
  const std::function<void(uint64_t, bool)> on_snapshot_sent_;
  LogStorage storage_;
  std::unique_ptr<raft::RawNode> node_;
  raftlog::LogBatch batch_;
  std::optional<SnapshotFile> received_;
  uint64_t ticks_ = 0;
  // Ticks that Raft has yet to miss, because the last process promised a longer vote delay.
  int64_t held_ticks_ = 0;
  uint64_t leader_heard_tick_ = 0;
  uint64_t term_limit_ = 0;  // Of what others say, until the next election could be over.
};

}  // namespace tikv::pd::meta
