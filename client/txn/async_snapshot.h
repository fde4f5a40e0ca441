// Reads at one timestamp.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/txn/context.h"

namespace tikv::client {

using ValueCallback = Callback<absl::StatusOr<std::optional<std::string>>>;
using PairsCallback = Callback<absl::StatusOr<std::vector<KeyValue>>>;

// Adapts the result of a batch read of one key.
PairsCallback ExpectOneValue(ValueCallback done);

// A read that meets a lock asks the lock's primary key what became of its transaction.  It finishes
// or rolls back a transaction that is decided or expired, and reads past a live one after pushing
// its commit timestamp above the snapshot's.  Where it cannot push (async commit), it waits, for at
// most the client's timeout (then kLockWaitTimeout).  It then retries on the leader, since another
// replica may not have seen the lock go.
//
// Keys are the user's, without a keyspace prefix.  Calls may overlap, and may outlive the object.
class AsyncSnapshot {
 public:
  // REQUIRES: PD has handed out `timestamp` or a later one.  Reads in the future do not repeat.
  AsyncSnapshot(TxnContext* context, uint64_t timestamp, ReadMode mode = ReadMode::kLeader);

  uint64_t timestamp() const;
  // A copy whose reads give up once `stop` is set.
  AsyncSnapshot Until(StopFlag stop) const;

  // nullopt: no such key.
  void Get(const std::string& key, ValueCallback done);
  // The keys that exist, in key order, each once.
  void BatchGet(const std::vector<std::string>& keys, PairsCallback done);
  // The first `limit` pairs of the range in its direction; fewer only if there are no more, or if
  // their values have reached `enough_bytes`.  Only the last response goes beyond that.
  void Scan(const ScanOptions& range, uint32_t limit, PairsCallback done,
            size_t enough_bytes = SIZE_MAX);

  // For a pipelined transaction that began at this timestamp: what it has flushed for these keys,
  // with an empty value for a delete.  From then on the other reads ignore its locks.
  void BatchGetFlushed(const std::vector<std::string>& keys, PairsCallback done);

  struct State;

 private:
  std::shared_ptr<State> state_;
  StopFlag stop_;
};

}  // namespace tikv::client
