#include "e2e/sim/invariants/txn_ledger.h"

#include <fmt/core.h>

#include <algorithm>

#include "server/codec/keys.h"

namespace tikv::sim {
namespace {

using server::RecordType;

std::optional<std::string> FindValue(const KeyValues& pairs, const std::string& key) {
  const auto it = std::ranges::find(pairs, key, &KeyValues::value_type::first);
  return it == pairs.end() ? std::nullopt : std::optional(it->second);
}

std::string Describe(const std::optional<std::string>& value) {
  return value ? fmt::format("\"{:.40}\"", *value) : "nothing";
}

std::string Describe(const KeyValues& pairs, KeyValues::const_iterator it) {
  return it == pairs.end() ? "no more" : fmt::format("{} = {}", it->first, Describe(it->second));
}

}  // namespace

TxnLedger::TxnLedger(Violate violate, std::function<uint64_t()> safe_point)
    : violate_(std::move(violate)),
      mvcc_(violate_, std::move(safe_point),
            [this](const MvccLedger::Txn& stored) { OnStoresCommit(stored); }) {}

std::map<std::string, uint64_t> TxnLedger::Counts() const {
  constexpr const char* kNames[] = {"two-phase commits", "async commits", "one-phase commits"};
  std::map<std::string, uint64_t> counts;
  for (const auto& [protocol, n] : commits_) {
    counts[kNames[static_cast<int>(protocol)]] = n;
    counts["commits"] += n;
  }
  if (mvcc_.collected() > 0) counts["versions collected"] = mvcc_.collected();
  return counts;
}

void TxnLedger::Fail(std::string_view invariant, uint64_t ts, const std::string& what) {
  violate_(invariant, fmt::format("transaction {}: {}", ts, what));
}

// A commit_ts that a store picked may be the very timestamp that PD gives out next.
void TxnLedger::OnBegin(uint64_t start_ts, uint64_t acknowledged_before) {
  txns_[start_ts];
  if (start_ts >= acknowledged_before) return;
  Fail("I31", start_ts,
       fmt::format("it began after a commit at {} was acknowledged", acknowledged_before));
}

const TxnLedger::Intent* TxnLedger::OwnWrite(Reader reader, const std::string& key) const {
  if (!reader.is_txn) return nullptr;
  const std::map<std::string, Intent>& intents = txns_.at(reader.ts).intents;
  const auto it = intents.find(key);
  return it != intents.end() && server::ChangesValue(it->second.type) ? &it->second : nullptr;
}

void TxnLedger::CheckValue(Reader reader, uint64_t ts, const std::string& key,
                           const KeyValues& found) {
  std::optional<std::string> expected;
  if (const Intent* own = OwnWrite(reader, key)) {
    if (own->type == RecordType::kPut) expected = own->value;
  } else {
    expected = mvcc_.ValueAt(key, ts);
    read_at_[key] = std::max(read_at_[key], ts);
  }
  const std::optional<std::string> value = FindValue(found, key);
  if (value == expected) return;
  Fail("I30", reader.ts,
       fmt::format("a read of {} at {} finds {}, not {}", key, ts, Describe(value),
                   Describe(expected)));
}

void TxnLedger::OnRead(Reader reader, const std::vector<std::string>& keys,
                       const KeyValues& found) {
  for (const std::string& key : keys) CheckValue(reader, reader.ts, key, found);
  for (const auto& [key, value] : found) {
    if (std::ranges::count(keys, key) > 0) continue;
    Fail("I30", reader.ts, fmt::format("a read returns {}, which was not asked for", key));
  }
}

void TxnLedger::OnScan(Reader reader, const ScanRange& range, const KeyValues& found) {
  std::map<std::string, std::string> all = mvcc_.RangeAt(range.start, range.end, reader.ts);
  std::vector<std::string> own_keys;
  if (reader.is_txn) {
    for (const auto& [key, intent] : txns_.at(reader.ts).intents) {
      if (!server::InRange(key, range.start, range.end)) continue;
      if (intent.type == RecordType::kPut) all[key] = intent.value;
      if (intent.type == RecordType::kDelete) all.erase(key);
      if (server::ChangesValue(intent.type)) own_keys.push_back(key);
    }
  }
  // An import may commit in the past, so a snapshot need not have its keys.  Nor the careless
  // client's.
  for (const auto& [key, value] : found) {
    if (!IsLedgered(key) && server::InRange(key, range.start, range.end)) all[key] = value;
  }
  KeyValues expected(all.begin(), all.end());
  if (range.reverse) std::ranges::reverse(expected);
  if (expected.size() > range.limit) expected.resize(range.limit);
  for (auto& [key, value] : expected) {
    if (range.key_only) value.clear();
  }
  if (const auto [is, wanted] = std::ranges::mismatch(found, expected);
      is != found.end() || wanted != expected.end()) {
    return Fail("I30", reader.ts,
                fmt::format("a scan of [{}, {}) finds {}, not {}", range.start, range.end,
                            Describe(found, is), Describe(expected, wanted)));
  }

  // It has seen the range up to its limit, except for the keys that it wrote itself.
  std::string start = range.start, end = range.end;
  if (found.size() == range.limit && range.reverse) start = found.back().first;
  if (found.size() == range.limit && !range.reverse) end = found.back().first + '\0';
  for (const std::string& key : own_keys) {
    if (!server::InRange(key, start, end)) continue;
    scans_.emplace(reader.ts, std::pair(std::exchange(start, key + '\0'), key));
  }
  scans_.emplace(reader.ts, std::pair(start, end));
}

void TxnLedger::OnLock(uint64_t start_ts, uint64_t ts, const std::string& key,
                       const KeyValues* found) {
  uint64_t& locked_at = txns_.at(start_ts).intents[key].locked_at;
  // If it has lost an earlier pessimistic lock, it may see either value, and cannot commit.
  if (locked_at > start_ts && mvcc_.LastCommitTs(key) > locked_at) return;
  if (locked_at == 0) locked_at = ts;
  if (found != nullptr) CheckValue({start_ts}, locked_at, key, *found);
}

void TxnLedger::OnWrite(uint64_t start_ts, Write write, const std::string& key,
                        const std::string& value) {
  Intent& intent = txns_.at(start_ts).intents[key];
  intent.must_be_new |= write == Write::kInsert && !server::ChangesValue(intent.type);
  intent.type = write == Write::kDelete ? RecordType::kDelete : RecordType::kPut;
  intent.value = write == Write::kDelete ? "" : value;
}

void TxnLedger::OnCommitCalled(uint64_t start_ts, bool causal) {
  Txn& txn = txns_.at(start_ts);
  txn.committing = true;
  txn.after = causal ? 0 : acknowledged_;
}

void TxnLedger::OnStoresCommit(const MvccLedger::Txn& stored) {
  ++commits_[stored.protocol];
  const uint64_t start_ts = stored.start_ts;
  const Txn& txn = txns_[start_ts];
  if (txn.failed)
    return Fail("I35", start_ts, "it commits after its client was told that it failed");
  if (!txn.committing) return Fail("I35", start_ts, "it commits, but its client did not ask to");
  if (stored.commit_ts <= start_ts) {
    return Fail("I29", start_ts, fmt::format("it commits at {}", stored.commit_ts));
  }
  if (stored.commit_ts < txn.after) {
    return Fail("I31", start_ts,
                fmt::format("it commits at {}, though a commit at {} was acknowledged before",
                            stored.commit_ts, txn.after));
  }
  for (const auto& [key, version] : stored.writes) {
    if (!txn.intents.contains(key))
      Fail("I26", start_ts, "it commits a key it never wrote: " + key);
  }
  for (const auto& [key, intent] : txn.intents) CheckWrite(stored, key, intent);
}

void TxnLedger::CheckWrite(const MvccLedger::Txn& stored, const std::string& key,
                           const Intent& intent) {
  const uint64_t start_ts = stored.start_ts;
  const auto it = stored.writes.find(key);
  if (it == stored.writes.end()) {
    if (intent.optional() && intent.locked_at == 0) return;
    return Fail("I26", start_ts, "it commits without key " + key);
  }
  const KeyVersion& version = it->second;
  if ((version.type != intent.type && !(intent.optional() && version.type == RecordType::kLock)) ||
      version.value != intent.value) {
    return Fail("I26", start_ts, "it commits something else than it wrote to key " + key);
  }
  const uint64_t base = std::max(start_ts, intent.locked_at);
  const uint64_t last = mvcc_.LastCommitTs(key);
  if (last > base || last >= stored.commit_ts) {
    return Fail("I29", start_ts,
                fmt::format("it saw key {} at {} and commits at {}, but another committed at {}",
                            key, base, stored.commit_ts, last));
  }
  if (intent.must_be_new && mvcc_.ValueAt(key, stored.commit_ts)) {
    return Fail("I29", start_ts, fmt::format("it inserts key {}, which exists", key));
  }
  const uint64_t read =
      server::ChangesValue(version.type) ? ReadAtOrAbove(key, stored.commit_ts) : 0;
  if (read == 0) return;
  Fail(stored.protocol == MvccLedger::Protocol::kTwoPhase ? "I30" : "I25", start_ts,
       fmt::format("it commits key {} at {}, after a read at {} missed it", key, stored.commit_ts,
                   read));
}

uint64_t TxnLedger::ReadAtOrAbove(const std::string& key, uint64_t ts) const {
  if (const auto it = read_at_.find(key); it != read_at_.end() && it->second >= ts) {
    return it->second;
  }
  for (auto it = scans_.lower_bound(ts); it != scans_.end(); ++it) {
    if (server::InRange(key, it->second.first, it->second.second)) return it->first;
  }
  return 0;
}

void TxnLedger::OnCommitted(uint64_t start_ts, uint64_t commit_ts) {
  acknowledged_ = std::max(acknowledged_, commit_ts);
  const uint64_t stored = mvcc_.CommitTsOf(start_ts);
  const bool has_effect = std::ranges::any_of(txns_.at(start_ts).intents,
                                              [](const auto& i) { return !i.second.optional(); });
  if (stored == 0 && has_effect) {
    Fail("I35", start_ts, "its client is told that it has committed, but it has not");
  } else if (stored != 0 && stored != commit_ts) {
    Fail("I28", start_ts,
         fmt::format("it committed at {}; its client is told {}", stored, commit_ts));
  }
}

void TxnLedger::OnFailed(uint64_t start_ts) {
  txns_.at(start_ts).failed = true;
  if (const uint64_t commit_ts = mvcc_.CommitTsOf(start_ts); commit_ts != 0) {
    Fail("I35", start_ts,
         fmt::format("its client is told that it failed, but it committed at {}", commit_ts));
  }
}

void TxnLedger::OnUndetermined(uint64_t start_ts, bool ambiguous) {
  if (!ambiguous) Fail("I35", start_ts, "it is undetermined, though every answer was definite");
}

}  // namespace tikv::sim
