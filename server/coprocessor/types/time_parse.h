// Reads dates and times from text, in all the forms that TiDB accepts.  Every `fsp` must be from 0
// to 6.  Text that is merely ignored is a warning, which goes to the context at once; to report the
// other problems as CAST does, call Report on the result.
#pragma once

#include <string_view>

#include "server/coprocessor/types/time_convert.h"

namespace tikv::copr {

// Reads "2024-02-29 13:05:09.25+01:00", "24/2/29", "20240229130509" and the like.  The result has
// that type and precision, but a DATE keeps its hidden time of day: see DateTime::ToDate.
TimeResult<DateTime> ParseDateTime(EvalContext& context, std::string_view text, SqlType type,
                                   int fsp);
// The same for the digits of a DECIMAL or a DOUBLE.
TimeResult<DateTime> ParseNumericDateTime(const Session& session, std::string_view text,
                                          SqlType type, int fsp);
// Whether ParseDateTime failed because a field is not a number or has too many digits.
bool IsMalformedField(const SqlError& error);
// Whether this is one of the errors of ParseDateTime that have no code of their own.
bool IsDateSyntaxError(const SqlError& error);
// Whether the text has the form of a date without a time of day.
bool IsDateOnly(std::string_view text);

// Reads "-2 03:04:05.6", "3:04", "30405" and the like, or the time of day of a DATETIME.  A value
// that is out of range or is followed by other text comes with a problem.
TimeResult<SqlDuration> ParseSqlDuration(EvalContext& context, std::string_view text, int fsp);

}  // namespace tikv::copr
