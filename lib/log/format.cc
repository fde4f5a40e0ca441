#include "lib/log/format.h"

#include <chrono>
#include <cmath>
#include <cstdlib>
#include <iterator>

namespace tikv::log {
namespace {

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";  // U+FFFD

bool IsPlain(unsigned char c) {
  return c > 0x20 && c < 0x7F && c != '"' && c != '=' && c != '[' && c != ']' && c != '\\';
}

// Length of the well-formed UTF-8 sequence at the start of `s` (not empty), 0 if there is none:
// no overlong forms, no surrogates, nothing above U+10FFFF.
size_t Utf8Length(std::string_view s) {
  const auto at = [&](size_t i) { return static_cast<unsigned char>(s[i]); };
  const unsigned char c = at(0);
  if (c < 0x80) return 1;
  size_t n = 0;
  unsigned char low = 0x80, high = 0xBF;  // Bounds of the second byte.
  if (c >= 0xC2 && c <= 0xDF) {
    n = 2;
  } else if ((c & 0xF0) == 0xE0) {
    n = 3;
    if (c == 0xE0) low = 0xA0;
    if (c == 0xED) high = 0x9F;
  } else if (c >= 0xF0 && c <= 0xF4) {
    n = 4;
    if (c == 0xF0) low = 0x90;
    if (c == 0xF4) high = 0x8F;
  }
  if (n == 0 || s.size() < n || at(1) < low || at(1) > high) return 0;
  for (size_t i = 2; i < n; ++i) {
    if ((at(i) & 0xC0) != 0x80) return 0;
  }
  return n;
}

void AppendEscaped(char c, std::string* line) {
  switch (c) {
    case '"':
      *line += "\\\"";
      return;
    case '\\':
      *line += "\\\\";
      return;
    case '\n':
      *line += "\\n";
      return;
    case '\r':
      *line += "\\r";
      return;
    case '\t':
      *line += "\\t";
      return;
    default:
      break;
  }
  if (static_cast<unsigned char>(c) < 0x20 || c == 0x7F) {
    fmt::format_to(std::back_inserter(*line), "\\u{:04x}", static_cast<unsigned char>(c));
  } else {
    *line += c;
  }
}

std::string_view FileName(const char* path) {
  std::string_view name(path);
  return name.substr(name.rfind('/') + 1);  // npos + 1 == 0
}

constexpr std::string_view kTags[] = {"DEBUG", "INFO", "WARN", "ERROR", "FATAL"};

void AppendQuoted(std::string_view text, std::string* line) {
  *line += '"';
  while (!text.empty()) {
    const size_t n = Utf8Length(text);
    if (n == 1) {
      AppendEscaped(text[0], line);
    } else {
      *line += n == 0 ? kReplacement : text.substr(0, n);
    }
    text.remove_prefix(n == 0 ? 1 : n);
  }
  *line += '"';
}

std::string DurationText(Duration duration) {
  const double nanos = static_cast<double>(duration.count());
  const double size = std::abs(nanos);
  const auto [unit, name] = size < 1e3   ? std::pair(1.0, "ns")
                            : size < 1e6 ? std::pair(1e3, "us")
                            : size < 1e9 ? std::pair(1e6, "ms")
                                         : std::pair(1e9, "s");
  return fmt::format("{:.6g}{}", nanos / unit, name);
}

std::string TimeText(WallTime time, int utc_offset_minutes) {
  const std::chrono::sys_time<std::chrono::milliseconds> local{
      std::chrono::milliseconds(time.millis()) + std::chrono::minutes(utc_offset_minutes)};
  const auto midnight = std::chrono::floor<std::chrono::days>(local);
  const std::chrono::year_month_day date(midnight);
  const int64_t rest = (local - midnight).count();
  return fmt::format("{:04}/{:02}/{:02} {:02}:{:02}:{:02}.{:03} {}{:02}:{:02}",
                     static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()), rest / 3'600'000, rest / 60'000 % 60,
                     rest / 1000 % 60, rest % 1000, utc_offset_minutes < 0 ? '-' : '+',
                     std::abs(utc_offset_minutes) / 60, std::abs(utc_offset_minutes) % 60);
}

}  // namespace

void AppendText(std::string_view text, std::string* line) {
  bool plain = !text.empty();
  for (const char c : text) plain = plain && IsPlain(static_cast<unsigned char>(c));
  if (plain) {
    *line += text;
  } else {
    AppendQuoted(text, line);
  }
}

void Value::AppendTo(std::string* line, Style style) const {
  struct Visitor {
    std::string* line;
    bool json;
    void operator()(bool v) { *line += v ? "true" : "false"; }
    void operator()(int64_t v) { fmt::format_to(std::back_inserter(*line), "{}", v); }
    void operator()(uint64_t v) { fmt::format_to(std::back_inserter(*line), "{}", v); }
    void operator()(double v) {
      if (!std::isfinite(v)) return (*this)(fmt::format("{}", v));  // No number in JSON.
      fmt::format_to(std::back_inserter(*line), "{}", v);
    }
    void operator()(std::string_view v) { json ? AppendQuoted(v, line) : AppendText(v, line); }
    void operator()(const std::string& v) { (*this)(std::string_view(v)); }
    void operator()(Duration v) { (*this)(DurationText(v)); }
  };
  std::visit(Visitor{line, style.json}, v_);
}

void AppendField(const Field& field, std::string* line, Style style) {
  *line += style.json ? "," : " [";
  Value(field.key).AppendTo(line, style);
  *line += style.json ? ':' : '=';
  field.value.AppendTo(line, style);
  if (!style.json) *line += ']';
}

std::string FormatHead(WallTime time, int utc_offset_minutes, Level level, Source source,
                       std::string_view message, Style style) {
  const std::string_view tag = kTags[static_cast<int>(level)];
  std::string line = style.json ? "{" : "";
  if (style.timestamps) {
    const std::string text = TimeText(time, utc_offset_minutes);
    line += style.json ? R"("time":")" + text + R"(",)" : "[" + text + "] ";
  }
  line += style.json ? fmt::format(R"("level":"{}","caller":"{}:{}","message":)", tag,
                                   FileName(source.file), source.line)
                     : fmt::format("[{}] [{}:{}] [", tag, FileName(source.file), source.line);
  Value(message).AppendTo(&line, style);
  if (!style.json) line += ']';
  return line;
}

void FinishLine(std::string* line, Style style) {
  if (style.json) *line += '}';
}

std::string_view LevelName(Level level) {
  static constexpr std::string_view kNames[] = {"debug", "info", "warn", "error", "fatal"};
  return kNames[static_cast<int>(level)];
}

std::optional<Level> ParseLevel(std::string_view name) {
  std::string lower(name);
  for (char& c : lower) c = static_cast<char>(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
  if (lower == "debug" || lower == "trace") return Level::kDebug;
  if (lower == "info") return Level::kInfo;
  if (lower == "warn" || lower == "warning") return Level::kWarn;
  if (lower == "error") return Level::kError;
  if (lower == "fatal" || lower == "critical") return Level::kFatal;
  return std::nullopt;
}

}  // namespace tikv::log
