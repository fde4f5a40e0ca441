// BatchExecutor: one step of a query.  The scan pushes batches through a chain of them.
#pragma once

#include <memory>

#include "server/coprocessor/exec/plan.h"

namespace tikv::copr {

// What EXPLAIN ANALYZE shows for an executor.
struct ExecutorStats {
  uint64_t rows = 0;
  uint64_t batches = 0;
  Duration time_downstream{0};  // Spent in the executors that follow it.
};

// The scan may stop after any batch.  TiDB merges the results of pages as it merges those of
// regions, so an executor's result only has to be right for the rows that it has seen.
class BatchExecutor {
 public:
  BatchExecutor(EvalContext* context, Schema schema)
      : context_(context), schema_(std::move(schema)) {}
  virtual ~BatchExecutor() = default;

  // `next` must outlive this executor.  With `timed`, the stats include times.
  void Connect(BatchExecutor* next, bool timed) {
    next_ = next;
    timed_ = timed;
  }
  // May change batch.selected, which is not empty.  Values must be copied to outlive the call.
  virtual void Push(Batch& batch) = 0;
  // No more input will come: emits what it has held back.
  virtual void Flush() {}
  // How many more rows it would take at most.  Zero ends the scan.
  virtual uint64_t rows_wanted() const { return UINT64_MAX; }

  const Schema& schema() const { return schema_; }
  const ExecutorStats& stats() const { return stats_; }

 protected:
  EvalContext& context() const { return *context_; }
  // Passes a batch on, unless it is empty or the request has failed.
  void Emit(Batch& batch) {
    ++stats_.batches;
    if (batch.selected.empty() || context_->failed()) return;
    stats_.rows += batch.selected.size();
    if (!timed_) return next_->Push(batch);
    const MonotonicTime begin = context_->clock().Now();
    next_->Push(batch);
    stats_.time_downstream += context_->clock().Now() - begin;
  }

 private:
  EvalContext* const context_;
  const Schema schema_;
  BatchExecutor* next_ = nullptr;
  bool timed_ = false;
  ExecutorStats stats_;
};

using ExecutorOr = absl::StatusOr<std::unique_ptr<BatchExecutor>>;

// Each is in the file of its name.
ExecutorOr MakeSelection(const tipb::Selection& plan, const Schema& input,
                         ExpressionBuilder* builder);
ExecutorOr MakeProjection(const tipb::Projection& plan, const Schema& input,
                          ExpressionBuilder* builder);
ExecutorOr MakeLimit(const tipb::Limit& plan, const Schema& input, ExpressionBuilder* builder);
ExecutorOr MakeTopN(const tipb::TopN& plan, const Schema& input, ExpressionBuilder* builder);
// With `sorted`, rows of one group are adjacent in the input, and the output keeps their order.
ExecutorOr MakeAggregation(const tipb::Aggregation& plan, bool sorted, const Schema& input,
                           ExpressionBuilder* builder);

}  // namespace tikv::copr
