#include "backup/cluster/history.h"

#include <algorithm>

#include "backup/cluster/restore_claim.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

std::string RecordName(uint64_t ts) { return fmt::format("{:020}", ts); }

}  // namespace

absl::Status DescribeHistory(ClusterLink* cluster, Manifest* backup) {
  if (!cluster->has_extensions()) return absl::OkStatus();
  backup->logs_changes = cluster->is_current();
  ASSIGN_OR_RETURN(backup->history, cluster->items().Read(protocol::kHistoryItem));
  ASSIGN_OR_RETURN(backup->unversioned_change,
                   cluster->items().Read(protocol::kUnversionedChangeItem));
  ASSIGN_OR_RETURN(RestoreClaim restore, RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole));
  if (restore.state().loading() && restore.state().standby)
    return FailedPrecondition(
        "the cluster is a standby, and cannot be backed up until it is promoted");
  if (restore.state().loading())
    return FailedPrecondition("the cluster is incomplete: the {} has not finished",
                              restore.state().job);
  backup->restored_from = restore.state().source;
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, cluster->Stores());
  for (const metapb::Store& store : stores)
    backup->store_starts[std::to_string(store.id())] = store.start_timestamp();
  // Starts are known to the second, so a store that started again in this one would look the same.
  const int64_t now = cluster->clock().Wall().seconds();
  if (std::ranges::count(stores, now, &metapb::Store::start_timestamp) > 0) {
    cluster->threads().Sleep(WallTime() + std::chrono::seconds(now + 1) - cluster->clock().Wall());
  }
  return absl::OkStatus();
}

absl::Status BackupRegistry::Add(const Manifest& backup, uint64_t latest_ts) {
  constexpr size_t kMaxRecords = 256;
  if (!cluster_.has_extensions()) return absl::OkStatus();
  ASSIGN_OR_RETURN(auto records, cluster_.items().ReadFolder(folder_));
  records.erase(RecordName(latest_ts));
  for (; records.size() >= kMaxRecords; records.erase(records.begin()))
    RETURN_IF_ERROR(cluster_.items().Write(folder_ + records.begin()->first, ""));
  return cluster_.items().Write(folder_ + RecordName(backup.ts), backup.name);
}

// A full backup takes over the record of the increment that closed the chain before it.
void BackupRegistry::Remove(const BackupId& id) {
  if (cluster_.has_extensions())
    cluster_.items().Swap(folder_ + RecordName(id.ts), id.name, "").IgnoreError();
}

absl::Status AddRangesBeingRestored(ClusterLink* cluster, RangeSet* ranges) {
  if (!cluster->has_extensions()) return absl::OkStatus();
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, RestoreClaim::Scope::kPartial));
  if (!claim.state().loading()) return absl::OkStatus();
  for (const auto& [part, destination] : claim.state().destinations) {
    for (const auto& [start, end] : destination.ranges()) ranges->Add({start, end});
  }
  return absl::OkStatus();
}

absl::Status BackupRegistry::Check(const Manifest& backup) {
  if (!cluster_.has_extensions()) return absl::OkStatus();
  if (backup.store_starts.empty()) return OutOfRange("backup {} was made by 0.1.0", backup.name);
  ASSIGN_OR_RETURN(const std::string history, cluster_.items().Read(protocol::kHistoryItem));
  // A PD of 0.1.0 sets only this item.
  ASSIGN_OR_RETURN(const std::string change,
                   cluster_.items().Read(protocol::kUnversionedChangeItem));
  if (history != backup.history ||
      (change != backup.unversioned_change && change.starts_with("recovery")))
    return OutOfRange("there was a recovery or a restore since backup {} began", backup.name);
  ASSIGN_OR_RETURN(const std::string record,
                   cluster_.items().Read(folder_ + RecordName(backup.ts)));
  if (!record.empty()) return absl::OkStatus();
  return OutOfRange(
      "PD has no record of backup {} at this location, as after a rollback of volumes",
      backup.name);
}

absl::Status CheckChangesKnown(ClusterLink* cluster, const Manifest& parent) {
  if (!cluster->has_extensions() || (parent.logs_changes && cluster->is_current()))
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string change,
                   cluster->items().Read(protocol::kUnversionedChangeItem));
  if (change == parent.unversioned_change) return absl::OkStatus();
  return OutOfRange(
      "there was an import or a range deletion since backup {}, which is from before "
      "the cluster format of 0.2.0",
      parent.name);
}

absl::StatusOr<std::vector<protocol::RangeChange>> RangeChangesAfter(ClusterLink* cluster,
                                                                     uint64_t ts) {
  std::vector<protocol::RangeChange> changes;
  if (!cluster->has_extensions()) return changes;
  ASSIGN_OR_RETURN(const auto items, cluster->items().ReadFolder(protocol::kRangeChangesPath.substr(
                                         protocol::kBackupConfigPath.size())));
  for (const auto& [name, payload] : items) {
    auto change = protocol::RangeChange::Decode(payload);
    RETURN_IF_ERROR(Annotate(change.status(),
                             fmt::format("PD's record {}{}", protocol::kRangeChangesPath, name)));
    if (change->end_ts > ts) changes.push_back(*std::move(change));
  }
  return changes;
}

absl::StatusOr<bool> QuorumRestartedSince(ClusterLink* cluster, const Manifest& backup) {
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, cluster->Stores());
  const auto restarted =
      static_cast<size_t>(std::ranges::count_if(stores, [&](const metapb::Store& store) {
        const auto then = backup.store_starts.find(std::to_string(store.id()));
        return then != backup.store_starts.end() && then->second != store.start_timestamp();
      }));
  if (restarted == 0) return false;
  ASSIGN_OR_RETURN(const nlohmann::json config,
                   cluster->ReadIfServed("/pd/api/v1/config/replicate"));
  const nlohmann::json& replicas = MemberOf(config, "max-replicas");
  return !replicas.is_number_unsigned() ||
         2 * restarted > std::min(replicas.get<size_t>(), backup.store_starts.size());
}

}  // namespace tikv::client
