// DATE_ADD and DATE_SUB.  Their signatures differ only in the types of the first two arguments and
// of the result, so one class serves them all.
#include <cmath>
#include <deque>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/interval.h"
#include "server/coprocessor/types/time_parse.h"

namespace tikv::copr {
namespace {

// A string or a number is a DATE or a DATETIME, depending on how it is written.
TimeResult<DateTime> DateOperand(EvalContext& context, std::string_view text) {
  const SqlType type = IsDateOnly(text) ? SqlType::kDate : SqlType::kDateTime;
  TimeResult<DateTime> time = ParseDateTime(context, text, type, kMaxFsp);
  if (time.value && (time.value->year() == 0 || time.value->has_zero_in_date()) &&
      context.session().ModeDecides(Session::kNoZeroDate)) {
    return IncorrectValue("datetime", text);
  }
  return time;
}

// Only a number with a time of day has a use for its fraction.
std::optional<DateTime> DateOperand(EvalContext& context, int64_t number, int64_t micros) {
  const std::optional<DateTime> time = NumberToDateTime(context.session(), number).Report(context);
  return time && time->type() != SqlType::kDate ? time->WithMicrosecond(micros) : time;
}

std::optional<DateTime> DateOperand(EvalContext& context, double value) {
  if (!(std::abs(value) < 0x1p63)) return DateOperand(context, INT64_MIN, 0);
  const double whole = std::trunc(value);
  return DateOperand(context, static_cast<int64_t>(whole),
                     std::llround((value - whole) * kMicrosPerSecond));
}

std::optional<DateTime> DateOperand(EvalContext& context, const Decimal& value) {
  const Checked<int64_t> whole = value.ToInt();
  if (whole.loss == Loss::kOverflow) {
    // TiDB leaves the blanks in this message unfilled.
    return context.Fail(ErrorCode::kDataOutOfRange, "%s value is out of range in '%s'");
  }
  const Decimal fraction = value.Subtract(Decimal::FromInt(whole.value)).value;
  const Decimal micros = fraction.Multiply(Decimal::FromInt(kMicrosPerSecond)).value;
  return DateOperand(context, whole.value, micros.ToInt().value);
}

// The arguments are the date or time, the amount, and the name of the unit.
class DateShift final : public RowCall {
 public:
  explicit DateShift(CallSpec spec) : DateShift(spec.name.starts_with("Sub"), std::move(spec)) {}

 private:
  DateShift(bool subtract, CallSpec&& spec)
      : RowCall(std::move(spec)),
        subtract_(subtract),
        constant_unit_(arg(2).constant() != nullptr),
        constant_interval_(constant_unit_ && arg(1).constant() != nullptr) {}

  // A bad operand is reported even if the other one is NULL.
  void Compute(ArgValues args, Column& result, size_t row) override {
    result.SetNull(row);
    if (args.null(2) || !ReadUnit(args.get<std::string_view>(2))) return;
    const bool has_interval = !args.null(1);
    if (has_interval) ReadAmount(args);
    if (args.null(0) || (!has_interval && arg(0).eval_type() == EvalType::kDuration)) return;
    if (eval_type() == EvalType::kDuration) {
      return result.Set(row, ShiftDuration(args.get<SqlDuration>(0)));
    }
    const std::optional<DateTime> start = ReadDate(args);
    const std::optional<DateTime> end = start && has_interval ? ShiftDate(*start) : std::nullopt;
    if (!end) return;
    if (eval_type() == EvalType::kDateTime) return result.Set(row, end->WithFsp(type().fsp()));
    char* const text = context().Allocate(DateTime::kMaxTextBytes);
    const DateTime shown = end->WithFsp(end->microsecond() == 0 ? 0 : kMaxFsp);
    result.Set(row, std::string_view(text, shown.Write(text)));
  }

  bool ReadUnit(std::string_view name) {
    if (unit_ == nullptr || !constant_unit_) unit_ = IntervalUnit::Find(name);
    if (unit_ == nullptr) context().Fail(ErrorCode::kUnknown, "invalid time unit '{:.64}'", name);
    return unit_ != nullptr;
  }

