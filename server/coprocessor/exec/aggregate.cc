#include "server/coprocessor/exec/aggregate.h"

#include <algorithm>

#include "lib/base/status.h"
#include "server/coprocessor/exec/value_store.h"

namespace tikv::copr {
namespace {

// An aggregate whose state is one nullable value per group, the same as its result.
template <class T>
class FoldingAggregate : public Aggregate {
 public:
  FoldingAggregate(FieldType type, EvalContext* context, std::vector<ExpressionPtr> args,
                   std::optional<T> initial)
      : Aggregate(std::move(type)), context_(context), args_(std::move(args)), initial_(initial) {}

  void Eval(Batch& batch) final {
    values_.clear();
    for (const ExpressionPtr& arg : args_) values_.push_back(&arg->Eval(batch, batch.selected));
  }
  void Grow(size_t groups) final {
    context_->Charge((groups - states_.size()) * sizeof(initial_));
    states_.resize(groups, initial_);
  }
  const Column& Results(std::span<const uint32_t> groups) final {
    results_.Reserve(groups.size());
    for (size_t row = 0; row < groups.size(); ++row) results_.Set(row, states_[groups[row]]);
    return results_;
  }
  void Clear() final {
    context_->Release(states_.size() * sizeof(initial_));
    states_.clear();
  }

 protected:
  // Calls fold(state, value) for the rows whose first argument is not NULL.
  template <class Fold>
  void ForEachValue(Rows rows, const uint32_t* group_of, Fold fold) {
    const Column& values = *values_[0];
    for (const uint16_t row : rows) {
      if (!values.null(row)) fold(states_[group_of[row]], values.get<T>(row));
    }
  }

  EvalContext* const context_;
  const std::vector<ExpressionPtr> args_;
  std::vector<const Column*> values_;
  std::vector<std::optional<T>> states_;

 private:
  const std::optional<T> initial_;
  Column results_{EvalTypeOf<T>()};
};

class Count final : public FoldingAggregate<int64_t> {
 public:
  using FoldingAggregate::FoldingAggregate;

  void Update(Rows rows, const uint32_t* group_of) override {
    for (const uint16_t row : rows) {
      bool counts = true;
      for (const Column* values : values_) counts &= !values->null(row);
      *states_[group_of[row]] += counts;
    }
  }
};

template <class T>
class Sum final : public FoldingAggregate<T> {
 public:
  using FoldingAggregate<T>::FoldingAggregate;

  void Update(Rows rows, const uint32_t* group_of) override {
    this->ForEachValue(rows, group_of, [this](std::optional<T>& sum, const T& value) {
      if (!sum) {
        sum = value;
      } else if (!Add(&*sum, value)) {
        this->context_->Fail(ErrorCode::kDataOutOfRange, "{} value is out of range in 'sum({})'",
                             std::is_same_v<T, Decimal> ? "DECIMAL" : "BIGINT",
                             this->args_[0]->Describe());
      }
    });
  }

 private:
  static bool Add(double* sum, double value) {
    *sum += value;
    return true;
  }
  static bool Add(Decimal* sum, const Decimal& value) {
    return sum->Accumulate(value) != Loss::kOverflow;
  }
  bool Add(int64_t* sum, int64_t value) const {
    if (!this->args_[0]->type().is_unsigned()) return !__builtin_add_overflow(*sum, value, sum);
    uint64_t result = 0;
    const bool overflow =
        __builtin_add_overflow(static_cast<uint64_t>(*sum), static_cast<uint64_t>(value), &result);
    *sum = static_cast<int64_t>(result);
    return !overflow;
  }
};

template <class Operation>
class BitAggregate final : public FoldingAggregate<int64_t> {
 public:
  using FoldingAggregate::FoldingAggregate;

  void Update(Rows rows, const uint32_t* group_of) override {
    ForEachValue(rows, group_of, [](std::optional<int64_t>& bits, int64_t value) {
      *bits = Operation()(*bits, value);
    });
  }
};

// MIN, MAX and FIRST, whose result is one of the values.
class PickingAggregate final : public Aggregate {
 public:
  PickingAggregate(tipb::ExprType kind, EvalContext* context, ExpressionPtr arg)
      : Aggregate(arg->type()),
        kind_(kind),
        arg_(std::move(arg)),
        picked_(ValueStore::Make(type(), context)) {}

  void Eval(Batch& batch) override { values_ = &arg_->Eval(batch, batch.selected); }
  void Grow(size_t groups) override {
    picked_->Grow(groups);
    seen_.resize(groups);
  }
  void Update(Rows rows, const uint32_t* group_of) override {
    for (const uint16_t row : rows) {
      if (Replaces(row, group_of[row])) picked_->Set(group_of[row], *values_, row);
    }
  }
  const Column& Results(std::span<const uint32_t> groups) override { return picked_->Load(groups); }
  void Clear() override {
    picked_->Clear();
    seen_.clear();
  }

