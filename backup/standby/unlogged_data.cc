#include "backup/standby/unlogged_data.h"

#include "backup/settings/etcd_keys.h"

namespace tikv::client {
namespace {

class UnloggedDataLoader {
 public:
  UnloggedDataLoader(ClusterLink* cluster, Repository* repository, StandbyRun* run,
                     Progress* progress)
      : cluster_(*cluster), repository_(*repository), run_(*run), progress_(*progress) {}

  absl::StatusOr<bool> Load(const Promotion& promotion) {
    absl::StatusOr<std::vector<Manifest>> found = LastBackups(promotion);
    const bool reaches_bucket = found.ok();
    if (promotion.successor != 0) RETURN_IF_ERROR(found.status());
    bool has_raw = false, has_etcd_keys = false, is_final = false;
    if (promotion.backup.ts != 0) {
      if (found->empty() || found->front().ts < promotion.backup.ts) WarnOfLoss(promotion.backup);
      is_final = standby().raw_ts == promotion.backup.ts;  // The handshake has loaded its raw keys.
    }
    for (const Manifest& backup : std::move(found).value_or(std::vector<Manifest>())) {
      is_final |= backup.Id() == promotion.backup && backup.only.empty();
      const bool gives_raw =
          !has_raw && backup.parts.contains(kRawPart) && backup.ts > standby().raw_ts;
      if (!gives_raw && (has_etcd_keys || !backup.has_etcd_keys)) continue;
      const absl::Status present = gives_raw ? repository_.CheckPresent(backup) : absl::OkStatus();
      const absl::StatusOr<BackupDetails> details =
          present.ok() ? repository_.ReadDetails(backup) : present;
      if (StandbyRun::MayPass(details.status())) return details.status();
      if (!details.ok()) {
        progress_.Warn(fmt::format("the {}etcd keys of backup {} cannot be used: {}",
                                   gives_raw ? "raw keys and " : "", backup.name,
                                   Message(details.status())));
        if (backup.Id() == promotion.backup) WarnOfLoss(promotion.backup);
        continue;
      }
      if (backup.has_etcd_keys && !std::exchange(has_etcd_keys, true))
        RETURN_IF_ERROR(LoadEtcdKeys(backup, *details, promotion));
      if (!gives_raw) continue;
      standby().source_has_raw |= backup.parts.at(kRawPart).size > 0;
      // Older stores would delete the long values of transactions too.
      if (cluster_.can_hand_over()) {
        RETURN_IF_ERROR(run_.applier().ApplyRaw(backup));
      } else if (standby().source_has_raw) {
        progress_.Warn(
            fmt::format("the raw keys of backup {} are not loaded, since that needs the cluster "
                        "format of 0.3.0",
                        backup.name));
      }
      has_raw = true;
    }
    if (!has_etcd_keys && standby().HasFormerEtcdKeys())
      progress_.Warn(
          "no backup has etcd keys, so this cluster keeps those that it had as the primary");
    if (standby().source_has_raw && !(is_final && cluster_.can_hand_over()))
      progress_.Warn(standby().raw_ts == 0 ? "the primary had raw keys, which this cluster lacks"
                                           : fmt::format("raw keys have no log, and are as of {}",
                                                         TimeText(standby().raw_ts)));
    return reaches_bucket;
  }

 private:
  RestoreState& state() { return run_.state(); }
  StandbyState& standby() { return run_.standby(); }

  // Newest first.  After a handshake, that is the one with the primary's final state.
  absl::StatusOr<std::vector<Manifest>> LastBackups(const Promotion& promotion) {
    if (!promotion.backup.name.empty()) {
      const absl::StatusOr<Manifest> last = catalog_.Read(state().source, promotion.backup);
      if (last.ok() && last->only.empty()) return std::vector{*last};
    }
    ASSIGN_OR_RETURN(Catalog catalog, catalog_.Load(state().source));
    std::erase_if(catalog.abandoned,
                  [&](const auto& named) { return named.second.generation != state().generation; });
    catalog.complete.merge(catalog.abandoned);
    std::vector<Manifest> backups;
    for (const Manifest* backup : catalog.ByTime()) {
      if (backup->generation <= state().generation && !catalog.IsMarked(*backup))
        backups.push_back(*backup);
    }
    std::ranges::reverse(backups);
    return backups;
  }

  void WarnOfLoss(const BackupId& final) {
    progress_.Warn(fmt::format(
        "without backup {}, this cluster may lack the old primary's latest etcd keys. If "
        "applications keep keys in PD, copy them from the old primary before you switch back",
        final.name));
  }

  absl::Status LoadEtcdKeys(const Manifest& backup, const BackupDetails& details,
                            const Promotion& promotion) {
    if (!details.etcd_keys.empty() && backup.Id() != promotion.backup)
      progress_.Warn(fmt::format("etcd keys have no log, and are as of {}", TimeText(backup.ts)));
    // An interrupted run may have loaded keys that this backup no longer has.
    const bool replaces =
        standby().HasFormerEtcdKeys() || (standby().etcd_ts != 0 && standby().etcd_ts != backup.ts);
    if (!details.etcd_keys.empty()) {
      standby().detaching |= promotion.successor == 0;
      if (standby().etcd_ts == 0) standby().etcd_ts = backup.ts;
      RETURN_IF_ERROR(run_.claim().Save());
    }
    return RestoreEtcdKeys(&cluster_, details.etcd_keys,
                           replaces ? EtcdMerge::kMirror : EtcdMerge::kOverwrite, &run_.claim());
  }

  ClusterLink& cluster_;
  Repository& repository_;
  StandbyRun& run_;
  Progress& progress_;
  CatalogStore& catalog_ = repository_.catalog();
};

}  // namespace

absl::StatusOr<bool> LoadUnloggedData(ClusterLink* cluster, Repository* repository, StandbyRun* run,
                                      const Promotion& promotion, Progress* progress) {
  return UnloggedDataLoader(cluster, repository, run, progress).Load(promotion);
}

}  // namespace tikv::client
