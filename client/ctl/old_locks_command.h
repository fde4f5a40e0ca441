// `tikv-ctl locks --old` and `--resolve`: the transactions that PD's lock patrol knows.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>

#include "client/admin/pd_api.h"
#include "client/ctl/data_format.h"

namespace tikv::client {

// The old transactions of all keyspaces, and what holds GC back.  As text, it is empty if there is
// nothing to show.
absl::StatusOr<std::string> ShowOldTransactions(const PdApi& pd, const DataFormat& format);

// Rolls the transaction back unless it has committed, and waits until no store reports its locks.
// `primary` is as typed, with a keyspace's prefix.
absl::StatusOr<std::string> ResolveOldTransaction(const PdApi& pd, const DataFormat& format,
                                                  uint64_t start_ts,
                                                  const std::optional<std::string>& primary);

}  // namespace tikv::client
