#include "backup/log/chain_check.h"

#include "lib/base/status.h"

namespace tikv::client {

absl::Status ChainCheck::Run(const Manifest& latest) {
  CatalogStore& catalog = repository_.catalog();
  absl::Status status = catalog.CheckChainStands(latest);
  std::optional<Manifest> last_seen;
  if (status.ok() && clock_.Now() >= next_walk_) {
    status = Walk(&last_seen.emplace(latest));
    if (status.ok()) {
      intact_ts_ = latest.ts;
      next_walk_ = clock_.Now() + period_;
    }
  }
  if (!absl::IsDataLoss(status)) return status;
  intact_ts_ = 0;
  next_walk_ = {};
  if (latest.ts == 0) return status;
  // A new chain may just have replaced it.
  ASSIGN_OR_RETURN(auto backups, catalog.Latest(latest.cluster_id));
  if (backups[kTxnPart].Id() != latest.Id()) return absl::OkStatus();
  // So that no increment builds on it.
  if (last_seen) RETURN_IF_ERROR(catalog.Mark(*last_seen, status));
  return status;
}

absl::Status ChainCheck::Walk(Manifest* link) {
  while (!stopping_) {
    // Files that are archived, or encrypted with an earlier key, are not lost.
    absl::Status present = repository_.CheckPresent(*link);
    if (absl::IsDataLoss(present) || absl::IsUnavailable(present)) return present;
    if (!link->incremental()) return absl::OkStatus();
    ASSIGN_OR_RETURN(*link, repository_.catalog().ReadLink(link->cluster_id, link->ParentId()));
  }
  return Aborted("the run is ending");
}

}  // namespace tikv::client
