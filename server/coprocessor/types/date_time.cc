#include "server/coprocessor/types/date_time.h"

#include <algorithm>

namespace tikv::copr {
namespace {

// How far a clock in `zone` is ahead of UTC at an instant.
int64_t ZoneOffsetMicros(absl::TimeZone zone, int64_t instant) {
  if (zone == absl::UTCTimeZone()) return 0;
  const absl::Time time = absl::FromUnixSeconds(FloorDivide(instant, kMicrosPerSecond));
  return zone.At(time).offset * kMicrosPerSecond;
}

// The instant at which the clock shows `local`.  Near a change of offset, two guesses decide, as in
// Go, whose choice TiDB exposes.  For a skipped time the result is near the jump.
int64_t GuessInstant(absl::TimeZone zone, int64_t local) {
  return local - ZoneOffsetMicros(zone, local - ZoneOffsetMicros(zone, local));
}

// The instant within four hours at which the zone's offset changes, if there is one.
std::optional<int64_t> NearbyClockJump(absl::TimeZone zone, int64_t instant) {
  constexpr int64_t kWindowSeconds = 4 * 3600;
  const auto offset = [&](int64_t seconds) {
    return ZoneOffsetMicros(zone, seconds * kMicrosPerSecond);
  };
  int64_t before = FloorDivide(instant, kMicrosPerSecond) - kWindowSeconds;
  int64_t after = before + 2 * kWindowSeconds;
  const int64_t old_offset = offset(before);
  if (offset(after) == old_offset) return std::nullopt;
  while (after - before > 1) {
    const int64_t middle = before + (after - before) / 2;
    (offset(middle) == old_offset ? before : after) = middle;
  }
  return after * kMicrosPerSecond;
}

char* WriteTimeOfDay(char* out, int hour, int minute, int second, int microsecond, int fsp) {
  out = WritePadded(out, hour, 2);
  *out++ = ':';
  out = WritePadded(out, minute, 2);
  *out++ = ':';
  out = WritePadded(out, second, 2);
  if (fsp == 0) return out;
  *out++ = '.';
  WritePadded(out, microsecond, kMaxFsp);
  return out + fsp;
}

}  // namespace

char* WritePadded(char* out, int value, int width) {
  int digits = 1;
  for (int rest = value / 10; rest > 0; rest /= 10) ++digits;
  char* const end = out + std::max(digits, width);
  for (char* digit = end; digit != out; value /= 10) *--digit = static_cast<char>('0' + value % 10);
  return end;
}

uint64_t DateTime::Packed() const {
  const auto year_month = static_cast<uint64_t>(year() * 13 + month());
  return year_month << 46 | (bits_ & Mask(22) << 24) | static_cast<uint64_t>(microsecond());
}

DateTime DateTime::FromFields(CivilDate date, int hour, int minute, int second, int microsecond) {
  const auto place = [](int value, int shift, int width) {
    return (static_cast<uint64_t>(value) & Mask(width)) << shift;
  };
  return DateTime(place(date.year, 50, 14) | place(date.month, 46, 4) | place(date.day, 41, 5) |
                  place(hour, 36, 5) | place(minute, 30, 6) | place(second, 24, 6) |
                  place(microsecond, 4, 20));
}

DateTime DateTime::FromDayAndMicros(CivilDate date, int64_t micros) {
  const auto seconds = static_cast<int>(micros / kMicrosPerSecond);
  return FromFields(date, seconds / 3600, seconds / 60 % 60, seconds % 60,
                    static_cast<int>(micros % kMicrosPerSecond));
}

DateTime DateTime::FromInstant(int64_t instant, absl::TimeZone zone) {
  const int64_t local = instant + ZoneOffsetMicros(zone, instant);
  const int64_t days = FloorDivide(local, kMicrosPerDay);
  return FromDayAndMicros(DateFromEpochDays(days), local - days * kMicrosPerDay);
}

bool DateTime::exists() const {
  return !has_zero_in_date() && month() <= 12 && day() <= DaysInMonth(year(), month()) &&
         hour() < 24 && minute() < 60 && second() < 60 && microsecond() < kMicrosPerSecond;
}

std::optional<int64_t> DateTime::ToInstant(absl::TimeZone zone) const {
  if (!exists()) return std::nullopt;
  const int64_t local = LocalMicros();
  const int64_t instant = GuessInstant(zone, local);
  if (instant + ZoneOffsetMicros(zone, instant) != local) return std::nullopt;
  return instant;
}

std::optional<int64_t> DateTime::ToInstantOrJump(absl::TimeZone zone) const {
  const std::optional<int64_t> instant = ToInstant(zone);
  return instant ? instant : NearbyClockJump(zone, GuessInstant(zone, LocalMicros()));
}

DateTime DateTime::ConvertZone(absl::TimeZone from, absl::TimeZone to) const {
  if (from == to || is_zero()) return *this;
  return FromInstant(GuessInstant(from, LocalMicros()), to).As(type(), fsp());
}

char* DateTime::Write(char* out) const {
  out = WritePadded(out, year(), 4);
  *out++ = '-';
  out = WritePadded(out, month(), 2);
  *out++ = '-';
  out = WritePadded(out, day(), 2);
  if (is_date()) return out;
  *out++ = ' ';
  return WriteTimeOfDay(out, hour(), minute(), second(), microsecond(), fsp());
}

std::string DateTime::ToString() const {
  char text[kMaxTextBytes];
  return std::string(text, Write(text));
}

SqlDuration SqlDuration::Round(int fsp) const {
  const int64_t step = MicrosPerDigit(fsp) * 1000;
  const int64_t safe = std::clamp(nanos, INT64_MIN + 2 * step, INT64_MAX - step);
  return {FloorDivide(safe + step / 2, step) * step};
}

std::string SqlDuration::ToString(int fsp) const {
  char text[DateTime::kMaxTextBytes] = "-";
  char* const digits = nanos < 0 ? text + 1 : text;
  return std::string(text, WriteTimeOfDay(digits, hours(), minute(), second(), microsecond(), fsp));
}

}  // namespace tikv::copr
