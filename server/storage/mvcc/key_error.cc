#include "server/storage/mvcc/key_error.h"

#include <fmt/core.h>

#include "lib/base/bytes.h"

namespace tikv::server {
namespace {

std::string Where(const TxnKey& key, uint64_t start_ts) {
  return fmt::format("key {}, start_ts {}", Hex(key.plain), start_ts);
}

// What locks and versions have in common.
template <class Record, class Message>
void DescribeRecord(MvccReader* reader, const TxnKey& key, const Record& record, Message* message,
                    kvrpcpb::MvccInfo* info) {
  message->set_type(OpOf(record.type));
  message->set_start_ts(record.start_ts);
  message->set_short_value(record.short_value.value_or(""));
  reader->GiveOut(message->short_value().size());
  if (record.type != RecordType::kPut || record.short_value) return;
  kvrpcpb::MvccValue* value = info->add_values();
  value->set_start_ts(record.start_ts);
  value->set_value(reader->Value(key, record));
}

}  // namespace

kvrpcpb::Op OpOf(RecordType type) {
  if (type == RecordType::kPut) return kvrpcpb::Put;
  if (type == RecordType::kDelete) return kvrpcpb::Del;
  if (type == RecordType::kLock) return kvrpcpb::Lock;
  if (type == RecordType::kPessimistic) return kvrpcpb::PessimisticLock;
  return type == RecordType::kShared ? kvrpcpb::SharedLock : kvrpcpb::Rollback;
}

kvrpcpb::LockInfo DescribeLock(const TxnKey& key, const LockRecord& lock) {
  kvrpcpb::LockInfo info;
  info.set_primary_lock(lock.primary);
  info.set_lock_version(lock.start_ts);
  info.set_key(key.plain);
  info.set_lock_ttl(lock.ttl_ms);
  info.set_txn_size(lock.txn_size);
  info.set_lock_type(OpOf(lock.type));
  info.set_lock_for_update_ts(lock.for_update_ts);
  info.set_use_async_commit(lock.async_commit);
  info.set_min_commit_ts(lock.min_commit_ts);
  for (const std::string& secondary : lock.secondaries) info.add_secondaries(secondary);
  for (const LockRecord& holder : lock.holders) {
    *info.add_shared_lock_infos() = DescribeLock(key, holder);
  }
  return info;
}

kvrpcpb::MvccInfo DescribeKey(MvccReader* reader, const TxnKey& key) {
  kvrpcpb::MvccInfo info;
  if (const std::optional<LockRecord> lock = reader->Lock(key)) {
    const LockRecord& oldest = lock->PerTransaction().front();  // The message has room for one.
    DescribeRecord(reader, key, oldest, info.mutable_lock(), &info);
    info.mutable_lock()->set_type(OpOf(lock->type));
    info.mutable_lock()->set_primary(oldest.primary);
    info.mutable_lock()->set_ttl(oldest.ttl_ms);
    info.mutable_lock()->set_for_update_ts(oldest.for_update_ts);
    info.mutable_lock()->set_use_async_commit(oldest.async_commit);
  }
  reader->WalkVersions(key, kMaxTimestamp, [&](const Version& version) {
    kvrpcpb::MvccWrite* write = info.add_writes();
    DescribeRecord(reader, key, version, write, &info);
    write->set_commit_ts(version.commit_ts);
    write->set_has_overlapped_rollback(version.overlapped_rollback);
    return true;
  });
  return info;
}

KeyError Abort(std::string_view name, std::string_view text) {
  KeyError error;
  error.set_abort(fmt::format("{}: {}", name, text));
  protocol::DeclareReason(&error, protocol::ReasonNamed(name));
  return error;
}

KeyError Abort(std::string_view name, const TxnKey& key, uint64_t start_ts) {
  return Abort(name, Where(key, start_ts));
}

KeyError ErrorOfRefusal(const absl::Status& refusal) {
  KeyError error;
  error.set_abort(std::string(refusal.message()));
  protocol::DeclareReason(&error, absl::IsPermissionDenied(refusal)
                                      ? protocol::Reasons::PERMISSION_DENIED
                                      : protocol::DeclaredReason(refusal));
  return error;
}

KeyError KeyIsLocked(const TxnKey& key, const LockRecord& lock) {
  KeyError error;
  if (lock.type != RecordType::kShared) {
    *error.mutable_locked() = DescribeLock(key, lock);
    return error;
  }
  // Every request that waits keeps this error, and has an edge to each holder in it.
  constexpr int kMaxHolders = 32;
  constexpr size_t kMaxBytes = 16 << 10;
  kvrpcpb::LockInfo* info = error.mutable_locked();
  *info = DescribeLock(key, {.type = RecordType::kShared});
  size_t bytes = 0;
  for (const LockRecord& holder : lock.holders) {
    bytes += (*info->add_shared_lock_infos() = DescribeLock(key, holder)).ByteSizeLong();
    if (info->shared_lock_infos_size() == kMaxHolders || bytes >= kMaxBytes) break;
  }
  return error;
}

KeyError WriteConflict(kvrpcpb::WriteConflict::Reason reason, const TxnKey& key, uint64_t start_ts,
                       const std::string& primary, const Version& other) {
  KeyError error;
  error.set_retryable("WriteConflict: " + Where(key, start_ts));
  kvrpcpb::WriteConflict* conflict = error.mutable_conflict();
  conflict->set_reason(reason);
  conflict->set_key(key.plain);
  conflict->set_start_ts(start_ts);
  conflict->set_primary(primary);
  conflict->set_conflict_ts(other.start_ts);
  conflict->set_conflict_commit_ts(other.commit_ts);
  return error;
}

KeyError AlreadyExist(const TxnKey& key) {
  KeyError error;
  error.mutable_already_exist()->set_key(key.plain);
  return error;
}

Refusal VerifyAssertion(MvccReader* reader, const TxnKey& key, uint64_t start_ts,
                        kvrpcpb::Assertion asserted) {
  if (asserted == kvrpcpb::None) return {};
  const std::optional<Version> put = reader->Visible(key);
  if (put.has_value() == (asserted == kvrpcpb::Exist)) return {};
  KeyError error;
  kvrpcpb::AssertionFailed* failed = error.mutable_assertion_failed();
  failed->set_start_ts(start_ts);
  failed->set_key(key.plain);
  failed->set_assertion(asserted);
  failed->set_existing_start_ts(put ? put->start_ts : 0);
  failed->set_existing_commit_ts(put ? put->commit_ts : 0);
  return error;
}

KeyError StartTsInUse(const TxnKey& key, uint64_t start_ts) {
  return Abort("PrimaryMismatch",
               fmt::format("{} is locked with another primary key: each transaction needs its own "
                           "start timestamp from PD",
                           Where(key, start_ts)));
}

KeyError TxnNotFound(const TxnKey& primary, uint64_t start_ts) {
  KeyError error;
  error.mutable_txn_not_found()->set_start_ts(start_ts);
  error.mutable_txn_not_found()->set_primary_key(primary.plain);
  return error;
}

KeyError TxnLockNotFound(const TxnKey& key, uint64_t start_ts) {
  KeyError error;
  error.set_retryable("TxnLockNotFound: " + Where(key, start_ts));
  protocol::DeclareReason(&error, protocol::Reasons::LOCK_LOST);
  error.mutable_txn_lock_not_found()->set_key(key.plain);
  return error;
}

KeyError CommitTsExpired(const TxnKey& key, uint64_t start_ts, uint64_t attempted, uint64_t least) {
  KeyError error;
  kvrpcpb::CommitTsExpired* expired = error.mutable_commit_ts_expired();
  expired->set_start_ts(start_ts);
  expired->set_attempted_commit_ts(attempted);
  expired->set_key(key.plain);
  expired->set_min_commit_ts(least);
  return error;
}

}  // namespace tikv::server
