#include "e2e/sim/world/backup/pd_settings.h"

#include "lib/base/bytes.h"
#include "proto/etcdserverpb.pb.h"
#include "proto/resource_manager.pb.h"
#include "protocol/backup.h"

namespace tikv::sim {
namespace {

using client::ClusterLink;
using Json = nlohmann::json;

constexpr char kName[] = "drill", kRulesPath[] = "/pd/api/v1/config/region-label/rules";

absl::StatusOr<uint64_t> ReadRule(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const Json rules, cluster->rest().Read(kRulesPath));
  for (const Json& rule : rules) {
    if (rule.at("id") == kName)
      return LeadingNumber(client::TextAt(rule.at("labels").at(0), "value"));
  }
  return 0;
}

absl::Status WriteRule(ClusterLink* cluster, uint64_t n) {
  const Json rule = {{"id", kName},
                     {"labels", Json::array({{{"key", "n"}, {"value", std::to_string(n)}}})},
                     {"rule_type", "key-range"},
                     {"data", Json::array({{{"start_key", ""}, {"end_key", ""}}})}};
  return cluster->rest().Call("PATCH", kRulesPath, {{"sets", Json::array({rule})}}).status();
}

absl::StatusOr<uint64_t> ReadGroup(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const auto all,
                   cluster->CallPdService<resource_manager::ListResourceGroupsResponse>(
                       "/resource_manager.ResourceManager/ListResourceGroups",
                       resource_manager::ListResourceGroupsRequest()));
  for (const resource_manager::ResourceGroup& group : all.groups()) {
    if (group.name() == kName) return group.r_u_settings().r_u().settings().fill_rate();
  }
  return 0;
}

absl::Status WriteGroup(ClusterLink* cluster, uint64_t n) {
  resource_manager::PutResourceGroupRequest request;
  request.mutable_group()->set_name(kName);
  request.mutable_group()->set_mode(resource_manager::RUMode);
  request.mutable_group()->mutable_r_u_settings()->mutable_r_u()->mutable_settings()->set_fill_rate(
      n);
  return cluster
      ->CallPdService<resource_manager::PutResourceGroupResponse>(
          "/resource_manager.ResourceManager/AddResourceGroup", request)
      .status();
}

absl::StatusOr<uint64_t> ReadKey(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(auto keys, cluster->items().ReadEtcdFolder("/app/"));
  return LeadingNumber(keys[kName]);
}

absl::Status WriteKey(ClusterLink* cluster, uint64_t n) {
  etcdserverpb::PutRequest request;
  request.set_key(std::string("/app/") + kName);
  request.set_value(std::to_string(n));
  return cluster->CallPdService<etcdserverpb::PutResponse>("/etcdserverpb.KV/Put", request)
      .status();
}

struct Setting {
  const char* noun;
  absl::StatusOr<uint64_t> (*read)(ClusterLink*);
  absl::Status (*write)(ClusterLink*, uint64_t);
};

constexpr Setting kSettings[] = {{"label rule", ReadRule, WriteRule},
                                 {"resource group", ReadGroup, WriteGroup},
                                 {"etcd key", ReadKey, WriteKey}};

}  // namespace

absl::Status PdSettings::Raise(Program& program, const std::function<bool()>& is_primary) {
  ClusterLink* const cluster = program.cluster();
  const size_t i = world_.random.Uniform(std::size(kSettings));
  const uint64_t kept = kept_[i];
  ASSIGN_OR_RETURN(const std::string before, cluster->items().Read(protocol::kRestoreItem));
  ASSIGN_OR_RETURN(const client::RestoreState state, client::RestoreState::Decode(before));
  if (state.unfinished()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t found, kSettings[i].read(cluster));
  ASSIGN_OR_RETURN(const std::string after, cluster->items().Read(protocol::kRestoreItem));
  if (before != after || !is_primary()) return absl::OkStatus();

  Tenure& tenure = tenures_[program.site().id];
  if (tenure.restore_state != before) tenure = {before};
  if (found < tenure.numbers[i])
    world_.Violate("I56", fmt::format("the {} of {} has gone back from {} to {}", kSettings[i].noun,
                                      program.site().name(), tenure.numbers[i], found));
  if (found < std::min(kept, kept_[i]))
    world_.Violate("I57",
                   fmt::format("a switchover has lost a change of the {}", kSettings[i].noun));
  const uint64_t n = ++last_;
  RETURN_IF_ERROR(kSettings[i].write(cluster, n));
  tenure.numbers[i] = n;
  ++world_.report.counts["settings"];
  return absl::OkStatus();
}

}  // namespace tikv::sim
