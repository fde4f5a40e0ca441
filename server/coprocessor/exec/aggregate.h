// Aggregate: one aggregate function's state for all groups.
#pragma once

#include <memory>
#include <vector>

#include "server/coprocessor/exec/plan.h"

namespace tikv::copr {

// Groups are numbered from 0.  Their memory is charged to the request.
class Aggregate {
 public:
  explicit Aggregate(FieldType type) : type_(std::move(type)) {}
  virtual ~Aggregate() = default;

  // Of the result.
  const FieldType& type() const { return type_; }

  // Evaluates the arguments for the selected rows, which Update then refers to.
  virtual void Eval(Batch& batch) = 0;
  // Adds empty groups until there are so many.
  virtual void Grow(size_t groups) = 0;
  // Adds each row to the group group_of[row].
  virtual void Update(Rows rows, const uint32_t* group_of) = 0;
  // The results of these groups, from position 0 on.  Valid until the next call.
  virtual const Column& Results(std::span<const uint32_t> groups) = 0;
  // Removes all groups.
  virtual void Clear() = 0;

 private:
  const FieldType type_;
};

// Appends one Aggregate for each column of the function's partial result: two for AVG, which gives
// a count and a sum, and otherwise one.
absl::Status BuildAggregates(const tipb::Expr& function, const Schema& input,
                             ExpressionBuilder* builder,
                             std::vector<std::unique_ptr<Aggregate>>* aggregates);

}  // namespace tikv::copr
