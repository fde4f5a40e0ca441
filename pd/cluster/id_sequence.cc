#include "pd/cluster/id_sequence.h"

#include "lib/base/bytes.h"

namespace tikv::pd {

void IdSequence::Allocate(uint64_t count, IdAllocator::Done done) {
  constexpr uint64_t kMaxCount = 1'000'000;
  if (count > kMaxCount) return std::move(done)(InvalidArgument("count {} is too large", count));
  std::optional<uint64_t> last;
  // The term is checked under the lock, so that FailWaiters misses nobody.
  if (const LockedState state = leader_->Lock(); leader_->term() != 0) {
    last = ids_.TryTake(count);
    if (!last) {
      ids_.Wait(count, std::move(done));
      return Extend(state);
    }
    Extend(state);
  }
  last ? std::move(done)(*last) : std::move(done)(Leadership::NotLeader());
}

void IdSequence::RaiseTo(uint64_t base, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState&, MetaOps* ops) {
        ids_.RaiseTo(base);
        ops->push_back(BoundOp(ids_.bound()));
        return absl::OkStatus();
      },
      std::move(done));
}

uint64_t IdSequence::TryTake(const LockedState& state) {
  const std::optional<uint64_t> id = ids_.TryTake(1);
  Extend(state);
  return id.value_or(0);
}

void IdSequence::Extend(const LockedState& state) {
  const std::optional<uint64_t> bound = ids_.BoundToPersist();
  if (!bound) return;
  leader_->Write(state, {BoundOp(*bound)},
                 [this, term = leader_->term(), bound = *bound](const absl::Status& status) {
                   const LockedState later = leader_->Lock();
                   if (leader_->term() != term) return;
                   if (!status.ok()) return ids_.Fail(status);
                   ids_.OnPersisted(bound);
                   Extend(later);  // Some may wait for more than this bound gave.
                 });
}

meta::Op IdSequence::BoundOp(uint64_t bound) const {
  std::string value;
  PutBig64(&value, bound);
  return meta::Op::Put(leader_->keys().AllocId(), value);
}

}  // namespace tikv::pd
