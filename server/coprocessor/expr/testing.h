// For unit tests: evaluates one signature on one row.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "lib/sim/manual_clock.h"
#include "server/coprocessor/expr/signature.h"

namespace tikv::copr {

// Makes an argument.  It is a literal, so it owns its bytes.
using TestArg = std::shared_ptr<Expression>;

template <class T>
TestArg Value(const T& value, FieldType type) {
  Column column = Column::Constant(EvalTypeOf<T>());
  column.Set(0, value);
  return MakeConstant(column, std::move(type));
}
inline FieldType TextType(int32_t collation = -46) {
  const Collation* found = Collation::Find(collation);
  return {.type = SqlType::kVarString, .charset = found->charset(), .collation = found};
}
inline FieldType UnsignedType() { return {.flags = FieldType::kUnsigned}; }
inline TestArg Int(int64_t value) { return Value(value, {}); }
inline TestArg Uint(uint64_t value) { return Value(static_cast<int64_t>(value), UnsignedType()); }
inline TestArg Real(double value) { return Value(value, {.type = SqlType::kDouble}); }
inline TestArg Dec(std::string_view text) {
  return Value(Decimal::Parse(text).value, {.type = SqlType::kDecimal});
}
inline TestArg Text(std::string_view text, int32_t collation = -46) {
  return Value(text, TextType(collation));
}
inline TestArg Null() {
  return MakeConstant(Column::Constant(EvalType::kString), {.type = SqlType::kNull});
}

// A batch of one row that holds the arguments.
class TestBatch final : public Batch {
 public:
  explicit TestBatch(std::vector<TestArg> args) : args_(std::move(args)) {
    size = 1;
    selected = {0};
  }
  const Column& column(size_t index) override { return *args_[index]->constant(); }

 private:
  const std::vector<TestArg> args_;
};

// The outcome as text: "3", "NULL", "0 warning 1292" or "error 1690".
inline std::string EvaluateOnce(const Signature& signature, const FieldType& type,
                                const std::vector<TestArg>& args, const Session& session,
                                bool as_literals) {
  sim::ManualClock clock;
  EvalContext context(session, &clock, 1, size_t{256} << 20);
  std::vector<ExpressionPtr> inputs;
  for (const TestArg& arg : args) {
    inputs.push_back(as_literals ? MakeConstant(*arg->constant(), arg->type())
                                 : MakeColumnRef(inputs.size(), arg->type()));
  }
  const ExpressionPtr call = MakeCall(&context, signature, type, std::move(inputs));
  TestBatch batch(args);
  const Column* result = call != nullptr ? &call->Eval(batch, batch.selected) : nullptr;
  if (context.failed()) return fmt::format("error {}", static_cast<int>(context.error().code));
  std::string text = MakeConstant(*result, type)->Describe();
  for (const SqlError& warning : context.warnings()) {
    text += fmt::format(" warning {}", static_cast<int>(warning.code));
  }
  return text;
}

// Evaluates with the arguments as columns and as literals, and expects the same outcome.
inline std::string Evaluate(std::string_view name, const FieldType& type,
                            const std::vector<TestArg>& args, const Session& session = {}) {
  const Signature* signature = FindSignature(name);
  if (signature == nullptr) return "no such signature";
  std::string outcome = EvaluateOnce(*signature, type, args, session, false);
  EXPECT_EQ(outcome, EvaluateOnce(*signature, type, args, session, true)) << name;
  return outcome;
}

}  // namespace tikv::copr
