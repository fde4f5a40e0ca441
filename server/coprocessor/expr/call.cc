#include "server/coprocessor/expr/call.h"

#include <algorithm>

namespace tikv::copr {

Call::Call(CallSpec spec)
    : Expression(std::move(spec.type), spec.eval_type),
      context_(spec.context),
      name_(spec.name),
      args_(std::move(spec.args)),
      in_union_(spec.in_union),
      result_(spec.eval_type) {}

std::string Call::Describe() const {
  constexpr size_t kEnoughForAMessage = 256;
  std::string text = std::string(name_) + "(";
  for (size_t i = 0; i < args_.size() && text.size() < kEnoughForAMessage; ++i) {
    text.append(i == 0 ? "" : ", ").append(args_[i]->Describe(), 0, kEnoughForAMessage);
  }
  return text + ")";
}

bool ArgValues::any_null() const {
  return std::ranges::any_of(columns_, [&](const Column* column) { return column->null(row_); });
}

const Column& RowCall::Eval(Batch& batch, Rows rows) {
  columns_.resize(arg_count());
  for (size_t i = 0; i < columns_.size(); ++i) columns_[i] = &arg(i).Eval(batch, rows);
  Column& result = ResultFor(batch);
  constexpr size_t kRowsPerCheck = 64;
  EvalContext& request = context();
  size_t done = 0;
  for (const uint16_t row : rows) {
    if (++done % kRowsPerCheck == 0) request.CheckDeadline();
    request.failed() ? result.SetNull(row) : Compute(ArgValues(columns_, row), result, row);
  }
  return result;
}

}  // namespace tikv::copr