 private:
  bool Replaces(size_t row, uint32_t group) {
    if (kind_ == tipb::First) return std::exchange(seen_[group], 1) == 0;
    if (values_->null(row)) return false;
    if (picked_->null(group)) return true;
    const int order = Order(row, group);
    return kind_ == tipb::Max ? order > 0 : order < 0;
  }

  // MIN and MAX compare ENUM and SET values by their text, unlike ORDER BY.
  int Order(size_t row, uint32_t group) {
    if (type().type != SqlType::kEnum && type().type != SqlType::kSet) {
      return picked_->Compare(*values_, row, group);
    }
    const int64_t picked = picked_->Load({&group, 1}).get<int64_t>(0);
    return type().collation->Compare(type().HybridText(values_->get<int64_t>(row)),
                                     type().HybridText(picked));
  }

  const tipb::ExprType kind_;
  const ExpressionPtr arg_;
  const Column* values_ = nullptr;
  const std::unique_ptr<ValueStore> picked_;
  std::vector<uint8_t> seen_;
};

using AggregateOr = absl::StatusOr<std::unique_ptr<Aggregate>>;

// `args` has one element.  It is cast to the result's type, with no bound on its digits.
template <class Function, class T>
AggregateOr MakeFolding(FieldType type, std::vector<ExpressionPtr> args, std::optional<T> initial,
                        ExpressionBuilder* builder) {
  if (type.storage_type() != EvalTypeOf<T>())
    return InvalidArgument("an aggregate has the wrong result type");
  ASSIGN_OR_RETURN(args[0], builder->Convert(std::move(args[0]), {.type = type.type}));
  return std::make_unique<Function>(std::move(type), builder->context(), std::move(args), initial);
}

AggregateOr MakeAggregate(tipb::ExprType kind, FieldType type, std::vector<ExpressionPtr> args,
                          ExpressionBuilder* builder) {
  if (kind == tipb::Count) {
    return std::make_unique<Count>(FieldType(), builder->context(), std::move(args), 0);
  }
  if (args.size() != 1) return InvalidArgument("{} takes one argument", tipb::ExprType_Name(kind));
  const FieldType bits{.flags = FieldType::kUnsigned};
  switch (kind) {
    case tipb::Sum:
      if (type.storage_type() == EvalType::kDecimal) {
        return MakeFolding<Sum<Decimal>, Decimal>(std::move(type), std::move(args), {}, builder);
      }
      return MakeFolding<Sum<double>, double>({.type = SqlType::kDouble}, std::move(args), {},
                                              builder);
    case tipb::SumInt:
      return MakeFolding<Sum<int64_t>, int64_t>(std::move(type), std::move(args), {}, builder);
    case tipb::Agg_BitAnd:
      return MakeFolding<BitAggregate<std::bit_and<>>, int64_t>(bits, std::move(args), -1, builder);
    case tipb::Agg_BitOr:
      return MakeFolding<BitAggregate<std::bit_or<>>, int64_t>(bits, std::move(args), 0, builder);
    case tipb::Agg_BitXor:
      return MakeFolding<BitAggregate<std::bit_xor<>>, int64_t>(bits, std::move(args), 0, builder);
    case tipb::Min:
    case tipb::Max:
    case tipb::First:
      return std::make_unique<PickingAggregate>(kind, builder->context(), std::move(args[0]));
    default:
      return Unimplemented("aggregate function {} is not supported", tipb::ExprType_Name(kind));
  }
}

}  // namespace

absl::Status BuildAggregates(const tipb::Expr& function, const Schema& input,
                             ExpressionBuilder* builder,
                             std::vector<std::unique_ptr<Aggregate>>* aggregates) {
  const tipb::ExprType kind = function.tp();
  const bool counts_duplicates = kind != tipb::Min && kind != tipb::Max && kind != tipb::First &&
                                 kind != tipb::Agg_BitAnd && kind != tipb::Agg_BitOr;
  if (function.has_distinct() && counts_duplicates) {
    return Unimplemented("{} with DISTINCT is not supported", tipb::ExprType_Name(kind));
  }
  ASSIGN_OR_RETURN(const FieldType type, FieldTypeOf(function.field_type()));
  const std::vector<tipb::ExprType> parts =
      kind == tipb::Avg ? std::vector{tipb::Count, tipb::Sum} : std::vector{kind};
  for (const tipb::ExprType part : parts) {
    ASSIGN_OR_RETURN(auto args, builder->BuildColumns(function.children(), input));
    ASSIGN_OR_RETURN(aggregates->emplace_back(),
                     MakeAggregate(part, type, std::move(args), builder));
  }
  return absl::OkStatus();
}

}  // namespace tikv::copr
