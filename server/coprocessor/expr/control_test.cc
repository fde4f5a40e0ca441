#include "server/coprocessor/expr/testing.h"

namespace tikv::copr {
namespace {

TEST(Control, ChoosesAnArgument) {
  const struct {
    std::string_view name;
    std::vector<TestArg> args;
    std::string_view expected;
  } cases[] = {
      {"IfInt", {Int(-1), Int(1), Int(2)}, "1"},
      {"IfReal", {Int(0), Real(1), Real(2.5)}, "2.5"},
      {"IfString", {Null(), Text("a"), Text("b")}, "b"},
      {"IfNullDecimal", {Null(), Dec("1.50")}, "1.50"},
      {"IfNullJson", {Value(Json(), {.type = SqlType::kJson}), Null()}, "null"},
      {"CoalesceInt", {Null(), Null(), Int(3), Int(4)}, "3"},
      {"CoalesceDuration", {Null()}, "NULL"},
      {"CaseWhenString", {Int(0), Text("a"), Int(2), Text("b"), Int(1), Text("c")}, "b"},
      {"CaseWhenInt", {Null(), Int(1), Int(9)}, "9"},
      {"CaseWhenInt", {Int(0), Int(1)}, "NULL"},
      {"CaseWhenInt", {Int(1), Null(), Int(9)}, "NULL"},
  };
  for (const auto& c : cases) EXPECT_EQ(Evaluate(c.name, {}, c.args), c.expected) << c.name;
}

TEST(Control, OnlyCoalesceChangesThePrecisionOfATime) {
  const TestArg time = Value(DateTime::FromFields({2024, 2, 29}), {.type = SqlType::kDateTime});
  const FieldType precise{.type = SqlType::kDateTime, .scale = 2};
  EXPECT_EQ(Evaluate("CoalesceTime", precise, {Null(), time}), "2024-02-29 00:00:00.00");
  EXPECT_EQ(Evaluate("IfNullTime", precise, {Null(), time}), "2024-02-29 00:00:00");
}

// Takes its values from a text, a digit or "-" for NULL per row, and logs the rows it is asked for.
class LoggedDigits final : public Expression {
 public:
  LoggedDigits(std::string_view digits, std::string* log)
      : Expression({}, EvalType::kInt), digits_(digits), log_(log) {}

  const Column& Eval(Batch& batch, Rows rows) override {
    values_.Reserve(batch.size);
    for (const uint16_t row : rows) {
      *log_ += std::to_string(row);
      digits_[row] == '-' ? values_.SetNull(row) : values_.Set(row, int64_t{digits_[row] - '0'});
    }
    *log_ += ' ';
    return values_;
  }
  std::string Describe() const override { return std::string(digits_); }

 private:
  const std::string_view digits_;
  std::string* const log_;
  Column values_{EvalType::kInt};
};

TEST(Control, EvaluatesArgumentsOnlyForTheRowsThatNeedThem) {
  const auto run = [](std::string_view name, std::vector<std::string_view> columns) {
    sim::ManualClock clock;
    EvalContext context({}, &clock, 1, 1 << 20);
    std::string log;
    std::vector<ExpressionPtr> args;
    for (const auto digits : columns) args.push_back(std::make_unique<LoggedDigits>(digits, &log));
    const ExpressionPtr call = MakeCall(&context, *FindSignature(name), {}, std::move(args));
    TestBatch batch({});
    batch.size = 5;
    batch.selected = {0, 1, 3, 4};
    const Column& result = call->Eval(batch, batch.selected);
    log += "= ";
    for (const uint16_t row : batch.selected) {
      log += result.null(row) ? "-" : std::to_string(result.get<int64_t>(row));
    }
    return log;
  };
  EXPECT_EQ(run("CaseWhenInt", {"101-0", "55555", "11110", "66666", "77777"}),
            "0134 0 134 13 4 = 5667");
  EXPECT_EQ(run("IfInt", {"11011", "1234-", "99999"}), "0134 0134 = 124-");
  EXPECT_EQ(run("CoalesceInt", {"1----", "22--2", "3333-", "44444"}), "0134 134 3 = 1232");
}

}  // namespace
}  // namespace tikv::copr
