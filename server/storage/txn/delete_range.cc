// Drops all versions and locks of a range that no transaction uses any more.
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

// Until they are resolved, its locks are the only proof that such a transaction has committed.
bool HasAsyncCommit(const RegionView& view, const KeySpan& span) {
  const auto locks =
      view.NewIterator(engine::Cf::kLock, span.lower, span.upper, {.fill_cache = false});
  for (locks->SeekToFirst(); locks->Valid(); locks->Next()) {
    const std::optional<LockRecord> lock = LockRecord::Decode(locks->value());
    if (lock && lock->async_commit) return true;
  }
  return false;
}

}  // namespace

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
  } else if (!request.notify_only() && !scope->fenced &&
             HasAsyncCommit(scope->reader.view(), span)) {
    scope->reader.Fail(RegionError::ServerIsBusy("an async commit still has locks in the range"));
  } else if (!request.notify_only()) {
    scope->writer.DeleteSpan(span, scope->has_lookalikes);
  }
  return {};
}

}  // namespace tikv::server
