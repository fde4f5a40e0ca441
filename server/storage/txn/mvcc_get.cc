// All that is kept of a key, for people who look for a bug.
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::MvccGetByKeyRequest& request) {
  return {.keys = {request.key()}, .sees_memory_locks = true};
}

Refusal Execute(const kvrpcpb::MvccGetByKeyRequest&, Scope* scope,
                kvrpcpb::MvccGetByKeyResponse* response) {
  *response->mutable_info() = DescribeKey(&scope->reader, scope->keys[0]);
  return {};
}

Plan PlanOf(const kvrpcpb::MvccGetByStartTsRequest&) { return {.range = RequestBounds()}; }

Refusal Execute(const kvrpcpb::MvccGetByStartTsRequest& request, Scope* scope,
                kvrpcpb::MvccGetByStartTsResponse* response) {
  for (KeyCursor keys(&scope->reader, engine::Cf::kWrite); keys.key() != nullptr; keys.Next()) {
    if (!scope->reader.History(*keys.key(), request.start_ts()).ended()) continue;
    response->set_key(keys.key()->plain);
    *response->mutable_info() = DescribeKey(&scope->reader, *keys.key());
    break;
  }
  return {};
}

}  // namespace tikv::server
