// An async commit has happened once all its keys are prewritten.  One that is not is rolled back
// here, so that the answer stays true.
#include "lib/base/probe.h"
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::CheckSecondaryLocksRequest& request) {
  return {.access = Access::kSettle,
          .keys = KeysOf(request.keys()),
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
    response->set_commit_ts(scope->reader.History(key, request.start_version()).commit_ts);
    if (response->commit_ts() != 0) return {};
    PROBE("txn: an async commit is rolled back for a missing secondary");
    return scope->writer.Rollback(key, request.start_version(), /*protect=*/true);
  }
  return {};
}

}  // namespace tikv::server
