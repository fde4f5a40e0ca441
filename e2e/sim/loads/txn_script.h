// A transaction as data: workloads describe it, and TxnRunner carries it out.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/txn_client.h"
#include "e2e/sim/invariants/txn_ledger.h"
#include "lib/env/clock.h"

namespace tikv::sim {

// What a transaction has last read or written of each key.  Absent keys have no value.
using TxnView = std::map<std::string, std::string>;

// One change of a key.
struct TxnWrite {
  TxnLedger::Write kind = TxnLedger::Write::kPut;
  std::string value;
};

// One call of the driver, and its result.
struct TxnStep {
  enum Kind { kRead, kLockingRead, kLock, kScan, kWrite, kPause };
  using Decide = std::function<std::optional<TxnWrite>(const TxnView&)>;  // nullopt: no write.

  static TxnStep Read(std::vector<std::string> keys, bool locking = false) {
    return {.kind = locking ? kLockingRead : kRead, .keys = std::move(keys)};
  }
  static TxnStep Lock(std::vector<std::string> keys) {
    return {.kind = kLock, .keys = std::move(keys)};
  }
  static TxnStep Scan(ScanRange range) { return {.kind = kScan, .range = std::move(range)}; }
  static TxnStep Write(const std::string& key, Decide decide) {
    return {.kind = kWrite, .keys = {key}, .decide = std::move(decide)};
  }
  static TxnStep Write(const std::string& key, const TxnWrite& write) {
    return Write(key, [write](const TxnView&) { return write; });
  }
  static TxnStep Pause(Duration pause) { return {.kind = kPause, .pause = pause}; }

  Kind kind = kRead;
  std::vector<std::string> keys;
  ScanRange range;
  Decide decide;
  Duration pause{0};
  bool may_fail = false;  // The transaction goes on after an error, as after a failed statement.

  bool succeeded = false;
  KeyValues found;
};

// What goes wrong with the client of one transaction.
struct Mishap {
  enum Kind { kNone, kDies, kStalls };

  Kind kind = kNone;
  uint32_t request = 0;  // It happens just before this one of its write requests, from 0.
  // As client-go when it has run out of retries: it takes a region error for proof that its
  // prewrite or commit had no effect, reports a failure and rolls back.
  bool gives_up = false;
};

// The steps run in order; then it commits.
struct TxnScript {
  client::TxnOptions options;
  std::vector<TxnStep> steps;
  uint64_t read_at = 0;     // Not 0: it only reads, from a snapshot at this timestamp.
  bool rolls_back = false;  // Instead of committing.
  Mishap mishap;
  // If set, it only reads, from a stale snapshot: at `read_at`, or if that is 0, of so long ago.
  std::optional<Duration> staleness;
};

// What the client was told.
struct TxnResult {
  enum Outcome {
    kCommitted,
    kAborted,  // By a conflict or another definite answer, or on purpose.
    kFailed,   // By a timeout or the like.  It has no effect either.
    kUndetermined,
  };

  Outcome outcome = kFailed;
  uint64_t start_ts = 0;  // 0: it never began.
  TxnScript script;       // With the results of its steps.
};

}  // namespace tikv::sim
