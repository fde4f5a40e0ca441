// How far a primary has come in giving up its place, and what has to happen next.  Pure.
//
//   kNone -> kFencing -> kOffered -> (a standby)
//               |           |  `---> kDeposed -> kOverridden
//               `-> kReopening -> kNone
//
// A primary that finds itself replaced goes from kNone to kDeposed.
#pragma once

#include <cstdint>
#include <string>

#include "protocol/backup.h"

namespace tikv::client {

// They are stored by number, which PD reads too.
enum class DemotionPhase {
  kNone,
  kFencing,     // Writes are being stopped.  The standby cannot commit yet.
  kOffered,     // It may, so only the handshake's outcome can let writes in again.
  kReopening,   // The fence is being lifted.
  kDeposed,     // It was replaced without a handshake, and stays read-only.
  kOverridden,  // The user has opened it nevertheless.
};

// What the primary's PD keeps.  A plain value.
struct DemotionState {
  // In kFencing, kOffered and kReopening.
  bool under_way() const { return protocol::IsHandingOver(static_cast<int>(phase)); }
  bool MayMoveTo(DemotionPhase next) const;

  DemotionPhase phase = DemotionPhase::kNone;
  std::string location = {};  // Repository::Id.
  std::string epoch = {};     // The id of the cluster's.
  uint64_t generation = 0;
  std::string attempt = {};  // Of the handshake.
  uint64_t token = 0;        // Of the fence.
};

// What the bucket says of the cluster's generation.
enum class TenureEnd {
  kNotEnded,
  kForgotten,   // It has no record of the end for which the cluster was once deposed.
  kHandedOver,  // By this very attempt.
  kReplaced,    // In any other way.
  kDetached,    // It has ended, but the cluster is meant to go on by itself.
};

// What to do.
enum class DemotionStep { kServe, kReopen, kBecomeStandby, kDepose, kStayDeposed, kLeaveOpen };

// REQUIRES: an offer has its outcome.
DemotionStep NextDemotionStep(const DemotionState& state, TenureEnd end, const std::string& epoch);

}  // namespace tikv::client
