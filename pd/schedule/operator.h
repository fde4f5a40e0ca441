// An operator: what PD wants to become of one region, as a list of steps.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "pd/schedule/step.h"

namespace tikv::pd {

// What an operator does and for whom; the words are those of the admin API (?kind=).
enum OperatorKind : uint32_t {
  kOpAdmin = 1 << 0,
  kOpMerge = 1 << 1,
  kOpRange = 1 << 2,
  kOpReplica = 1 << 3,
  kOpSplit = 1 << 4,
  kOpHotRegion = 1 << 5,
  kOpRegion = 1 << 6,
  kOpLeader = 1 << 7,
};
// "leader,admin"; "unknown" for 0.
std::string KindText(uint32_t kind);
// 0 for an unknown word.
uint32_t KindByName(std::string_view name);

enum class OperatorPriority { kLow, kMedium, kHigh, kUrgent };
// With the values of pdpb::OperatorStatus.
enum class OperatorStatus {
  kRunning = pdpb::RUNNING,
  kSuccess = pdpb::SUCCESS,
  kCanceled = pdpb::CANCEL,
  kReplaced = pdpb::REPLACE,
  kTimeout = pdpb::TIMEOUT,
};
inline pdpb::OperatorStatus WireStatus(OperatorStatus status) {
  return static_cast<pdpb::OperatorStatus>(status);
}
// "RUNNING", "SUCCESS", "CANCEL", "REPLACE", "TIMEOUT".
inline std::string StatusText(OperatorStatus status) {
  return pdpb::OperatorStatus_Name(WireStatus(status));
}

inline constexpr char kRepairBoundary[] = "repair-boundary";

// A plain value; OperatorController moves it through its steps.
struct Operator {
  std::string desc;   // "balance-leader", "admin-add-peer"
  std::string brief;  // "add peer: store [4]"
  RegionId region;
  metapb::RegionEpoch epoch;  // Of the region when the operator was made.
  uint32_t kind = 0;
  OperatorPriority priority = OperatorPriority::kMedium;
  std::vector<Step> steps;
  uint64_t region_size_mib = 0;
  RegionId merge_partner;  // The other region of a merge, else 0.
  bool passive = false;    // It only reserves the target of a merge, and gives no orders.

  size_t current = 0;
  OperatorStatus status = OperatorStatus::kRunning;
  std::string why;  // It was cancelled.
  int64_t created_ms = 0, step_started_ms = 0, finished_ms = 0;
  int64_t last_sent_ms = 0;

  bool finished() const { return current >= steps.size(); }
  // Whether a boundary repair may replace it: a split that is overdue may never happen.  The store
  // may refuse its keys, or find none in a region that stays empty while clients await the repair.
  bool YieldsToRepair(int64_t now_ms) const;
  // Whether the steps up to the current one can have led to this epoch.  REQUIRES: not finished.
  bool Explains(const metapb::RegionEpoch& now) const;
  // "balance-leader {transfer leader: store 1 to 2} (kind:leader, region:7(3, 5), ...)".
  std::string Text() const;
};

}  // namespace tikv::pd
