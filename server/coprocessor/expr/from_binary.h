// What CAST needs to know about FromBinary, which string_functions.cc defines.
#pragma once

#include "server/coprocessor/expr/expression.h"

namespace tikv::copr {

// Bytes that are invalid in the target character set are an error when TiDB converts them
// implicitly, but only a warning in a CAST.  The plan shows the difference by the parent alone, so
// CastStringAsString calls this on its operand.  Does nothing unless that is a FromBinary.
void MarkAsCastOperand(Expression& operand);

}  // namespace tikv::copr
