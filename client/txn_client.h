// The C++ client of TiKV's transactional API.
//
//   auto client = tikv::client::TxnClient::Connect({.pd_endpoints = {"127.0.0.1:2379"}});
//   if (!client.ok()) { ... client.status() ... }
//   absl::Status status = (*client)->Run([](tikv::client::Transaction& txn) {
//     absl::StatusOr<std::optional<std::string>> old = txn.Get("log");
//     if (!old.ok()) return old.status();
//     return txn.Put("log", old->value_or("") + "x");
//   });
//
// Transactions have snapshot isolation: each reads the data as of its start, plus its own writes,
// and commits all of its writes or none.  Of two concurrent transactions that write or lock the
// same key, one waits or fails.  A transaction sees every commit that returned before it began.
//
// Keys are any bytes but not empty; values are any bytes.  Every error from Commit or Run means
// that nothing was committed, with one exception: TxnError::kUndetermined.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/raw_client.h"  // ClientOptions, KeyValue.

namespace tikv::client {

// What a status from this API means.  The comments give its absl::StatusCode.
enum class TxnError {
  kNone,  // OK.
  // Aborted: a new transaction may succeed.  Run retries these four.
  kWriteConflict,    // Another transaction wrote the key after this one began.
  kDeadlock,         // Waiting for the lock would have closed a cycle.
  kLockWaitTimeout,  // Another transaction held the lock for too long.
  kRolledBack,       // This transaction's locks expired or were lost, so it cannot commit.
  // Unknown: the commit request may have arrived, but no answer came.  The transaction is or will
  // be committed entirely or not at all.  Running it again may apply it twice.
  kUndetermined,
  kKeyExists,  // AlreadyExists: of Insert.
  kTooOld,     // OutOfRange: the timestamp is below the garbage collection safe point.
  kTooLarge,   // ResourceExhausted: a key, a value or the whole transaction exceeds its limit.
  kOther,      // DeadlineExceeded, InvalidArgument, FailedPrecondition (wrong use) and the like.
};
TxnError ErrorOf(const absl::Status& status);
// True for the four errors after which running the transaction again is safe and may help.
bool IsRetryable(const absl::Status& status);

// The fastest protocol that Commit may use.  All give the same guarantees; a transaction that is
// too large for one, or that a store refuses to commit that way, falls back to the next slower.
enum class CommitMode {
  kTwoPhase,  // Returns after two rounds of writes.
  kAsync,     // Returns after one round.  At most 256 keys of 4 KiB in all.
  kOnePhase,  // One request and no locks, if all keys are in one region and fit one batch.
};

struct TxnOptions {
  // GetForUpdate and LockKeys take locks at once and wait for other holders.  Otherwise
  // (optimistic) conflicts are found at commit.
  bool pessimistic = false;
  CommitMode commit_mode = CommitMode::kOnePhase;
  // Saves a request to PD in async and one-phase commits.  Transactions with no key in common may
  // then get commit timestamps in another order than they committed in.
  bool causal_consistency = false;
  // Pessimistic only: how long one call waits for other transactions' locks.  0: not at all.
  std::chrono::milliseconds lock_wait_timeout{3'000};
  // Pessimistic only: a call that waits for a single key is granted the lock in the store, oldest
  // transaction first, instead of being woken to try again.
  bool fair_locking = false;
  // Sends writes to the stores while the transaction runs, so that it can be larger than memory.
  // Always optimistic and two-phase; it cannot lock keys or iterate.
  bool pipelined = false;
  // Of the keys and values buffered in the client.  A write beyond it fails with kTooLarge.
  uint64_t max_buffer_bytes = uint64_t{1} << 30;
};

// The keys of [start, end).  An empty `end` is the end of the key space.
struct ScanOptions {
  std::string start;
  std::string end;
  bool reverse = false;   // From the last key to the first.
  bool key_only = false;  // Values are empty.
};

struct TxnClientOptions {
  std::vector<std::string> pd_endpoints;  // "host:port" or URLs; any living member will do.
  // The name of a keyspace, for stores with storage.api-version = 2 ("DEFAULT" always exists).
  // Empty for stores with API version 1.
  std::string keyspace;
  std::chrono::milliseconds connect_timeout{10'000};  // Of Connect.
  // Of one request to one region or to PD, with its retries and its waits for locks in the way.  A
  // large commit sends many requests and may take longer.
  std::chrono::milliseconds timeout{30'000};
  // One attempt on one store; after it the client looks for another leader.
  std::chrono::milliseconds attempt_timeout{5'000};
  int connections_per_store = 1;
  // PEM files; empty for plain connections.
  std::string ca_path, cert_path, key_path;
};

}  // namespace tikv::client
