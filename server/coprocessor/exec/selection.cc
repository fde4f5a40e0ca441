// WHERE: keeps the rows for which every condition is true.
#include "lib/base/status.h"
#include "server/coprocessor/exec/batch_executor.h"
#include "server/coprocessor/types/convert.h"
#include "server/coprocessor/types/number_text.h"

namespace tikv::copr {
namespace {

class Selection final : public BatchExecutor {
 public:
  Selection(EvalContext* context, Schema schema, std::vector<ExpressionPtr> conditions)
      : BatchExecutor(context, std::move(schema)), conditions_(std::move(conditions)) {}

  void Push(Batch& batch) override {
    for (const ExpressionPtr& condition : conditions_) {
      context().CheckDeadline();
      if (batch.selected.empty() || context().failed()) break;
      const Column& values = condition->Eval(batch, batch.selected);
      VisitType(values.type(), [&]<class T>(T) {
        size_t kept = 0;
        for (const uint16_t row : batch.selected) {
          batch.selected[kept] = row;
          kept += !values.null(row) && IsTrue(values.get<T>(row));
        }
        batch.selected.resize(kept);
      });
    }
    Emit(batch);
  }

 private:
  static bool IsTrue(int64_t value) { return value != 0; }
  static bool IsTrue(double value) { return value != 0; }
  static bool IsTrue(const Decimal& value) { return !value.is_zero(); }
  static bool IsTrue(DateTime value) { return !value.is_zero(); }
  static bool IsTrue(SqlDuration value) { return value.nanos != 0; }
  static bool IsTrue(FloatVector value) { return value.Compare(FloatVector()) != 0; }
  static bool IsTrue(Json value) {
    constexpr std::string_view kIntegerZero{"\x09\0\0\0\0\0\0\0\0", 9};
    return value.Compare(Json::FromValid(kIntegerZero)) != 0;
  }
  bool IsTrue(std::string_view value) const {
    // Unlike in a CAST, a blank string warns here.
    if (TrimUnicodeSpace(value).empty()) ReportTruncatedValue(context(), "DOUBLE", "");
    return StringToReal(context(), value) != 0;
  }

  const std::vector<ExpressionPtr> conditions_;
};

}  // namespace

ExecutorOr MakeSelection(const tipb::Selection& plan, const Schema& input,
                         ExpressionBuilder* builder) {
  ASSIGN_OR_RETURN(std::vector<ExpressionPtr> conditions,
                   builder->BuildColumns(plan.conditions(), input));
  return std::make_unique<Selection>(builder->context(), input, std::move(conditions));
}

}  // namespace tikv::copr
