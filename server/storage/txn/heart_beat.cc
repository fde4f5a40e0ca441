// A transaction that still runs makes its primary lock live longer.
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::TxnHeartBeatRequest& request) {
  return {.access = Access::kSettle, .keys = {request.primary_lock()}};
}

Refusal Execute(const kvrpcpb::TxnHeartBeatRequest& request, Scope* scope,
                kvrpcpb::TxnHeartBeatResponse* response) {
  const TxnKey& key = scope->keys[0];
  std::optional<LockRecord> lock = scope->reader.LockOf(key, request.start_version());
  if (!lock) return TxnNotFound(key, request.start_version());
  if (lock->ttl_ms < request.advise_lock_ttl()) {
    lock->ttl_ms = request.advise_lock_ttl();
    scope->writer.PutLock(key, *lock);
  }
  response->set_lock_ttl(lock->ttl_ms);
  return {};
}

}  // namespace tikv::server
