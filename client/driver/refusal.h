// The stores' refusals because of rights, quotas and keyspace states.
#pragma once

#include <absl/status/status.h>

#include <optional>
#include <string_view>

#include "lib/base/status.h"
#include "protocol/reason.h"

namespace tikv::client {

// The status for a store's error; nullopt if it is about something else.
inline std::optional<absl::Status> RefusalFor(protocol::Reason reason, std::string_view text) {
  switch (reason) {
    case protocol::Reasons::PERMISSION_DENIED:
      return PermissionDenied("{}", text);
    case protocol::Reasons::QUOTA_EXCEEDED:
      return protocol::WithReason(reason, ResourceExhausted("{}", text));
    case protocol::Reasons::KEYSPACE_CLOSED:
      return protocol::WithReason(reason, FailedPrecondition("{}", text));
    default:
      return std::nullopt;
  }
}

inline std::optional<absl::Status> RefusalIn(const absl::Status& status) {
  return RefusalFor(protocol::ReasonOf(status), Message(status));
}

// Whether a store or PD has refused the caller, so that trying again cannot help.
inline bool IsRefusal(const absl::Status& status) {
  return !status.ok() && (absl::IsPermissionDenied(status) || RefusalIn(status).has_value());
}

// InvalidArgument, which carries the reasons that CauseOf tells apart.
inline absl::Status InvalidRequest(protocol::Reason reason, std::string_view text) {
  using protocol::Reasons;
  absl::Status status = InvalidArgument("{}", text);
  const bool has_cause = reason == Reasons::READ_ONLY || reason == Reasons::TEMPORARY ||
                         reason == Reasons::ENGINE_FAILED || reason == Reasons::REQUEST_TOO_LARGE ||
                         reason == Reasons::RESULT_TOO_LARGE;
  return has_cause ? protocol::WithReason(reason, std::move(status)) : status;
}

// For a final error that is not a transaction's.  OK if `text` is empty.
inline absl::Status StatusOfStoreError(const google::protobuf::Message& error,
                                       std::string_view text) {
  if (text.empty()) return absl::OkStatus();
  const protocol::Reason reason = protocol::ReasonOf(error, text);
  if (reason == protocol::Reasons::OUTCOME_UNKNOWN)
    return protocol::WithReason(reason, Aborted("{}", text));
  return RefusalFor(reason, text).value_or(InvalidRequest(reason, text));
}

// For a swap that may or may not have happened.
inline absl::Status OutcomeUnknown(std::string_view why) {
  return protocol::WithReason(protocol::Reasons::OUTCOME_UNKNOWN,
                              Aborted("outcome unknown: {}", why));
}

}  // namespace tikv::client
