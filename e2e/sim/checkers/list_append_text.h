// The text form of a list-append history, in which clients in other languages record one.
#pragma once

#include <absl/status/statusor.h>

#include <string_view>

#include "e2e/sim/checkers/list_append.h"

namespace tikv::sim {

// Parses one line, or returns InvalidArgument.  Its fields are separated by spaces:
//
//   ID CALL DONE committed|failed|unknown optimistic|pessimistic OPERATION...
//
// An operation is `r:KEY:LIST` (a read), `l:KEY:LIST` (a locking read) or `a:KEY:ELEMENT` (an
// append), where a list is numbers separated by commas, or nothing.  `#` starts a comment.
absl::StatusOr<ListTxn> ParseListTxn(std::string_view line);

}  // namespace tikv::sim
