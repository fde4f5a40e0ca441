// Call: an expression that applies a SQL function to its arguments.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/coprocessor/expr/expression.h"

namespace tikv::copr {

// A call in a plan.  The number and the types of the arguments match its Signature.
struct CallSpec {
  EvalContext* context = nullptr;
  std::string_view name;  // Of the signature.
  FieldType type;
  EvalType eval_type = EvalType::kInt;
  std::vector<ExpressionPtr> args;
  bool in_union = false;  // A cast for a UNION, which turns negative values into unsigned zero.
};

// Derive from this directly for a function that decides which arguments to evaluate, such as IF.
// Its Eval must set the result at every row that it is asked for, even after an error.
class Call : public Expression {
 public:
  explicit Call(CallSpec spec);

  EvalContext& context() const { return *context_; }
  size_t arg_count() const { return args_.size(); }
  Expression& arg(size_t i) const { return *args_[i]; }
  const FieldType& arg_type(size_t i) const { return args_[i]->type(); }
  // The collation that the function compares with.
  const Collation& collation() const { return *type().collation; }
  bool in_union() const { return in_union_; }

  std::string Describe() const override;

 protected:
  // The result column, with room for the batch.  Also checks the deadline.
  Column& ResultFor(const Batch& batch) {
    context_->CheckDeadline();
    result_.Reserve(batch.size);
    return result_;
  }

 private:
  EvalContext* const context_;
  const std::string_view name_;
  const std::vector<ExpressionPtr> args_;
  const bool in_union_;
  Column result_;
};

// The values of a call's arguments in one row.
class ArgValues {
 public:
  ArgValues(std::span<const Column* const> columns, size_t row) : columns_(columns), row_(row) {}

  size_t size() const { return columns_.size(); }
  bool null(size_t i) const { return columns_[i]->null(row_); }
  bool any_null() const;
  // REQUIRES: !null(i), and T is the type that the signature declares.
  template <class T>
  const T& get(size_t i) const {
    return columns_[i]->get<T>(row_);
  }

 private:
  const std::span<const Column* const> columns_;
  const size_t row_;
};

// A call that evaluates all its arguments, then computes its result row by row.  Derive from this
// for a function with state, such as a compiled pattern; a constructor may fail the context.
class RowCall : public Call {
 public:
  using Call::Call;
  const Column& Eval(Batch& batch, Rows rows) final;

 protected:
  // Sets `result` at `row`.  Not called once the context has failed.
  virtual void Compute(ArgValues args, Column& result, size_t row) = 0;

 private:
  std::vector<const Column*> columns_;
};

}  // namespace tikv::copr
