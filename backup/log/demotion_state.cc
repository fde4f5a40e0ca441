#include "backup/log/demotion_state.h"

namespace tikv::client {

bool DemotionState::MayMoveTo(DemotionPhase next) const {
  using enum DemotionPhase;
  switch (next) {
    case kFencing:
      return phase == kNone || phase == kOverridden;
    case kOffered:
      return phase == kFencing;
    case kReopening:
      return phase != kNone;
    case kDeposed:
      return phase != kOverridden;
    case kOverridden:
      return phase == kDeposed || phase == kOverridden;
    case kNone:
      return phase == kReopening || phase == kOffered;
  }
  return false;
}

DemotionStep NextDemotionStep(const DemotionState& state, TenureEnd end, const std::string& epoch) {
  using enum DemotionStep;
  if (end == TenureEnd::kNotEnded) return state.phase == DemotionPhase::kNone ? kServe : kReopen;
  // It has been replaced again, so the override is dropped first.
  if (state.phase == DemotionPhase::kOverridden)
    return end == TenureEnd::kReplaced ? kReopen : kLeaveOpen;
  if (end == TenureEnd::kForgotten) return kStayDeposed;
  if (end == TenureEnd::kDetached) return state.under_way() ? kReopen : kLeaveOpen;
  // After a recovery, the cluster may no longer have what it has handed over.
  const bool is_intact = state.phase == DemotionPhase::kOffered && state.epoch == epoch;
  return end == TenureEnd::kHandedOver && is_intact ? kBecomeStandby : kDepose;
}

}  // namespace tikv::client
