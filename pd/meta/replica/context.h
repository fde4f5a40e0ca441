// What a replica and all its parts share: options, dependencies and the published view.
#pragma once

#include <atomic>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/raft/raw_node.h"
#include "lib/raftlog/raft_log.h"
#include "pd/meta/mvcc/state_machine.h"
#include "pd/meta/mvcc/watch_hub.h"
#include "pd/meta/replica/transport.h"
#include "pd/meta/timings.h"

namespace tikv::pd::meta {

// As etcd: five seconds, and two elections on top.
inline constexpr Duration kRequestTimeout = std::chrono::seconds(7);
// Of proposals, of reads, and of calls that wait for a leader.
inline constexpr size_t kMaxWaiting = 100'000;

// Identity, timing and bounds of one replica.
struct ReplicaOptions {
  uint64_t member_id = 0;
  uint64_t raft_cluster_id = 0;  // Of the header of etcd's responses.
  // Whom this member knew when it first started.
  std::vector<uint64_t> first_known;
  Duration tick = std::chrono::milliseconds(100);
  int election_ticks = 10;
  int heartbeat_ticks = 2;
  uint64_t quota_bytes = uint64_t{8} << 30;
  // History to keep, by age or else by number of revisions; both 0: all.
  Duration compaction_retention = std::chrono::hours(1);
  int64_t compaction_revisions = 0;
  // Entries kept for members that lag behind, unless the log grows beyond `max_log_bytes`.
  uint64_t keep_entries = 5'000;
  uint64_t max_log_bytes = uint64_t{512} << 20;
  // Of clients' changes that are not answered yet, and as much of messages that nobody has looked
  // at. While the disk stands still they pile up, and then become one batch of the log, which takes
  // a gigabyte at most.
  uint64_t max_waiting_bytes = uint64_t{256} << 20;
};

// What becomes of the replica itself; called on its strand.
class ReplicaEvents {
 public:
  virtual ~ReplicaEvents() = default;
  virtual void OnBecomeLeader(uint64_t term) = 0;
  virtual void OnLoseLeadership(uint64_t term) = 0;
  virtual void OnLeaderChanged(uint64_t leader) = 0;
  // The lease is to be revoked, in this term.  Repeated every few seconds until it is.
  virtual void OnLeaseExpired(int64_t lease, uint64_t term) = 0;
  // Keys changed; the events are those of one revision.
  virtual void OnApplied(const std::vector<Event>& events) = 0;
  // A snapshot was installed, and watchers have not been told yet.
  virtual void OnReplaced() = 0;
  // The list of members changed, or everything (a snapshot was installed).
  virtual void OnMembersChanged() = 0;
  // The disk failed or holds nonsense: nothing works any more, the process should end.
  virtual void OnFailed(const absl::Status& status) = 0;
  // This member is no longer part of the cluster.
  virtual void OnRemoved() = 0;
};

// Passed in, all outliving the replica.
struct ReplicaDeps {
  Clock* clock = nullptr;
  Executor* strand = nullptr;
  FileSystem* fs = nullptr;
  engine::KvEngine* engine = nullptr;
  raftlog::RaftLog* log = nullptr;
  StateMachine* machine = nullptr;
  WatchHub* hub = nullptr;
  Transport* transport = nullptr;
  ReplicaEvents* events = nullptr;
  raft::Observer* observer = nullptr;  // Null: nobody looks.
  Timings* timings = nullptr;
};

// Cheap views of the present, for any thread.
struct ReplicaView {
  bool leading() const { return leader_term.load(std::memory_order_acquire) != 0; }
  bool HoldsLease(Clock* clock) const {
    const int64_t expiry = lease_expiry.load(std::memory_order_acquire);
    return expiry != 0 && clock->Now().nanos < expiry;
  }

  std::atomic<uint64_t> leader{0};
  std::atomic<uint64_t> term{0};
  std::atomic<uint64_t> leader_term{0};  // Announced leadership; 0: none.
  std::atomic<int64_t> lease_expiry{0};  // MonotonicTime; 0: no lease.
  std::atomic<uint64_t> commit{0};
  std::atomic<uint64_t> applied{0};
  std::atomic<bool> no_space{false};
  std::atomic<bool> voter{false};  // A member that joins becomes one once it has caught up.
};

}  // namespace tikv::pd::meta
