// The DATETIME half of time_parse.h.
#include <absl/strings/ascii.h>

#include <algorithm>
#include <array>

#include "server/coprocessor/types/number_text.h"
#include "server/coprocessor/types/time_parse.h"
#include "server/coprocessor/types/time_text.h"

namespace tikv::copr {
namespace {

constexpr size_t kDateTimeFields = 6;
// TiDB passes on these messages of Go's library.
constexpr std::string_view kMalformedDigits = "expected integer";
constexpr std::string_view kMalformedFieldPrefix = "strconv.Atoi: parsing ";

// The text of year, month, day, hour, minute and second.  Further fields are only counted.
struct FieldTexts {
  void Add(std::string_view text) {
    if (count < kDateTimeFields) texts[count] = text;
    ++count;
  }
  // Whether a fraction or an offset can follow.  Otherwise what looks like one is more fields.
  bool complete() const { return count >= kDateTimeFields || (count == 1 && texts[0].size() > 4); }

  std::array<std::string_view, kDateTimeFields> texts;
  size_t count = 0;
};

bool SeparatesFields(char c, size_t fields_before) {
  const auto byte = static_cast<unsigned char>(c);
  if (absl::ascii_isdigit(byte)) return false;
  const bool ends_date = fields_before == 2 && (c == 'T' || absl::ascii_isspace(byte));
  return absl::ascii_ispunct(byte) || ends_date || fields_before >= kDateTimeFields - 1;
}

// No fields if the text is malformed.  Whatever the last byte is, it belongs to the last field
// unless it continues a separator.
FieldTexts SplitDateFields(std::string_view text) {
  text = TrimUnicodeSpace(text);
  FieldTexts fields;
  for (;;) {
    std::string_view rest = text;
    const std::string_view digits = TakeDigitRun(&rest);
    if (digits.empty() && fields.count == 0) return {};
    if (rest.size() <= 1) break;
    if (!SeparatesFields(rest[0], fields.count)) return {};
    while (!rest.empty() && SeparatesFields(rest[0], fields.count)) rest.remove_prefix(1);
    fields.Add(digits);
    text = rest;
  }
  fields.Add(text);
  return fields;
}

// The text before `end`, without the punctuation that leads up to it.
std::string_view BeforeSeparator(std::string_view text, size_t end) {
  while (end > 0 && absl::ascii_ispunct(static_cast<unsigned char>(text[end - 1]))) --end;
  return text.substr(0, end);
}

struct DateTimeTokens {
  FieldTexts fields;
  std::string_view fraction;
  bool text_after_fraction = false;
  std::optional<ZoneSuffix> zone;
};

DateTimeTokens TokenizeDateTime(std::string_view text) {
  DateTimeTokens tokens;
  if (const std::optional<ZoneSuffix> zone = FindZoneSuffix(text); zone && zone->start > 0) {
    tokens.zone = zone;
    text = BeforeSeparator(text, zone->start);
  }
  if (const size_t point = FindFractionPoint(text); point > 0 && point < text.size()) {
    std::string_view rest = text.substr(point + 1);
    tokens.fraction = TakeDigitRun(&rest);
    tokens.text_after_fraction = !rest.empty();
    text = BeforeSeparator(text, point);
  }
  FieldTexts& fields = tokens.fields = SplitDateFields(text);
  // In "2024.02-29", neither ".02" is a fraction nor "-29" an offset.
  if (!tokens.fraction.empty() && !fields.complete())
    fields.Add(std::exchange(tokens.fraction, {}));
  std::optional<ZoneSuffix>& zone = tokens.zone;
  if (zone && zone->sign != 0 && !fields.complete() && (zone->minutes.empty() || zone->has_colon)) {
    fields.Add(zone->hours);
    if (zone->has_colon) fields.Add(zone->minutes);
    zone.reset();
  }
  return tokens;
}

// Adds a rounded fraction, which can carry into the next second.
TimeResult<DateTime> AddFraction(absl::TimeZone zone, DateTime time, int64_t micros) {
  if (micros < kMicrosPerSecond) return time.WithMicrosecond(micros);
  const std::optional<int64_t> instant = time.ToInstant(zone);
  if (!instant) return NoSuchTime(time);
  return DateTime::FromInstant(*instant + micros, zone);
}

// Turns one text into a DATETIME whose fields are not checked yet.
class DateTimeReader {
 public:
  DateTimeReader(EvalContext& context, std::string_view text)
      : context_(context), text_(text), tokens_(TokenizeDateTime(text)) {}

