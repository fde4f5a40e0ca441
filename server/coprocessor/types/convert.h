// Conversions between strings and numbers, with MySQL's warnings.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/coprocessor/types/decimal.h"
#include "server/coprocessor/types/eval_context.h"
#include "server/coprocessor/types/field_type.h"

namespace tikv::copr {

// These read the longest prefix that is a number, as CAST does, and report the rest or an overflow
// to the context.
int64_t StringToInt(EvalContext& context, std::string_view text);
uint64_t StringToUint(EvalContext& context, std::string_view text);
double StringToReal(EvalContext& context, std::string_view text);
Decimal StringToDecimal(EvalContext& context, std::string_view text);

// The shortest digits that read back as the same value, without an exponent.
std::string RealToString(double value);

// The last step of every cast: fits a value to the length, scale and sign of the target type, and
// reports what is lost.  FitString's result is a view of `text` or of the context's memory.
Decimal FitDecimal(EvalContext& context, const Decimal& value, const FieldType& type);
std::string_view FitString(EvalContext& context, std::string_view text, const FieldType& type);

}  // namespace tikv::copr
