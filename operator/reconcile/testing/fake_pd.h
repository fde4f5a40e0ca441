// PD and the stores of one cluster in memory, cut down to what an operator sees and can spoil.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/api/core.h"
#include "operator/pdapi/picture.h"

namespace tikv_operator::reconcile {

// A running program: its pod's arguments and the disk it has.
struct Process {
  std::string instance, disk;
  std::vector<std::string> args;
};

// Not thread-safe.  What it holds against the operator is in `complaints`.
class FakePd {
 public:
  // Some seconds pass with these programs running.
  void Run(const std::vector<Process>& members, const std::vector<Process>& stores, absl::Time now);
  // False when PD would refuse.
  bool Do(const pdapi::Call& call);
  // nullopt without a quorum.
  std::optional<pdapi::Picture> Look(absl::Time now, bool with_rules = false) const;

  bool HasQuorum() const;
  // A disk that must not be lost now.
  bool Needs(const std::string& disk) const;
  // The ID of the member or store that has written to the disk; empty if none has.
  std::string IdOn(const std::string& disk) const;
  // Serving stores that are away just now.
  std::set<std::string> StoresAway() const;

  std::vector<std::string> complaints;
  int64_t cluster_format = 0;
  std::map<std::string, std::map<std::string, pdapi::Disk>> disks;  // What each instance reports.
  std::map<uint64_t, std::string> stop_obstacles;
  bool format_about_to_rise = false;
  std::map<std::string, pdapi::RuleBundle> rules = {
      {"pd", {.group = "pd", .rules = {{.group = "pd", .id = "default"}}}}};
  std::optional<pdapi::PlacementStatus> placement;  // Unset: a PD without placement rules.
  pdapi::AccessTable access;
  std::map<std::string, pdapi::Keyspace> keyspaces;
  bool refuses_grants = false;

 private:
  struct Member {
    pdapi::Member seen;
    std::string disk;
  };
  struct Store {
    pdapi::Store seen;
    std::string instance, disk;
    bool running = false;
  };

  void RunMember(const Process& process);
  void Found(const Process& process, const std::string& founders);
  void RunStore(const Process& process, absl::Time now);
  bool RegionsHaveQuorum() const;
  bool ChangeAccess(const pdapi::Call& call);
  void MoveRegions();
  void MoveLeaders();
  Store* Find(uint64_t id);

  std::vector<Member> members_;
  // With their IDs.  What a member has written to founds nothing any more.
  std::map<std::string, uint64_t> used_disks_;
  std::vector<Store> stores_;
  std::set<uint64_t> evicting_;
  std::optional<pdapi::Maintenance> maintenance_;
  uint64_t last_id_ = 0, forced_at_ = 0;
  int64_t max_replicas_ = 3;
  absl::Duration gc_lifetime_;
  std::vector<std::string> labels_ = {"zone", "host"};
};

}  // namespace tikv_operator::reconcile
