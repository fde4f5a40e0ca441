// The SELECT list: replaces the columns with the values of expressions.
#include "lib/base/status.h"
#include "server/coprocessor/exec/batch_executor.h"
#include "server/coprocessor/exec/batches.h"

namespace tikv::copr {
namespace {

class Projection final : public BatchExecutor {
 public:
  Projection(EvalContext* context, Schema schema, std::vector<ExpressionPtr> expressions)
      : BatchExecutor(context, std::move(schema)), expressions_(std::move(expressions)) {}

  void Push(Batch& batch) override {
    output_.columns.clear();
    for (const ExpressionPtr& expression : expressions_) {
      output_.columns.push_back(&expression->Eval(batch, batch.selected));
    }
    output_.size = batch.size;
    output_.selected = batch.selected;
    Emit(output_);
  }

 private:
  const std::vector<ExpressionPtr> expressions_;
  ComputedBatch output_;
};

}  // namespace

ExecutorOr MakeProjection(const tipb::Projection& plan, const Schema& input,
                          ExpressionBuilder* builder) {
  ASSIGN_OR_RETURN(std::vector<ExpressionPtr> expressions,
                   builder->BuildColumns(plan.exprs(), input));
  Schema schema;
  for (const ExpressionPtr& expression : expressions) schema.push_back(expression->type());
  return std::make_unique<Projection>(builder->context(), std::move(schema),
                                      std::move(expressions));
}

}  // namespace tikv::copr
