#include "backup/standby/standby_step.h"

#include "lib/base/check.h"

namespace tikv::client {

StandbyStep NextStandbyStep(const RestoreState& state, uint64_t self, const Succession& succession,
                            const LogIndex& log) {
  using enum StandbyStep::Kind;
  CHECK(state.follows());
  const StandbyState& standby = state.standby.value();
  const uint64_t end = succession.EndOf(state.generation);
  if (standby.position < end && standby.pending_ts <= end) {
    if (standby.increment_ts != 0) return {kCrossGap};
    const uint64_t reach = std::min(log.Reach(standby.position), end);
    if (reach > standby.position) return {kApplyLog, reach};
    return {end != UINT64_MAX || log.End() > standby.position ? kCrossGap : kWait};
  }
  if (state.generation >= succession.promotions.size()) return {kWait};
  const Promotion& promotion = succession.promotions[state.generation];
  if (standby.pending_ts > end && !promotion.clean()) return {kDiverged, end};
  if (std::max(standby.position, standby.pending_ts) > end) return {kRewind, end};
  if (promotion.successor == self && &promotion == &succession.promotions.back()) return {kWait};
  if (!promotion.clean() && promotion.continues() && !state.inexact.empty())
    return {kDiverged, end};
  return {promotion.continues() ? kNextGeneration : kEnded, end};
}

}  // namespace tikv::client
