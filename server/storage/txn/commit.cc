// The second phase.  That of the primary key decides the transaction.
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::CommitRequest& request) {
  const bool decides = request.commit_role() != kvrpcpb::Secondary;
  const bool retried = request.context().is_retry_request();
  return {.access = Access::kSettle,
          .keys = KeysOf(request.keys()),
          .history_ts = decides && retried ? request.start_version() : 0,
          .written_ts = request.commit_version(),
          .decides = decides,
          .repeatable = true,
          .retried = retried};
}

Refusal Execute(const kvrpcpb::CommitRequest& request, Scope* scope,
                kvrpcpb::CommitResponse* response) {
  for (const TxnKey& key : scope->keys) {
    Refusal refusal = scope->writer.Commit(key, request.start_version(), request.commit_version(),
                                           MvccWriter::IfPassed::kRefuse);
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
