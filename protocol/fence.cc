#include "protocol/fence.h"

#include "proto/extension_fields.h"
#include "proto/metapb.pb.h"

namespace tikv::protocol {

using replicapb::FenceFields;

FenceKind FenceOf(const metapb::Region& region) {
  if (!IsFenceToken(region.flashback_start_ts())) return FenceKind::kNone;
  if (const FenceKind kind = DeclaredFence(region); kind != FenceKind::kNone) return kind;
  return IsStandbyToken(region.flashback_start_ts()) ? FenceKind::kStandby : FenceKind::kRestore;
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
