// One transaction, with callbacks.  See context.h for threads and txn_client.h for the options and
// the errors (ErrorOf).
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/txn/async_snapshot.h"
#include "client/txn/context.h"

namespace tikv::client {

struct TxnState;

// Narrows `range` to the keys that follow `key` in its direction.  False if none can.
bool SkipPast(const std::string& key, ScanOptions* range);

// How many pairs to ask for after the `previous` page, which is empty before the first.  Pages
// grow, so that a caller who stops early has not paid for much more, but stay near 16 MiB unless
// the values get larger.
uint32_t NextPageLimit(const std::vector<KeyValue>& previous);

// How a transaction committed.
struct CommitResult {
  uint64_t commit_ts = 0;                   // 0: the transaction had nothing to write or lock.
  CommitMode mode = CommitMode::kTwoPhase;  // The protocol that was used in the end.
};

// One call at a time, except that Get, BatchGet and Scan may overlap each other.  Only Interrupt,
// Abandon, StopHeartbeats and the accessors may be called at any moment.  After Commit, Rollback or
// Abandon every call fails with FailedPrecondition.  After any other failed call the transaction
// can go on, except that a failed Flush, or too much for read_locked_values, leaves only Rollback.
//
// From its first lock until it ends, a transaction sends heartbeats that extend the TTL of its
// primary lock.  Dropping the last reference sends nothing and ends the heartbeats once the call
// under way has completed.
class AsyncTxn : public std::enable_shared_from_this<AsyncTxn> {
 public:
  // Takes a start timestamp from PD.  InvalidArgument for options that contradict each other.
  static void Begin(TxnContext* context, const TxnOptions& options,
                    Callback<absl::StatusOr<std::shared_ptr<AsyncTxn>>> done);
  // Use Begin.
  AsyncTxn(TxnContext* context, const TxnOptions& options, uint64_t start_ts);
  ~AsyncTxn();

  uint64_t start_ts() const;
  // Whether Commit, Rollback or Abandon was called.
  bool ended() const;

  // As AsyncSnapshot's at start_ts, overlaid with this transaction's writes.  That holds for locked
  // keys too: only GetForUpdate returns newer data.  A pipelined transaction reads its flushed
  // writes back with BufferBatchGet, and cannot Scan.
  void Get(const std::string& key, ValueCallback done);
  void BatchGet(const std::vector<std::string>& keys, PairsCallback done);
  void Scan(const ScanOptions& range, uint32_t limit, PairsCallback done);

  // Ensures that no other transaction commits a write to `keys` between the read and this commit.
  //
  // Pessimistic: locks the keys now at a fresh for_update_ts, retrying by itself when a newer
  // version appears, and gives their newest values (or this transaction's writes) like BatchGet.
  // Fails with kDeadlock or kLockWaitTimeout; the locks that the failed call took are then released
  // in the background, and earlier ones are kept.
  //
  // Optimistic: gives the values at start_ts; Commit checks the keys for conflicts.
  void BatchGetForUpdate(const std::vector<std::string>& keys, PairsCallback done);
  void GetForUpdate(const std::string& key, ValueCallback done);
  // The same without reading.
  void LockKeys(const std::vector<std::string>& keys, Callback<absl::Status> done);

  // These only change the write buffer, and may be called from any thread while no other call is
  // under way.  They take no lock, even in a pessimistic transaction: Commit checks a key that was
  // not locked for writes since start_ts, as in an optimistic one.
  absl::Status Put(std::string_view key, std::string_view value);
  // As Put, but the key must not exist: kKeyExists, now if the buffer holds a value for it, or else
  // from Commit or Flush.
  absl::Status Insert(std::string_view key, std::string_view value);
  absl::Status Delete(std::string_view key);
  uint64_t buffered_bytes() const;

  // Pipelined only: writes the buffer to the stores as locks and empties it.  Commit flushes the
  // rest.
  void Flush(Callback<absl::Status> done);

  // OK: committed; the remaining locks are committed in the background.  kUndetermined: either
  // outcome is possible, now or later, and the locks are left for readers to resolve.  Any other
  // error: the transaction will never commit, and its locks are rolled back in the background.
  void Commit(Callback<absl::StatusOr<CommitResult>> done);
  // Releases the locks.  The transaction has ended even if that fails; they then expire.
  void Rollback(Callback<absl::Status> done);

  // Makes the calls under way give up after their current requests, and later ones fail.  Rollback
  // and cleanups still work.  Returns false if the transaction can no longer commit.
  bool Interrupt();

  // Acts like a client that dies now: the transaction sends no further write, retry, heartbeat or
  // cleanup.  Requests already sent may still arrive.  A call under way still gets its callback,
  // with a truthful result (for Commit: OK, kUndetermined or a definite failure).
  void Abandon();
  // Acts like a client that stalls: its locks expire, but it may go on and try to commit.
  void StopHeartbeats();

 private:
  std::shared_ptr<TxnState> state_;
  AsyncSnapshot snapshot_;
};

}  // namespace tikv::client
