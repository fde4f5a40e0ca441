// `tikv-ctl txn get|put|delete|scan`, `tikv-ctl mvcc` and `tikv-ctl locks`.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/ctl/raw_command.h"
#include "client/txn_client.h"

namespace tikv::client {

// One command as typed.
struct TxnCommand : DataFormat {
  std::string verb;                // get, put, delete, scan, mvcc, locks
  std::string key;                 // Or the start of a range.
  std::string end;                 // scan, locks
  std::vector<std::string> words;  // put: keys and values in turn; delete: keys.
  std::string keyspace;
  uint64_t at = 0;  // The timestamp of a read; 0: now.
  uint32_t limit = 100;
  bool reverse = false;
  bool key_only = false;
};

// The output is not `done` when get or mvcc finds nothing.  mvcc and locks resolve no locks.
absl::StatusOr<RawOutput> RunTxn(const std::shared_ptr<TxnRuntime>& runtime,
                                 const TxnCommand& command);

}  // namespace tikv::client
