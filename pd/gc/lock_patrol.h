// LockPatrol: the PD leader looks after old locks, so that no client has to.  In each round it:
//
//   1. asks every store which old transactions have locks there, and tells it the earlier pushes;
//   2. visits the primary key of each.  One that has ended, or whose TTL has long passed, has its
//      locks removed.  A live one is pushed, so that feeds, backups and the safe timestamp pass it.
//
// It touches only regions with such locks.  Nothing is persisted; a new leader starts over.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "pd/gc/old_transactions.h"
#include "pd/meta/meta_store.h"

namespace tikv::metrics {
class Counter;
class Gauge;
}  // namespace tikv::metrics
namespace tikv::rpc {
class ChannelPool;
}

namespace tikv::pd {

class Cluster;

// Thread-safe.  It runs on the cluster's executor, as do its callbacks.  That is stopped before the
// patrol is destroyed.
class LockPatrol : public meta::LeaderListener {
 public:
  // The oldest transactions, and how many there are.
  struct Listing {
    std::vector<std::pair<OldTransaction::Key, OldTransaction>> oldest;
    size_t count = 0;
  };

  // Both must outlive the patrol.  Add it to the metadata store's leader listeners.
  LockPatrol(Cluster* cluster, rpc::ChannelPool* channels, PatrolTimes times = {});
  ~LockPatrol() override;

  void OnBecomeLeader(uint64_t term) override;
  void OnLoseLeadership(uint64_t) override {}  // The next round notices.

  // Both fail with Unavailable until this leader has made a round, and with FailedPrecondition
  // while the cluster format is too old.
  void List(size_t limit, Callback<absl::StatusOr<Listing>> done);
  // As OldTransactions::Doom.
  void Doom(uint64_t start_ts, std::optional<std::string> primary, Callback<absl::Status> done);

 private:
  class Term;

  absl::Status CheckRunning() const;

  Cluster* const cluster_;
  rpc::ChannelPool* const channels_;
  const PatrolTimes times_;
  metrics::Gauge* known_ = nullptr;  // Null without a registry, as is the next.
  metrics::Counter* sweeps_ = nullptr;
  std::shared_ptr<Term> term_;  // Null before this member has led.
};

}  // namespace tikv::pd
