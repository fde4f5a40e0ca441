#include "pd/cluster/restore_claim.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/core/json.h"
#include "protocol/backup.h"
#include "protocol/reason.h"

namespace tikv::pd {

absl::Status CheckRestoreClaim(meta::MetaStore* meta, std::string_view token) {
  const std::optional<uint64_t> shown = ParseDecimal(token);
  if (!shown) return InvalidArgument("a restore's token must be a decimal number of 64 bits");
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   meta->RangeLocal(meta::KeySelector::Single(
                       std::string(protocol::kBackupConfigPath).append(protocol::kRestoreItem))));
  const auto record = ParseJson(found.kvs.empty() ? "{}" : found.kvs[0].value);
  if (record.ok() && JsonMember(*record, "token", uint64_t{0}) == *shown) return absl::OkStatus();
  return protocol::WithReason(protocol::Reasons::TAKEN_OVER, Aborted("another run has taken over"));
}

}  // namespace tikv::pd
