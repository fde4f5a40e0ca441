// The reasons of errors, so that no program has to read the words of a message.
#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "proto/extensions.pb.h"

namespace tikv::protocol {

using Reasons = replicapb::ReasonFields;
using Reason = Reasons::Reason;

// The servers' HTTP APIs declare a reason in this header, by its name in the enum.
inline constexpr char kReasonHeader[] = "Tikv-Reason";
// UNDECLARED for a name that this version does not know.
Reason ParseReason(std::string_view name);

// For TiKV's name of an error, such as "KeyTooLarge".
Reason ReasonNamed(std::string_view name);

void DeclareReason(google::protobuf::Message* error, Reason reason);
// What `error` declares.  TiKV and releases up to 0.2.0 declare nothing, and then its `text`
// decides.
Reason ReasonOf(const google::protobuf::Message& error, std::string_view text);

// Within a process, a status carries its reason.
absl::Status WithReason(Reason reason, absl::Status status);
Reason DeclaredReason(const absl::Status& status);
// As above.  The status of a failed RPC has only a text.
Reason ReasonOf(const absl::Status& status);

}  // namespace tikv::protocol
