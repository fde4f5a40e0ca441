// `tikv-ctl bench`: a loader that costs little CPU itself.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "client/raw_client.h"
#include "client/txn_client.h"

namespace tikv::client {

// What load to make, and for how long.
struct BenchOptions {
  std::string operation = "put";  // put, get, mixed (half and half) or, with txn, update
  uint32_t clients = 64;          // Requests under way at a time.
  uint64_t keys = 100'000;        // Keys drawn from, uniformly.
  std::string keyspace;
  std::string prefix = "bench/";
  uint32_t value_bytes = 1024;
  double seconds = 10;
  bool json = false;
  bool progress = true;  // A line a second on stderr.

  bool txn = false;
  uint32_t keys_per_txn = 1;
  std::string commit = "1pc";  // 1pc, async or 2pc
  bool pessimistic = false;
};

// Each client sends its next request from the callback of the last one: no thread per client, and
// requests that come together leave in one message.  Returns the report to print; errors of single
// requests are counted in it.  An error when every request failed, and as soon as one is refused.
absl::StatusOr<std::string> RunBench(RawClient* client, const BenchOptions& options);
// The same with one transaction per operation.  One that ends in a retryable error is not retried,
// and counts as a conflict.
absl::StatusOr<std::string> RunTxnBench(TxnRuntime* runtime, const BenchOptions& options);

}  // namespace tikv::client
