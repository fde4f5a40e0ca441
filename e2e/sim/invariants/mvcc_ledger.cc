#include "e2e/sim/invariants/mvcc_ledger.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"

namespace tikv::sim {
namespace {

using server::LockRecord;
using server::RecordType;
using server::WriteRecord;

bool IsPrewritten(const std::optional<LockRecord>& lock) {
  return lock.has_value() && !lock->pessimistic() && lock->type != RecordType::kShared;
}

bool IsPrewriteOf(const std::optional<LockRecord>& lock, uint64_t start_ts) {
  return IsPrewritten(lock) && lock->start_ts == start_ts;
}

bool IsCommit(const WriteRecord& record) { return record.type != RecordType::kRollback; }

// Whether the record says that the transaction which began at its timestamp was rolled back.
bool MarksRollback(const WriteRecord& record) {
  return !IsCommit(record) || record.overlapped_rollback;
}

// The newest put or delete at or below `ts` in a map by commit_ts, or null.
template <class Versions>
const typename Versions::value_type* LastChangeAt(const Versions& versions, uint64_t ts) {
  for (auto it = versions.upper_bound(ts); it != versions.begin();) {
    if (server::ChangesValue((--it)->second.type)) return &*it;
  }
  return nullptr;
}

}  // namespace

// Applies a batch to the ledger's copy of the data, and notes what has changed.
class MvccLedger::Mirror final : public engine::WriteBatch::Visitor {
 public:
  explicit Mirror(MvccLedger* ledger) : ledger_(ledger), keys_(&ledger->keys_) {}

  void Put(engine::Cf cf, std::string_view key, std::string_view value) override {
    Set(cf, key, value);
  }
  void Delete(engine::Cf cf, std::string_view key) override { Set(cf, key, std::nullopt); }
  void DeleteRange(engine::Cf, std::string_view start, std::string_view) override {
    start = server::StripDataPrefix(start);
    CHECK(IsCareless(DecodeMemcomparable(&start).value_or("")))
        << "no transactional workload deletes ranges";
  }

  const std::map<std::string, Change>& changes() const { return changes_; }
  const std::vector<std::string>& imported() const { return imported_; }

 private:
  template <class Record>
  static Record Decode(std::string_view bytes) {
    std::optional<Record> record = Record::Decode(bytes);
    CHECK(record.has_value()) << "a store wrote a malformed record";
    return *std::move(record);
  }

  void Set(engine::Cf cf, std::string_view data_key, std::optional<std::string_view> value) {
    if (cf == engine::Cf::kRaft || IsCareless(data_key)) return;  // Only raw keys show the mark.
    std::string_view rest = server::StripDataPrefix(data_key);
    const std::optional<std::string> plain = DecodeMemcomparable(&rest);
    CHECK(plain && rest.size() == (cf == engine::Cf::kLock ? 0 : server::kTimestampBytes))
        << "a store wrote a malformed key";
    if (IsCareless(*plain)) {
      const uint64_t ts = rest.empty() ? 0 : server::DecodeTimestamp(rest);
      return ledger_->careless_.Apply(cf, *plain, ts, value, ledger_->closed_ts(*plain));
    }
    if (IsImported(*plain)) {
      CHECK(value.has_value()) << "an imported key's only version is removed";
      if (cf == engine::Cf::kWrite) imported_.push_back(*plain);
      return;
    }
    Key& key = (*keys_)[*plain];
    const auto [it, is_first] = changes_.try_emplace(*plain);
    Change& change = it->second;
    if (is_first) change.lock_before = key.lock;
    if (cf == engine::Cf::kLock) {
      key.lock = value ? std::optional(Decode<LockRecord>(*value)) : std::nullopt;
      return;
    }
    const uint64_t ts = server::DecodeTimestamp(rest);
    if (cf == engine::Cf::kWrite) {
      change.removed.insert(key.records.extract(ts));
      if (value) change.added[ts] = key.records[ts] = Decode<WriteRecord>(*value);
    } else if (value) {
      key.values[ts] = *value;
    } else if (key.values.erase(ts) > 0) {
      change.removed_values.push_back(ts);
    }
  }

