#include "server/coprocessor/types/convert.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "server/coprocessor/types/number_text.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

// TiDB leaves the placeholders of these messages unfilled.
constexpr std::string_view kBareTruncationMessage = "Data truncated for column '%s' at row %d";
constexpr std::string_view kBareOverflowMessage = "%s value is out of range in '%s'";

// The longest prefix of at most `limit` bytes that ends with a valid character.
std::string_view WholeCharactersWithin(std::string_view text, size_t limit) {
  size_t end = 0;
  for (size_t at = 0; at < limit;) {
    const utf8::Character character = utf8::Decode(text.substr(at, limit - at));
    at += character.size;
    if (character.valid()) end = at;
  }
  return text.substr(0, end);
}

template <class Real>
std::string ShortestFixedText(Real value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value < 0 ? "-Inf" : "+Inf";
  // to_chars's own fixed format gives large numbers exactly, instead of padding them with zeros.
  char buffer[32];
  const char* const end =
      std::to_chars(buffer, std::end(buffer), std::abs(value), std::chars_format::scientific).ptr;
  const std::string_view scientific(buffer, end - buffer);
  const size_t e = scientific.find('e');
  const int64_t point = ReadIntegerPrefix(scientific.substr(e + 1)).bits() + 1;
  std::string text(scientific.substr(0, e));
  text.erase(1, 1);
  if (point <= 0) {
    text.insert(0, 2 - point, '0')[1] = '.';
  } else if (point < std::ssize(text)) {
    text.insert(point, 1, '.');
  } else {
    text.resize(point, '0');
  }
  return std::signbit(value) ? "-" + text : text;
}

void ReportRealOverflowsBigInt(EvalContext& context, double value) {
  context.Truncated(ErrorCode::kDataOutOfRange, "constant {} overflows bigint",
                    RealToMessageText(value));
}

// An overflow is an error of its own, but as a warning it repeats the one about the rest.
void ReportIntegerPrefix(EvalContext& context, std::string_view text, const IntegerPrefix& prefix,
                         bool fits, std::string_view type) {
  if (!fits && TruncationIsError(context)) {
    context.Fail(ErrorCode::kDataOutOfRange, "{} value is out of range in '{}'", type,
                 prefix.text.substr(prefix.text.starts_with('+'), 512));
  }
  if (!prefix.complete) ReportTruncatedValue(context, "INTEGER", text);
  if (!fits) ReportTruncatedValue(context, "INTEGER", text);
}

// TiDB overlooks an "e" at the very end, and takes a NUL for the end unless the number is already
// broken before it.
void ReportRestAfterReal(EvalContext& context, std::string_view text, std::string_view number) {
  const std::string_view head = text.substr(0, text.find('\0', number.size()));
  const std::string_view rest = head.substr(number.size());
  const bool has_nul = head.size() < text.size();
  const bool may_be_unfinished = has_nul ? rest.size() <= 2 : rest == "e" || rest == "E";
  if (!may_be_unfinished || RealPrefix(std::string(head) + "0").size() <= head.size()) {
    ReportTruncatedValue(context, "DOUBLE", text);
  } else if (number.empty()) {
    ReportTruncatedValue(context, "DOUBLE", "");
  }
}

}  // namespace

bool TruncationIsError(const EvalContext& context) {
  return !context.session().has_flag(Session::kIgnoreTruncate | Session::kTruncateAsWarning);
}

void ReportTruncatedValue(EvalContext& context, std::string_view kind, std::string_view text) {
  context.Truncated(ErrorCode::kTruncatedWrongValue, "Truncated incorrect {} value: '{}'", kind,
                    utf8::Prefix(text, 128));
}

std::nullopt_t FailWithLoss(EvalContext& context, Loss loss) {
  return loss == Loss::kOverflow ? context.Fail(ErrorCode::kDataOutOfRange, kBareOverflowMessage)
                                 : context.Fail(ErrorCode::kDataTruncated, kBareTruncationMessage);
}

void ReportLoss(EvalContext& context, Loss loss) {
  switch (loss) {
    case Loss::kNone:
      break;
    case Loss::kTruncated:
      context.Truncated(ErrorCode::kDataTruncated, kBareTruncationMessage);
      break;
    case Loss::kOverflow:
      context.Truncated(ErrorCode::kDataOutOfRange, kBareOverflowMessage);
      break;
    case Loss::kDivisionByZero:
      context.DivisionByZero();
      break;
    case Loss::kBadNumber:
    case Loss::kBadExponent:
      context.Truncated(ErrorCode::kBadNumber, "Bad Number");
      break;
  }
}

int64_t StringToInt(EvalContext& context, std::string_view text) {
  text = TrimUnicodeSpace(text);
  const IntegerPrefix prefix = ReadIntegerPrefix(text);
  ReportIntegerPrefix(context, text, prefix, prefix.fits_signed(), "BIGINT");
  return prefix.fits_signed() ? prefix.bits() : prefix.negative ? INT64_MIN : INT64_MAX;
}

uint64_t StringToUint(EvalContext& context, std::string_view text) {
  text = TrimUnicodeSpace(text);
  const IntegerPrefix prefix = ReadIntegerPrefix(text);
  const bool fits = prefix.negative ? prefix.magnitude == 0 : !prefix.overflowed;
  ReportIntegerPrefix(context, text, prefix, fits, "BIGINT UNSIGNED");
  return prefix.negative ? 0 : prefix.magnitude;
}

