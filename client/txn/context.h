// What the parts of the transactional driver share.
//
// Threads: everything in this folder runs on one strand, `driver->timers`, and has no locks.  Call
// it there, unless a method says otherwise; callbacks run there too, once each, and possibly before
// the call returns.  When the strand stops, pending callbacks are dropped without being run.
#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>

#include "client/driver/region_task.h"
#include "client/txn_client.h"
#include "lib/base/callback.h"
#include "protocol/timestamp.h"

namespace tikv::client {

class BackgroundWork;
class KeyCodec;
class LockResolver;

// The port to PD's timestamp oracle.
class TimestampSource {
 public:
  virtual ~TimestampSource() = default;
  // A timestamp above all that PD had handed out, to anyone, before this call.  DeadlineExceeded
  // when PD gives none within the client's timeout.
  virtual void Next(Callback<absl::StatusOr<uint64_t>> done) = 0;
};

using protocol::kLogicalBits;
using protocol::PhysicalMs;

// Longer timeouts are refused, so that deadlines cannot overflow.
constexpr std::chrono::hours kMaxTimeout{24 * 365};

// Sizes and times that users need not choose.  Tests and the simulator shrink them.  Any positive
// values are safe; they only change how often transactions wait or abort.
struct TxnTuning {
  // How long locks outlive the last sign of life of their transaction.
  std::chrono::milliseconds lock_ttl{3'000};            // Optimistic.
  std::chrono::milliseconds managed_lock_ttl{20'000};   // Pessimistic and pipelined.
  std::chrono::milliseconds heartbeat_interval{1'000};  // Optimistic; 1/4 of the TTL for managed.
  // One request carries keys of one region, up to either limit (and always at least one key).
  size_t batch_keys = 1024;
  size_t batch_bytes = 64 << 10;
  size_t concurrency = 16;  // Requests of one call that are in flight at a time.
  // Larger transactions use neither async nor one-phase commit.
  size_t async_commit_keys = 256;
  size_t async_commit_key_bytes = 4 << 10;
  // max_commit_ts lies this far ahead.  A store that would have to choose a later commit timestamp
  // makes the transaction fall back to two phases.
  std::chrono::milliseconds async_commit_window{2'000};
};

// All pointers outlive the work that uses them.
struct TxnContext {
  DriverContext* driver;  // Its `stores` answers on the strand.
  TimestampSource* timestamps;
  const KeyCodec* codec;
  LockResolver* resolver;
  BackgroundWork* background;
  Duration timeout;  // See TxnClientOptions.
  TxnTuning tuning;
  bool closed = false;  // The driver is being destroyed: callbacks are dropped.
};

}  // namespace tikv::client
