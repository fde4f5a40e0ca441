// Expression: a tree that computes one column from a batch.
#pragma once

#include <memory>
#include <string>

#include "server/coprocessor/types/column.h"
#include "server/coprocessor/types/eval_context.h"

namespace tikv::copr {

// Belongs to one request.  Not thread-safe.
class Expression {
 public:
  Expression(FieldType type, EvalType eval_type) : type_(std::move(type)), eval_type_(eval_type) {}
  virtual ~Expression() = default;

  const FieldType& type() const { return type_; }
  EvalType eval_type() const { return eval_type_; }

  // Computes the values at `rows`, a subset of batch.selected.  They are valid until the next call
  // or the next batch.  Errors and warnings go to the request's context.
  virtual const Column& Eval(Batch& batch, Rows rows) = 0;
  // The value of a literal, which can be read at any position; null for other expressions.
  virtual const Column* constant() const { return nullptr; }
  // For error messages: "Column#0", "42".
  virtual std::string Describe() const = 0;

 private:
  const FieldType type_;
  const EvalType eval_type_;
};

using ExpressionPtr = std::unique_ptr<Expression>;

// A column of the batch.  REQUIRES: the batch holds it as type.storage_type().
ExpressionPtr MakeColumnRef(size_t index, FieldType type);
// `value` is a Column::Constant.  The bytes that it points to are copied.
ExpressionPtr MakeConstant(const Column& value, FieldType type);
// An ENUM, SET or BIT value as a string.  REQUIRES: number->type().is_hybrid(), held as kInt.
ExpressionPtr MakeHybridText(EvalContext* context, ExpressionPtr number);
// The reverse.  Text that names no member is 0.  REQUIRES: type.is_hybrid(); `text` is a kString.
ExpressionPtr MakeHybridNumber(ExpressionPtr text, FieldType type);

}  // namespace tikv::copr
