#include "backup/cluster/history.h"

#include <algorithm>

#include "backup/cluster/restore_claim.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "protocol/backup.h"
#include "protocol/pd_recovery.h"

namespace tikv::client {
namespace {

constexpr std::string_view kChangesFolder =
    protocol::kRangeChangesPath.substr(protocol::kBackupConfigPath.size());

std::string RecordName(uint64_t ts) { return fmt::format("{:020}", ts); }

// The folder of another cluster in which this one may have a tenure.
absl::StatusOr<std::optional<uint64_t>> InheritedFolder(ClusterLink* cluster,
                                                        Repository* repository) {
  if (!cluster->has_extensions()) return std::nullopt;
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole));
  if (claim.state().standby) return claim.state().source;
  // A PD that was rebuilt or forced may have lost that record.
  ASSIGN_OR_RETURN(const std::string rebuilt, cluster->items().Read(protocol::kRebuildItem));
  ASSIGN_OR_RETURN(const protocol::HistoryEpoch epoch, ReadEpoch(cluster));
  if (rebuilt.empty() && !IsRecovery(epoch.id)) return std::nullopt;
  ASSIGN_OR_RETURN(const std::vector<uint64_t> all, repository->catalog().Clusters());
  absl::Status unreadable;
  for (const uint64_t folder : all) {
    const absl::StatusOr<Succession> succession = repository->catalog().ReadSuccession(folder);
    if (absl::IsDataLoss(succession.status()) || absl::IsPermissionDenied(succession.status())) {
      unreadable.Update(succession.status());
      continue;
    }
    RETURN_IF_ERROR(succession.status());
    if (folder != cluster->id() && succession->LastTenureOf(cluster->id(), folder)) return folder;
  }
  // A folder that cannot be read may be this cluster's, unless it has one of its own.
  if (!std::ranges::contains(all, cluster->id())) RETURN_IF_ERROR(unreadable);
  return std::nullopt;
}

}  // namespace

bool IsRecovery(std::string_view epoch_id) { return epoch_id.starts_with("recovery"); }

absl::StatusOr<protocol::HistoryEpoch> ReadEpoch(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const std::string item, cluster->items().Read(protocol::kHistoryItem));
  return protocol::HistoryEpoch::Decode(item, cluster->id());
}

protocol::HistoryEpoch NewEpoch(ClusterLink* cluster, std::string_view cause, uint64_t after_ts) {
  // A standby's timestamps lag, and this machine's clock may be wrong; PD's clock is neither.
  const nlohmann::json status = cluster->rest().Read("/pd/api/v1/backup/status").value_or(nullptr);
  const nlohmann::json& standby = MemberOf(status, "standby");
  const nlohmann::json& lag = MemberOf(standby, "lag_seconds");
  const uint64_t now = lag.is_number()
                           ? LeadingNumber(TextAt(standby, "timestamp")) +
                                 (static_cast<uint64_t>(lag.get<double>() * 1000) << kLogicalBits)
                           : cluster->Timestamp().value_or(0);
  return {fmt::format("{}-{}", cause, Hex(encryption::SecureRandom(8))),
          std::max(now, after_ts + 1)};
}

absl::StatusOr<Tenure> FindTenure(ClusterLink* cluster, Repository* repository) {
  std::vector<uint64_t> folders = {cluster->id()};
  ASSIGN_OR_RETURN(const std::optional<uint64_t> inherited, InheritedFolder(cluster, repository));
  if (inherited) folders.push_back(*inherited);
  for (;; folders.pop_back()) {  // The cluster's own folder always has one.
    ASSIGN_OR_RETURN(const Succession succession,
                     repository->catalog().ReadSuccession(folders.back()));
    const std::optional<uint64_t> generation =
        succession.LastTenureOf(cluster->id(), folders.back());
    if (!generation) continue;
    Tenure tenure{folders.back(), *generation};
    if (*generation > 0) tenure.start = succession.promotions[*generation - 1];
    if (*generation < succession.promotions.size()) tenure.end = succession.promotions[*generation];
    return tenure;
  }
}

absl::Status DescribeHistory(ClusterLink* cluster, Manifest* backup) {
  if (!cluster->has_extensions()) return absl::OkStatus();
  backup->logs_changes = cluster->is_current();
  ASSIGN_OR_RETURN(backup->history, cluster->items().Read(protocol::kHistoryItem));
  ASSIGN_OR_RETURN(backup->unversioned_change,
                   cluster->items().Read(protocol::kUnversionedChangeItem));
  ASSIGN_OR_RETURN(RestoreClaim restore, RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole));
  if (restore.state().fenced() && restore.state().standby)
    return FailedPrecondition(
        "the cluster is a standby, and cannot be backed up until it is promoted");
  if (restore.state().fenced())
    return FailedPrecondition("the cluster is incomplete: the {} has not finished",
                              restore.state().job);
  if (restore.state().source != backup->cluster_id) backup->restored_from = restore.state().source;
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
  if (!claim.state().fenced()) return absl::OkStatus();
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
  if (history != backup.history || (change != backup.unversioned_change && IsRecovery(change)))
    return OutOfRange("there was a recovery or a restore since backup {} began", backup.name);
  ASSIGN_OR_RETURN(const std::string record,
                   cluster_.items().Read(folder_ + RecordName(backup.ts)));
  if (!record.empty()) return absl::OkStatus();
  return OutOfRange(
      "PD has no record of backup {} at this location, as after a rollback of volumes or the "
      "deletion of later backups",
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
  ASSIGN_OR_RETURN(const auto items, cluster->items().ReadFolder(kChangesFolder));
  for (const auto& [name, payload] : items) {
    auto change = protocol::RangeChange::Decode(payload);
    RETURN_IF_ERROR(Annotate(change.status(),
                             fmt::format("PD's record {}{}", protocol::kRangeChangesPath, name)));
    if (change->end_ts > ts) changes.push_back(*std::move(change));
  }
  return changes;
}

absl::Status InheritChanges(ClusterLink* cluster, const std::vector<protocol::RangeChange>& changes,
                            uint64_t ts) {
  for (protocol::RangeChange change : changes) {
    if (change.begin_ts > ts) continue;
    change.end_ts = std::min(change.end_ts, ts);
    const std::string record = change.Encode();
    RETURN_IF_ERROR(cluster->items().Write(
        std::string(kChangesFolder) + Hex(encryption::Sha256::Of(record).substr(0, 12)), record));
  }
  return absl::OkStatus();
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
