// The casts from and to JSON.
#include <algorithm>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/convert.h"
#include "server/coprocessor/types/json_text.h"
#include "server/coprocessor/types/number_text.h"
#include "server/coprocessor/types/time_parse.h"

namespace tikv::copr {
namespace {

std::optional<Json> CastIntAsJson(const Call& call, int64_t number) {
  const FieldType& from = call.arg_type(0);
  JsonBuilder builder(call.context());
  if (from.has(FieldType::kIsBoolean)) return builder.Finish(JsonValue::Bool(number != 0));
  const bool is_unsigned = from.is_unsigned() || from.type == SqlType::kYear;
  return builder.Finish(is_unsigned ? builder.Uint(number) : builder.Int(number));
}

std::optional<Json> CastRealAsJson(const Call& call, double number) {
  JsonBuilder builder(call.context());
  return builder.Finish(builder.Double(number));
}

std::optional<Json> CastDecimalAsJson(const Call& call, const Decimal& number) {
  return CastRealAsJson(call, number.ToDouble());
}

std::optional<Json> CastTimeAsJson(const Call& call, DateTime time) {
  JsonBuilder builder(call.context());
  return builder.Finish(builder.Time(time));
}

std::optional<Json> CastDurationAsJson(const Call& call, SqlDuration duration) {
  JsonBuilder builder(call.context());
  return builder.Finish(builder.Duration(duration));
}

std::optional<Json> CastJsonAsJson(const Call&, Json document) { return document; }

// TiDB does not fold this cast of a literal, so it is converted for the first row and then kept.
class CastStringAsJson final : public RowCall {
 public:
  using RowCall::RowCall;

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    if (args.null(0)) return result.SetNull(row);
    if (!kept_.empty()) return result.Set(row, Json::FromValid(kept_));
    JsonBuilder builder(context());
    const std::optional<Json> document =
        builder.Finish(Convert(builder, args.get<std::string_view>(0)));
    result.Set(row, document);
    if (document && arg(0).constant() != nullptr && context().Charge(document->bytes().size())) {
      kept_ = document->bytes();
    }
  }

  JsonValue Convert(JsonBuilder& builder, std::string_view text) const {
    const FieldType& from = arg_type(0);
    // Not is_binary_string: in a plan, CAST(... AS BINARY) has the collation of the connection.
    if (from.charset == Charset::kBinary && !from.is_hybrid()) {
      const bool fixed_length = from.type == SqlType::kChar && from.length > 0;
      return builder.Opaque(from.type, text, fixed_length ? from.length : text.size());
    }
    return type().has(FieldType::kParseToJson) ? ParseJson(builder, text) : builder.String(text);
  }

  std::string kept_;
};

// Empty, with the context failed, if the text might not fit the memory limit.
std::string JsonTextWithinLimit(EvalContext& context, Json document) {
  return context.Fits(kJsonTextExpansion * document.bytes().size()) ? document.ToString() : "";
}

std::optional<std::string_view> CastJsonAsString(const Call& call, Json document) {
  EvalContext& context = call.context();
  return TruncateString(context, context.Keep(JsonTextWithinLimit(context, document)), call.type());
}

std::nullopt_t ReportJsonIsNot(std::string_view kind, const Call& call, Json document) {
  ReportTruncatedValue(call.context(), kind, JsonTextWithinLimit(call.context(), document));
  return std::nullopt;
}

// For values that are neither numbers nor strings: true is 1, and the others are 0.
int64_t JsonTruthAsNumber(std::string_view kind, const Call& call, Json document) {
  const JsonValue value = document.root();
  if (value.type() == JsonType::kLiteral && !value.is_null()) return value.AsBool();
  ReportJsonIsNot(kind, call, document);
  return 0;
}

// Unlike a SQL string, an empty JSON string is reported.
double JsonStringToReal(EvalContext& context, std::string_view text) {
  if (TrimUnicodeSpace(text).empty()) ReportTruncatedValue(context, "DOUBLE", "");
  return StringToReal(context, text);
}

// Rounds the text of a real number to that of an integer, ties away from zero.  nullopt if it has
// an exponent that moves the point too far to the right.  REQUIRES: text == RealPrefix(text).
std::optional<std::string> RoundNumberText(std::string_view text) {
  const bool has_sign = text.starts_with('-') || text.starts_with('+');
  const bool negative = TakeNumberSign(&text);
  std::string digits(TakeDigitRun(&text));
  int64_t point = std::ssize(digits);
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    digits += TakeDigitRun(&text);
  }
  if (!text.empty()) {
    const IntegerPrefix exponent = ReadIntegerPrefix(text.substr(1));
    if (!exponent.fits_signed()) return std::nullopt;
    if (exponent.bits() >= 0 && exponent.bits() > 21 - point - has_sign) return std::nullopt;
    point += exponent.bits();
  }
  if (point < 0) return "0";
  const bool round_up = point < std::ssize(digits) && digits[point] >= '5';
  digits.resize(point, '0');
  if (round_up) {
    digits.insert(0, "0");
    const auto carry_stops = digits.begin() + digits.find_last_not_of('9');
    ++*carry_stops;
    std::fill(carry_stops + 1, digits.end(), '0');
    if (digits[0] == '0') digits.erase(0, 1);
  }
  return (negative ? "-" : "") + (digits.empty() ? "0" : digits);
}

