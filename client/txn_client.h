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
//
// Refusals because of rights, quotas and keyspace states have the codes that raw_client.h lists.
// They count as TxnError::kOther, and are not retried; CauseOf (errors.h) tells them from each
// other and from timeouts.  What raw_client.h says about fork holds here too.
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

#include "client/raw_client.h"  // ClientOptions, ReplicaOptions, KeyValue.

namespace tikv::client {

class AsyncSnapshot;
class TxnRuntime;
class TxnSession;

// What a status from this API means.  The comments give its absl::StatusCode.
enum class TxnError {
  kNone,  // OK.
  // Aborted: a new transaction may succeed.  Run retries these four.
  kWriteConflict,    // Another transaction wrote the key after this one began, or is about to.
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
  kAsync,     // Returns after one round.  For up to 256 keys, which total at most 4 KiB.
  kOnePhase,  // One request and no locks, if also all writes fit 64 KiB and one region.
};

// Stops transactions from another thread.  Thread-safe, but not for signal handlers.
class Cancellation {
 public:
  Cancellation();
  ~Cancellation();

  // Acts like TxnOptions::deadline, but with the code Cancelled.  It cannot be undone: transactions
  // that name this object no longer begin.
  void Cancel();

 private:
  friend class TxnClient;
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// How one transaction locks and commits.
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
  // Always optimistic and two-phase; it cannot lock keys, iterate or write empty values.
  bool pipelined = false;
  // Of the writes buffered in the client, each counted as its key, its value and 128 bytes.  A
  // write beyond it fails with kTooLarge.
  uint64_t max_buffer_bytes = uint64_t{1} << 30;
  // Run starts no further attempt after this long.
  std::chrono::milliseconds retry_timeout{60'000};
  // Overrides the client's replicas.follower_reads.  Pessimistic locks always go to the leader.
  std::optional<bool> follower_reads = std::nullopt;
  // Optimistic only: Commit fails with kWriteConflict if a key that was read has changed, or has
  // been checked by another commit.  That covers absent keys of gets, but not keys that others add
  // to a scanned range.  A transaction that only reads checks nothing.
  bool check_reads = false;
  // For the whole transaction, and in Run for all attempts together.  When it passes, the call
  // under way returns at once with DeadlineExceeded, as do all later ones, and the transaction is
  // rolled back.  A commit that may have reached a store ends with kUndetermined instead.
  std::optional<std::chrono::steady_clock::time_point> deadline = std::nullopt;
  // Must outlive the call of Begin or Run.
  Cancellation* cancellation = nullptr;
  // Pessimistic only: every read of a key that this transaction has locked returns its newest
  // value.  Without this, only GetForUpdate does, and writing back what Get has returned loses an
  // update.  The values may take up to max_buffer_bytes; beyond that, only Rollback is left.
  bool read_locked_values = false;
};

// The keys of [start, end).  An empty `end` is the end of the key space.
struct ScanOptions {
  // The keys that begin with `prefix`.
  static ScanOptions Prefix(std::string_view prefix) {
    return {std::string(prefix), EndOfPrefix(prefix)};
  }

