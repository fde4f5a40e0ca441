#include "operator/pdapi/picture.h"

#include <fmt/core.h>

namespace tikv_operator::pdapi {
namespace {

// One overload per call.
struct Describer {
  std::string operator()(const EvictLeaders& c) const { return Of("EvictLeaders", c.store); }
  std::string operator()(const StopEvicting& c) const { return Of("StopEvicting", c.store); }
  std::string operator()(const RemoveStore& c) const { return Of("RemoveStore", c.store); }
  std::string operator()(const KeepStore& c) const { return Of("KeepStore", c.store); }
  std::string operator()(const DeleteLabel& c) const { return Of("DeleteLabel", c.store); }
  std::string operator()(const SetLabels& c) const { return Of("SetLabels", c.store); }
  std::string operator()(const RemoveMember& c) const { return Of("RemoveMember", c.id); }
  std::string operator()(const TransferLeader& c) const { return "TransferLeader to " + c.to; }
  std::string operator()(const SetReplication& c) const {
    return fmt::format("SetReplication to {}", c.max_replicas);
  }
  std::string operator()(const SetGcLifetime& c) const {
    return "SetGcLifetime to " + absl::FormatDuration(c.lifetime);
  }
  std::string operator()(const SetRules& c) const { return "SetRules " + c.bundle.group; }
  std::string operator()(const ReserveStop& c) const {
    return fmt::format("ReserveStop {}", c.store);
  }
  std::string operator()(const DeleteRules& c) const { return "DeleteRules " + c.group; }
  std::string operator()(const BeginMaintenance& c) const {
    return "BeginMaintenance " + c.task.id;
  }
  std::string operator()(const EndMaintenance& c) const { return "EndMaintenance " + c.task.id; }
  std::string operator()(const EndBackupLog&) const { return "EndBackupLog"; }
  std::string operator()(const SetAccessMode& c) const { return "SetAccessMode to " + c.mode; }
  std::string operator()(const SetGrant& c) const { return "SetGrant " + c.name; }
  std::string operator()(const RevokeGrant& c) const { return "RevokeGrant " + c.name; }
  std::string operator()(const CreateKeyspace& c) const { return "CreateKeyspace " + c.name; }
  std::string operator()(const DeleteKeyspace& c) const { return "DeleteKeyspace " + c.name; }

  static std::string Of(const char* name, uint64_t id) { return fmt::format("{} {}", name, id); }
};

}  // namespace

std::string Describe(const Call& call) { return std::visit(Describer(), call); }

}  // namespace tikv_operator::pdapi
