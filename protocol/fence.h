// A fence keeps clients out of a region.  KvPrepareFlashbackToVersion sets it and
// KvFlashbackToVersion lifts it, with its token as start_ts and its kind in replicapb.FenceFields.
// Of their other fields, only the context's region, peer and epoch count.
//   - Both may be repeated, and lifting succeeds where there is no fence.
//   - A token replaces or lifts a fence that it outranks.  Any other gets FlashbackInProgress, as
//     does any token during a real flashback.  A lifted fence leaves no trace, so a stalled run can
//     set its own again: after looking a region up, check that the run has not been taken over.
//   - Clients get FlashbackInProgress, with the token as flashback_start_ts.  Backups and the
//     scanning and resolving of locks pass, so a lock from before the fence may still commit.
//   - Each change of the fence raises the version in the region's epoch.
//   - The region never merges.  The parts of a split inherit its fence.
#pragma once

#include <cstdint>

namespace errorpb {
class FlashbackInProgress;
}
namespace google::protobuf {
class Message;
}
namespace metapb {
class Region;
}

namespace tikv::protocol {

inline constexpr int kFenceKindFormat = 9;  // The cluster format from which kinds are declared.

// Numbered as in replicapb.FenceFields.
enum class FenceKind : uint8_t {
  kNone,
  kRestore,  // Until a restore is complete.
  // Snapshot reads and GC pass up to the timestamp in kStandbyPositionItem (backup.h).  Other
  // transactional commands of clients are aborted, and there is no change feed.
  kStandby,
  // All reads pass.  Lifting it raises the region's version even where it was never set, so that
  // a late request cannot set it any more.
  kReadOnly,
};

// `ts` is from PD.  Release 0.2.0 declares no kinds, and goes by a token's two highest bits.  They
// also rank a standby's fence above the others.
constexpr uint64_t FenceToken(FenceKind kind, uint64_t ts) {
  return uint64_t{kind == FenceKind::kStandby ? 3U : 2U} << 62 | ts;
}
// As opposed to the timestamp of a flashback.
constexpr bool IsFenceToken(uint64_t start_ts) {
  return start_ts >= FenceToken(FenceKind::kRestore, 0);
}
// Whether `token` is higher than that of the region's fence, and not of an earlier run.
bool Outranks(uint64_t token, const metapb::Region& region);

FenceKind FenceOf(const metapb::Region& region);
FenceKind FenceOf(const errorpb::FlashbackInProgress& error);
// kNone if the message declares none that this version knows.
FenceKind DeclaredFence(const google::protobuf::Message& message);
// Replaces an earlier declaration; kNone removes it.
void DeclareFence(google::protobuf::Message* message, FenceKind kind);

}  // namespace tikv::protocol
