#include "protocol/reason.h"

#include <absl/strings/cord.h>

#include <utility>

#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/backup.h"

namespace tikv::protocol {
namespace {

constexpr char kReasonPayload[] = "tikv/Reason";

constexpr std::pair<std::string_view, Reason> kReasonsByName[] = {
    {"PessimisticLockNotFound", Reasons::LOCK_LOST},
    {"PessimisticLockRolledBack", Reasons::LOCK_LOST},
    {"TxnLockNotFound", Reasons::LOCK_LOST},
    {"BelowGcSafePoint", Reasons::BELOW_SAFE_POINT},
    {"ResultTooLarge", Reasons::RESULT_TOO_LARGE},
    {"KeyTooLarge", Reasons::REQUEST_TOO_LARGE},
    {"TooManyKeys", Reasons::REQUEST_TOO_LARGE},
    {"ApiVersionNotMatched", Reasons::WRONG_API_VERSION},
    {"InvalidKeyMode", Reasons::WRONG_KEY_MODE},
    {"ReadOnly", Reasons::READ_ONLY},
    {"StandbyBehind", Reasons::READ_ONLY},
    {"OutcomeUnknown", Reasons::OUTCOME_UNKNOWN}};

Reason ReasonOfLegacyText(std::string_view text) {
  const auto mentions = [text](std::string_view words) { return text.find(words) != text.npos; };
  if (text.starts_with("permission denied for ")) return Reasons::PERMISSION_DENIED;
  if (text.starts_with("storage quota exceeded")) return Reasons::QUOTA_EXCEEDED;
  if (text.starts_with("keyspace ") && mentions(" is not enabled")) return Reasons::KEYSPACE_CLOSED;
  if (text.starts_with("outcome unknown")) return Reasons::OUTCOME_UNKNOWN;
  if (text.starts_with(kTemporaryPrefix)) return Reasons::TEMPORARY;
  if (text.ends_with("is up and connected")) return Reasons::TEMPORARY;
  if (mentions("ErrUnsafeRecoveryIsRunning")) return Reasons::RECOVERY_RUNNING;
  if (mentions("ErrNotBootstrapped")) return Reasons::NOT_BOOTSTRAPPED;
  if (text.starts_with("invalid store ID") && mentions("not found"))
    return Reasons::STORE_NOT_FOUND;
  for (const auto& [name, reason] : kReasonsByName) {
    if (mentions(name)) return reason;
  }
  if (mentions("safe point")) return Reasons::BELOW_SAFE_POINT;
  if (mentions("TooLarge")) return Reasons::REQUEST_TOO_LARGE;
  return text.starts_with("Engine") ? Reasons::ENGINE_FAILED : Reasons::OTHER;
}

}  // namespace

Reason ParseReason(std::string_view name) {
  Reason reason = Reasons::UNDECLARED;
  return Reasons::Reason_Parse(std::string(name), &reason) ? reason : Reasons::UNDECLARED;
}

Reason ReasonNamed(std::string_view name) {
  for (const auto& [known, reason] : kReasonsByName) {
    if (known == name) return reason;
  }
  return name == "Engine" ? Reasons::ENGINE_FAILED : Reasons::OTHER;
}

void DeclareReason(google::protobuf::Message* error, Reason reason) {
  Reasons fields;
  fields.set_reason(reason);
  Extend(error, fields);
}

Reason ReasonOf(const google::protobuf::Message& error, std::string_view text) {
  const Reason declared = ExtensionOf<Reasons>(error).reason();
  return declared != Reasons::UNDECLARED ? declared : ReasonOfLegacyText(text);
}

absl::Status WithReason(Reason reason, absl::Status status) {
  status.SetPayload(kReasonPayload, absl::Cord(Reasons::Reason_Name(reason)));
  return status;
}

Reason DeclaredReason(const absl::Status& status) {
  const auto name = status.GetPayload(kReasonPayload);
  return name ? ParseReason(std::string(*name)) : Reasons::UNDECLARED;
}

Reason ReasonOf(const absl::Status& status) {
  const Reason declared = DeclaredReason(status);
  return declared != Reasons::UNDECLARED ? declared : ReasonOfLegacyText(Message(status));
}

}  // namespace tikv::protocol
