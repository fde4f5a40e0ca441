// The TIME half of time_parse.h.
#include <algorithm>

#include "server/coprocessor/types/number_text.h"
#include "server/coprocessor/types/time_parse.h"
#include "server/coprocessor/types/time_text.h"

namespace tikv::copr {
namespace {

// Reads tokens from the front of a text.  As in TiDB, bytes count as Latin-1 characters here.
struct DurationCursor {
  bool Take(std::string_view any_of) {
    if (rest.empty() || any_of.find(rest[0]) == std::string_view::npos) return false;
    rest.remove_prefix(1);
    return true;
  }
  bool TakeSpaces() {
    const size_t size = rest.size();
    rest.remove_prefix(std::min(size, rest.find_first_not_of(" \t\n\v\f\r\x85\xa0")));
    return rest.size() < size;
  }
  // With the spaces around it.
  bool TakeColon() {
    DurationCursor ahead = *this;
    ahead.TakeSpaces();
    if (!ahead.Take(":")) return false;
    ahead.TakeSpaces();
    *this = ahead;
    return true;
  }
  std::optional<int64_t> TakeNumber() { return DigitRunValue(TakeDigitRun(&rest)); }

  std::string_view rest;
};

struct ClockFields {
  int64_t days = 0;
  int64_t hours = 0;
  int64_t minutes = 0;
  int64_t seconds = 0;
  bool has_colon = false;
  DurationCursor after;
};

// "h[:m[:s]]"
std::optional<ClockFields> ReadColonFields(DurationCursor cursor) {
  ClockFields fields;
  for (int64_t* field : {&fields.hours, &fields.minutes, &fields.seconds}) {
    const std::optional<int64_t> value = cursor.TakeNumber();
    if (!value) return std::nullopt;
    *field = *value;
    if (field == &fields.seconds || !cursor.TakeColon()) break;
    fields.has_colon = true;
  }
  fields.after = cursor;
  return fields;
}

// The first of "d h[:m[:s]]", "h:m[:s]" and "hhmmss" that fits.
std::optional<ClockFields> ReadClockFields(DurationCursor start) {
  DurationCursor cursor = start;
  const std::optional<int64_t> first = cursor.TakeNumber();
  if (!first) return std::nullopt;
  if (DurationCursor ahead = cursor; ahead.TakeSpaces()) {
    if (std::optional<ClockFields> fields = ReadColonFields(ahead)) {
      fields->days = *first;
      return fields;
    }
  }
  const std::optional<ClockFields> fields = ReadColonFields(start);
  if (fields && fields->has_colon) return fields;
  return ClockFields{0, *first / 1'00'00, *first / 100 % 100, *first % 100, false, cursor};
}

struct DurationReading {
  std::optional<SqlDuration> value;
  bool exact = false;
};

DurationReading ReadDuration(std::string_view text, int fsp) {
  DurationCursor cursor{text};
  const bool negative = cursor.Take("-");
  cursor.TakeSpaces();
  const bool could_be_date_time = cursor.rest.size() >= 12;
  const std::optional<ClockFields> fields = ReadClockFields(cursor);
  if (!fields || fields->minutes >= 60 || fields->seconds >= 60) return {};
  cursor = fields->after;
  cursor.TakeSpaces();
  const int64_t micros = cursor.Take(".") ? FractionToMicros(TakeDigitRun(&cursor.rest), fsp) : 0;
  if (!cursor.rest.empty() && could_be_date_time) return {};

  constexpr int64_t kTooMany = SqlDuration::kMaxHours + 1;
  const int64_t hours = std::min(fields->days, kTooMany) * 24 + std::min(fields->hours, kTooMany);
  const int64_t seconds = hours * 3600 + fields->minutes * 60 + fields->seconds;
  const int64_t nanos = seconds * SqlDuration::kNanosPerSecond + micros * 1000;
  const int64_t clamped = std::min(nanos, SqlDuration::kMaxNanos);
  return {SqlDuration{negative ? -clamped : clamped}, clamped == nanos && cursor.rest.empty()};
}

bool StartsLikeDateTime(std::string_view text) {
  constexpr std::string_view kPunctuation = "!\"#%&'()*,-./:;?@[\\]_{}\xa1\xa7\xab\xb6\xb7\xbb\xbf";
  DurationCursor cursor{text};
  const auto digits = [&] { return TakeDigitRun(&cursor.rest).size(); };
  const size_t first = digits();
  return first == 12 || first == 14 ||
         (first > 0 && cursor.Take(kPunctuation) && digits() > 0 && cursor.Take(kPunctuation) &&
          digits() > 0 && cursor.Take(" T"));
}

// The precision that the text of a DATETIME shows.
int WrittenFsp(std::string_view text) {
  const size_t point = FindFractionPoint(text);
  if (point == std::string_view::npos) return 0;
  return static_cast<int>(std::min<size_t>(text.size() - point - 1, kMaxFsp));
}

}  // namespace

TimeResult<SqlDuration> ParseSqlDuration(EvalContext& context, std::string_view text, int fsp) {
  const std::string_view trimmed = TrimUnicodeSpace(text);
  DurationReading reading = ReadDuration(trimmed, fsp);
  if (reading.exact) return *reading.value;
  if (StartsLikeDateTime(trimmed)) {
    const std::optional<DateTime> time =
        ParseDateTime(context, trimmed, SqlType::kDateTime, WrittenFsp(trimmed)).value;
    if (time) return DateTimeToDuration(*time, fsp);
    reading.value.reset();
  }
  TimeResult<SqlDuration> result = TruncatedValue("time", text);
  result.value = reading.value;
  return result;
}

}  // namespace tikv::copr
