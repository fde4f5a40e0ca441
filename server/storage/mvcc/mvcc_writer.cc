#include "server/storage/mvcc/mvcc_writer.h"

#include <fmt/core.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/storage/mvcc/txn_spans.h"

namespace tikv::server {

template <class Record>
void MvccWriter::DeleteValue(const TxnKey& key, const Record& record) {
  if (record.type != RecordType::kPut || record.short_value) return;
  changes_.command.Delete(engine::Cf::kDefault, key.At(record.start_ts));
}

Refusal MvccWriter::Commit(const TxnKey& key, uint64_t start_ts, uint64_t commit_ts,
                           IfPassed if_passed) {
  if (commit_ts <= start_ts) {
    return Abort("InvalidTxnTso",
                 fmt::format("commit_ts {} is not above start_ts {}", commit_ts, start_ts));
  }
  const std::optional<LockRecord> lock = reader_->LockOf(key, start_ts);
  if (!lock) {
    if (reader_->History(key, start_ts).commit_ts != 0) return {};
    return TxnLockNotFound(key, start_ts);
  }
  if (lock->pessimistic()) {  // Of a statement that was given up: the commit did without the key.
    Unlock(key, *lock);
    return {};
  }
  const uint64_t floor = std::max(lock->commit_floor, pushed_->CommitFloor(*lock));
  const uint64_t least = std::max(lock->min_commit_ts, floor + 1);
  const bool passed = commit_ts < least;
  if (passed && if_passed == IfPassed::kRefuse) {
    return CommitTsExpired(key, start_ts, commit_ts, least);
  }
  if (passed) {
    PROBE("mvcc: a decided transaction commits a key above its timestamp");
    commit_ts = least;
  }
  PutVersion(key, *lock, commit_ts, /*may_overlap=*/lock->async_commit || passed);
  Unlock(key, *lock, commit_ts);
  return {};
}

Refusal MvccWriter::Rollback(const TxnKey& key, uint64_t start_ts, bool protect) {
  bool lapses = false;
  if (const std::optional<LockRecord> lock = reader_->LockOf(key, start_ts)) {
    lapses = !protect && lock->for_update_ts == 0 && lock->generation == 0;
    DeleteValue(key, *lock);
    Unlock(key, *lock);
    // The primary's record is the transaction's outcome, which resolvers must be able to find.
    protect |= lock->primary == key.plain;
    // A pipelined transaction may flush the key again, and must learn that it was rolled back.
    protect |= lock->generation != 0;
  } else {
    const TxnHistory history = reader_->History(key, start_ts);
    if (history.commit_ts != 0) return Abort("Committed", key, start_ts);
  }
  PutRollback(key, protect && lapses ? WriteRecord::LapsingRollback(start_ts)
                                     : WriteRecord::Rollback(start_ts, protect));
  return {};
}

// The newer records stop a late prewrite of that transaction just as well.  All that is lost is a
// quick answer for resolvers, who then wait until its other locks expire.
void MvccWriter::DeleteLapsedRollback(const TxnKey& key, uint64_t below_ts) {
  constexpr int kKept = 16;
  int newer = 0;
  reader_->WalkVersions(key, below_ts, [&](const Version& version) {
    if (++newer == kKept && version.lapses()) DeleteVersion(key, version);
    return newer < kKept && version.type == RecordType::kRollback;
  });
}

void MvccWriter::PutRollback(const TxnKey& key, const WriteRecord& record) {
  const uint64_t start_ts = record.start_ts;
  const bool protect = !record.replaceable();
  std::optional<Version> last = reader_->Newest(key, start_ts);
  if (last && last->commit_ts == start_ts) {
    if (!protect || last->overlapped_rollback) return;
    if (last->type != RecordType::kRollback) {
      PROBE("mvcc: a rollback shares its timestamp with a commit");
      last->overlapped_rollback = true;
      return Put(engine::Cf::kWrite, key.At(start_ts), last->Encode());
    }
    if (!last->replaceable()) return;
  } else if (last && last->replaceable()) {
    DeleteVersion(key, *last);  // Or readers of a contended key would step over thousands.
  } else if (last && last->type == RecordType::kRollback) {
    DeleteLapsedRollback(key, start_ts);
  }
  Put(engine::Cf::kWrite, key.At(start_ts), record.Encode());
}

void MvccWriter::PutLock(const TxnKey& key, const LockRecord& lock) {
  if (lock.in_memory) changes_.left_memory.push_back(key.encoded);
  if (!lock.shared) return Put(engine::Cf::kLock, key.encoded, lock.Encode());
  std::vector<LockRecord>& holders = SharedLock(key).holders;
  const auto place = std::ranges::lower_bound(holders, lock.start_ts, {}, &LockRecord::start_ts);
  if (place != holders.end() && place->start_ts == lock.start_ts) {
    *place = lock;
  } else {
    holders.insert(place, lock);
  }
}

void MvccWriter::PutMemoryLock(const TxnKey& key, const LockRecord& lock) {
  CHECK(lock.pessimistic() && !lock.shared) << "only exclusive pessimistic locks stay in memory";
  PutLock(key, lock);
  if (reader_->failed()) return;
  const RegionRange& region = reader_->view().region();
  changes_.may_stay_in_memory.push_back({key, lock, region.id, region.term, region.version});
}

void MvccWriter::ReplicateMemoryLock(const TxnKey& key) {
  const std::optional<LockRecord> lock = reader_->Lock(key);
  lock && lock->in_memory ? PutLock(key, *lock) : changes_.left_memory.push_back(key.encoded);
}

void MvccWriter::Unlock(const TxnKey& key, const LockRecord& lock, uint64_t commit_ts) {
  bool others_remain = false;
  if (lock.shared) {
    std::vector<LockRecord>& holders = SharedLock(key).holders;
    std::erase_if(holders, [&](const LockRecord& h) { return h.start_ts == lock.start_ts; });
    others_remain = !holders.empty();
  } else if (lock.in_memory) {
    changes_.left_memory.push_back(key.encoded);
  } else {
    changes_.command.Delete(engine::Cf::kLock, key.encoded);
  }
  changes_.released.push_back({key.plain, lock.start_ts, commit_ts, others_remain});
}

void MvccWriter::ReplaceLock(const TxnKey& key, const LockRecord& earlier, const LockRecord& lock) {
  if (lock.type != RecordType::kPut || lock.short_value) DeleteValue(key, earlier);
  PutLock(key, lock);
}

LockRecord& MvccWriter::SharedLock(const TxnKey& key) {
  const auto [it, is_new] = shared_locks_.try_emplace(key.encoded);
  if (is_new) {
    it->second = reader_->Lock(key).value_or(LockRecord{.type = RecordType::kShared});
    CHECK(it->second.type == RecordType::kShared) << "a shared lock over an exclusive one";
  }
  return it->second;
}

MvccChanges MvccWriter::TakeChanges() {
  for (const auto& [key, lock] : std::exchange(shared_locks_, {})) {
    if (lock.holders.empty()) {
      changes_.command.Delete(engine::Cf::kLock, key);
    } else {
      Put(engine::Cf::kLock, key, lock.Encode());
    }
  }
  return std::move(changes_);
}

void MvccWriter::Discard() {
  changes_ = {};
  shared_locks_.clear();
}

void MvccWriter::PutValue(const TxnKey& key, std::string_view value, LockRecord* lock) {
  if (value.size() > kMaxShortValue)
    return Put(engine::Cf::kDefault, key.At(lock->start_ts), value);
  lock->short_value = value;
}

void MvccWriter::PutVersion(const TxnKey& key, const LockRecord& lock, uint64_t commit_ts,
                            bool may_overlap) {
  // A commit_ts that stores picked may be the start_ts of another, which must stay rolled back.
  const std::optional<WriteRecord> there =
      may_overlap ? reader_->WriteAt(key, commit_ts) : std::nullopt;
  const bool overlaps = there && there->type == RecordType::kRollback;
  WriteRecord write{lock.type, lock.start_ts, lock.short_value, overlaps};
  write.txn_source = lock.txn_source;
  write.secondary = lock.primary != key.plain;
  // The lock has kept other writers out, and later ones commit above: the hint stays true.
  if (lock.type == RecordType::kLock) write.last_change = reader_->LastChangeBelow(key, commit_ts);
  Put(engine::Cf::kWrite, key.At(commit_ts), write.Encode());
}

void MvccWriter::DeleteVersion(const TxnKey& key, const Version& version) {
  changes_.command.Delete(engine::Cf::kWrite, key.At(version.commit_ts));
  DeleteValue(key, version);
}

void MvccWriter::CollectVersion(const TxnKey& key, const Version& version) {
  changes_.command.kind = CommandKind::kGc;
  DeleteVersion(key, version);
}

void MvccWriter::DeleteSpan(const KeySpan& span, bool has_lookalikes) {
  TxnValueFinder values(&reader_->view());
  for (const engine::Cf cf : {engine::Cf::kDefault, engine::Cf::kLock, engine::Cf::kWrite}) {
    const auto parts = FindTxnSpans(
        cf, span,
        [&](const engine::SummaryFilter* needs_file) {
          return reader_->view().NewIterator(cf, span.lower, span.upper, reader_->options(),
                                             needs_file);
        },
        has_lookalikes ? &values : nullptr);
    if (!parts.ok()) return reader_->Check(parts.status());
    for (const KeySpan& part : *parts) changes_.command.DeleteRange(cf, part.lower, part.upper);
  }
  changes_.deleted = span;
}

// Bounded here already: each lock repeats the primary, so a small request can make gigabytes.
void MvccWriter::Put(engine::Cf cf, std::string_view key, std::string_view value) {
  const size_t bytes = byte_size() + key.size() + value.size();
  changes_.has_long_values |= cf == engine::Cf::kDefault;
  if (bytes <= max_bytes_) return changes_.command.Put(cf, key, value);
  reader_->Fail(RegionError::RaftEntryTooLarge(reader_->view().region().id, bytes));
}

}  // namespace tikv::server
