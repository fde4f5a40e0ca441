// ORDER BY with LIMIT, for all rows or for each partition of sorted input.
#include <algorithm>

#include "lib/base/status.h"
#include "server/coprocessor/exec/batch_executor.h"
#include "server/coprocessor/exec/batches.h"
#include "server/coprocessor/exec/group_keys.h"
#include "server/coprocessor/exec/value_store.h"

namespace tikv::copr {
namespace {

struct SortKey {
  ExpressionPtr expression;
  bool descending = false;
  std::unique_ptr<ValueStore> kept;
  const Column* values = nullptr;  // In the current batch.
};

// Keeps the best rows in numbered slots, and a heap of those with the worst on top.
class TopN final : public BatchExecutor {
 public:
  TopN(EvalContext* context, Schema input, uint64_t limit, std::vector<SortKey> keys,
       GroupKeys partition)
      : BatchExecutor(context, std::move(input)),
        limit_(limit),
        keys_(std::move(keys)),
        partition_(std::move(partition)) {
    for (const FieldType& type : schema()) columns_.push_back(ValueStore::Make(type, context));
  }

  void Push(Batch& batch) override {
    if (limit_ == 0) return;
    context().CheckDeadline();
    for (SortKey& key : keys_) key.values = &key.expression->Eval(batch, batch.selected);
    const bool partitioned = partition_.size() > 0;
    if (partitioned) {
      partition_.Eval(batch);
    } else if (heap_.size() == limit_) {
      // The other columns are then decoded only for rows that have a chance.
      std::erase_if(batch.selected, [&](size_t row) { return !BeatsWorst(row); });
    }
    for (const uint16_t row : batch.selected) {
      if (context().failed()) return;
      if (partitioned && partition_.StartsGroup(row)) Flush();
      if (heap_.size() < limit_ || BeatsWorst(row)) Keep(batch, row);
    }
  }

  void Flush() override {
    std::ranges::sort_heap(heap_, SlotOrder());
    for (std::span<const uint32_t> rest = heap_; !rest.empty() && !context().failed();) {
      const auto slots = rest.first(std::min(rest.size(), context().batch_rows()));
      rest = rest.subspan(slots.size());
      output_.columns.clear();
      for (const auto& column : columns_) output_.columns.push_back(&column->Load(slots));
      SelectAll(slots.size(), &output_);
      Emit(output_);
    }
    context().Release(heap_.size() * kBytesPerSlot);
    heap_.clear();
    for (SortKey& key : keys_) key.kept->Clear();
    for (const auto& column : columns_) column->Clear();
  }

  uint64_t rows_wanted() const override { return limit_ == 0 ? 0 : UINT64_MAX; }

 private:
  static constexpr size_t kBytesPerSlot = 2 * sizeof(uint32_t);

  bool BeatsWorst(size_t row) const {
    for (const SortKey& key : keys_) {
      const int order = key.kept->Compare(*key.values, row, heap_.front());
      if (order != 0) return (order < 0) != key.descending;
    }
    return false;
  }

  std::function<bool(uint32_t, uint32_t)> SlotOrder() const {
    return [this](uint32_t a, uint32_t b) {
      for (const SortKey& key : keys_) {
        const int order = key.kept->Compare(a, b);
        if (order != 0) return (order < 0) != key.descending;
      }
      return a < b;
    };
  }

  void Keep(Batch& batch, size_t row) {
    if (heap_.size() == limit_) {
      std::ranges::pop_heap(heap_, SlotOrder());
    } else {
      heap_.push_back(heap_.size());
      context().Charge(kBytesPerSlot);
    }
    const auto store = [&](ValueStore& kept, const Column& values) {
      kept.Grow(heap_.size());
      kept.Set(heap_.back(), values, row);
    };
    for (SortKey& key : keys_) store(*key.kept, *key.values);
    for (size_t i = 0; i < columns_.size(); ++i) store(*columns_[i], batch.column(i));
    std::ranges::push_heap(heap_, SlotOrder());
  }

  const uint64_t limit_;
  std::vector<SortKey> keys_;
  GroupKeys partition_;
  std::vector<std::unique_ptr<ValueStore>> columns_;
  std::vector<uint32_t> heap_;
  ComputedBatch output_;
};

}  // namespace

ExecutorOr MakeTopN(const tipb::TopN& plan, const Schema& input, ExpressionBuilder* builder) {
  RETURN_IF_ERROR(CheckListSize(plan.order_by_size()));
  std::vector<SortKey> keys;
  for (const tipb::ByItem& item : plan.order_by()) {
    ASSIGN_OR_RETURN(ExpressionPtr expression, builder->BuildColumn(item.expr(), input));
    std::unique_ptr<ValueStore> kept = ValueStore::Make(expression->type(), builder->context());
    keys.push_back({std::move(expression), item.desc(), std::move(kept)});
  }
  ASSIGN_OR_RETURN(GroupKeys partition, GroupKeys::Build(plan.partition_by(), input, builder));
  return std::make_unique<TopN>(builder->context(), input, plan.limit(), std::move(keys),
                                std::move(partition));
}

}  // namespace tikv::copr