  std::string start;
  std::string end;
  bool reverse = false;   // From the last key to the first.
  bool key_only = false;  // Values are empty.
};

// How to reach the cluster, and how long to try.
struct TxnClientOptions {
  std::vector<std::string> pd_endpoints;  // "host:port" or URLs; any living member will do.
  // The name of a keyspace, for stores with storage.api-version = 2 ("DEFAULT" always exists).
  // Empty for stores with API version 1.
  std::string keyspace;
  std::chrono::milliseconds connect_timeout{10'000};  // Of Connect.
  // Of one request to one region or to PD with its retries, and of one wait for a lock in the way
  // of a read or a commit.  A call that sends many requests may take longer.
  std::chrono::milliseconds timeout{30'000};
  // One attempt on one store; after it the client looks for another leader.
  std::chrono::milliseconds attempt_timeout{5'000};
  int connections_per_store = 1;
  // PEM files; empty for plain connections.
  std::string ca_path, cert_path, key_path;
  ReplicaOptions replicas = {};
};

// Walks a range, reading it in pages.  Not thread-safe.
//
//   Iterator it = txn.Iterate({.start = "a", .end = "b"});
//   while (it.Next()) Use(it.key(), it.value());
//   if (!it.status().ok()) ...
class Iterator {
 public:
  // Moves to the next pair, at first to the first one.  False at the end and after an error.
  bool Next();
  // REQUIRES: the last Next returned true.
  const std::string& key() const { return page_[next_ - 1].first; }
  const std::string& value() const { return page_[next_ - 1].second; }
  // An error that nobody has asked for here makes the transaction's commit fail with it.
  const absl::Status& status() const;

 private:
  friend class Snapshot;
  friend class Transaction;
  using ReadPage =
      std::function<absl::StatusOr<std::vector<KeyValue>>(const ScanOptions&, uint32_t)>;
  using Errors = std::vector<absl::Status>;
  Iterator(ReadPage read, ScanOptions range, std::shared_ptr<Errors> unseen = nullptr)
      : read_(std::move(read)), left_(std::move(range)), unseen_(std::move(unseen)) {}

  ReadPage read_;
  ScanOptions left_;
  std::shared_ptr<Errors> unseen_;  // Of its transaction.
  size_t error_index_ = 0;
  bool more_ = true;
  std::vector<KeyValue> page_;
  size_t next_ = 0;
  absl::Status status_;
};

// The data as of one timestamp.  Thread-safe and cheap to copy.  It takes no locks and does not
// hold garbage collection back: once the safe point has passed it, reads fail with kTooOld.
class Snapshot {
 public:
  uint64_t timestamp() const;

  // nullopt: no such key (an empty value is a value).
  absl::StatusOr<std::optional<std::string>> Get(std::string_view key) const;
  // The keys that exist, in key order.
  absl::StatusOr<std::vector<KeyValue>> BatchGet(const std::vector<std::string>& keys) const;
  // The first `limit` pairs of the range.
  absl::StatusOr<std::vector<KeyValue>> Scan(const ScanOptions& range, uint32_t limit) const;
  Iterator Iterate(ScanOptions range) const;

 private:
  friend class TxnClient;
  Snapshot(std::shared_ptr<TxnRuntime> runtime, uint64_t timestamp, bool stale);

  std::shared_ptr<TxnRuntime> runtime_;
  std::shared_ptr<AsyncSnapshot> snapshot_;
};

// One transaction.  Not thread-safe.  A call that fails leaves it usable, except that Commit ends
// it and a failed write of a pipelined transaction may leave only Rollback.
class Transaction {
 public:
  Transaction(Transaction&&) noexcept = default;
  Transaction& operator=(Transaction&& other) noexcept;
  // Rolls back in the background, unless the transaction has ended.
  ~Transaction();

  uint64_t start_timestamp() const;

  // As Snapshot's at the start timestamp, overlaid with this transaction's writes; for locked keys,
  // see TxnOptions::read_locked_values.  An iterator may miss writes that are made while it is in
  // use.
  absl::StatusOr<std::optional<std::string>> Get(std::string_view key);
  absl::StatusOr<std::vector<KeyValue>> BatchGet(const std::vector<std::string>& keys);
  absl::StatusOr<std::vector<KeyValue>> Scan(const ScanOptions& range, uint32_t limit);
  Iterator Iterate(ScanOptions range);

  // Read keys, present or not, and ensure that nobody else writes them until this transaction has
  // committed; that prevents write skew.  A pessimistic transaction locks them now and reads their
  // newest values.  An optimistic one reads its snapshot, and Commit fails if they have changed.
  absl::StatusOr<std::optional<std::string>> GetForUpdate(std::string_view key);
  absl::StatusOr<std::vector<KeyValue>> BatchGetForUpdate(const std::vector<std::string>& keys);
  // The same without reading.  In a pessimistic transaction it does not protect a value that Get
  // has read, which may be older than the lock.
  absl::Status LockKeys(const std::vector<std::string>& keys);

  // Writes are buffered and take no lock.  Commit fails with kWriteConflict if another transaction
  // has written one of the keys since the start, unless this one has locked it pessimistically.
  absl::Status Put(std::string_view key, std::string_view value);
  // As Put, but this call or Commit fails with kKeyExists if the key has a value.
  absl::Status Insert(std::string_view key, std::string_view value);
  absl::Status Delete(std::string_view key);

  // Returns the commit timestamp, or 0 if nothing was written or locked.  Check a failure for
  // kUndetermined; after any other the transaction is rolled back.
  absl::StatusOr<uint64_t> Commit();
  absl::Status Rollback();

 private:
  friend class TxnClient;
  Transaction(std::shared_ptr<TxnRuntime> runtime, std::shared_ptr<TxnSession> session,
              const TxnOptions& options);
  absl::Status FlushIfFull(const absl::StatusOr<uint64_t>& buffered_bytes);
  void Discard();

  std::shared_ptr<TxnRuntime> runtime_;
  std::shared_ptr<TxnSession> session_;
  uint64_t flush_bytes_;
  std::shared_ptr<Iterator::Errors> unseen_errors_;  // Null before the first iterator.
  uint64_t commit_ts_ = 0;
};

// Thread-safe; one per process and keyspace is enough.  Its transactions, snapshots and iterators
// keep the connections open.  Whichever is destroyed last waits, for at most the timeout, until
// the locks of ended transactions are removed.
class TxnClient {
 public:
  // Fails when no PD member answers within connect_timeout, or the keyspace is not enabled.
  static absl::StatusOr<std::unique_ptr<TxnClient>> Connect(const TxnClientOptions& options);
  // For this repository's tools; programs use Connect.
  explicit TxnClient(std::shared_ptr<TxnRuntime> runtime) : runtime_(std::move(runtime)) {}

  absl::StatusOr<Transaction> Begin(const TxnOptions& options = {});

  // Calls `function` in a new transaction, and commits if it returns OK.  If the function or the
  // commit fails with an error that IsRetryable, rolls back and starts over after a pause, so the
  // function must be safe to call again.  Any other error is returned at once, kUndetermined
  // included.  If the function itself calls Commit or Rollback, Run just returns its status.
  absl::Status Run(const std::function<absl::Status(Transaction&)>& function,
                   const TxnOptions& options = {});
  // As Run, and returns what Commit has returned.
  absl::StatusOr<uint64_t> RunForTimestamp(
      const std::function<absl::Status(Transaction&)>& function, const TxnOptions& options = {});

  // A new timestamp from PD: milliseconds since 1970, shifted left by 18 bits, plus a counter.
  absl::StatusOr<uint64_t> CurrentTimestamp();
  // A snapshot of the present.
  absl::StatusOr<Snapshot> GetSnapshot();
  // A snapshot of the past.  InvalidArgument for 0 and for the future.
  absl::StatusOr<Snapshot> GetSnapshot(uint64_t timestamp);
  // The same data, read from the nearest replica (see ReplicaOptions) without contacting the
  // leader.  Where that replica has not caught up with the timestamp, the leader serves the read.
  absl::StatusOr<Snapshot> GetStaleSnapshot(uint64_t timestamp);
  // A stale snapshot of `staleness` ago, by PD's clock.  Calls that are less than half of
  // `staleness` apart do not wait for PD.  InvalidArgument unless it is between 0 and a year.
  absl::StatusOr<Snapshot> GetStaleSnapshot(std::chrono::milliseconds staleness);

 private:
  absl::StatusOr<Transaction> BeginAfter(std::chrono::nanoseconds pause, const TxnOptions& options);

  std::shared_ptr<TxnRuntime> runtime_;
};

}  // namespace tikv::client
