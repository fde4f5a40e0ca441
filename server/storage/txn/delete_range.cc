// Drops all versions and locks of a range that no transaction uses any more.
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::DeleteRangeRequest& request) {
  return {.access = Access::kSettle,
          .range = RequestBounds{request.start_key(), request.end_key()}};
}

Refusal Execute(const kvrpcpb::DeleteRangeRequest& request, Scope* scope,
                kvrpcpb::DeleteRangeResponse*) {
  KeySpan span = scope->span;
  if (span.upper.empty()) span.upper = scope->reader.limits().EndOfKeys();
  if (span.lower >= span.upper) {
    scope->reader.Fail(
        RegionError::FromMessage("invalid delete range command: start_key >= end_key"));
  } else if (!request.notify_only()) {
    scope->writer.DeleteSpan(span, scope->has_lookalikes);
  }
  return {};
}

}  // namespace tikv::server
