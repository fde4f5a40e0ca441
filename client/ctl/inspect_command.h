// `tikv-ctl mvcc` and `tikv-ctl locks`.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>

#include "client/ctl/data_format.h"
#include "client/txn_client.h"

namespace tikv::client {

// One command as typed.
struct InspectCommand : DataFormat {
  std::string verb;  // mvcc or locks
  std::string key;   // Or the start of a range.
  std::string end;
  std::string keyspace;
  uint32_t limit = 100;
};

// The output is not `done` when mvcc finds nothing.  Neither command resolves a lock.
absl::StatusOr<RawOutput> RunInspect(const std::shared_ptr<TxnRuntime>& runtime,
                                     const InspectCommand& command);

}  // namespace tikv::client
