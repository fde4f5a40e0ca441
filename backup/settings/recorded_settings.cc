#include "backup/settings/recorded_settings.h"

#include "backup/settings/access_restorer.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

// The last settings that were recorded before a point, and the first after it, if any are at hand.
struct SettingsAround {
  Json before;
  Json after;
  EtcdKeys etcd_keys;
};

absl::StatusOr<SettingsAround> ReadSettingsAround(Repository* repository, const RestorePoint& point,
                                                  const LogPiece& log) {
  ASSIGN_OR_RETURN(const BackupDetails last, repository->ReadDetails(*point.chain.back()));
  SettingsAround around{last.settings, last.settings, last.etcd_keys};
  if (point.ts != point.chain.back()->ts) {
    ASSIGN_OR_RETURN(const BackupDetails earlier,
                     repository->ReadDetails(*point.chain[point.chain.size() - 2]));
    around.before = earlier.settings;
    around.etcd_keys = earlier.etcd_keys;
  }
  for (const SettingsNote& note : log.settings) {
    around.after = note.settings;
    if (note.ts > log.to_ts) break;
    around.before = note.settings;
  }
  // An item of either may be in use.  The earlier one wins, since a later change may be the
  // mistake that the restore is to undo.
  for (const auto& kind : around.after.items()) {
    Json& items = around.before[kind.key()];
    if (items.is_null()) items = kind.value();
    if (items.is_object() && kind.value().is_object())
      items.insert(kind.value().begin(), kind.value().end());
  }
  return around;
}

}  // namespace

absl::StatusOr<RecordedSettings> RecordedSettings::Read(Repository* repository,
                                                        const RestoreSource& source,
                                                        const LogPiece& log, AccessChoice choice) {
  ASSIGN_OR_RETURN(SettingsAround around, ReadSettingsAround(repository, source.point, log));
  RecordedSettings recorded{.keyspaces = KeyspacesAt(source.point, log),
                            .settings = around.before,
                            .etcd_keys = std::move(around.etcd_keys)};
  if (recorded.settings.empty())
    recorded.warning = "backups of 0.1.0 have no resource groups or rules";
  if (source.raw != nullptr && source.raw->ts > source.TxnTime()) {
    ASSIGN_OR_RETURN(const BackupDetails raw, repository->ReadDetails(*source.raw));
    around.after = raw.settings;
    recorded.keyspaces = MergeKeyspaces(recorded.keyspaces, source.raw->keyspaces);
  }
  if (choice == AccessChoice::kSkip) return recorded;
  const AccessBetween access = AccessBetween::Of(AccessRecord::OfSettings(around.before),
                                                 AccessRecord::OfSettings(around.after));
  recorded.access = access.record;
  if (choice == AccessChoice::kRegrant) {
    for (const auto& [name, grant] : access.outdated) recorded.access.grants[name] = grant;
  } else if (!access.outdated.empty()) {
    recorded.warning =
        "these grants were revoked or changed around that time, and get their earlier form only "
        "with --regrant: " +
        GrantNames(access.outdated);
  }
  return recorded;
}

absl::StatusOr<RecordedSettings> RecordedSettings::OfCluster(ClusterLink* cluster) {
  SettingsNote now;
  ASSIGN_OR_RETURN(now.keyspaces, ReadKeyspaces(cluster));
  ASSIGN_OR_RETURN(now.settings, ReadSettings(cluster));
  return Of(now);
}

RecordedSettings RecordedSettings::Of(const SettingsNote& note) {
  return {.keyspaces = note.keyspaces,
          .settings = note.settings,
          .access = AccessRecord::OfSettings(note.settings)};
}

absl::Status RecordedSettings::Fill(const RestoreClaim& claim, Progress* progress) const {
  RETURN_IF_ERROR(claim.Check());  // For the PD of 0.2.0.
  ClusterLink cluster = claim.Link();
  progress->Warn(warning);
  progress->Warn(PendingDeletionsWarning(keyspaces));
  RETURN_IF_ERROR(RestoreKeyspaces(&cluster, keyspaces, progress));
  RETURN_IF_ERROR(AccessRestorer(&cluster, progress).Add(access));
  RETURN_IF_ERROR(RestoreEtcdKeys(&cluster, etcd_keys, EtcdMerge::kOverwrite, &claim));
  return RestoreSettings(&cluster, WithoutOtherKeyspaces(settings, keyspaces), progress);
}

absl::Status RecordedSettings::AddTo(ClusterLink* cluster, Progress* progress) const {
  AccessRestorer restorer(cluster, progress);
  RETURN_IF_ERROR(restorer.Check(access));
  progress->Warn(warning);
  ASSIGN_OR_RETURN(const Json present, AddMissingKeyspaces(cluster, keyspaces, progress));
  RETURN_IF_ERROR(restorer.Add(access));
  RETURN_IF_ERROR(RestoreEtcdKeys(cluster, etcd_keys, EtcdMerge::kAddMissing, nullptr));
  return RestoreSettings(cluster, WithoutOtherKeyspaces(settings, present), progress);
}

absl::Status RecordedSettings::Follow(const RestoreClaim& claim, StandbyState* state,
                                      Progress* progress) const {
  RETURN_IF_ERROR(claim.Check());  // For the PD of 0.2.0.
  ClusterLink cluster = claim.Link();
  RETURN_IF_ERROR(FollowKeyspaces(&cluster, keyspaces, progress));
  state->source_has_raw |= settings.contains(kRawKeysSetting);
  state->pending_deletions = PendingDeletionsWarning(keyspaces);
  if (!state->without_access) RETURN_IF_ERROR(AccessRestorer(&cluster, progress).Follow(access));
  return MirrorSettings(&cluster, WithoutOtherKeyspaces(settings, keyspaces), progress);
}

absl::Status AdoptOwnSettings(const RestoreClaim& claim, StandbyState* state, Progress* progress) {
  ClusterLink cluster = claim.Link();
  ASSIGN_OR_RETURN(const RecordedSettings own, RecordedSettings::OfCluster(&cluster));
  RETURN_IF_ERROR(AccessRestorer(&cluster, progress).Adopt(own.access));
  return own.Follow(claim, state, progress);
}

}  // namespace tikv::client
