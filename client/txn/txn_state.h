// The state of one transaction, shared by the tasks that work for it.
#pragma once

#include <memory>
#include <string>

#include "client/txn/store_call.h"
#include "client/txn/write_buffer.h"

namespace tikv::client {

struct TxnState;

// Extends the TTL of a transaction's primary lock at intervals.  A member of that TxnState.
class Heartbeat {
 public:
  // Does nothing if it runs already or is disabled.  Holds only a weak reference to `txn`.
  void Start(const std::shared_ptr<TxnState>& txn);
  void Stop(Executor* timers);
  // Stops it for good.
  void Disable(Executor* timers);

 private:
  void Schedule(const std::shared_ptr<TxnState>& txn);
  void Send(const std::shared_ptr<TxnState>& txn, uint64_t now);

  int in_flight_ = 0;
  bool running_ = false;
  bool disabled_ = false;
  uint64_t run_ = 0;  // Changes at each Stop, so that the steps of an earlier run end.
  TimerId timer_ = TimerId::kNone;
};

// Work in the background touches neither `phase` nor `buffer`, which the user's thread may.
struct TxnState : std::enable_shared_from_this<TxnState> {
  enum class Phase { kActive, kFailed, kEnded };

  TxnState(TxnContext* context, const TxnOptions& options, uint64_t start_ts);

  // An estimate of PD's clock: the newest timestamp seen, plus the time that has passed since.
  uint64_t NowMs() const;
  void Observe(uint64_t timestamp);
  // Whether locks are held while the user's code runs, and therefore get the longer TTL.
  bool managed() const { return options.pessimistic || options.pipelined; }
  // For a lock that is written or refreshed now.  A TTL counts from start_ts.
  uint64_t LockTtlMs() const;
  CancelCheck WhenAbandoned();
  StopFlag WhenInterrupted() { return {shared_from_this(), &interrupted}; }

  TxnContext* const context;
  const TxnOptions options;
  const uint64_t start_ts;

  Phase phase = Phase::kActive;
  WriteBuffer buffer;
  // Lies between the buffer and the snapshot; see TxnOptions::read_locked_values.
  std::optional<WriteBuffer> locked_values;
  std::string primary;  // A wire key; empty until the first lock.
  uint64_t for_update_ts = 0;
  // Fair locking has raised for_update_ts to another transaction's commit_ts, which may be one more
  // than PD has handed out.  A read or prewrite there would let the store choose a commit_ts that
  // the next transaction to begin cannot see, so PD must be asked for a timestamp first.
  bool ahead_of_pd = false;
  Heartbeat heartbeat;
  bool abandoned = false;
  std::atomic<bool> interrupted = false;
  bool may_commit = false;  // A request that can decide the transaction has been sent.
  bool only_reads = true;   // The buffer holds nothing but the keys of check_reads.

  // Of a pipelined transaction.
  uint64_t generation = 0;  // The number of flushes.
  KeyRange flushed;         // Covers all their keys.

 private:
  uint64_t seen_ms_;
  MonotonicTime seen_at_;
};

}  // namespace tikv::client
