// The half of json_text.h that reads text.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <vector>

#include "server/coprocessor/types/json_text.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

// The UTF-16 code unit of the \uXXXX at the front of `text`.
std::optional<char32_t> EscapedCodeUnit(std::string_view text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  uint32_t unit = 0;
  const char* const end = text.data() + 6;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

bool IsSurrogateUnit(char32_t unit) { return unit >= 0xD800 && unit <= 0xDFFF; }

// U+FFFD if the two are not a pair.
char32_t JoinSurrogates(char32_t high, char32_t low) {
  if (high >> 10 != 0xD800 >> 10 || low >> 10 != 0xDC00 >> 10) return utf8::kReplacement;
  return 0x10000 + ((high & 0x3FF) << 10 | (low & 0x3FF));
}

// The character that a backslash followed by `c` stands for.
char UnescapedChar(char c) {
  const size_t found = std::string_view("bfnrt").find(c);
  return found == std::string_view::npos ? c : "\b\f\n\r\t"[found];
}

// Splits text into tokens.  Skip... return whether a valid token was there.
class JsonScanner {
 public:
  explicit JsonScanner(std::string_view text) : next_(text.data()), end_(next_ + text.size()) {}

  const char* position() const { return next_; }
  // The start of the next token; zero at the end.
  char Peek() {
    while (next_ != end_ && (*next_ == ' ' || *next_ == '\n' || *next_ == '\t' || *next_ == '\r')) {
      ++next_;
    }
    return next_ != end_ ? *next_ : '\0';
  }
  bool AtEnd() { return Peek() == '\0' && next_ == end_; }
  bool Skip(char punctuation) { return Peek() == punctuation && SkipChar(punctuation); }

  bool SkipScalar() {
    switch (Peek()) {
      case '"':
        return SkipString();
      case 't':
        return SkipWord("true");
      case 'f':
        return SkipWord("false");
      case 'n':
        return SkipWord("null");
      default:
        return SkipNumber();
    }
  }

  bool SkipString() {
    if (!Skip('"')) return false;
    while (next_ != end_ && static_cast<uint8_t>(*next_) >= ' ') {
      const char c = *next_++;
      if (c == '"') return true;
      if (c != '\\') continue;
      if (EscapedCodeUnit({next_ - 1, end_})) {
        next_ += 5;
      } else if (next_ == end_ ||
                 std::string_view("\"\\/bfnrt").find(*next_++) == std::string_view::npos) {
        return false;
      }
    }
    return false;
  }

 private:
  bool SkipChar(char c) {
    if (next_ == end_ || *next_ != c) return false;
    ++next_;
    return true;
  }
  bool SkipWord(std::string_view word) {
    if (!std::string_view(next_, end_).starts_with(word)) return false;
    next_ += word.size();
    return true;
  }
  bool SkipDigits() {
    const char* const start = next_;
    while (next_ != end_ && *next_ >= '0' && *next_ <= '9') ++next_;
    return next_ != start;
  }
  bool SkipNumber() {
    SkipChar('-');
    if (!SkipChar('0') && !SkipDigits()) return false;
    if (SkipChar('.') && !SkipDigits()) return false;
    if (!SkipChar('e') && !SkipChar('E')) return true;
    if (!SkipChar('+')) SkipChar('-');
    return SkipDigits();
  }

  const char* next_;
  const char* const end_;
};

// Builds the value of a text that is known to be valid.
class JsonParser {
 public:
  JsonParser(JsonBuilder& builder, std::string_view text) : builder_(builder), scanner_(text) {}

  JsonValue Value(int depth) {
    if (depth > JsonValue::kMaxSqlDepth) FailJsonTooDeep(builder_.context());
    if (builder_.context().failed()) return {};
    if (scanner_.Skip('[')) return Array(depth);
    if (scanner_.Skip('{')) return Object(depth);
    const std::string_view token = Token();
    if (token[0] == '"') return String(token);
    if (token[0] == 'n') return {};
    return token[0] == 't' || token[0] == 'f' ? JsonValue::Bool(token[0] == 't') : Number(token);
  }

 private:
  std::string_view Token() {
    scanner_.Peek();
    const char* const start = scanner_.position();
    scanner_.SkipScalar();
    return {start, scanner_.position()};
  }

  bool HasRoom() const {
    return builder_.Fits(elements_.capacity() * sizeof(JsonValue) +
                         members_.capacity() * sizeof(JsonMember));
  }

  JsonValue Array(int depth) {
    const size_t first = elements_.size();
    for (; !scanner_.Skip(']') && HasRoom(); scanner_.Skip(',')) {
      const JsonValue element = Value(depth + 1);
      elements_.push_back(element);
    }
    const JsonValue array = builder_.Array(std::span(elements_).subspan(first));
    elements_.resize(first);
    return array;
  }

  JsonValue Object(int depth) {
    const size_t first = members_.size();
    for (; !scanner_.Skip('}') && HasRoom(); scanner_.Skip(',')) {
      const JsonValue key = String(Token());
      scanner_.Skip(':');
      const JsonValue value = Value(depth + 1);
      if (!builder_.context().failed()) members_.push_back({key.AsString(), value});
    }
    const JsonValue object = builder_.Object(std::span(members_).subspan(first));
    members_.resize(first);
    return object;
  }

  JsonValue Number(std::string_view token) {
    const auto read = [&](auto* number) {
      const auto [end, error] = std::from_chars(token.data(), token.data() + token.size(), *number);
      return error == std::errc() && end == token.data() + token.size();
    };
    if (int64_t number; read(&number)) return builder_.Int(number);
    if (uint64_t number; read(&number)) return builder_.Uint(number);
    double number;
    // from_chars does not tell an overflow from an underflow, which is no error.
    if (!read(&number)) number = std::strtod(std::string(token).c_str(), nullptr);
    if (std::isinf(number)) {
      builder_.context().Fail(
          ErrorCode::kInvalidJsonText, "Invalid JSON text: {:.192}",
          fmt::format("strconv.ParseFloat: parsing \"{:.192}\": value out of range", token));
    }
    return builder_.Double(number);
  }

  // Invalid UTF-8 and unpaired surrogates become U+FFFD.
  JsonValue String(std::string_view token) {
    std::string_view text = token.substr(1, token.size() - 2);
    if (std::ranges::all_of(text, [](char c) { return c != '\\' && (c & 0x80) == 0; })) {
      return builder_.String(text);
    }
    if (!builder_.Fits(3 * text.size())) return {};
    decoded_.clear();
    while (!text.empty())
      utf8::Append(text[0] == '\\' ? Escape(&text) : utf8::Take(&text).code, &decoded_);
    return builder_.String(decoded_);
  }

  static char32_t Escape(std::string_view* text) {
    const std::optional<char32_t> unit = EscapedCodeUnit(*text);
    if (!unit) return UnescapedChar(std::exchange(*text, text->substr(2))[1]);
    text->remove_prefix(6);
    if (!IsSurrogateUnit(*unit)) return *unit;
    const char32_t joined = JoinSurrogates(*unit, EscapedCodeUnit(*text).value_or(0));
    if (joined != utf8::kReplacement) text->remove_prefix(6);
    return joined;
  }

  JsonBuilder& builder_;
  JsonScanner scanner_;
  // The children so far of all containers that are open.
  std::vector<JsonValue> elements_;
  std::vector<JsonMember> members_;
  std::string decoded_;
};

}  // namespace

