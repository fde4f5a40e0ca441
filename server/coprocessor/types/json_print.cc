// The half of json_text.h that writes text.
#include <absl/strings/escaping.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "server/coprocessor/types/json_text.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

void PrintJsonString(std::string_view text, std::string* out) {
  const auto is_plain = [](uint8_t c) { return c >= ' ' && c < 0x80 && c != '"' && c != '\\'; };
  out->push_back('"');
  while (true) {
    const size_t plain = std::ranges::find_if_not(text, is_plain) - text.begin();
    out->append(text, 0, plain);
    text.remove_prefix(plain);
    if (text.empty()) break;
    const std::string_view before = text;
    const auto [code, length] = utf8::Take(&text);
    const size_t letter = std::string_view("\"\\\b\f\n\r\t").find(before[0]);
    if (letter != std::string_view::npos) {
      out->append({'\\', "\"\\bfnrt"[letter]});
    } else if (length == 1 || code == 0x2028 || code == 0x2029) {
      // A control character, an invalid byte, or one of JavaScript's line breaks.
      out->append(fmt::format("\\u{:04x}", uint32_t{code}));
    } else {
      out->append(before, 0, length);
    }
  }
  out->push_back('"');
}

void PrintJsonDouble(double number, std::string* out) {
  const double magnitude = std::abs(number);
  const bool fixed = magnitude == 0 || (magnitude >= 1e-15 && magnitude < 1e15);
  const auto format = fixed ? std::chars_format::fixed : std::chars_format::scientific;
  char text[48];
  char* const end = std::to_chars(text, std::end(text), number, format).ptr;
  if (fixed) {
    out->append(text, end).append(std::find(text, end, '.') == end ? ".0" : "");
  } else {
    out->append(text, std::remove(text, end, '+'));
  }
}

bool PrintJson(JsonValue value, std::string* out);

bool PrintJsonContainer(JsonValue container, std::string* out) {
  out->push_back(container.is_array() ? '[' : '{');
  for (size_t i = 0; i < container.size(); ++i) {
    if (i > 0) out->append(", ");
    if (container.is_object()) {
      PrintJsonString(container.key(i), out);
      out->append(": ");
    }
    if (!PrintJson(container[i], out)) return false;
  }
  out->push_back(container.is_array() ? ']' : '}');
  return true;
}

bool PrintJson(JsonValue value, std::string* out) {
  switch (value.type()) {
    case JsonType::kObject:
    case JsonType::kArray:
      return PrintJsonContainer(value, out);
    case JsonType::kLiteral:
      out->append(value.is_null() ? "null" : value.AsBool() ? "true" : "false");
      break;
    case JsonType::kInt:
      out->append(std::to_string(value.AsInt()));
      break;
    case JsonType::kUint:
      out->append(std::to_string(value.AsUint()));
      break;
    case JsonType::kDouble:
      if (!std::isfinite(value.AsDouble())) return false;
      PrintJsonDouble(value.AsDouble(), out);
      break;
    case JsonType::kString:
      PrintJsonString(value.AsString(), out);
      break;
    case JsonType::kOpaque: {
      const std::string_view bytes = value.AsString();
      out->append(fmt::format("\"base64:type{}:{}\"", static_cast<int>(value.opaque_type()),
                              absl::Base64Escape({bytes.data(), bytes.size()})));
      break;
    }
    case JsonType::kDate:
    case JsonType::kDateTime:
    case JsonType::kTimestamp:
      PrintJsonString(value.AsDateTime().ToString(), out);
      break;
    case JsonType::kDuration:
      PrintJsonString(value.AsDuration().ToString(kMaxFsp), out);
      break;
  }
  return true;
}

}  // namespace

std::string JsonToText(JsonValue value) {
  std::string text;
  if (!PrintJson(value, &text)) text.clear();
  return text;
}

}  // namespace tikv::copr
