#include "backup/snapshot/continuation.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv::client {
namespace {

absl::Status CheckAncestor(Repository* repository, const Manifest& ancestor) {
  const absl::Status present = repository->CheckPresent(ancestor);
  if (absl::IsDataLoss(present)) repository->catalog().Mark(ancestor, present).IgnoreError();
  return AsEndOfChain(present);
}

}  // namespace

absl::Status AsEndOfChain(const absl::Status& status) {
  const bool lasting = absl::IsDataLoss(status) || absl::IsFailedPrecondition(status);
  return lasting ? absl::OutOfRangeError(status.message()) : status;
}

absl::StatusOr<BackupId> CheckAncestors(Repository* repository, const Manifest& parent) {
  RETURN_IF_ERROR(AsEndOfChain(repository->catalog().CheckChainStands(parent)));
  RETURN_IF_ERROR(CheckAncestor(repository, parent));
  const BackupId base = parent.BaseId();
  if (!parent.incremental() || base.name.empty()) return BackupId();
  RETURN_IF_ERROR(ReadAncestor(repository, parent.cluster_id, base).status());
  const BackupId due = parent.check_next.ts > base.ts ? parent.check_next : parent.ParentId();
  ASSIGN_OR_RETURN(const Manifest checked, ReadAncestor(repository, parent.cluster_id, due));
  return checked.ParentId();
}

absl::StatusOr<Manifest> ReadAncestor(Repository* repository, uint64_t folder, const BackupId& id) {
  absl::StatusOr<Manifest> ancestor = repository->catalog().ReadLink(folder, id);
  RETURN_IF_ERROR(ancestor.ok() ? CheckAncestor(repository, *ancestor)
                                : AsEndOfChain(ancestor.status()));
  return ancestor;
}

absl::Status CheckParent(CatalogStore* catalog, const Manifest& backup) {
  if (!backup.incremental()) return absl::OkStatus();
  Manifest up_to_parent = backup;
  up_to_parent.ts = backup.parent_ts;
  RETURN_IF_ERROR(catalog->CheckChainStands(up_to_parent));
  return catalog->Read(backup.cluster_id, backup.ParentId()).status();
}

absl::Status AnnounceNewestChain(CatalogStore* catalog, const Manifest& announced) {
  ASSIGN_OR_RETURN(const Catalog all, catalog->Load(announced.cluster_id));
  const Manifest* newest = nullptr;
  for (const Manifest* backup : all.ByTime()) {
    if (backup->Kind() == kTxnPart &&
        (newest == nullptr || backup->BaseId().ts >= newest->BaseId().ts))
      newest = backup;
  }
  if (newest == nullptr || newest->ts <= announced.ts ||
      std::ranges::count(all.announced, newest->Id()) > 0)
    return absl::OkStatus();
  return catalog->Announce(*newest, announced.Id());
}

}  // namespace tikv::client
