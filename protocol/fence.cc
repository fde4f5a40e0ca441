#include "protocol/fence.h"

#include "proto/errorpb.pb.h"
#include "proto/extension_fields.h"
#include "proto/metapb.pb.h"

namespace tikv::protocol {

using replicapb::FenceFields;

namespace {

constexpr uint64_t kStandbyBits = FenceToken(FenceKind::kStandby, 0);

FenceKind KindOf(const google::protobuf::Message& message, uint64_t token) {
  if (!IsFenceToken(token)) return FenceKind::kNone;
  if (const FenceKind kind = DeclaredFence(message); kind != FenceKind::kNone) return kind;
  return token >= kStandbyBits ? FenceKind::kStandby : FenceKind::kRestore;
}

}  // namespace

// A standby's token is higher than all others, also than those from after its promotion.
bool Outranks(uint64_t token, const metapb::Region& region) {
  const uint64_t current = region.flashback_start_ts();
  return token > current && (token & ~kStandbyBits) >= (current & ~kStandbyBits);
}

FenceKind FenceOf(const metapb::Region& region) {
  return KindOf(region, region.flashback_start_ts());
}

FenceKind FenceOf(const errorpb::FlashbackInProgress& error) {
  return KindOf(error, error.flashback_start_ts());
}

FenceKind DeclaredFence(const google::protobuf::Message& message) {
  const FenceFields::Kind kind = ExtensionOf<FenceFields>(message).kind();
  return FenceFields::Kind_IsValid(kind) ? static_cast<FenceKind>(kind) : FenceKind::kNone;
}

void DeclareFence(google::protobuf::Message* message, FenceKind kind) {
  message->GetReflection()->MutableUnknownFields(message)->DeleteByNumber(
      FenceFields::kKindFieldNumber);
  FenceFields fields;
  fields.set_kind(static_cast<FenceFields::Kind>(kind));
  Extend(message, fields);
}

}  // namespace tikv::protocol
