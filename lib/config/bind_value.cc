#include "lib/config/bind_value.h"

#include <fmt/core.h>

#include <cmath>
#include <concepts>
#include <optional>

#include "lib/base/bytes.h"

namespace tikv::config {
namespace {

// Why a literal does not fit; empty when it does and has been stored.
using Why = std::string;

std::string Bounds(const FieldOptions& o, auto format) {
  if (o.min > -1e300 && o.max < 1e300) {
    return fmt::format("expected {} to {}", format(o.min), format(o.max));
  }
  return o.min > -1e300 ? fmt::format("expected at least {}", format(o.min))
                        : fmt::format("expected at most {}", format(o.max));
}

bool InBounds(double v, const FieldOptions& o) { return v >= o.min && v <= o.max; }

std::string ShowNumber(double v) { return fmt::format("{}", v); }

Why Store(const Literal& from, bool* to, const FieldOptions&) {
  const auto* v = std::get_if<bool>(&from.value);
  if (v == nullptr) return "expected true or false";
  *to = *v;
  return {};
}

template <std::integral T>
Why Store(const Literal& from, T* to, const FieldOptions& options) {
  const auto* v = std::get_if<int64_t>(&from.value);
  if (v == nullptr) return "expected an integer";
  if (!std::in_range<T>(*v)) {
    return std::unsigned_integral<T> && *v < 0 ? "must not be negative" : "too large";
  }
  if (!InBounds(static_cast<double>(*v), options)) return Bounds(options, ShowNumber);
  *to = static_cast<T>(*v);
  return {};
}

Why Store(const Literal& from, double* to, const FieldOptions& options) {
  double v = 0;
  if (const auto* number = std::get_if<double>(&from.value)) {
    v = *number;
  } else if (const auto* integer = std::get_if<int64_t>(&from.value)) {
    v = static_cast<double>(*integer);
  } else {
    return "expected a number";
  }
  if (!std::isfinite(v)) return "expected a finite number";
  if (!InBounds(v, options)) return Bounds(options, ShowNumber);
  *to = v;
  return {};
}

Why StoreChoice(std::string_view given, std::string* to, const FieldOptions& options) {
  std::string wanted = Lowercase(given);
  for (const auto& [alias, name] : options.aliases) {
    if (Lowercase(alias) == wanted) wanted = Lowercase(name);
  }
  std::string names;
  for (const std::string_view name : options.one_of) {
    if (Lowercase(name) == wanted) {
      *to = name;
      return {};
    }
    names += fmt::format("{}\"{}\"", names.empty() ? "" : ", ", name);
  }
  return "expected one of " + names;
}

Why Store(const Literal& from, std::string* to, const FieldOptions& options) {
  if (options.or_bool && std::holds_alternative<bool>(from.value)) {
    *to = WriteToml(from);
    return {};
  }
  const auto* v = std::get_if<std::string>(&from.value);
  if (v == nullptr)
    return options.or_bool ? "expected true, false or a string" : "expected a string";
  if (!options.one_of.empty()) return StoreChoice(*v, to, options);
  *to = *v;
  return {};
}

// "45%" of `whole`.
std::optional<Size> ParsePercentage(std::string_view text, uint64_t whole) {
  const auto percent = ParseDecimal<double>(text.substr(0, text.find_last_not_of(" %") + 1));
  if (!percent.has_value() || !(*percent > 0 && *percent <= 100)) return std::nullopt;
  return Size{static_cast<uint64_t>(static_cast<double>(whole) / 100 * *percent)};
}

Why Store(const Literal& from, Size* to, const FieldOptions& options) {
  constexpr const char* kExpected = "expected a size such as \"96MiB\"";
  const auto* text = std::get_if<std::string>(&from.value);
  Size size;
  if (const auto* integer = std::get_if<int64_t>(&from.value)) {
    if (*integer < 0) return "must not be negative";
    size.bytes = static_cast<uint64_t>(*integer);
  } else if (text != nullptr && options.percent_of > 0 && text->ends_with('%')) {
    const std::optional<Size> part = ParsePercentage(*text, options.percent_of);
    if (!part.has_value()) return "expected a percentage above 0% and up to 100%";
    size = *part;
  } else if (text != nullptr) {
    const auto parsed = ParseSize(*text);
    if (!parsed.ok()) return kExpected;
    size = *parsed;
  } else {
    return kExpected;
  }
  if (!InBounds(static_cast<double>(size.bytes), options)) {
    return Bounds(options, [](double v) { return FormatSize({static_cast<uint64_t>(v)}); });
  }
  *to = size;
  return {};
}

Why Store(const Literal& from, Duration* to, const FieldOptions& options, DurationStyle style) {
  constexpr const char* kExpected = "expected a duration such as \"1s\" or \"10ms\"";
  const auto* text = std::get_if<std::string>(&from.value);
  if (text == nullptr) return kExpected;
  const auto parsed = ParseDuration(*text, style);
  if (!parsed.ok()) return kExpected;
  if (!InBounds(static_cast<double>(parsed->count()), options)) {
    return Bounds(options,
                  [](double v) { return FormatDuration(Duration(static_cast<int64_t>(v))); });
  }
  *to = *parsed;
  return {};
}

Why Store(const Literal& from, std::vector<std::string>* to, const FieldOptions&) {
  const auto* list = std::get_if<List>(&from.value);
  if (list == nullptr) return "expected an array of strings";
  std::vector<std::string> out;
  for (const Literal& element : *list) {
    const auto* item = std::get_if<std::string>(&element.value);
    if (item == nullptr) return "expected an array of strings";
    out.push_back(*item);
  }
  *to = std::move(out);
  return {};
}

Why Store(const Literal& from, std::map<std::string, std::string>* to, const FieldOptions&) {
  const auto* table = std::get_if<Table>(&from.value);
  if (table == nullptr) return "expected a table of strings";
  std::map<std::string, std::string> out;
  for (const auto& [name, member] : *table) {
    const auto* text = std::get_if<std::string>(&member.value);
    if (text == nullptr) return "expected a table of strings";
    out[name] = *text;
  }
  *to = std::move(out);
  return {};
}

// Tools send every value of an online change as a string: "77", "true".
Literal Unquoted(const Literal& literal) {
  const auto* text = std::get_if<std::string>(&literal.value);
  if (text == nullptr) return literal;
  if (const std::string word = Lowercase(*text); word == "true" || word == "false") {
    return {word == "true"};
  }
  if (const auto integer = ParseDecimal<int64_t>(*text)) return {*integer};
  if (const auto number = ParseDecimal<double>(*text)) return {*number};
  return literal;
}

}  // namespace

std::string BindValue(const Literal& literal, FieldRef field, const FieldOptions& options,
                      ValueSyntax syntax) {
  const auto store = [&]<class T>(T* to) {
    if constexpr (std::is_same_v<T, Duration>) {
      return Store(literal, to, options, syntax.durations);
    } else {
      const bool unquote = std::is_arithmetic_v<T> && syntax.quoted_numbers;
      return Store(unquote ? Unquoted(literal) : literal, to, options);
    }
  };
  return std::visit(store, field);
}

}  // namespace tikv::config
