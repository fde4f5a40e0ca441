// Writes dates as DATE_FORMAT does, in English.
#pragma once

#include <optional>
#include <string_view>

#include "server/coprocessor/types/date_time.h"
#include "server/coprocessor/types/eval_context.h"

namespace tikv::copr {

// "January" to "December".  REQUIRES: 1 <= month <= 12.
std::string_view EnglishMonthName(int month);

// The result is in the context's memory.  Bytes of `format` that are not UTF-8 become U+FFFD.
// Fails the request for the name of a month that does not exist.
std::optional<std::string_view> FormatDateTime(EvalContext& context, DateTime time,
                                               std::string_view format);

}  // namespace tikv::copr