  TimeResult<DateTime> Read(int fsp) {
    if (tokens_.text_after_fraction) WarnOfIgnoredText();
    const size_t count = tokens_.fields.count;
    if (count == 0 || count == 2) return Incorrect();
    if (std::optional<SqlError> error = count == 1 ? ReadCompact() : ReadSeparated()) return *error;
    const std::optional<DateTime> whole = Assemble();
    if (!whole) return Incorrect();
    const int64_t micros = has_seconds_ ? FractionToMicros(tokens_.fraction, fsp) : 0;
    TimeResult<DateTime> time = AddFraction(context_.session().zone, *whole, micros);
    return time.value && tokens_.zone ? ToSessionZone(*time.value, *tokens_.zone) : time;
  }

 private:
  SqlError Incorrect() const { return IncorrectValue("datetime", text_); }
  void WarnOfIgnoredText() {
    const SqlError warning = TruncatedValue("datetime", text_);
    context_.Warn(warning.code, "{}", warning.message);
  }

  std::optional<SqlError> ReadSeparated() {
    const FieldTexts& fields = tokens_.fields;
    if (fields.count > kDateTimeFields) WarnOfIgnoredText();
    for (size_t i = 0; i < std::min(fields.count, kDateTimeFields); ++i) {
      const std::optional<int64_t> value = DigitRunValue(fields.texts[i]);
      if (!value) return MalformedField(fields.texts[i]);
      values_[i] = *value;
    }
    has_seconds_ = fields.count >= kDateTimeFields;
    const bool all_zero = values_ == decltype(values_){} && tokens_.fraction.empty();
    if (fields.texts[0].size() <= 2 && !all_zero) values_[0] = ExpandTwoDigitYear(values_[0]);
    return std::nullopt;
  }

  static SqlError MalformedField(std::string_view field) {
    std::string_view rest = field;
    const bool too_large = !TakeDigitRun(&rest).empty() && rest.empty();
    return {ErrorCode::kUnknown,
            fmt::format("{}{:?}: {}", kMalformedFieldPrefix, field.substr(0, 256),
                        too_large ? "value out of range" : "invalid syntax")};
  }

  // Without separators, the length decides whether the year has two digits or four.
  std::optional<SqlError> ReadCompact() {
    const std::string_view digits = tokens_.fields.texts[0];
    const size_t size = digits.size();
    if (size < 5 || size == 13 || size > 14) return IncorrectValue("time", text_);
    const size_t year_size = size == 8 || size == 14 ? 4 : 2;
    values_[0] = *DigitRunValue(digits.substr(0, year_size));
    if (year_size == 2) values_[0] = ExpandTwoDigitYear(values_[0]);
    bool well_formed = ReadPairs(digits.substr(year_size), 1);
    has_seconds_ = size >= 11;

    if (has_seconds_ || size == 7) {
      if (tokens_.text_after_fraction) {
        WarnOfIgnoredText();
      } else if (!well_formed) {
        const bool sign = digits.ends_with('+') || digits.ends_with('-');
        return sign ? Incorrect() : SqlError{ErrorCode::kUnknown, std::string(kMalformedDigits)};
      }
      return std::nullopt;
    }
    // After a date or after the minutes, the digits behind a point are the remaining fields.
    if (!tokens_.fraction.empty()) well_formed = ReadPairs(tokens_.fraction, size <= 8 ? 3 : 5);
    if (!well_formed) WarnOfIgnoredText();
    return std::nullopt;
  }