  MvccLedger* const ledger_;
  std::map<std::string, Key>* const keys_;
  std::map<std::string, Change> changes_;
  std::vector<std::string> imported_;
};

void MvccLedger::Apply(const engine::WriteBatch& batch) {
  Mirror mirror(this);
  batch.ForEach(&mirror);
  for (const std::string& key : mirror.imported()) on_import(key);
  for (const auto& [key, change] : mirror.changes()) {
    CheckOldLock(key, change);
    CheckNewLock(key, change);
    for (const auto& [ts, record] : change.added) {
      if (IsCommit(record)) TakeCommitRecord(key, change, ts);
      if (MarksRollback(record)) TakeRollback(key, ts, /*had_lock=*/false);
    }
    CheckRemovedRecords(key, change);
    CheckRemovedValues(key, change);
  }
  for (const auto& [start_ts, progress] : std::exchange(progress_, {})) {
    Decide(&TxnOf(start_ts), progress);
  }
}

MvccLedger::Txn& MvccLedger::TxnOf(uint64_t start_ts) {
  Txn& txn = txns_[start_ts];
  txn.start_ts = start_ts;
  return txn;
}

void MvccLedger::Fail(std::string_view invariant, uint64_t start_ts, const std::string& key,
                      std::string_view what) {
  violate_(invariant, fmt::format("transaction {}, key {}: {}", start_ts, key, what));
}

template <class Record>
KeyVersion MvccLedger::VersionOf(const std::string& key, const Record& record) {
  KeyVersion version{record.start_ts, record.type, record.short_value.value_or("")};
  if (record.type != RecordType::kPut || record.short_value) return version;
  const std::map<uint64_t, std::string>& values = keys_[key].values;
  if (const auto it = values.find(record.start_ts); it != values.end()) {
    version.value = it->second;
  } else {
    Fail("I27", record.start_ts, key, "its value is missing");
  }
  return version;
}

// A prewritten lock gives way only to its own commit or rollback.
void MvccLedger::CheckOldLock(const std::string& key, const Change& change) {
  if (!IsPrewritten(change.lock_before)) return;
  const uint64_t start_ts = change.lock_before->start_ts;
  const std::optional<LockRecord>& lock = keys_[key].lock;
  if (IsPrewriteOf(lock, start_ts)) return;
  if (lock) Fail("I27", start_ts, key, "its prewritten lock is overwritten");
  TxnOf(start_ts).locked.erase(key);
  const bool commits = std::ranges::any_of(change.added, [&](const auto& added) {
    return IsCommit(added.second) && added.second.start_ts == start_ts;
  });
  if (commits) return;
  TakeRollback(key, start_ts, /*had_lock=*/true);
  if (key != change.lock_before->primary) return;
  const auto record = keys_[key].records.find(start_ts);
  if (record == keys_[key].records.end() || !MarksRollback(record->second) ||
      record->second.replaceable()) {
    Fail("I26", start_ts, key, "its primary is rolled back without a protected record");
  }
}

void MvccLedger::AddWrite(Txn* txn, const std::string& key, KeyVersion version) {
  if (!txn->writes.contains(key)) txn->closed_ts = std::max(txn->closed_ts, closed_ts(key));
  txn->writes[key] = std::move(version);
}

void MvccLedger::CheckNewLock(const std::string& key, const Change& change) {
  const Key& state = keys_[key];
  if (!IsPrewritten(state.lock) || state.lock == change.lock_before) return;
  const LockRecord& lock = *state.lock;
  Txn& txn = TxnOf(lock.start_ts);
  const auto record = state.records.find(lock.start_ts);
  if (record != state.records.end() && MarksRollback(record->second)) {
    return Fail("I27", txn.start_ts, key, "it is prewritten over its own rollback record");
  }
  if (!txn.primary.empty() && txn.primary != lock.primary) {
    return Fail("I26", txn.start_ts, key, "its prewritten locks name different primaries");
  }
  KeyVersion version = VersionOf(key, lock);
  if (txn.commit_ts != 0) {
    // A heartbeat may still rewrite the primary lock of an async commit.
    const bool same = txn.locked.contains(key) && txn.writes[key].type == version.type &&
                      txn.writes[key].value == version.value;
    if (!same) Fail("I27", txn.start_ts, key, "it is prewritten after its commit");
    return;
  }
  txn.primary = lock.primary;
  AddWrite(&txn, key, std::move(version));
  txn.locked.insert(key);
  progress_.try_emplace(txn.start_ts);
}

void MvccLedger::TakeCommitRecord(const std::string& key, const Change& change,
                                  uint64_t commit_ts) {
  const WriteRecord& record = change.added.at(commit_ts);
  const auto before = change.removed.find(commit_ts);
  if (before != change.removed.end() && before->second.start_ts == record.start_ts) return;
  Txn& txn = TxnOf(record.start_ts);
  if (IsPrewriteOf(keys_[key].lock, txn.start_ts)) {
    return Fail("I27", txn.start_ts, key, "its lock stays beside its commit record");
  }
  Progress& progress = progress_[txn.start_ts];
  for (const uint64_t other : {txn.commit_ts, progress.commit_ts}) {
    if (other == 0 || other == commit_ts) continue;
    return Fail("I28", txn.start_ts, key, fmt::format("commits at {} and {}", other, commit_ts));
  }
  progress.commit_ts = commit_ts;
  KeyVersion version = VersionOf(key, record);
  if (!IsPrewriteOf(change.lock_before, txn.start_ts)) {
    if (txn.commit_ts != 0) return Fail("I28", txn.start_ts, key, "it is committed twice");
    if (IsPrewritten(change.lock_before)) {
      return Fail("I27", txn.start_ts, key, "it commits under another transaction's lock");
    }
    AddWrite(&txn, key, std::move(version));
    return;
  }
  progress.commits_lock = true;
  progress.commits_primary |= key == txn.primary;
  if (txn.writes[key].type != version.type || txn.writes[key].value != version.value) {
    Fail("I27", txn.start_ts, key, "its commit record differs from its lock");
  }
  if (commit_ts < change.lock_before->min_commit_ts) {
    Fail("I28", txn.start_ts, key, "it commits below its lock's min_commit_ts");
  }
}

void MvccLedger::TakeRollback(const std::string& key, uint64_t start_ts, bool had_lock) {
  Txn& txn = TxnOf(start_ts);
  txn.rolled_back.insert(key);
  if (IsPrewriteOf(keys_[key].lock, start_ts)) {
    return Fail("I27", start_ts, key, "its lock stays beside its rollback record");
  }
  if (txn.commit_ts == 0 || !txn.writes.contains(key)) return;
  // A late resolver that finds the commit record collected leaves a rollback, which harms nobody.
  if (!had_lock && !keys_[key].records.contains(txn.commit_ts) && txn.commit_ts <= safe_point_()) {
    return;
  }
  Fail("I26", start_ts, key, fmt::format("it is rolled back, but committed at {}", txn.commit_ts));
}

void MvccLedger::CheckRemovedRecords(const std::string& key, const Change& change) {
  const uint64_t collected_before = collected_;
  for (const auto& [ts, record] : change.removed) {
    const auto now = change.added.find(ts);
    const bool replaced = now != change.added.end();
    if (MarksRollback(record) && !record.replaceable() && ts > safe_point_() &&
        !(replaced && MarksRollback(now->second) && !now->second.replaceable())) {
      Fail("I26", ts, key, "its protected rollback record is lost");
    }
    if (!IsCommit(record) || (replaced && now->second.start_ts == record.start_ts)) continue;
    ++collected_;
    const Txn& txn = TxnOf(record.start_ts);
    if (ts > safe_point_()) {
      Fail("I33", txn.start_ts, key,
           fmt::format("its version {} is removed; the safe point is {}", ts, safe_point_()));
    } else if (key == txn.primary && !txn.locked.empty()) {
      Fail("I33", txn.start_ts, key,
           fmt::format("its primary is collected while {} is still locked", *txn.locked.begin()));
    }
  }
  if (collected_ == collected_before) return;
  CheckViewAtSafePoint(key);
  CheckLocksBelowSafePoint();
}

// Such a lock depends on a primary that GC may take at any moment.
void MvccLedger::CheckLocksBelowSafePoint() {
  const uint64_t safe_point = safe_point_();
  if (std::exchange(locks_checked_at_, safe_point) == safe_point) return;
  for (const auto& [key, state] : keys_) {
    if (!state.lock) continue;
    const Txn& txn = TxnOf(state.lock->start_ts);
    if (txn.commit_ts == 0 || txn.commit_ts >= safe_point || !txn.locked.contains(key)) continue;
    return Fail(
        "I33", txn.start_ts, key,
        fmt::format("it is still locked, and committed below the safe point {}", safe_point));
  }
}

void MvccLedger::CheckViewAtSafePoint(const std::string& key) {
  const Key& state = keys_[key];
  const auto* wanted = LastChangeAt(state.versions, safe_point_());
  if (wanted != nullptr && IsPrewriteOf(state.lock, wanted->second.start_ts)) return;
  const auto* stored = LastChangeAt(state.records, safe_point_());
  const auto put_ts = [](const auto* version) -> uint64_t {
    return version != nullptr && version->second.type == RecordType::kPut ? version->first : 0;
  };
  if (put_ts(wanted) == put_ts(stored)) return;
  violate_("I33",
           fmt::format("key {}: after GC a read at the safe point {} finds version {}, not {}", key,
                       safe_point_(), put_ts(stored), put_ts(wanted)));
}

void MvccLedger::CheckRemovedValues(const std::string& key, const Change& change) {
  const Key& state = keys_[key];
  const auto needs_value = [](const auto& record) {
    return record.type == RecordType::kPut && !record.short_value;
  };
  for (const uint64_t start_ts : change.removed_values) {
    const auto record = state.records.find(CommitTsOf(start_ts));
    if (record != state.records.end() && needs_value(record->second)) {
      Fail("I33", start_ts, key, "its value is removed, but not its commit record");
    } else if (IsPrewriteOf(state.lock, start_ts) && needs_value(*state.lock)) {
      Fail("I27", start_ts, key, "its value is removed, but not its lock");
    }
  }
}

void MvccLedger::Decide(Txn* txn, const Progress& progress) {
  if (txn->commit_ts != 0) return;
  if (progress.commit_ts == 0) {
    if (const uint64_t ts = AsyncCommitTs(*txn); ts != 0) Commit(txn, ts, Protocol::kAsync);
  } else if (progress.commits_primary) {
    Commit(txn, progress.commit_ts, Protocol::kTwoPhase);
  } else if (!progress.commits_lock && txn->locked.empty()) {
    Commit(txn, progress.commit_ts, Protocol::kOnePhase);
  } else {
    Fail("I26", txn->start_ts, txn->primary, "another key commits before this primary");
  }
}

// 0 unless the primary and all the secondaries that it lists have an async-commit lock.
uint64_t MvccLedger::AsyncCommitTs(const Txn& txn) const {
  if (!txn.locked.contains(txn.primary)) return 0;
  const LockRecord& primary = *keys_.at(txn.primary).lock;
  if (!primary.async_commit) return 0;
  uint64_t commit_ts = primary.min_commit_ts;
  for (const std::string& key : primary.secondaries) {
    if (!txn.locked.contains(key) || !keys_.at(key).lock->async_commit) return 0;
    commit_ts = std::max(commit_ts, keys_.at(key).lock->min_commit_ts);
  }
  return commit_ts;
}

void MvccLedger::Commit(Txn* txn, uint64_t commit_ts, Protocol protocol) {
  txn->commit_ts = commit_ts;
  txn->protocol = protocol;
  for (const std::string& key : txn->rolled_back) {
    if (txn->writes.contains(key)) Fail("I26", txn->start_ts, key, "it commits after a rollback");
  }
  if (commit_ts <= txn->closed_ts) {
    Fail("I24", txn->start_ts, txn->primary,
         fmt::format("it commits at {}, but a replica closed {} without its write", commit_ts,
                     txn->closed_ts));
  }
  on_commit_(*txn);
  for (const auto& [key, version] : txn->writes) keys_[key].versions[commit_ts] = version;
}

uint64_t MvccLedger::CommitTsOf(uint64_t start_ts) const {
  const auto it = txns_.find(start_ts);
  return it == txns_.end() ? 0 : it->second.commit_ts;
}

uint64_t MvccLedger::LastCommitTs(const std::string& key) const {
  const auto it = keys_.find(key);
  if (it == keys_.end() || it->second.versions.empty()) return 0;
  return it->second.versions.rbegin()->first;
}

std::optional<std::string> MvccLedger::ValueAt(const std::string& key, uint64_t ts) const {
  const auto it = keys_.find(key);
  const auto* last = it == keys_.end() ? nullptr : LastChangeAt(it->second.versions, ts);
  if (last == nullptr || last->second.type != RecordType::kPut) return std::nullopt;
  return last->second.value;
}

std::map<std::string, std::string> MvccLedger::RangeAt(const std::string& start,
                                                       const std::string& end, uint64_t ts) const {
  std::map<std::string, std::string> pairs;
  for (auto it = keys_.lower_bound(start);
       it != keys_.end() && server::InRange(it->first, start, end); ++it) {
    const auto* last = LastChangeAt(it->second.versions, ts);
    if (last == nullptr || last->second.type != RecordType::kPut) continue;
    pairs.emplace_hint(pairs.end(), it->first, last->second.value);
  }
  return pairs;
}

void MvccLedger::ForEachChange(
    uint64_t after, uint64_t until,
    const std::function<void(const std::string&, uint64_t, const KeyVersion&)>& visit) const {
  for (const auto& [name, key] : keys_) {
    for (auto it = key.versions.upper_bound(after); it != key.versions.end() && it->first <= until;
         ++it) {
      if (server::ChangesValue(it->second.type)) visit(name, it->first, it->second);
    }
  }
}

std::string MvccLedger::KeyNumber(uint64_t number) const {
  if (keys_.empty()) return "";
  return std::next(keys_.begin(), static_cast<ptrdiff_t>(number % keys_.size()))->first;
}

std::optional<LockRecord> MvccLedger::LockNumber(uint64_t number) const {
  std::vector<const LockRecord*> locks;
  for (const auto& [key, state] : keys_) {
    if (IsPrewritten(state.lock)) locks.push_back(&*state.lock);
  }
  if (locks.empty()) return std::nullopt;
  return *locks[number % locks.size()];
}

std::vector<std::string> MvccLedger::LockedKeys() const {
  std::vector<std::string> locked;
  for (const auto& [key, state] : keys_) {
    if (state.lock) locked.push_back(key);
  }
  return locked;
}

}  // namespace tikv::sim
