// Flashback: the first command rolls back all locks in a range, and the second commits, for every
// key that has changed, the value that it had at an earlier time.  History stays.  Both may be
// repeated.
#include "server/codec/keys.h"
#include "server/storage/txn/command.h"

namespace tikv::server {

Plan PlanOf(const kvrpcpb::PrepareFlashbackToVersionRequest& request) {
  const auto in_range = [&request](MvccReader*, const TxnKey& key) {
    return InRange(key.plain, request.start_key(), request.end_key());
  };
  return {.access = Access::kSettle,
          .sweep = Sweep{engine::Cf::kLock, in_range},
          .history_ts = request.version(),
          .written_ts = request.start_ts(),
          .flashback = FlashbackStep{request.start_ts(),
                                     {request.start_key(), request.end_key()},
                                     /*last=*/false,
                                     protocol::DeclaredFence(request)}};
}

Refusal Execute(const kvrpcpb::PrepareFlashbackToVersionRequest&, Scope* scope,
                kvrpcpb::PrepareFlashbackToVersionResponse*) {
  for (const TxnKey& key : scope->keys) {
    const std::optional<LockRecord> lock = scope->reader.Lock(key);
    if (!lock) continue;
    for (const LockRecord& held : lock->PerTransaction()) {
      if (Refusal refusal = scope->writer.Rollback(key, held.start_ts, /*protect=*/true))
        return refusal;
    }
  }
  return {};
}

Plan PlanOf(const kvrpcpb::FlashbackToVersionRequest& request) {
  const auto has_changed = [&request](MvccReader* reader, const TxnKey& key) {
    return InRange(key.plain, request.start_key(), request.end_key()) &&
           reader->LastChangeBelow(key, kMaxTimestamp).commit_ts > request.version();
  };
  return {.access = Access::kSettle,
          .sweep = Sweep{engine::Cf::kWrite, has_changed},
          .history_ts = request.version(),
          .written_ts = request.commit_ts(),
          .flashback = FlashbackStep{request.start_ts(),
                                     {request.start_key(), request.end_key()},
                                     /*last=*/true,
                                     protocol::DeclaredFence(request)}};
}

Refusal Execute(const kvrpcpb::FlashbackToVersionRequest& request, Scope* scope,
                kvrpcpb::FlashbackToVersionResponse*) {
  MvccReader& reader = scope->reader;
  MvccWriter& writer = scope->writer;
  const size_t first = std::exchange(scope->unfinished, std::nullopt).value_or(Unfinished()).key;
  for (size_t i = first; i < scope->keys.size(); ++i) {
    const TxnKey& key = scope->keys[i];
    if (reader.History(key, request.start_ts()).commit_ts != 0) continue;  // By an earlier attempt.
    if (const auto newest = reader.Newest(key);
        newest && newest->commit_ts >= request.commit_ts()) {
      return Abort(
          "InvalidTxnTso",
          fmt::format(
              "a key was written at {}: commit_ts must be taken after the flashback is prepared",
              newest->commit_ts));
    }
    LockRecord change{.type = RecordType::kDelete, .start_ts = request.start_ts()};
    if (const std::optional<Version> old = reader.Visible(key, request.version())) {
      const std::string value = reader.Value(key, *old);
      if (writer.byte_size() > 0 && writer.byte_size() + value.size() > 4 * Sweep::kBatchBytes) {
        scope->unfinished = Unfinished{.key = i};
        break;
      }
      change.type = RecordType::kPut;
      writer.PutValue(key, value, &change);
    }
    writer.PutVersion(key, change, request.commit_ts(), /*may_overlap=*/true);
  }
  return {};
}

}  // namespace tikv::server
