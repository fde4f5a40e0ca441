#include "server/coprocessor/expr/expression.h"

#include "lib/base/check.h"

namespace tikv::copr {
namespace {

class ColumnRef final : public Expression {
 public:
  ColumnRef(size_t index, FieldType type, EvalType eval_type)
      : Expression(std::move(type), eval_type), index_(index) {}

  const Column& Eval(Batch& batch, Rows) override { return batch.column(index_); }
  std::string Describe() const override { return fmt::format("Column#{}", index_); }

 private:
  const size_t index_;
};

class Literal final : public Expression {
 public:
  Literal(const Column& value, FieldType type)
      : Expression(std::move(type), value.type()), value_(Column::Constant(value.type())) {
    if (value.null(0)) return;
    VisitType(value.type(), [&]<class T>(T) { value_.Set(0, Own(value.get<T>(0), &bytes_)); });
  }

  const Column& Eval(Batch&, Rows) override { return value_; }
  const Column* constant() const override { return &value_; }
  std::string Describe() const override {
    if (value_.null(0)) return "NULL";
    return VisitType(eval_type(), [&]<class T>(T) { return Text(value_.get<T>(0)); });
  }

 private:
  std::string Text(int64_t value) const {
    return type().is_unsigned() ? std::to_string(static_cast<uint64_t>(value))
                                : std::to_string(value);
  }
  std::string Text(double value) const { return fmt::format("{}", value); }
  std::string Text(std::string_view value) const { return std::string(value); }
  std::string Text(SqlDuration value) const { return value.ToString(type().fsp()); }
  std::string Text(const auto& value) const { return value.ToString(); }

  std::string bytes_;
  Column value_;
};

class HybridText final : public Expression {
 public:
  HybridText(EvalContext* context, ExpressionPtr number)
      : Expression(number->type(), EvalType::kString),
        context_(context),
        number_(std::move(number)) {}

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& numbers = number_->Eval(batch, rows);
    text_.Reserve(batch.size);
    for (const uint16_t row : rows) {
      if (numbers.null(row) || context_->failed()) {
        text_.SetNull(row);
      } else {
        text_.Set(row, context_->Keep(type().HybridText(numbers.get<int64_t>(row))));
      }
    }
    return text_;
  }
  std::string Describe() const override { return number_->Describe(); }

 private:
  EvalContext* const context_;
  const ExpressionPtr number_;
  Column text_{EvalType::kString};
};

class HybridNumber final : public Expression {
 public:
  HybridNumber(ExpressionPtr text, FieldType type)
      : Expression(std::move(type), EvalType::kInt), text_(std::move(text)) {}

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& texts = text_->Eval(batch, rows);
    numbers_.Reserve(batch.size);
    for (const uint16_t row : rows) {
      if (texts.null(row)) {
        numbers_.SetNull(row);
      } else {
        numbers_.Set(row,
                     static_cast<int64_t>(type().HybridValue(texts.get<std::string_view>(row))));
      }
    }
    return numbers_;
  }
  std::string Describe() const override { return text_->Describe(); }

 private:
  const ExpressionPtr text_;
  Column numbers_{EvalType::kInt};
};

}  // namespace

ExpressionPtr MakeColumnRef(size_t index, FieldType type) {
  const EvalType eval_type = type.storage_type();
  return std::make_unique<ColumnRef>(index, std::move(type), eval_type);
}

ExpressionPtr MakeConstant(const Column& value, FieldType type) {
  return std::make_unique<Literal>(value, std::move(type));
}

ExpressionPtr MakeHybridText(EvalContext* context, ExpressionPtr number) {
  CHECK(number->type().is_hybrid() && number->eval_type() == EvalType::kInt);
  return std::make_unique<HybridText>(context, std::move(number));
}

ExpressionPtr MakeHybridNumber(ExpressionPtr text, FieldType type) {
  CHECK(type.is_hybrid() && text->eval_type() == EvalType::kString);
  return std::make_unique<HybridNumber>(std::move(text), std::move(type));
}

}  // namespace tikv::copr
