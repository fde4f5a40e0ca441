#include "pd/resource/groups.h"

#include <utility>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "pd/cluster/cluster.h"
#include "pd/cluster/handover.h"

namespace tikv::pd {
namespace {

void CommitGroupChange(Cluster* cluster, absl::StatusOr<meta::Txn> txn,
                       Callback<absl::Status> done) {
  if (!txn.ok() || txn->then.empty()) return std::move(done)(txn.status());
  if (absl::Status s = CheckNotHandingOver(cluster->host().meta); !s.ok())
    return std::move(done)(std::move(s));
  cluster->host().meta->Commit(
      *std::move(txn), [done = std::move(done)](absl::StatusOr<meta::TxnResult> result) mutable {
        if (!result.ok() || result->succeeded) return std::move(done)(result.status());
        std::move(done)(Unavailable("the resource group was changed meanwhile; try again"));
      });
}

}  // namespace

absl::StatusOr<KeyspaceGroups> OpenResourceGroups(Cluster* cluster, uint32_t keyspace) {
  if (!cluster->serving()) return Leadership::NotLeader();
  return cluster->Read([&](const ClusterState& state) -> absl::StatusOr<KeyspaceGroups> {
    const GroupRecords records(cluster->host().meta, keyspace,
                               /*shared=*/state.format <= kLegacyFormat);
    if (keyspace == kNullKeyspace) return KeyspaceGroups{"", records};
    ASSIGN_OR_RETURN(const Keyspace found, state.keyspaces.ById(keyspace));
    return KeyspaceGroups{found.name(), records};
  });
}

void PutResourceGroup(Cluster* cluster, const ResourceGroup& group, Callback<absl::Status> done) {
  const auto groups = OpenResourceGroups(cluster, GroupKeyspace(group));
  if (!groups.ok()) return std::move(done)(groups.status());
  CommitGroupChange(cluster, groups->records.PlanPut(group), std::move(done));
}

void DeleteResourceGroup(Cluster* cluster, uint32_t keyspace, const std::string& name,
                         Callback<absl::Status> done) {
  const auto groups = OpenResourceGroups(cluster, keyspace);
  if (!groups.ok()) return std::move(done)(groups.status());
  CommitGroupChange(cluster, groups->records.PlanDelete(name), std::move(done));
}

}  // namespace tikv::pd