double StringToReal(EvalContext& context, std::string_view text) {
  text = TrimUnicodeSpace(text);
  const std::string_view number = RealPrefix(text);
  const Checked<double> result = ReadDouble(number);
  if (number.size() < text.size()) ReportRestAfterReal(context, text, number);
  if (result.loss != Loss::kNone) ReportTruncatedValue(context, "DOUBLE", text);
  return result.value;
}

Decimal StringToDecimal(EvalContext& context, std::string_view text) {
  return ParseDecimal(context, TrimUnicodeSpace(text));
}

Decimal ParseDecimal(EvalContext& context, std::string_view text) {
  const Checked<Decimal> result = Decimal::Parse(text);
  if (result.loss == Loss::kBadNumber) {
    if (const size_t start = text.find_first_not_of(" \t"); start != text.npos) {
      text.remove_prefix(start);
    }
    TakeNumberSign(&text);
    ReportTruncatedValue(context, "DECIMAL", text);
  } else {
    ReportLoss(context, result.loss);
  }
  return result.value;
}

int64_t RealToInt(EvalContext& context, double value) {
  value = std::nearbyint(value);
  if (-0x1p63 <= value && value < 0x1p63) return static_cast<int64_t>(value);
  if (value != 0x1p63) ReportRealOverflowsBigInt(context, value);
  return value > 0 ? INT64_MAX : INT64_MIN;
}

uint64_t RealToUint(EvalContext& context, double value) {
  value = std::nearbyint(value);
  if (0 <= value && value < 0x1p64) return static_cast<uint64_t>(value);
  ReportRealOverflowsBigInt(context, value);
  if (value > 0) return UINT64_MAX;
  if (context.session().has_flag(Session::kInInsert)) return 0;
  return value >= -0x1p63 ? static_cast<int64_t>(value) : INT64_MIN;
}

std::string RealToString(double value) { return ShortestFixedText(value); }

std::string FloatToString(float value) { return ShortestFixedText(value); }

std::string RealToMessageText(double value) {
  const double size = std::abs(value);
  if (!std::isfinite(value) || size == 0 || (1e-4 <= size && size < 1e6))
    return RealToString(value);
  char text[32];
  return {text, std::to_chars(text, std::end(text), value, std::chars_format::scientific).ptr};
}

Decimal FitDecimal(EvalContext& context, const Decimal& value, const FieldType& type) {
  Decimal result = value;
  if (type.length >= 0 && type.scale >= 0) {
    if (type.length < type.scale) {
      context.Fail(ErrorCode::kScaleExceedsPrecision,
                   "For float(M,D), double(M,D) or decimal(M,D), M must be >= D (column '').");
      return {};
    }
    if (value.scale() != type.scale) result = value.Round(type.scale).value;
    if (result.IntegerDigits() > type.length - type.scale) {
      context.Truncated(ErrorCode::kDataOutOfRange, "DECIMAL value is out of range in '({}, {})'",
                        type.length, type.scale);
      const Decimal max = Decimal::Max(type.length, type.scale);
      result = result.is_negative() ? max.Negate() : max;
    } else if (value.scale() > type.scale && result.Compare(value) != 0) {
      context.Warn(ErrorCode::kTruncatedWrongValue, "Truncated incorrect DECIMAL value: '{}'",
                   value.ToResultString());
    }
  }
  return type.is_unsigned() && result.is_negative() ? Decimal() : result;
}

std::string_view TruncateString(EvalContext& context, std::string_view text,
                                const FieldType& type) {
  const auto limit = static_cast<size_t>(type.length);
  if (type.length < 0 || text.size() <= limit) return text;
  const bool is_blob = SqlType::kTinyBlob <= type.type && type.type <= SqlType::kBlob;
  const bool in_bytes = is_blob || type.charset == Charset::kBinary;
  const std::string_view kept = type.charset == Charset::kBinary ? text.substr(0, limit)
                                : is_blob ? WholeCharactersWithin(text, limit)
                                          : utf8::Prefix(text, limit);
  if (kept.size() == text.size()) return text;

  const size_t length = in_bytes ? text.size() : utf8::CountCharacters(text);
  const bool may_drop_space = (type.type == SqlType::kChar || type.type == SqlType::kVarchar) &&
                              type.charset != Charset::kBinary;
  if (!may_drop_space || text.find_first_not_of(" \t\n\r", kept.size()) != text.npos) {
    context.Truncated(ErrorCode::kDataTooLong, "Data Too Long, field len {}, data len {}", limit,
                      length);
  } else if (type.type == SqlType::kVarchar) {
    context.Warn(ErrorCode::kDataTruncated, "Data truncated, field len {}, data len {}", limit,
                 length);
  }
  return kept;
}

std::optional<std::string_view> FitString(EvalContext& context, std::string_view text,
                                          const FieldType& type) {
  text = TruncateString(context, text, type);
  // The collation of a cast in a plan is derived from its argument, so only the charset says
  // BINARY.
  if (type.type != SqlType::kChar || std::ssize(text) >= type.length ||
      type.charset != Charset::kBinary) {
    return text;
  }
  const auto length = static_cast<size_t>(type.length);
  if (const size_t limit = context.session().max_allowed_packet; length > limit) {
    constexpr std::string_view kMessage =
        "Result of cast_as_binary() was larger than max_allowed_packet ({}) - truncated";
    return TruncationIsError(context)
               ? context.Fail(ErrorCode::kAllowedPacketOverflowed, kMessage, limit)
               : context.Warn(ErrorCode::kAllowedPacketOverflowed, kMessage, limit);
  }
  if (!context.Fits(length)) return std::nullopt;
  char* const padded = context.Allocate(length);
  std::fill(std::ranges::copy(text, padded).out, padded + length, '\0');
  return std::string_view(padded, length);
}

}  // namespace tikv::copr
