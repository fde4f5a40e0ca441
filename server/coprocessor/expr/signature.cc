#include "server/coprocessor/expr/signature.h"

#include <algorithm>

#include "lib/base/check.h"
#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/expr/from_binary.h"

namespace tikv::copr {

bool Parameters::Accepts(size_t count) const {
  if (count < required.size() + min_repeats * repeated.size()) return false;
  const size_t extra = count - required.size();
  return (repeated.empty() ? extra : extra % repeated.size()) <= optional.size();
}

EvalType Parameters::TypeAt(size_t i, size_t count) const {
  if (i < required.size()) return required[i];
  i -= required.size();
  const size_t extra = count - required.size();
  const size_t in_groups = repeated.empty() ? 0 : extra - extra % repeated.size();
  return i < in_groups ? repeated[i % repeated.size()] : optional[i - in_groups];
}

const Signatures& AllSignatures() {
  static const Signatures* const all = [] {
    auto* list = new Signatures;
    for (const auto family :
         {ArithmeticSignatures, MathSignatures, LogicSignatures, NumberCastSignatures,
          CompareSignatures, ControlSignatures, StringSignatures, PatternSignatures, HashSignatures,
          TimeSignatures, DateArithmeticSignatures, TimeCastSignatures, JsonSignatures,
          JsonCastSignatures, VectorSignatures}) {
      for (Signature& signature : family()) list->push_back(std::move(signature));
    }
    std::ranges::sort(*list, {}, &Signature::name);
    CHECK(std::ranges::adjacent_find(*list, {}, &Signature::name) == list->end());
    return list;
  }();
  return *all;
}

const Signature* FindSignature(std::string_view name) {
  const Signatures& all = AllSignatures();
  const auto found = std::ranges::lower_bound(all, name, {}, &Signature::name);
  return found != all.end() && found->name == name ? &*found : nullptr;
}

ExpressionPtr Coerce(EvalContext* context, ExpressionPtr expression, EvalType type) {
  if (expression->eval_type() == type) return expression;
  const Column* constant = expression->constant();
  if (constant != nullptr ? constant->null(0) : expression->type().type == SqlType::kNull) {
    return MakeConstant(Column::Constant(type), expression->type());
  }
  if (type == EvalType::kString && expression->eval_type() == EvalType::kInt &&
      expression->type().is_hybrid()) {
    return MakeHybridText(context, std::move(expression));
  }
  return nullptr;
}

ExpressionPtr MakeCall(EvalContext* context, const Signature& signature, FieldType type,
                       std::vector<ExpressionPtr> args, bool in_union) {
  const Parameters& parameters = signature.parameters;
  if (!parameters.Accepts(args.size())) {
    context->Fail(ErrorCode::kUnknown, "{} does not take {} arguments", signature.name,
                  args.size());
    return nullptr;
  }
  for (size_t i = 0; i < args.size() && !parameters.any_type; ++i) {
    args[i] = Coerce(context, std::move(args[i]), parameters.TypeAt(i, args.size()));
    if (args[i] == nullptr) {
      context->Fail(ErrorCode::kUnknown, "argument {} of {} has the wrong type", i + 1,
                    signature.name);
      return nullptr;
    }
  }
  if (signature.name == "CastStringAsString") MarkAsCastOperand(*args[0]);
  ExpressionPtr call = signature.make(
      {context, signature.name, std::move(type), signature.result, std::move(args), in_union},
      signature.function);
  return context->failed() ? nullptr : std::move(call);
}

}  // namespace tikv::copr
