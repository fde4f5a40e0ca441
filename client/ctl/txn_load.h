// The transactions of `tikv-ctl bench --txn`.
#pragma once

#include <string>
#include <vector>

#include "client/txn_client.h"
#include "lib/base/callback.h"

namespace tikv::client {

// What one transaction does to its keys.
enum class TxnLoad { kGet, kPut, kUpdate };

// Runs one transaction, without retrying it.  From any thread; `done` runs on the runtime's strand,
// and `options` and `value` must live until then.  A pessimistic put locks its keys first.
void RunBenchTxn(TxnRuntime* runtime, const TxnOptions& options, TxnLoad load,
                 std::vector<std::string> keys, const std::string& value,
                 Callback<absl::Status> done);

}  // namespace tikv::client
