#include "server/coprocessor/expr/testing.h"

namespace tikv::copr {
namespace {

TEST(Compare, EveryOperatorOrdersEveryType) {
  const auto time = [](int day) {
    return Value(DateTime::FromFields({2024, 2, day}), {.type = SqlType::kDateTime});
  };
  const auto duration = [](int64_t n) {
    return Value(SqlDuration{n}, {.type = SqlType::kDuration});
  };
  const auto json = [](const char* bytes) {
    return Value(Json::FromValid(bytes), {.type = SqlType::kJson});
  };
  const auto vector = [](std::string_view bytes) {
    return Value(FloatVector::FromValid(bytes), {.type = SqlType::kVector});
  };
  const struct {
    std::string type;
    TestArg low, high;
  } pairs[] = {
      {"Int", Int(INT64_MIN), Int(INT64_MAX)},
      {"Int", Int(-1), Uint(UINT64_MAX)},
      {"Int", Int(-1), Uint(0)},
      {"Int", Uint(1), Uint(UINT64_MAX)},
      {"Int", Uint(1), Int(2)},
      {"Real", Real(-0.5), Real(1e300)},
      {"Decimal", Dec("1.09"), Dec("1.1")},
      {"String", Text("B"), Text("a")},
      {"Time", time(28), time(29)},
      {"Duration", duration(-5000), duration(1000)},
      {"Json", json("\x0c\1z"), json("\4\2")},
      {"VectorFloat32", vector({"\0\0\0\0", 4}), vector({"\1\0\0\0\0\0\0\0", 8})},
  };
  const std::pair<std::string, std::string> operators[] = {
      {"LT", "1 0 0 NULL NULL"}, {"LE", "1 1 0 NULL NULL"}, {"GT", "0 0 1 NULL NULL"},
      {"GE", "0 1 1 NULL NULL"}, {"EQ", "0 1 0 NULL NULL"}, {"NE", "1 0 1 NULL NULL"},
      {"NullEQ", "0 1 0 0 1"}};
  for (const auto& pair : pairs) {
    for (const auto& op : operators) {
      const auto run = [&](TestArg a, TestArg b) {
        return Evaluate(op.first + pair.type, {}, {a, b});
      };
      EXPECT_EQ(fmt::format("{} {} {} {} {}", run(pair.low, pair.high), run(pair.low, pair.low),
                            run(pair.high, pair.low), run(pair.low, Null()), run(Null(), Null())),
                op.second)
          << op.first << pair.type;
    }
    if (pair.type == "VectorFloat32") continue;
    const auto in = [&](std::vector<TestArg> args) { return Evaluate("In" + pair.type, {}, args); };
    EXPECT_EQ(fmt::format("{} {} {} {} {}", in({pair.low, pair.high}), in({pair.high, pair.low}),
                          in({pair.low, Null(), pair.low, Null()}),
                          in({pair.low, pair.high, Null()}), in({Null(), pair.low})),
              "0 0 1 NULL NULL")
        << pair.type;
  }
}

TEST(Compare, EqualValuesMayDifferInForm) {
  const FieldType general_ci{.collation = Collation::Find(-45)};
  for (const std::string op : {"EQ", "In"}) {
    EXPECT_EQ(Evaluate(op + "Int", {}, {Uint(7), Int(7)}), "1");
    EXPECT_EQ(Evaluate(op + "Real", {}, {Real(0.0), Real(-0.0)}), "1");
    EXPECT_EQ(Evaluate(op + "Decimal", {}, {Dec("1.50"), Dec("1.5")}), "1");
    EXPECT_EQ(Evaluate(op + "String", general_ci, {Text("ab "), Text("AB")}), "1");
    EXPECT_EQ(Evaluate(op + "String", {}, {Text("ab "), Text("ab")}), "0");
  }
}

TEST(Compare, InMixesLongListsOfLiteralsWithColumns) {
  sim::ManualClock clock;
  EvalContext context({}, &clock, 1, 64 << 20);
  std::vector<ExpressionPtr> args;
  args.push_back(MakeColumnRef(0, {}));
  for (int64_t even = 0; even < 10000; even += 2) {
    args.push_back(MakeConstant(*Int(even)->constant(), {}));
  }
  args.push_back(MakeColumnRef(1, {}));
  const ExpressionPtr in = MakeCall(&context, *FindSignature("InInt"), {}, std::move(args));
  for (const int64_t needle : {-2, 0, 5, 7, 9998, 10000}) {
    TestBatch batch({Int(needle), Int(7)});
    EXPECT_EQ(in->Eval(batch, batch.selected).get<int64_t>(0),
              needle == 0 || needle == 7 || needle == 9998);
  }
}

}  // namespace
}  // namespace tikv::copr