bool IsValidJsonText(std::string_view text) {
  constexpr size_t kMaxNesting = 10000;
  JsonScanner scanner(text);
  std::string closers;  // Of the containers that are open.
  do {
    if (closers.ends_with('}') && !(scanner.SkipString() && scanner.Skip(':'))) return false;
    const char closer = scanner.Skip('[') ? ']' : scanner.Skip('{') ? '}' : '\0';
    if (closer != '\0') {
      closers.push_back(closer);
      if (closers.size() > kMaxNesting) return false;
      if (scanner.Peek() != closer) continue;
    } else if (!scanner.SkipScalar()) {
      return false;
    }
    while (!closers.empty() && scanner.Skip(closers.back())) closers.pop_back();
    if (!closers.empty() && !scanner.Skip(',')) return false;
  } while (!closers.empty());
  return scanner.AtEnd();
}

JsonValue ParseJson(JsonBuilder& builder, std::string_view text) {
  if (text.empty()) {
    builder.context().Fail(ErrorCode::kInvalidJsonText, "Invalid JSON text: The document is empty");
  } else if (!IsValidJsonText(text)) {
    FailInvalidJsonText(builder.context());
  }
  return JsonParser(builder, text).Value(1);
}

std::nullopt_t FailInvalidJsonText(EvalContext& context) {
  return context.Fail(ErrorCode::kInvalidJsonText,
                      "Invalid JSON text: The document root must not be followed by other values.");
}

std::optional<std::string> UnescapeJson(std::string_view text, std::string* out) {
  for (size_t next; (next = text.find('\\')) != std::string_view::npos;) {
    out->append(text, 0, next);
    text.remove_prefix(next);
    if (text.size() == 1) return "Missing a closing quotation mark in string";
    if (text[1] != 'u') {
      out->push_back(UnescapedChar(text[1]));
      text.remove_prefix(2);
      continue;
    }
    const std::optional<char32_t> unit = EscapedCodeUnit(text);
    const bool needs_second = unit && IsSurrogateUnit(*unit);
    const std::optional<char32_t> last = needs_second ? EscapedCodeUnit(text.substr(6)) : unit;
    if (!last) return fmt::format("Invalid unicode: {}", text.substr(2, 4));
    utf8::Append(needs_second ? JoinSurrogates(*unit, *last) : *unit, out);
    text.remove_prefix(needs_second ? 12 : 6);
  }
  out->append(text);
  return std::nullopt;
}

std::optional<std::string_view> UnquoteJson(EvalContext& context, std::string_view text) {
  if (text.size() < 2 || text.front() != '"' || text.back() != '"') return text;
  text = text.substr(1, text.size() - 2);
  if (text.find('\\') == std::string_view::npos) return text;
  if (!context.Fits(text.size())) return std::nullopt;
  std::string plain;
  if (const std::optional<std::string> error = UnescapeJson(text, &plain)) {
    return context.Fail(ErrorCode::kUnknown, "{}", *error);
  }
  return context.Keep(plain);
}

}  // namespace tikv::copr
