// Finds out what became of the transactions whose locks are in the way, and finishes their work.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "client/txn/context.h"
#include "proto/kvrpcpb.pb.h"
#include "protocol/txn_id.h"

namespace tikv::client {

// Who met the locks.
struct ResolveOptions {
  // A reader's timestamp; 0 for a writer.  A reader pushes live transactions above its timestamp
  // and does not wait for locks to be removed, because it can read past them.
  uint64_t reader_ts = 0;
  // Writers only: also removes the ended transactions' other locks in the same region.
  bool whole_region = false;
  // A feed or a backup, which leaves a transaction alone until long after its TTL.
  bool observer = false;
  bool ignore_ttl = false;  // Ends live transactions too, as GC does.
};

// What the caller may do now.
struct Resolution {
  std::vector<protocol::TxnId>
      invisible;                         // For Context.resolved_locks: not committed at reader_ts.
  std::vector<protocol::TxnId> visible;  // For Context.committed_locks.
  bool blocked = false;                  // The caller must wait for a live transaction.
};

// Appends the lock of `error`, or each holder of a shared lock.  REQUIRES: error.has_locked().
void AppendLocks(const kvrpcpb::KeyError& error, std::vector<kvrpcpb::LockInfo>* locks);

// Sends what a LockDecision asks for, acts on its verdict, and remembers recent outcomes.
class LockResolver {
 public:
  explicit LockResolver(TxnContext* context) : context_(context) {}

  void Resolve(std::vector<kvrpcpb::LockInfo> locks, ResolveOptions options,
               Callback<absl::StatusOr<Resolution>> done);

 private:
  class Round;
  class Inquiry;

  // Of recently met transactions: the commit_ts, or 0 after a rollback.
  std::optional<uint64_t> KnownOutcome(protocol::TxnId txn) const;
  void Remember(protocol::TxnId txn, uint64_t commit_ts);

  TxnContext* const context_;
  std::map<protocol::TxnId, uint64_t> outcomes_;
  std::deque<protocol::TxnId> remembered_;  // The keys of outcomes_, oldest first.
};

}  // namespace tikv::client
