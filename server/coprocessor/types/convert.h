// Conversions between strings and numbers, with MySQL's warnings.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/coprocessor/types/decimal.h"
#include "server/coprocessor/types/eval_context.h"
#include "server/coprocessor/types/field_type.h"

namespace tikv::copr {

// These read the longest prefix that is a number, as CAST does, and report the rest or an overflow
// to the context.  Surrounding white space is ignored.
int64_t StringToInt(EvalContext& context, std::string_view text);
uint64_t StringToUint(EvalContext& context, std::string_view text);
double StringToReal(EvalContext& context, std::string_view text);
Decimal StringToDecimal(EvalContext& context, std::string_view text);
// Like StringToDecimal, but only spaces and tabs may precede the number.
Decimal ParseDecimal(EvalContext& context, std::string_view text);

// These round ties to even, and saturate and report an overflow.  Except in an INSERT, a negative
// value wraps around in RealToUint.
int64_t RealToInt(EvalContext& context, double value);
uint64_t RealToUint(EvalContext& context, double value);

// The shortest digits that read back as the same value, without an exponent.
std::string RealToString(double value);
std::string FloatToString(float value);
// The same digits, with an exponent if the value is very large or small.
std::string RealToMessageText(double value);

// The last step of every cast: fits a value to the length, scale and sign of the target type, and
// reports what is lost.  FitString's result is a view of `text` or of the context's memory; it is
// NULL if the padding of a BINARY(n) would exceed max_allowed_packet.
Decimal FitDecimal(EvalContext& context, const Decimal& value, const FieldType& type);
std::optional<std::string_view> FitString(EvalContext& context, std::string_view text,
                                          const FieldType& type);
// FitString without the padding.
std::string_view TruncateString(EvalContext& context, std::string_view text, const FieldType& type);

// Reports "Truncated incorrect <kind> value: '<text>'" as a truncation.
void ReportTruncatedValue(EvalContext& context, std::string_view kind, std::string_view text);
// Reports the loss of a Decimal operation, if any, as a truncation.
void ReportLoss(EvalContext& context, Loss loss);
// Fails the request, whatever the statement.  REQUIRES: `loss` is kTruncated or kOverflow.
std::nullopt_t FailWithLoss(EvalContext& context, Loss loss);
// Whether the statement fails on a truncation.
bool TruncationIsError(const EvalContext& context);

}  // namespace tikv::copr
