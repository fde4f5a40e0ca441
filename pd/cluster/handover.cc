#include "pd/cluster/handover.h"

#include "lib/base/status.h"
#include "pd/core/json.h"
#include "pd/meta/standby_position.h"
#include "protocol/backup.h"

namespace tikv::pd {

absl::Status CheckNotHandingOver(meta::MetaStore* meta) {
  const auto key = std::string(protocol::kBackupConfigPath).append(protocol::kDemotionItem);
  ASSIGN_OR_RETURN(const meta::RangeResult found, meta->RangeLocal(meta::KeySelector::Single(key)));
  const auto demotion = ParseJson(found.kvs.empty() ? "{}" : found.kvs[0].value);
  if (!demotion.ok() || !protocol::IsHandingOver(JsonMember(*demotion, "phase", 0)))
    return absl::OkStatus();
  // A run that has stalled may leave such a record on a standby, whose follower must go on.
  ASSIGN_OR_RETURN(const auto position, meta::ReadStandbyPosition(meta));
  if (position) return absl::OkStatus();
  return FailedPrecondition("a switchover is under way: once it has ended, ask the primary again");
}

}  // namespace tikv::pd
