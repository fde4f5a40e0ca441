// GroupKeys: the expressions of a GROUP BY or PARTITION BY.
#pragma once

#include <string>
#include <vector>

#include "server/coprocessor/exec/plan.h"

namespace tikv::copr {

// Turns their values in a row into bytes that are equal exactly for rows of the same group.
class GroupKeys {
 public:
  GroupKeys(EvalContext* context, std::vector<ExpressionPtr> expressions)
      : context_(context), expressions_(std::move(expressions)) {}
  static absl::StatusOr<GroupKeys> Build(const Repeated<tipb::ByItem>& items, const Schema& input,
                                         ExpressionBuilder* builder);

  size_t size() const { return expressions_.size(); }
  const FieldType& type(size_t i) const { return expressions_[i]->type(); }

  // Evaluates the expressions for the selected rows, which the calls below then refer to.
  void Eval(Batch& batch);
  const Column& values(size_t i) const { return *values_[i]; }
  // Valid until the next call.  A key that does not fit the memory limit fails the request.
  std::string_view KeyAt(size_t row);
  // For sorted input: whether the row's key differs from that of the last call.  True at first.
  bool StartsGroup(size_t row);

 private:
  EvalContext* context_;
  std::vector<ExpressionPtr> expressions_;
  std::vector<const Column*> values_;
  std::string key_;
  std::string buffer_;
  std::optional<std::string> last_key_;
};

}  // namespace tikv::copr
