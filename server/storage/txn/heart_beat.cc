// A transaction that still runs makes its primary lock live longer.  A pipelined one also promises
// not to commit before the present, so that earlier readers need not push it.
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::TxnHeartBeatRequest& request) {
  return {.access = Access::kSettle,
          .keys = {request.primary_lock()},
          .written_ts = request.min_commit_ts()};
}

Refusal Execute(const kvrpcpb::TxnHeartBeatRequest& request, Scope* scope,
                kvrpcpb::TxnHeartBeatResponse* response) {
  const TxnKey& key = scope->keys[0];
  std::optional<LockRecord> lock = scope->reader.LockOf(key, request.start_version());
  if (!lock) return TxnNotFound(key, request.start_version());
  const uint64_t min_commit_ts = lock->generation != 0 ? request.min_commit_ts() : 0;
  if (lock->ttl_ms < request.advise_lock_ttl() || lock->min_commit_ts < min_commit_ts) {
    lock->ttl_ms = std::max(lock->ttl_ms, request.advise_lock_ttl());
    lock->min_commit_ts = std::max(lock->min_commit_ts, min_commit_ts);
    scope->writer.PutLock(key, *lock);
  }
  response->set_lock_ttl(lock->ttl_ms);
  return {};
}

}  // namespace tikv::server
