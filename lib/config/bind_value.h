// What a setting of each type accepts: in a file, an online change, or PD's cluster-wide document.
#pragma once

#include <string>

#include "lib/config/literal.h"
#include "lib/config/visitor.h"

namespace tikv::config {

// What differs between the places where values are written.
struct ValueSyntax {
  bool quoted_numbers = false;  // "77" is a number, and "true" a boolean.
  DurationStyle durations = DurationStyle::kTikv;
};

// Stores the value in the field and returns "", or says what was expected.
std::string BindValue(const Literal& literal, FieldRef field, const FieldOptions& options,
                      ValueSyntax syntax);

}  // namespace tikv::config
