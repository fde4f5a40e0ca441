// GROUP BY, by hashing or over sorted input.  The output is the aggregates, then the group's
// values.
#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <numeric>

#include "lib/base/status.h"
#include "server/coprocessor/exec/aggregate.h"
#include "server/coprocessor/exec/batch_executor.h"
#include "server/coprocessor/exec/batches.h"
#include "server/coprocessor/exec/group_keys.h"
#include "server/coprocessor/exec/value_store.h"

namespace tikv::copr {
namespace {

// Without input there is no group, even without GROUP BY.  TiDB supplies that row.
class Aggregation final : public BatchExecutor {
 public:
  Aggregation(EvalContext* context, Schema schema, bool sorted, GroupKeys keys,
              std::vector<std::unique_ptr<Aggregate>> aggregates)
      : BatchExecutor(context, std::move(schema)),
        sorted_(sorted),
        keys_(std::move(keys)),
        aggregates_(std::move(aggregates)) {
    for (size_t i = 0; i < keys_.size(); ++i)
      key_values_.push_back(ValueStore::Make(keys_.type(i), context));
  }

  void Push(Batch& batch) override {
    keys_.Eval(batch);
    for (const auto& aggregate : aggregates_) aggregate->Eval(batch);
    group_of_.resize(std::max(group_of_.size(), batch.size));
    if (keys_.size() > 0) return sorted_ ? PushSorted(batch.selected) : PushHashed(batch.selected);
    groups_ = 1;
    Update(batch.selected);
  }

  void Flush() override {
    std::vector<uint32_t> groups;
    for (uint32_t first = 0; first < groups_ && !context().failed(); first += groups.size()) {
      groups.resize(std::min<size_t>(groups_ - first, context().batch_rows()));
      std::iota(groups.begin(), groups.end(), first);
      output_.columns.clear();
      for (const auto& aggregate : aggregates_)
        output_.columns.push_back(&aggregate->Results(groups));
      for (const auto& values : key_values_) output_.columns.push_back(&values->Load(groups));
      SelectAll(groups.size(), &output_);
      Emit(output_);
    }
    groups_ = 0;
    for (const auto& aggregate : aggregates_) aggregate->Clear();
    for (const auto& values : key_values_) values->Clear();
  }

 private:
  void PushHashed(Rows rows) {
    constexpr size_t kBytesPerEntry = 64;
    for (const uint16_t row : rows) {
      const std::string_view key = keys_.KeyAt(row);
      auto found = group_by_key_.find(key);
      if (found == group_by_key_.end()) {
        if (!context().Charge(key.size() + kBytesPerEntry)) return;
        found = group_by_key_.emplace(key_memory_.Copy(key), groups_).first;
        AddGroup(row);
      }
      group_of_[row] = found->second;
    }
    Update(rows);
  }

  // The groups of earlier batches are complete, and are emitted, once the first new one starts.
  void PushSorted(Rows rows) {
    size_t updated = 0;
    bool flushed = groups_ == 0;
    for (size_t i = 0; i < rows.size() && !context().failed(); ++i) {
      if (keys_.StartsGroup(rows[i])) {
        if (!std::exchange(flushed, true)) {
          Update(rows.first(updated = i));
          Flush();
        }
        AddGroup(rows[i]);
      }
      group_of_[rows[i]] = groups_ - 1;
    }
    Update(rows.subspan(updated));
  }

  void AddGroup(size_t row) {
    for (size_t i = 0; i < key_values_.size(); ++i) {
      key_values_[i]->Grow(groups_ + 1);
      key_values_[i]->Set(groups_, keys_.values(i), row);
    }
    ++groups_;
  }

  void Update(Rows rows) {
    for (const auto& aggregate : aggregates_) {
      context().CheckDeadline();
      if (context().failed()) return;
      aggregate->Grow(groups_);
      aggregate->Update(rows, group_of_.data());
    }
  }

  const bool sorted_;
  GroupKeys keys_;
  const std::vector<std::unique_ptr<Aggregate>> aggregates_;

  uint32_t groups_ = 0;
  std::vector<std::unique_ptr<ValueStore>> key_values_;
  Arena key_memory_;
  absl::flat_hash_map<std::string_view, uint32_t> group_by_key_;
  std::vector<uint32_t> group_of_;  // By position in the batch.
  ComputedBatch output_;
};

}  // namespace

ExecutorOr MakeAggregation(const tipb::Aggregation& plan, bool sorted, const Schema& input,
                           ExpressionBuilder* builder) {
  RETURN_IF_ERROR(CheckListSize(plan.agg_func_size()));
  std::vector<std::unique_ptr<Aggregate>> aggregates;
  for (const tipb::Expr& function : plan.agg_func()) {
    RETURN_IF_ERROR(BuildAggregates(function, input, builder, &aggregates));
  }
  ASSIGN_OR_RETURN(std::vector<ExpressionPtr> keys, builder->BuildColumns(plan.group_by(), input));
  Schema schema;
  for (const auto& aggregate : aggregates) schema.push_back(aggregate->type());
  for (const ExpressionPtr& key : keys) schema.push_back(key->type());
  return std::make_unique<Aggregation>(builder->context(), std::move(schema), sorted,
                                       GroupKeys(builder->context(), std::move(keys)),
                                       std::move(aggregates));
}

}  // namespace tikv::copr
