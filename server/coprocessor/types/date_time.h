// DateTime and SqlDuration: MySQL's DATE, DATETIME and TIMESTAMP, and its TIME.  time_parse.h and
// time_convert.h have the operations that can fail.
#pragma once

#include <absl/time/time.h>

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "server/coprocessor/types/calendar.h"
#include "server/coprocessor/types/field_type.h"

namespace tikv::copr {

// The most fractional second digits.
inline constexpr int kMaxFsp = 6;

// The microseconds that the last of `fsp` digits stands for.  REQUIRES: 0 <= fsp <= 6.
constexpr int64_t MicrosPerDigit(int fsp) {
  constexpr int64_t kMicros[] = {1'000'000, 100'000, 10'000, 1'000, 100, 10, 1};
  return kMicros[fsp];
}

// A date and a time of day in the session's time zone, with its type and fractional second digits.
// Fields may be zero or name a day that does not exist.  Trivially copyable; the default is the
// zero DATETIME.  Instants are microseconds since 1970-01-01 00:00:00 UTC.
class DateTime {
 public:
  static constexpr size_t kMaxTextBytes = 32;

  DateTime() = default;

  // From the form in rows, index keys and plans.  Any input gives fields that are safe to use.
  // REQUIRES: 0 <= fsp <= 6.
  static DateTime FromPacked(uint64_t packed, SqlType type, int fsp) {
    const auto year_month = static_cast<uint32_t>(packed >> 46);
    const uint64_t day_to_second = (packed >> 24) & Mask(22);
    return DateTime(uint64_t{year_month / 13} << 50 | uint64_t{year_month % 13} << 46 |
                    day_to_second << 24 | (packed & Mask(20)) << 4 | Tag(type, fsp));
  }
  uint64_t Packed() const;
  // The eight bytes that stand for it in a TypeChunk reply and in JSON.  Any bits are safe to use.
  static DateTime FromChunkBits(uint64_t bits) { return DateTime(bits); }
  uint64_t chunk_bits() const { return bits_; }

  // These three give a DATETIME(0), which still holds its microseconds.  Fields that are too large
  // lose their high bits.
  static DateTime FromFields(CivilDate date, int hour = 0, int minute = 0, int second = 0,
                             int microsecond = 0);
  // REQUIRES: 0 <= micros < kMicrosPerDay.
  static DateTime FromDayAndMicros(CivilDate date, int64_t micros);
  // What a clock in `zone` shows.
  static DateTime FromInstant(int64_t instant, absl::TimeZone zone);

  // Orders as the values do, whatever their types and precisions.
  uint64_t order() const { return bits_ >> 4; }
  bool is_zero() const { return order() == 0; }
  bool has_zero_in_date() const { return month() == 0 || day() == 0; }
  // Whether the calendar has this day and a day has this time.
  bool exists() const;

  SqlType type() const {
    if (is_date()) return SqlType::kDate;
    return (bits_ & 1) != 0 ? SqlType::kTimestamp : SqlType::kDateTime;
  }
  int fsp() const { return is_date() ? 0 : Field(1, 3); }
  int year() const { return Field(50, 14); }
  int month() const { return Field(46, 4); }
  int day() const { return Field(41, 5); }
  int hour() const { return Field(36, 5); }
  int minute() const { return Field(30, 6); }
  int second() const { return Field(24, 6); }
  int microsecond() const { return Field(4, 20); }
  CivilDate date() const { return {year(), month(), day()}; }
  int64_t micros_of_day() const {
    return (hour() * 3600 + minute() * 60 + second()) * kMicrosPerSecond + microsecond();
  }

  // The same fields, neither checked nor rounded.  A DATE has no precision, and other types than
  // DATE and TIMESTAMP mean DATETIME.  REQUIRES: 0 <= fsp <= 6.
  DateTime As(SqlType type, int fsp) const { return DateTime(order() << 4 | Tag(type, fsp)); }
  DateTime WithType(SqlType type) const { return As(type, fsp()); }
  DateTime WithFsp(int fsp) const { return As(type(), fsp); }
  DateTime WithMicrosecond(int64_t microsecond) const {
    return DateTime((bits_ & ~(Mask(20) << 4)) | (static_cast<uint64_t>(microsecond) & Mask(20))
                                                     << 4);
  }
  // The DATE, without the time of day.
  DateTime ToDate() const { return DateTime((bits_ & ~Mask(41)) | kDateTag); }

  // When a clock in `zone` shows this; nullopt if it never does.  Of a time that repeats, this is
  // the occurrence that TiDB picks: the first west of Greenwich, the second east of it.
  std::optional<int64_t> ToInstant(absl::TimeZone zone) const;
  // The same, but a time that the clock skips gives the instant of the jump.
  std::optional<int64_t> ToInstantOrJump(absl::TimeZone zone) const;
  // The same instant as a clock in another zone shows it.  TIMESTAMPs are stored in UTC.  The zero
  // value stays zero.
  DateTime ConvertZone(absl::TimeZone from, absl::TimeZone to) const;

  // Writes at most kMaxTextBytes and returns their end.
  char* Write(char* out) const;
  std::string ToString() const;

 private:
  static constexpr uint64_t kDateTag = 0b1110;

  explicit DateTime(uint64_t bits) : bits_(bits) {}

  static constexpr uint64_t Mask(int width) { return (uint64_t{1} << width) - 1; }
  static uint64_t Tag(SqlType type, int fsp) {
    if (type == SqlType::kDate) return kDateTag;
    return static_cast<uint64_t>(fsp) << 1 | (type == SqlType::kTimestamp ? 1 : 0);
  }
  bool is_date() const { return (bits_ & kDateTag) == kDateTag; }
  int Field(int shift, int width) const { return static_cast<int>((bits_ >> shift) & Mask(width)); }
  // The fields as an instant in UTC.
  int64_t LocalMicros() const { return DaysSinceEpoch(date()) * kMicrosPerDay + micros_of_day(); }

  // From the top: year (14 bits), month (4), day (5), hour (5), minute (6), second (6),
  // microsecond (20), then type and precision (4).
  uint64_t bits_ = 0;
};

// A TIME value.  Its fractional second digits are those of its FieldType.
struct SqlDuration {
  static constexpr int64_t kNanosPerSecond = 1'000'000'000;
  static constexpr int64_t kMaxHours = 838;
  static constexpr int64_t kMaxSeconds = kMaxHours * 3600 + 59 * 60 + 59;
  static constexpr int64_t kMaxNanos = kMaxSeconds * kNanosPerSecond;

  // The fields ignore the sign.
  int hours() const { return static_cast<int>(whole_seconds() / 3600); }
  int minute() const { return static_cast<int>(whole_seconds() / 60 % 60); }
  int second() const { return static_cast<int>(whole_seconds() % 60); }
  int microsecond() const { return static_cast<int>(micros() % kMicrosPerSecond); }
  int64_t whole_seconds() const { return micros() / kMicrosPerSecond; }
  int64_t micros() const { return nanos < 0 ? -(nanos / 1000) : nanos / 1000; }

  // Ties go towards positive infinity.  These two REQUIRE: 0 <= fsp <= 6.
  SqlDuration Round(int fsp) const;
  std::string ToString(int fsp) const;
  auto operator<=>(const SqlDuration&) const = default;

  int64_t nanos = 0;
};

// Writes a number that is not negative, padded with zeros to `width`, and returns its end.
char* WritePadded(char* out, int value, int width);

}  // namespace tikv::copr
