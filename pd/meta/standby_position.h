// How far a standby has come, which tikv-ctl keeps in the metadata store.
#pragma once

#include <absl/strings/numbers.h>

#include <optional>

#include "lib/base/status.h"
#include "pd/meta/meta_store.h"
#include "protocol/backup.h"

namespace tikv::pd::meta {

// protocol::kStandbyPositionItem as this member has it; nullopt unless the cluster is a standby.
inline absl::StatusOr<std::optional<uint64_t>> ReadStandbyPosition(MetaStore* store) {
  const auto key = std::string(protocol::kBackupConfigPath).append(protocol::kStandbyPositionItem);
  ASSIGN_OR_RETURN(const RangeResult found, store->RangeLocal(KeySelector::Single(key)));
  uint64_t position = 0;
  if (found.kvs.empty() || !absl::SimpleAtoi(found.kvs[0].value, &position)) return std::nullopt;
  return position;
}

}  // namespace tikv::pd::meta
