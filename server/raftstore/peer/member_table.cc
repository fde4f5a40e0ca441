#include "server/raftstore/peer/member_table.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "server/raftstore/apply/region_change.h"

namespace tikv::server {

MemberTable::Member& MemberTable::Of(uint64_t peer) {
  const auto it = std::ranges::find(members_, peer, &Member::id);
  return it != members_.end() ? *it : members_.emplace_back(Member{.id = peer});
}

void MemberTable::NoteAlive(uint64_t peer, MonotonicTime when) {
  std::optional<MonotonicTime>& last = Of(peer).last_alive;
  last = std::max(last.value_or(when), when);
}

std::optional<MonotonicTime> MemberTable::LastAlive(uint64_t peer) const {
  const auto it = std::ranges::find(members_, peer, &Member::id);
  return it != members_.end() ? it->last_alive : std::nullopt;
}

void MemberTable::NoteApplied(uint64_t peer, uint64_t index) {
  Of(peer).slow_apply = index != 0 && index < due_;
}

void MemberTable::Retain(const metapb::Region& region) {
  std::erase_if(members_, [&](const Member& m) { return FindPeerById(region, m.id) == nullptr; });
}

void MemberTable::Expect(uint64_t index) {
  due_ = next_due_ = index;
  ticks_ = 0;
  for (Member& member : members_) member.slow_apply = false;
}

void MemberTable::Tick(uint64_t announced, int period_ticks) {
  CHECK_GE(announced, next_due_);
  if (++ticks_ < period_ticks) return;
  ticks_ = 0;
  due_ = std::exchange(next_due_, announced);
}

bool MemberTable::Lags(uint64_t peer, uint64_t match) const {
  const auto it = std::ranges::find(members_, peer, &Member::id);
  return match == 0 || match < due_ || (it != members_.end() && it->slow_apply);
}

}  // namespace tikv::server
