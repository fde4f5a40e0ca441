#include "server/coprocessor/types/time_format.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/coprocessor/types/time_convert.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

// No specifier or character takes more than this per byte of the format.
constexpr size_t kMaxFormatGrowth = 6;

std::string_view EnglishDayName(CivilDate date) {
  constexpr std::string_view kNames[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                         "Thursday", "Friday", "Saturday"};
  return kNames[Weekday(date)];
}

std::string_view OrdinalSuffix(int day) {
  constexpr std::string_view kSuffixes[] = {"th", "st", "nd", "rd"};
  return kSuffixes[day / 10 == 1 || day % 10 > 3 ? 0 : day % 10];
}

// Appends the parts of one value to a buffer that is large enough.
class DateTimeWriter {
 public:
  DateTimeWriter(DateTime time, char* out) : time_(time), out_(out) {}

  char* end() const { return out_; }

  // False for the name of a month that does not exist.
  bool Write(std::string_view format) {
    while (!format.empty()) {
      if (format[0] == '%') {
        format.remove_prefix(1);
        if (format.empty()) break;
        const char specifier = format[0];
        const bool has_month = time_.month() >= 1 && time_.month() <= 12;
        if (!has_month && (specifier == 'M' || specifier == 'b')) return false;
        if (DatePart(specifier) || WeekPart(specifier) || TimePart(specifier)) {
          format.remove_prefix(1);
          continue;
        }
      }
      CopyCharacter(&format);
    }
    return true;
  }

 private:
  bool Text(std::string_view text) {
    out_ = std::copy(text.begin(), text.end(), out_);
    return true;
  }
  bool Number(int value, int width) {
    out_ = WritePadded(out_, value, width);
    return true;
  }
  // MySQL prints the year before year 0 as an unsigned number.
  bool WeekYear(int year) { return year < 0 ? Text("4294967295") : Number(year, 4); }

  void CopyCharacter(std::string_view* text) {
    const std::string_view before = *text;
    const utf8::Character character = utf8::Take(text);
    Text(character.valid() ? before.substr(0, character.size) : "\ufffd");
  }

  // These three return false if the specifier is not theirs.
  bool DatePart(char specifier) {
    switch (specifier) {
      case 'Y':
        return Number(time_.year(), 4);
      case 'y':
        return time_.year() > 9999 ? Number(time_.year() % 1000, 3) : Number(time_.year() % 100, 2);
      case 'M':
        return Text(EnglishMonthName(time_.month()));
      case 'b':
        return Text(EnglishMonthName(time_.month()).substr(0, 3));
      case 'm':
        return Number(time_.month(), 2);
      case 'c':
        return Number(time_.month(), 1);
      case 'D':
        return Number(time_.day(), 1) && Text(OrdinalSuffix(time_.day()));
      case 'd':
        return Number(time_.day(), 2);
      case 'e':
        return Number(time_.day(), 1);
      case 'j':
        return Number(time_.has_zero_in_date() ? 0 : DayOfYear(time_.date()), 3);
      default:
        return false;
    }
  }

  bool WeekPart(char specifier) {
    const CivilDate date = time_.date();
    switch (specifier) {
      case 'W':
        return Text(EnglishDayName(date));
      case 'a':
        return Text(EnglishDayName(date).substr(0, 3));
      case 'w':
        return Number(Weekday(date), 1);
      case 'U':
        return Number(WeekOf(date, 0).week, 2);
      case 'u':
        return Number(WeekOf(date, 1).week, 2);
      case 'V':
        return Number(WeekOf(date, 2).week, 2);
      case 'v':
        return Number(WeekOf(date, 3).week, 2);
      case 'X':
        return WeekYear(WeekOf(date, 2).year);
      case 'x':
        return WeekYear(WeekOf(date, 3).year);
      default:
        return false;
    }
  }

  bool TimePart(char specifier) {
    const int hour_of_twelve = (time_.hour() + 11) % 12 + 1;
    switch (specifier) {
      case 'H':
        return Number(time_.hour(), 2);
      case 'k':
        return Number(time_.hour(), 1);
      case 'h':
      case 'I':
        return Number(hour_of_twelve, 2);
      case 'l':
        return Number(hour_of_twelve, 1);
      case 'p':
        return Text(time_.hour() % 24 < 12 ? "AM" : "PM");
      case 'i':
        return Number(time_.minute(), 2);
      case 'S':
      case 's':
        return Number(time_.second(), 2);
      case 'f':
        return Number(time_.microsecond(), kMaxFsp);
      case 'T':
        return Write("%H:%i:%s");
      case 'r':
        return Write("%h:%i:%s %p");
      default:
        return false;
    }
  }

  const DateTime time_;
  char* out_;
};

}  // namespace

std::string_view EnglishMonthName(int month) {
  constexpr std::string_view kNames[] = {"January",   "February", "March",    "April",
                                         "May",       "June",     "July",     "August",
                                         "September", "October",  "November", "December"};
  return kNames[month - 1];
}

std::optional<std::string_view> FormatDateTime(EvalContext& context, DateTime time,
                                               std::string_view format) {
  const size_t capacity = format.size() * kMaxFormatGrowth;
  if (!context.Fits(capacity)) return std::nullopt;
  fmt::memory_buffer text;
  text.resize(capacity);
  DateTimeWriter writer(time, text.data());
  if (writer.Write(format)) return context.Keep(std::string_view(text.data(), writer.end()));
  const SqlError error = IncorrectValue("time", std::to_string(time.month()));
  return context.Fail(error.code, "{}", error.message);
}

}  // namespace tikv::copr
