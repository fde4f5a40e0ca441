#include "server/cdc/lock_set.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server::cdc {
namespace {

constexpr size_t kLockOverheadBytes = 104;
constexpr size_t kLargeTransactionLocks = 256;
constexpr size_t kFreeUntrackedTransactions = 4;  // The keys of further ones take budget.

}  // namespace

absl::Status LockSet::Load(const engine::Reader& snapshot, std::string lower, std::string upper) {
  const auto it = snapshot.NewIterator(engine::Cf::kLock,
                                       {.lower = std::move(lower), .upper = std::move(upper)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) Add(it->key(), it->value());
  return it->status();
}

void LockSet::Apply(const WriteOperation& operation) {
  CHECK(operation.cf == engine::Cf::kLock);
  const auto first = by_key_.lower_bound(operation.data_key);
  if (operation.kind == WriteOperation::kDeleteRange) {
    return Erase(first, by_key_.lower_bound(operation.value));
  }
  if (first != by_key_.end() && first->first == operation.data_key) Erase(first, std::next(first));
  if (operation.kind == WriteOperation::kPut) Add(operation.data_key, operation.value);
}

void LockSet::Add(std::string_view data_key, std::string_view record) {
  const std::optional<LockSummary> lock = LockRecord::Peek(record);
  if (!lock || !lock->changes_value) return;
  const uint64_t floor = LockRecord::PeekFloor(record);
  const auto known = by_txn_.find(lock->txn);
  if (known != by_txn_.end()) known->second.floor = std::min(known->second.floor, floor);
  const bool large = known != by_txn_.end() && known->second.tracked >= kLargeTransactionLocks;
  const size_t bytes = kLockOverheadBytes + data_key.size();
  const size_t left_to_others = known == by_txn_.end() ? 0 : budget_.limit / (large ? 2 : 4);
  if (!budget_.Fits(bytes + left_to_others) || BUGGIFY("cdc: the budget for locks is used up")) {
    PROBE("cdc: a lock exceeds the budget");
    return AddUntracked(data_key, lock->txn, floor);
  }
  const bool is_new = by_key_.emplace(data_key, lock->txn).second;
  CHECK(is_new);
  budget_.Take(bytes);
  ++by_txn_.try_emplace(lock->txn, Locks{.floor = floor}).first->second.tracked;
}

void LockSet::AddUntracked(std::string_view data_key, TxnId txn, uint64_t floor) {
  const auto known = by_txn_.find(txn);
  if (known != by_txn_.end() && !known->second.untracked.empty()) return;
  const size_t bytes =
      untracked_txns_ < kFreeUntrackedTransactions ? 0 : kLockOverheadBytes + data_key.size();
  if (bytes == 0 || (known != by_txn_.end() && budget_.Fits(bytes))) {
    budget_.Take(bytes);
    untracked_bytes_ += bytes;
    ++untracked_txns_;
    by_txn_.try_emplace(txn, Locks{.floor = floor}).first->second.untracked = data_key;
  } else if (!rest_ || txn.start_ts <= rest_->start_ts) {
    if (rest_) by_txn_.erase(*rest_);
    rest_ = TxnId{txn.start_ts, 0};
    by_txn_[*rest_] = {.floor = 0, .untracked = std::string(data_key)};
  }
}

void LockSet::Erase(ByKey::iterator first, ByKey::iterator last) {
  for (; first != last; first = by_key_.erase(first)) {
    budget_.Return(kLockOverheadBytes + first->first.size());
    const auto txn = by_txn_.find(first->second);
    if (--txn->second.tracked == 0 && txn->second.untracked.empty()) by_txn_.erase(txn);
  }
}

void LockSet::Clear() {
  Erase(by_key_.begin(), by_key_.end());
  by_txn_.clear();
  untracked_txns_ = 0;
  budget_.Return(std::exchange(untracked_bytes_, 0));
  rest_.reset();
}

std::pair<uint64_t, LockSet::ByTxn::const_iterator> LockSet::Lowest(
    const PushedTransactions& pushed) const {
  std::pair<uint64_t, ByTxn::const_iterator> lowest{UINT64_MAX, by_txn_.end()};
  for (auto it = by_txn_.begin(); it != by_txn_.end() && it->first.start_ts < lowest.first; ++it) {
    const uint64_t limit = std::max(pushed.Limit(it->first), it->second.floor);
    if (limit < lowest.first) lowest = {limit, it};
  }
  return lowest;
}

uint64_t LockSet::Limit(const PushedTransactions& pushed) const { return Lowest(pushed).first; }

LockSet::Lock LockSet::Limiting(const PushedTransactions& pushed) const {
  const auto txn = Lowest(pushed).second;
  CHECK(txn != by_txn_.end());
  if (txn->second.tracked == 0) {
    return {txn->second.untracked, txn->first.start_ts, txn->first == rest_};
  }
  return {std::ranges::find(by_key_, txn->first, &ByKey::value_type::second)->first,
          txn->first.start_ts};
}

}  // namespace tikv::server::cdc
