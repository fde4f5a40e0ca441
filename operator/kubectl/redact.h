// Removes credentials and users' keys from what goes into a report.  Names, labels and addresses
// stay.  Where the end of a key or secret cannot be told, the rest of the message goes with it.
// All functions are pure, and take any bytes.
#pragma once

#include <string>
#include <string_view>

#include "operator/api/fields.h"

namespace tikv_operator::kubectl {

inline constexpr char kRedacted[] = "(redacted)";

// Whether a container of this name runs a program of ours.  The rules know no other's output.
bool IsOwnContainer(std::string_view name);
// Whether a setting or field of this name holds a credential.
bool NamesCredential(const std::string& name);

// One message of our programs or of Kubernetes.
std::string RedactText(std::string text);
// The output of one of our containers.  Lines in either format of lib/log are redacted field by
// field.  An unfinished last line is dropped.
std::string RedactLog(std::string_view log);
// A Kubernetes object or an answer of PD, including the JSON and TOML within its strings.
api::Json RedactJson(api::Json value);

}  // namespace tikv_operator::kubectl
