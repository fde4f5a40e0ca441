// The second phase.  That of the primary key decides the transaction.
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::CommitRequest& request) {
  return {.access = Access::kSettle,
          .keys = KeysOf(request.keys()),
          .written_ts = request.commit_version(),
          .decides = request.commit_role() != kvrpcpb::Secondary};
}

Refusal Execute(const kvrpcpb::CommitRequest& request, Scope* scope,
                kvrpcpb::CommitResponse* response) {
  for (const TxnKey& key : scope->keys) {
    Refusal refusal = scope->writer.Commit(key, request.start_version(), request.commit_version());
    if (!refusal) continue;
    if (request.commit_role() == kvrpcpb::Secondary) {  // Which cannot fail unless there is a bug.
      kvrpcpb::MvccDebugInfo* evidence = refusal->mutable_debug_info()->add_mvcc_info();
      evidence->set_key(key.plain);
      *evidence->mutable_mvcc() = DescribeKey(&scope->reader, key);
    }
    return refusal;
  }
  response->set_commit_version(request.commit_version());
  return {};
}

}  // namespace tikv::server