// Saturates and reports it if `text` is not just an integer of that type.
int64_t ReadWholeInteger(EvalContext& context, std::string_view text, bool is_signed) {
  const IntegerPrefix integer = ReadIntegerPrefix(text);
  const bool fits_unsigned = !integer.overflowed && (!integer.negative || integer.magnitude == 0);
  if (integer.text == text && (is_signed ? integer.fits_signed() : fits_unsigned)) {
    return integer.bits();
  }
  context.Truncated(ErrorCode::kDataOutOfRange, "{} value is out of range in '{}'",
                    is_signed ? "BIGINT" : "BIGINT UNSIGNED", text.substr(text.starts_with('+')));
  return is_signed ? INT64_MIN : integer.negative ? 0 : -1;
}

// Unlike a SQL string, a JSON string is read as a real number and rounded.  Whether it is read as
// signed depends on its first character, not on the target type.
int64_t JsonStringToInt(EvalContext& context, std::string_view text) {
  const bool is_signed = text.size() > 1 && text[0] == '-';
  text = TrimUnicodeSpace(text);
  const std::string_view number = RealPrefix(text);
  if (text.empty() || number != text) {
    // What follows the number is reported as for a real number, but its size is not.
    if (ReadDouble(number).loss == Loss::kNone) {
      JsonStringToReal(context, text);
    } else {
      ReportTruncatedValue(context, "DOUBLE", text);
    }
  }
  if (context.failed()) {
    // TiDB then skips the rounding, and prefers the error that this leads to.
    const SqlError error = context.error();
    context.ForgetError();
    if (!number.empty()) ReadWholeInteger(context, number, is_signed);
    context.Fail(error.code, "{}", error.message);
    return 0;
  }
  if (const std::optional<std::string> rounded = RoundNumberText(number)) {
    return ReadWholeInteger(context, *rounded, is_signed);
  }
  context.Truncated(ErrorCode::kDataOutOfRange, "BIGINT value is out of range in '{}'", text);
  return is_signed ? INT64_MIN : text[0] == '-' ? 0 : -1;
}

std::optional<int64_t> CastJsonAsInt(const Call& call, Json document) {
  EvalContext& context = call.context();
  const JsonValue value = document.root();
  const bool to_unsigned = call.type().is_unsigned();
  const auto saturate = [&](int64_t bound) {
    context.Truncated(ErrorCode::kDataOutOfRange, "constant {} overflows bigint",
                      document.ToString());
    return bound;
  };
  switch (value.type()) {
    case JsonType::kInt: {
      const bool may_wrap = !context.session().has_flag(Session::kInInsert);
      return value.AsInt() < 0 && to_unsigned && !may_wrap ? saturate(0) : value.AsInt();
    }
    case JsonType::kUint:
      return value.AsInt() < 0 && !to_unsigned ? saturate(INT64_MAX) : value.AsInt();
    case JsonType::kDouble:
      if (!to_unsigned) return RealToInt(context, value.AsDouble());
      return static_cast<int64_t>(RealToUint(context, value.AsDouble()));
    case JsonType::kString:
      return JsonStringToInt(context, value.AsString());
    default:
      return JsonTruthAsNumber("INTEGER", call, document);
  }
}