  void ReadAmount(ArgValues args) {
    if (!interval_ || !constant_interval_) interval_ = ParseAmount(args);
    if (interval_->truncation) ReportTimeError(context(), *interval_->truncation);
  }

  IntervalReading ParseAmount(ArgValues args) const {
    switch (arg(1).eval_type()) {
      case EvalType::kInt:
        return IntervalFromInt(args.get<int64_t>(1), arg_type(1).is_unsigned(), *unit_);
      case EvalType::kReal:
        return IntervalFromReal(args.get<double>(1), arg_type(1).scale, *unit_);
      case EvalType::kDecimal:
        return IntervalFromDecimal(args.get<Decimal>(1), *unit_);
      default:
        return IntervalFromString(args.get<std::string_view>(1), *unit_);
    }
  }

  std::optional<DateTime> ReadDate(ArgValues args) const {
    switch (arg(0).eval_type()) {
      case EvalType::kDateTime:
        return args.get<DateTime>(0);
      case EvalType::kDuration:
        return DurationToDateTime(context(), args.get<SqlDuration>(0), 0, SqlType::kDateTime);
      case EvalType::kInt:
        return DateOperand(context(), args.get<int64_t>(0), 0);
      case EvalType::kReal:
        return DateOperand(context(), args.get<double>(0));
      case EvalType::kDecimal:
        return DateOperand(context(), args.get<Decimal>(0));
      default:
        return DateOperand(context(), args.get<std::string_view>(0)).Report(context());
    }
  }

  std::optional<DateTime> ShiftDate(DateTime time) const {
    if (interval_->error) ReportTimeError(context(), *interval_->error);
    if (unit_->has_clock() || time.type() == SqlType::kTimestamp) {
      time = time.WithType(SqlType::kDateTime);
    }
    return ShiftDateTime(time, interval_->value, subtract_).Report(context());
  }

  // The result may lie outside the range of TIME.
  std::optional<SqlDuration> ShiftDuration(SqlDuration start) const {
    const std::optional<SqlDuration> step =
        IntervalToDuration(*interval_, *unit_).Report(context());
    if (!step) return std::nullopt;
    SqlDuration end;
    const bool overflow = subtract_ ? __builtin_sub_overflow(start.nanos, step->nanos, &end.nanos)
                                    : __builtin_add_overflow(start.nanos, step->nanos, &end.nanos);
    if (!overflow) return end;
    return context().Fail(ErrorCode::kDataOutOfRange, "BIGINT value is out of range in '({}, {})'",
                          start.nanos, step->nanos);
  }

  const bool subtract_;
  const bool constant_unit_;
  const bool constant_interval_;
  // Of the current row.
  const IntervalUnit* unit_ = nullptr;
  std::optional<IntervalReading> interval_;
};

}  // namespace

Signatures DateArithmeticSignatures() {
  using enum EvalType;
  struct Operand {
    std::string_view name;
    EvalType type;
    EvalType result = kString;
    std::string_view suffix = {};
  };
  constexpr Operand kDates[] = {{"String", kString},
                                {"Int", kInt},
                                {"Real", kReal},
                                {"Decimal", kDecimal},
                                {"Datetime", kDateTime, kDateTime},
                                {"Duration", kDuration, kDuration},
                                {"Duration", kDuration, kDateTime, "Datetime"}};
  const auto amounts = std::span(kDates).first(4);

  static auto* const names = new std::deque<std::string>;  // Signatures only point to theirs.
  Signatures signatures;
  for (const std::string_view verb : {"Add", "Sub"}) {
    for (const Operand& date : kDates) {
      for (const Operand& amount : amounts) {
        const std::string_view name = names->emplace_back(
            fmt::format("{}Date{}{}{}", verb, date.name, amount.name, date.suffix));
        signatures.push_back(
            Custom<DateShift>(name, date.result, {{date.type, amount.type, kString}}));
      }
    }
  }
  return signatures;
}

}  // namespace tikv::copr
