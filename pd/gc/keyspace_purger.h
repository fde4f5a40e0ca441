// KeyspacePurger: removes the keyspaces whose grace period has ended.  For each, the PD leader:
//
//   1. waits until all connected stores have confirmed that it is closed;
//   2. records that the purge has begun, after which it cannot be undone, and waits for them again;
//   3. deletes its raw and transactional keys through Raft, locks included, region by region;
//   4. deletes the placement and label rules that lie within it;
//   5. deletes its etcd keys, and then all else that PD has of it (KeyspaceRegistry::FinishPurge).
//
// Every step can be repeated.  After a failure the next keyspace has its turn, and a later pass
// goes on at the same region; a new leader starts at the first.  A standby purges nothing.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "pd/meta/meta_store.h"

namespace tikv::rpc {
class ChannelPool;
}

namespace tikv::pd {

class Cluster;
struct RegionRoute;

// Runs on the cluster's executor, which is stopped before the purger is destroyed.
class KeyspacePurger : public meta::LeaderListener {
 public:
  // Both must outlive the purger.  Add it to the metadata store's leader listeners.
  KeyspacePurger(Cluster* cluster, rpc::ChannelPool* channels)
      : cluster_(cluster), channels_(channels) {}

  void OnBecomeLeader(uint64_t term) override;
  void OnLoseLeadership(uint64_t) override {}  // The next step notices.

 private:
  void SchedulePass();
  void BeginPass();
  // These work on the last keyspace of the queue.
  void DeleteNextRegion();
  template <class Request, class Response>
  void DeleteRange(const RegionRoute& route, const char* method, const std::string& end);
  void DeletePlacementRules();
  void DeleteLabelRules();
  void DeleteEtcdKeys();
  void DeleteRecords();
  void OnPurged();
  void OnFailure(const absl::Status& why);

  // A callback that runs `step` on the executor, unless the term has ended.
  template <class F>
  auto InTerm(F step);
  // The same, but it runs OnFailure after an error.
  Callback<absl::Status> Then(void (KeyspacePurger::*step)());

  Cluster* const cluster_;
  rpc::ChannelPool* const channels_;
  uint64_t term_ = 0;
  std::vector<uint32_t> queue_;                 // What is left of this pass.
  std::map<uint32_t, std::string> deleted_to_;  // Encoded keys, by keyspace.
};

}  // namespace tikv::pd
