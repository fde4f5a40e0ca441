// UnsafeRecovery: runs the rounds of reports and orders over store heartbeats.  See README.md.
#pragma once

#include <absl/status/status.h>

#include <set>

#include "pd/recovery/planner.h"

namespace tikv::pd {

// What the user asks for.
struct RecoveryRequest {
  std::set<uint64_t> failed_stores;
  int64_t timeout_ms = 600'000;
  bool dry_run = false;
  bool hypothetical = false;  // A dry run for stores that still run, and so keep their leaders.
};

// Kept in the leader's memory only.  Pure.  Not thread-safe.
class UnsafeRecovery {
 public:
  enum class State { kIdle, kRunning, kFinished, kFailed };
  static constexpr size_t kMaxReplicasPerStore = 1'000'000;

  // REQUIRES: not running, and there are survivors.
  void Start(RecoveryRequest request, const std::set<uint64_t>& survivors, int64_t now_ms);
  void Fail(std::string reason, int64_t now_ms);  // REQUIRES: running.
  // Fails it once its time is up.
  void Tick(int64_t now_ms);
  void OnStoreHeartbeat(const pdpb::StoreHeartbeatRequest& request, int64_t now_ms,
                        const RegionSource& source, pdpb::StoreHeartbeatResponse* reply);

  State state() const { return state_; }
  // Regions must then keep their ranges and members.
  bool halts_scheduling() const { return state_ == State::kRunning && !request_.dry_run; }
  const RecoveryRequest& request() const { return request_; }
  int64_t started_ms() const { return started_ms_; }
  int64_t ended_ms() const { return ended_ms_; }
  // What it waits for, or why it failed.
  std::string Detail() const;
  // The ranges that got, or in a dry run would get, a new region; by their start.
  const std::map<std::string, DamagedRange>& damaged() const { return damaged_; }

 private:
  void AddPage(uint64_t store, const pdpb::StoreReport& page, int64_t now_ms);
  void BeginRound();
  void FinishRound(int64_t now_ms, const RegionSource& source);
  void End(State state, int64_t now_ms);

  State state_ = State::kIdle;
  RecoveryRequest request_;
  int64_t started_ms_ = 0;
  int64_t ended_ms_ = 0;
  std::string failure_;
  std::map<std::string, DamagedRange> damaged_;
  RecoveryPlanner planner_;

  uint64_t step_ = 0;
  RecoveryRound round_;  // The last one, whose orders go out with this step.
  ReplicaReports reports_;
  std::set<uint64_t> awaited_;
};

}  // namespace tikv::pd
