// An async commit has happened once all its keys are prewritten.  One that is not is rolled back
// here, so that the answer stays true, unless the caller only pushes it.
#include "lib/base/probe.h"
#include "proto/extension_fields.h"
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::CheckSecondaryLocksRequest& request) {
  return {.access = Access::kSettle,
          .keys = KeysOf(request.keys()),
          .sealed_ts = ExtensionOf<replicapb::PushFields>(request).push_ts(),
          .written_ts = request.start_version(),
          .disk_full_opt = kvrpcpb::AllowedOnAlreadyFull};
}

Refusal Execute(const kvrpcpb::CheckSecondaryLocksRequest& request, Scope* scope,
                kvrpcpb::CheckSecondaryLocksResponse* response) {
  for (const TxnKey& key : scope->keys) {
    const std::optional<LockRecord> lock = scope->reader.LockOf(key, request.start_version());
    if (lock && !lock->pessimistic()) {
      scope->reader.GiveOut((*response->add_locks() = DescribeLock(key, *lock)).ByteSizeLong());
      continue;
    }
    response->clear_locks();
    const TxnHistory history = scope->reader.History(key, request.start_version());
    response->set_commit_ts(history.commit_ts);
    if (history.commit_ts != 0) return {};
    const bool pushes = ExtensionOf<replicapb::PushFields>(request).push_ts() != 0;
    if (pushes && !history.rolled_back) return TxnNotFound(key, request.start_version());
    PROBE("txn: an async commit is rolled back for a missing secondary");
    return scope->writer.Rollback(key, request.start_version(), /*protect=*/true);
  }
  return {};
}

}  // namespace tikv::server