std::optional<double> CastJsonAsReal(const Call& call, Json document) {
  const JsonValue value = document.root();
  switch (value.type()) {
    case JsonType::kInt:
    case JsonType::kUint:
    case JsonType::kDouble:
      return value.AsDouble();
    case JsonType::kString:
      return JsonStringToReal(call.context(), value.AsString());
    default:
      return static_cast<double>(JsonTruthAsNumber("FLOAT", call, document));
  }
}

Decimal JsonToDecimal(const Call& call, Json document) {
  const JsonValue value = document.root();
  switch (value.type()) {
    case JsonType::kInt:
      return Decimal::FromInt(value.AsInt());
    case JsonType::kUint:
      return Decimal::FromUint(value.AsUint());
    case JsonType::kDouble: {
      const Checked<Decimal> result = Decimal::FromDouble(value.AsDouble());
      ReportLoss(call.context(), result.loss);
      return result.value;
    }
    case JsonType::kString:
      return ParseDecimal(call.context(), value.AsString());
    default:
      return Decimal::FromInt(JsonTruthAsNumber("DECIMAL", call, document));
  }
}

std::optional<Decimal> CastJsonAsDecimal(const Call& call, Json document) {
  return FitDecimal(call.context(), JsonToDecimal(call, document), call.type());
}

// A time that JSON holds as such is relabelled, without rounding or checks.
std::optional<DateTime> CastJsonAsTime(const Call& call, Json document) {
  EvalContext& context = call.context();
  const JsonValue value = document.root();
  const SqlType type = call.type().type;
  const int fsp = call.type().fsp();
  std::optional<DateTime> time;
  switch (value.type()) {
    case JsonType::kDate:
    case JsonType::kDateTime:
    case JsonType::kTimestamp:
      time = value.AsDateTime().WithFsp(fsp).WithType(type);
      break;
    case JsonType::kString:
      if (const auto text = UnquoteJson(context, value.AsString())) {
        time = ParseDateTime(context, *text, type, fsp).Report(context);
      }
      break;
    case JsonType::kDuration:
      time = DurationToDateTime(context, value.AsDuration(), kMaxFsp, type);
      return time ? RoundDateTime(context, *time, fsp) : std::nullopt;
    default:
      return ReportJsonIsNot(type == SqlType::kDate        ? "date"
                             : type == SqlType::kTimestamp ? "timestamp"
                                                           : "datetime",
                             call, document);
  }
  return time && type == SqlType::kDate ? time->ToDate() : time;
}

std::optional<SqlDuration> CastJsonAsDuration(const Call& call, Json document) {
  EvalContext& context = call.context();
  const JsonValue value = document.root();
  const int fsp = call.type().fsp();
  switch (value.type()) {
    case JsonType::kDate:
    case JsonType::kDateTime:
    case JsonType::kTimestamp:
      return DateTimeToDuration(value.AsDateTime().WithFsp(fsp), fsp);
    case JsonType::kDuration:
      return value.AsDuration();
    case JsonType::kString: {
      const std::optional<std::string_view> text = UnquoteJson(context, value.AsString());
      if (!text) return std::nullopt;
      // A string that is no time gives zero here, not NULL.
      return ParseSqlDuration(context, *text, fsp).Report(context).value_or(SqlDuration{});
    }
    default:
      return ReportJsonIsNot("time", call, document);
  }
}

}  // namespace

Signatures JsonCastSignatures() {
  return {
      Scalar("CastDecimalAsJson", CastDecimalAsJson),
      Scalar("CastDurationAsJson", CastDurationAsJson),
      Scalar("CastIntAsJson", CastIntAsJson),
      Scalar("CastJsonAsDecimal", CastJsonAsDecimal),
      Scalar("CastJsonAsDuration", CastJsonAsDuration),
      Scalar("CastJsonAsInt", CastJsonAsInt),
      Scalar("CastJsonAsJson", CastJsonAsJson),
      Scalar("CastJsonAsReal", CastJsonAsReal),
      Scalar("CastJsonAsString", CastJsonAsString),
      Scalar("CastJsonAsTime", CastJsonAsTime),
      Scalar("CastRealAsJson", CastRealAsJson),
      Custom<CastStringAsJson>("CastStringAsJson", EvalType::kJson, {{EvalType::kString}}),
      Scalar("CastTimeAsJson", CastTimeAsJson),
  };
}

}  // namespace tikv::copr
