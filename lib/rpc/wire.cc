#include "lib/rpc/wire.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "lib/base/bytes.h"
#include "lib/base/percent.h"

namespace tikv::rpc {
namespace {

std::optional<int64_t> UnitNanos(char unit) {
  switch (unit) {
    case 'H':
      return 3'600'000'000'000;
    case 'M':
      return 60'000'000'000;
    case 'S':
      return 1'000'000'000;
    case 'm':
      return 1'000'000;
    case 'u':
      return 1'000;
    case 'n':
      return 1;
    default:
      return std::nullopt;
  }
}

}  // namespace

std::optional<int64_t> ParseTimeout(std::string_view text) {
  if (text.size() < 2 || text.size() > 9) return std::nullopt;
  std::optional<int64_t> unit = UnitNanos(text.back());
  const auto count = ParseDecimal<uint32_t>(text.substr(0, text.size() - 1));
  if (!unit || !count) return std::nullopt;
  // 99999999 hours do not fit: as good as no deadline.
  constexpr int64_t kFar = INT64_MAX / 4;
  return *count > kFar / *unit ? kFar : *count * *unit;
}

std::string EncodeMessage(std::string_view text) {
  return PercentEncode(text, [](char c) { return c >= 0x20 && c <= 0x7e && c != '%'; });
}

std::string DecodeMessage(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    const bool escape = text[i] == '%' && i + 2 < text.size();
    const std::optional<std::string> byte = escape ? Unhex(text.substr(i + 1, 2)) : std::nullopt;
    out.push_back(byte ? byte->front() : text[i]);
    if (byte) i += 2;
  }
  return out;
}

std::string FormatTimeout(std::chrono::milliseconds timeout) {
  constexpr int64_t kMost = 99'999'999;
  const int64_t ms = timeout.count();
  if (ms <= kMost) return fmt::format("{}m", ms);
  return fmt::format("{}S", std::min((ms + 999) / 1000, kMost));
}

std::string Base64Encode(std::string_view bytes) {
  std::string out = absl::Base64Escape({bytes.data(), bytes.size()});
  while (out.ends_with('=')) out.pop_back();
  return out;
}

std::optional<std::string> Base64Decode(std::string_view text) {
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  // Abseil would skip white space, take dots for padding, and stop at a NUL.
  if (std::ranges::any_of(text, [](char c) { return c <= ' ' || c == '.' || c == '='; }))
    return std::nullopt;
  std::string out;
  if (!absl::Base64Unescape({text.data(), text.size()}, &out)) return std::nullopt;
  return out;
}

}  // namespace tikv::rpc
