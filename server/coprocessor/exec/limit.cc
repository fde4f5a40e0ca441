// LIMIT, for all rows or for each partition of sorted input.
#include "lib/base/status.h"
#include "server/coprocessor/exec/batch_executor.h"
#include "server/coprocessor/exec/group_keys.h"

namespace tikv::copr {
namespace {

class Limit final : public BatchExecutor {
 public:
  Limit(EvalContext* context, Schema schema, uint64_t limit)
      : BatchExecutor(context, std::move(schema)), left_(limit) {}

  void Push(Batch& batch) override {
    batch.selected.resize(std::min<uint64_t>(batch.selected.size(), left_));
    left_ -= batch.selected.size();
    Emit(batch);
  }
  uint64_t rows_wanted() const override { return left_; }

 private:
  uint64_t left_;
};

class LimitPerPartition final : public BatchExecutor {
 public:
  LimitPerPartition(EvalContext* context, Schema schema, uint64_t limit, GroupKeys partition)
      : BatchExecutor(context, std::move(schema)),
        limit_(limit),
        partition_(std::move(partition)) {}

  void Push(Batch& batch) override {
    partition_.Eval(batch);
    std::erase_if(batch.selected, [&](size_t row) {
      if (partition_.StartsGroup(row)) seen_ = 0;
      return ++seen_ > limit_;
    });
    Emit(batch);
  }

 private:
  const uint64_t limit_;
  GroupKeys partition_;
  uint64_t seen_ = 0;
};

// For ORDER BY over a prefix index: any row with the same prefix as the last may sort before it.
class LimitWithTies final : public BatchExecutor {
 public:
  LimitWithTies(EvalContext* context, Schema schema, uint64_t limit, GroupKeys prefix)
      : BatchExecutor(context, std::move(schema)), limit_(limit), prefix_(std::move(prefix)) {}

  void Push(Batch& batch) override {
    prefix_.Eval(batch);
    std::erase_if(batch.selected, [&](size_t row) {
      ended_ = ended_ || (prefix_.StartsGroup(row) && seen_ >= limit_);
      ++seen_;
      return ended_;
    });
    Emit(batch);
  }
  uint64_t rows_wanted() const override { return ended_ ? 0 : UINT64_MAX; }

 private:
  const uint64_t limit_;
  GroupKeys prefix_;
  uint64_t seen_ = 0;
  bool ended_ = false;
};

}  // namespace

ExecutorOr MakeLimit(const tipb::Limit& plan, const Schema& input, ExpressionBuilder* builder) {
  EvalContext* context = builder->context();
  if (!plan.partition_by().empty()) {
    ASSIGN_OR_RETURN(GroupKeys partition, GroupKeys::Build(plan.partition_by(), input, builder));
    return std::make_unique<LimitPerPartition>(context, input, plan.limit(), std::move(partition));
  }
  if (!plan.truncate_key_expr().empty()) {
    ASSIGN_OR_RETURN(auto prefix, builder->BuildColumns(plan.truncate_key_expr(), input));
    return std::make_unique<LimitWithTies>(context, input, plan.limit(),
                                           GroupKeys(context, std::move(prefix)));
  }
  return std::make_unique<Limit>(context, input, plan.limit());
}

}  // namespace tikv::copr