  // Fills the fields from `first` on with two bytes each.  False if some text is left over.
  bool ReadPairs(std::string_view text, size_t first) {
    for (size_t i = first; i < kDateTimeFields && !text.empty(); ++i) {
      std::string_view pair = text.substr(0, 2);
      text.remove_prefix(pair.size());
      const std::optional<int64_t> value = DigitRunValue(TakeDigitRun(&pair));
      if (!value) return false;
      values_[i] = *value;
    }
    return text.empty();
  }

  // nullopt if a field is too large even to be held.
  std::optional<DateTime> Assemble() const {
    constexpr std::array<int64_t, kDateTimeFields> kLimits = {1 << 14, 16, 32, 32, 64, 64};
    if (!std::ranges::equal(values_, kLimits, std::less())) return std::nullopt;
    const auto field = [&](size_t i) { return static_cast<int>(values_[i]); };
    return DateTime::FromFields({field(0), field(1), field(2)}, field(3), field(4), field(5));
  }

  TimeResult<DateTime> ToSessionZone(DateTime time, const ZoneSuffix& zone) const {
    const int64_t minutes = DigitRunValue(zone.minutes).value_or(0);
    const int64_t offset = DigitRunValue(zone.hours).value_or(0) * 60 + minutes;
    const bool west = zone.sign == '-';
    if (!has_seconds_) {
      return SqlError{ErrorCode::kTruncatedWrongValue,  // TiDB's own words.
                      fmt::format("datetime%!(EXTRA types.PlainStr={:.512})", text_)};
    }
    if (minutes >= 60 || offset > 14 * 60 || (west && offset == 0)) return Incorrect();
    const std::optional<int64_t> local = time.ToInstant(absl::UTCTimeZone());
    if (!local) return NoSuchTime(time);
    const int64_t instant = *local + (west ? offset : -offset) * 60 * kMicrosPerSecond;
    return DateTime::FromInstant(instant, context_.session().zone);
  }

  EvalContext& context_;
  const std::string_view text_;
  const DateTimeTokens tokens_;
  std::array<int64_t, kDateTimeFields> values_ = {};
  bool has_seconds_ = false;
};

}  // namespace

TimeResult<DateTime> ParseDateTime(EvalContext& context, std::string_view text, SqlType type,
                                   int fsp) {
  TimeResult<DateTime> time = DateTimeReader(context, text).Read(fsp);
  if (!time.value) return time;
  return CheckDateTime(context.session(), time.value->As(type, fsp), text);
}

TimeResult<DateTime> ParseNumericDateTime(const Session& session, std::string_view text,
                                          SqlType type, int fsp) {
  if (text.starts_with("0.0")) return DateTime().As(type, 0);
  std::string_view rest = text;
  const std::string_view digits = TakeDigitRun(&rest);
  const std::optional<int64_t> number = DigitRunValue(digits);
  const std::optional<DateTime> whole =
      number ? NumberToDateTime(session, *number).value : std::nullopt;
  if (!whole) return IncorrectValue("datetime", text);
  // A date has no use for a fraction.
  const bool has_fraction = rest.starts_with('.') && (*number == 0 || digits.size() > 8);
  const int64_t micros = has_fraction ? FractionToMicros(rest.substr(1), fsp) : 0;
  TimeResult<DateTime> time = AddFraction(session.zone, *whole, micros);
  if (!time.value) return time;
  return CheckDateTime(session, time.value->As(type, fsp), text);
}

bool IsMalformedField(const SqlError& error) {
  return error.message.starts_with(kMalformedFieldPrefix);
}

bool IsDateSyntaxError(const SqlError& error) {
  return error.message == kMalformedDigits || IsMalformedField(error);
}

bool IsDateOnly(std::string_view text) {
  const FieldTexts fields = SplitDateFields(text);
  const size_t size = fields.texts[0].size();
  return fields.count == 3 || (fields.count == 1 && (size == 5 || size == 6 || size == 8));
}

}  // namespace tikv::copr
