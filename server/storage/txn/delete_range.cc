// Drops all versions and locks of a range that no transaction uses any more.
#include "server/storage/mvcc/version_summary.h"
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

// Both return a transaction that needs the span to tell its outcome, or 0.

// Until they are resolved, its locks are the only proof that such a transaction has committed.
uint64_t FindAsyncCommit(MvccReader* reader, const KeySpan& span) {
  const auto locks =
      reader->view().NewIterator(engine::Cf::kLock, span.lower, span.upper, reader->options());
  for (locks->SeekToFirst(); locks->Valid(); locks->Next()) {
    const std::optional<LockRecord> lock = LockRecord::Decode(locks->value());
    if (lock && lock->async_commit) return lock->start_ts;
  }
  reader->Check(locks->status());
  return 0;
}

uint64_t FindOutcome(MvccReader* reader, const KeySpan& span, const std::set<uint64_t>* txns) {
  if (txns == nullptr || txns->empty()) return 0;
  const engine::SummaryFilter is_recent = [txns](std::string_view bytes) {
    const std::optional<VersionSummary> summary = VersionSummary::Decode(bytes);
    return !summary || summary->records.MayHave(*txns->begin(), kMaxTimestamp);
  };
  const auto writes = reader->view().NewIterator(engine::Cf::kWrite, span.lower, span.upper,
                                                 {.fill_cache = false}, &is_recent);
  for (writes->SeekToFirst(); writes->Valid(); writes->Next()) {
    const std::optional<WriteRecord> write = WriteRecord::Decode(writes->value());
    if (write && txns->contains(write->start_ts)) return write->start_ts;
  }
  reader->Check(writes->status());
  return 0;
}

void DeleteUnlessNeeded(const KeySpan& span, Scope* scope) {
  uint64_t txn = scope->fenced ? 0 : FindAsyncCommit(&scope->reader, span);
  if (txn == 0) txn = FindOutcome(&scope->reader, span, scope->locking_txns);
  if (txn == 0) return scope->writer.DeleteSpan(span, scope->has_lookalikes);
  scope->reader.Fail(RegionError::ServerIsBusy(
      fmt::format("transaction {} has written to the range and still has locks", txn)));
}

}  // namespace

Plan PlanOf(const kvrpcpb::DeleteRangeRequest& request) {
  return {.access = Access::kSettle,
          .range = RequestBounds{request.start_key(), request.end_key()},
          .deletes_range = !request.notify_only()};
}

Refusal Execute(const kvrpcpb::DeleteRangeRequest& request, Scope* scope,
                kvrpcpb::DeleteRangeResponse*) {
  KeySpan span = scope->span;
  if (span.upper.empty()) span.upper = scope->reader.limits().EndOfKeys();
  if (span.lower >= span.upper) {
    scope->reader.Fail(
        RegionError::FromMessage("invalid delete range command: start_key >= end_key"));
  } else if (!request.notify_only()) {
    DeleteUnlessNeeded(span, scope);
  }
  return {};
}

}  // namespace tikv::server
