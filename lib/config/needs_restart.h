// Tells a change that only a restart can make from one that is wrong in itself.
#pragma once

#include <absl/status/status.h>
#include <absl/strings/cord.h>

namespace tikv::config {

inline constexpr char kNeedsRestartPayload[] = "tikv/NeedsRestart";

inline absl::Status MarkNeedsRestart(absl::Status refusal) {
  refusal.SetPayload(kNeedsRestartPayload, absl::Cord());
  return refusal;
}

inline bool NeedsRestart(const absl::Status& refusal) {
  return refusal.GetPayload(kNeedsRestartPayload).has_value();
}

}  // namespace tikv::config
