#include "server/cdc/lock_set.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "server/codec/records.h"

namespace tikv::server::cdc {
namespace {

constexpr size_t kLockOverheadBytes = 96;

}  // namespace

absl::Status LockSet::Load(const engine::Reader& snapshot, std::string lower, std::string upper) {
  const auto it = snapshot.NewIterator(engine::Cf::kLock,
                                       {.lower = std::move(lower), .upper = std::move(upper)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    Add(it->key(), LockRecord::PeekPrewriteStartTs(it->value()));
  }
  return it->status();
}

void LockSet::Apply(const WriteOperation& operation) {
  CHECK(operation.cf == engine::Cf::kLock);
  const auto first = start_ts_.lower_bound(operation.data_key);
  if (operation.kind == WriteOperation::kDeleteRange) {
    return Erase(first, start_ts_.lower_bound(operation.value));
  }
  if (first != start_ts_.end() && first->first == operation.data_key)
    Erase(first, std::next(first));
  if (operation.kind == WriteOperation::kPut) {
    Add(operation.data_key, LockRecord::PeekPrewriteStartTs(operation.value));
  }
}

void LockSet::Add(std::string_view data_key, uint64_t start_ts) {
  if (start_ts == 0) return;
  const size_t bytes = kLockOverheadBytes + data_key.size();
  if (!budget_.Fits(bytes) || BUGGIFY("cdc: the budget for locks is used up")) {
    PROBE("cdc: a lock exceeds the budget");
    if (untracked_ == nullptr || start_ts <= untracked_->start_ts) {
      untracked_ = std::make_unique<Lock>(Lock{std::string(data_key), start_ts});
    }
    return;
  }
  const bool is_new = start_ts_.emplace(data_key, start_ts).second;
  CHECK(is_new);
  budget_.used += bytes;
  ++counts_[start_ts];
}

void LockSet::Erase(ByKey::iterator first, ByKey::iterator last) {
  for (; first != last; first = start_ts_.erase(first)) {
    budget_.used -= kLockOverheadBytes + first->first.size();
    const auto count = counts_.find(first->second);
    if (--count->second == 0) counts_.erase(count);
  }
}

void LockSet::Clear() {
  Erase(start_ts_.begin(), start_ts_.end());
  untracked_ = nullptr;
}

uint64_t LockSet::oldest_ts() const {
  return std::min(counts_.empty() ? UINT64_MAX : counts_.begin()->first,
                  untracked_ == nullptr ? UINT64_MAX : untracked_->start_ts);
}

LockSet::Lock LockSet::Oldest() const {
  const uint64_t ts = oldest_ts();
  if (counts_.empty() || counts_.begin()->first != ts) {
    CHECK(untracked_ != nullptr);
    return *untracked_;
  }
  return {std::ranges::find(start_ts_, ts, &ByKey::value_type::second)->first, ts};
}

}  // namespace tikv::server::cdc
