#include "pd/gc/old_transactions.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/timestamp.h"

namespace tikv::pd {
namespace {

using protocol::EarlierBy;
using protocol::LockDecision;
using PatrolledLock = replicapb::PatrolResponse::Lock;

constexpr size_t kMaxSampleKeys = 256;
// While a store does not answer, a transaction that the others no longer report is kept so long.
constexpr Duration kForgetAfter = std::chrono::seconds(20);
constexpr uint64_t kMaxPages = 40;      // The rounds that a store may need to report all its locks.
constexpr int kRoundsPerIdleVisit = 5;  // Of a transaction that holds no resolved timestamp back.

uint64_t Ms(std::chrono::milliseconds span) { return static_cast<uint64_t>(span.count()); }

size_t BytesOf(const std::set<std::string>& keys) {
  size_t bytes = 0;
  for (const std::string& key : keys) bytes += key.size();
  return bytes;
}

// Where the half begins whose primary keys share the longest prefix.  REQUIRES: sorted by those.
ptrdiff_t DensestHalf(const std::vector<OldTransaction*>& txns) {
  const ptrdiff_t half = std::ssize(txns) / 2;
  ptrdiff_t best = 0, longest = 0;
  for (auto it = txns.begin(); it + half != txns.end(); ++it) {
    const std::string& primary = (*it)->primary;
    const ptrdiff_t shared =
        std::ranges::mismatch(primary, it[half]->primary).in1 - primary.begin();
    if (shared > longest) best = it - txns.begin();
    longest = std::max(longest, shared);
  }
  return best;
}

}  // namespace

replicapb::PatrolRequest OldTransactions::BeginRound(uint64_t now_ts) {
  ++round_;
  replicapb::PatrolRequest request;
  request.set_started_before(EarlierBy(now_ts, Ms(times_.interval)));
  for (auto& [key, entry] : entries_) {
    if (entry.rolled_back && entry.txn.writes)
      entry.txn.pushed_ts = EarlierBy(now_ts, Ms(times_.push_lag));
    if (entry.txn.pushed_ts <= key.txn.start_ts) continue;
    replicapb::PatrolRequest::Pushed* pushed = request.add_pushed();
    pushed->set_start_ts(key.txn.start_ts);
    pushed->set_primary_hash(key.txn.primary_hash);
    pushed->set_ts(entry.txn.pushed_ts);
  }
  return request;
}

void OldTransactions::Add(const replicapb::PatrolResponse& report, MonotonicTime now) {
  if (report.partial()) paged_round_ = round_;
  for (const PatrolledLock& lock : report.locks()) {
    const Key key{protocol::TxnId::Of(lock.start_ts(), lock.primary()),
                  lock.kind() == PatrolledLock::PESSIMISTIC};
    auto it = entries_.find(key);
    if (it == entries_.end()) {
      const size_t part = lock.kind() == PatrolledLock::WRITE ? 1 : 2;
      if (entries_.size() >= kMaxTransactions / part || bytes_ >= kMaxBytes / part) continue;
      const Entry entry{
          .txn = {.primary = lock.primary()}, .first_seen = now, .first_round = round_};
      it = entries_.emplace(key, entry).first;
      bytes_ += lock.primary().size();
    }
    Entry& entry = it->second;
    OldTransaction& txn = entry.txn;
    if (std::exchange(entry.last_round, round_) != round_) {
      bytes_ -= BytesOf(std::exchange(txn.keys, {}));
    }
    entry.last_seen = now;
    const bool has_room =
        txn.keys.empty() || (txn.keys.size() < kMaxSampleKeys && bytes_ < kMaxBytes / 4);
    if (has_room && txn.keys.insert(lock.key()).second) bytes_ += lock.key().size();
    txn.ttl_ms = std::max(txn.ttl_ms, lock.ttl_ms());
    txn.for_update_ts = std::max(txn.for_update_ts, lock.for_update_ts());
    txn.writes |= lock.kind() == PatrolledLock::WRITE;
  }
}

bool OldTransactions::IsGone(const Entry& entry, bool complete, MonotonicTime now) const {
  if (entry.visiting || entry.last_round == round_) return false;
  // Others wait for its place.  If it has more locks, a later report brings it back.
  const bool swept = entry.txn.ended && entry.txn.error.empty() && !entry.txn.doomed;
  if (complete || (swept && entries_.size() > kMaxLongTtls)) return true;
  return now - entry.last_seen > kForgetAfter &&
         (paged_round_ < entry.last_round || round_ - entry.last_round > kMaxPages);
}

void OldTransactions::EndRound(bool complete, MonotonicTime now) {
  std::erase_if(entries_, [&](const auto& item) {
    const Entry& entry = item.second;
    if (!IsGone(entry, complete, now)) return false;
    bytes_ -= entry.txn.primary.size() + BytesOf(entry.txn.keys);
    return true;
  });
}

size_t OldTransactions::EndSurplus(uint64_t now_ts) {
  if (entries_.size() <= kMaxLongTtls) return 0;
  std::vector<OldTransaction*> lasting;
  for (auto& [key, entry] : entries_) {
    OldTransaction& txn = entry.txn;
    const bool is_long =
        txn.ttl_ms > kLongTtlMs && key.txn.start_ts > EarlierBy(now_ts, txn.ttl_ms - kLongTtlMs);
    const bool is_old = entry.last_seen - entry.first_seen >= times_.watched;
    if (is_long && is_old && !txn.ending()) lasting.push_back(&txn);
  }
  if (lasting.size() <= kMaxLongTtls) return 0;
  std::ranges::stable_sort(lasting, {}, &OldTransaction::primary);
  const size_t surplus = lasting.size() - kMaxLongTtls;
  while (lasting.size() > kMaxLongTtls) {
    // In steps, since another prefix may come to have the most.
    const size_t count = std::min(lasting.size() - kMaxLongTtls, lasting.size() / 8);
    const auto first = lasting.begin() + DensestHalf(lasting);
    const auto last = first + static_cast<ptrdiff_t>(count);
    std::for_each(first, last, [](OldTransaction* txn) { txn->surplus = true; });
    lasting.erase(first, last);
  }
  return surplus;
}

bool OldTransactions::IsDue(const Key& key, const Entry& entry, uint64_t now_ts,
                            MonotonicTime now) const {
  if (entry.visiting || entry.last_round <= entry.visited_round || now < entry.next_visit)
    return false;
  if (entry.txn.doomed || entry.txn.surplus) return true;
  // A start timestamp may be much older than its locks, which then get a round to go by themselves.
  if (entry.last_round == entry.first_round) return false;
  if (!key.pessimistic) return true;
  // Its primary may be outdated, so only the lock's own TTL says that somebody should ask.
  const uint64_t expired_before = EarlierBy(EarlierBy(now_ts, Ms(times_.grace)), entry.txn.ttl_ms);
  return key.txn.start_ts < expired_before && now - entry.first_seen >= times_.watched;
}

LockDecision OldTransactions::DecisionFor(const Key& key, const Entry& entry, uint64_t now_ts,
                                          MonotonicTime now) const {
  kvrpcpb::LockInfo lock;
  lock.set_lock_version(key.txn.start_ts);
  lock.set_primary_lock(entry.txn.primary);
  lock.set_lock_ttl(entry.txn.ttl_ms);
  // Removing only its pessimistic locks would let a doomed transaction go on.
  if (entry.txn.doomed || entry.txn.surplus) return {lock, {.now = LockDecision::kEndOfTime}};
  if (key.pessimistic) lock.set_lock_type(kvrpcpb::PessimisticLock);
  const bool watched = now - entry.first_seen >= times_.watched;
  LockDecision::Caller caller{.now = now_ts, .grace_ms = watched ? Ms(times_.grace) : UINT64_MAX};
  if (entry.txn.writes) {
    caller.push_ts = EarlierBy(now_ts, Ms(times_.push_lag));
    caller.cautious_push_ts = EarlierBy(now_ts, Ms(times_.cautious_push_lag));
  }
  return {lock, caller};
}

std::optional<OldTransactions::Visit> OldTransactions::NextVisit(uint64_t now_ts,
                                                                 MonotonicTime now) {
  auto it = entries_.upper_bound(last_visited_);
  for (size_t left = entries_.size(); left > 0; --left, ++it) {
    if (it == entries_.end()) it = entries_.begin();
    auto& [key, entry] = *it;
    if (!IsDue(key, entry, now_ts, now)) continue;
    last_visited_ = key;
    entry.visiting = true;
    return Visit{key, DecisionFor(key, entry, now_ts, now), entry.txn.keys,
                 entry.txn.for_update_ts};
  }
  return std::nullopt;
}

// A replica that is cut off goes on reporting locks that its leader has removed.  Backing off keeps
// that from waking the region every second.
void OldTransactions::OnVisited(const Key& key, const Finding& finding, MonotonicTime now) {
  constexpr int kMaxFruitless = 3;
  const auto it = entries_.find(key);
  CHECK(it != entries_.end() && it->second.visiting);
  Entry& entry = it->second;
  OldTransaction& txn = entry.txn;
  entry.visiting = false;
  entry.visited_round = entry.last_round;
  txn.error = Message(finding.status);
  txn.pushed_ts = std::max(txn.pushed_ts, finding.pushed_ts);
  txn.ended |= finding.ended;
  const bool same_locks =
      finding.ended && std::exchange(entry.swept_from, *txn.keys.begin()) == *txn.keys.begin();
  if (same_locks && finding.status.ok())
    txn.error = "a store still reports the locks that were removed";
  entry.fruitless =
      !finding.status.ok() || same_locks ? std::min(entry.fruitless + 1, kMaxFruitless) : 0;
  const bool urgent = txn.writes || txn.ending();
  entry.next_visit =
      now + times_.interval * ((urgent ? 0 : kRoundsPerIdleVisit) + (1 << entry.fruitless) - 1);
}

absl::Status OldTransactions::Doom(uint64_t start_ts, const std::optional<std::string>& primary) {
  std::vector<Entry*> named;
  std::set<uint64_t> primaries;
  for (auto it = entries_.lower_bound({{start_ts, 0}});
       it != entries_.end() && it->first.txn.start_ts == start_ts; ++it) {
    if (primary && it->second.txn.primary != *primary) continue;
    named.push_back(&it->second);
    primaries.insert(it->first.txn.primary_hash);
  }
  if (named.empty())
    return NotFound("no store has reported a lock of transaction {}{}", start_ts,
                    primary ? " with that primary key" : "");
  if (primaries.size() > 1) {
    return InvalidArgument("{} transactions began at {}: name the primary key of one",
                           primaries.size(), start_ts);
  }
  for (Entry* entry : named) {
    entry->txn.doomed = true;
    entry->next_visit = {};
  }
  return absl::OkStatus();
}

std::vector<std::pair<OldTransactions::Key, OldTransaction>> OldTransactions::List(
    size_t limit) const {
  std::vector<std::tuple<bool, uint64_t, Key>> ranked;
  for (const auto& [key, entry] : entries_) {
    const OldTransaction& txn = entry.txn;
    const uint64_t holds_at = txn.writes ? std::max(key.txn.start_ts, txn.pushed_ts) : UINT64_MAX;
    ranked.emplace_back(!txn.doomed, holds_at, key);
  }
  std::ranges::sort(ranked);
  ranked.resize(std::min(ranked.size(), limit));
  std::ranges::sort(ranked, {}, [](const auto& item) { return std::get<Key>(item); });
  std::vector<std::pair<Key, OldTransaction>> list;
  list.reserve(ranked.size());
  for (const auto& [spared, holds_at, key] : ranked) list.emplace_back(key, entries_.at(key).txn);
  return list;
}

}  // namespace tikv::pd
