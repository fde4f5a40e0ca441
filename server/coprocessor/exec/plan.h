// Reads the parts of a plan.  Plans come from clients, so nothing in them is trusted.
#pragma once

#include <absl/status/statusor.h>

#include <string_view>
#include <vector>

#include "proto/tipb.pb.h"
#include "server/coprocessor/codec/record.h"
#include "server/coprocessor/expr/expression.h"

namespace tikv::copr {

inline constexpr int kMaxPlanDepth = 1000;
inline constexpr int kMaxColumns = 8192;

template <class Message>
using Repeated = google::protobuf::RepeatedPtrField<Message>;
// The types of a batch's columns.
using Schema = std::vector<FieldType>;

// Fails if the message is malformed, is nested too deeply, or would need more than `memory_limit`.
absl::Status ParsePlan(std::string_view bytes, size_t memory_limit,
                       google::protobuf::Message* plan);
// Fails if a list of columns or expressions is longer than kMaxColumns.
absl::Status CheckListSize(int size);
// `sql_mode` applies as far as the request does not say otherwise.  Fails for an unknown time zone.
absl::StatusOr<Session> SessionOf(const tipb::DAGRequest& request, uint64_t sql_mode);
absl::StatusOr<std::vector<ScanColumn>> ScanColumnsOf(const Repeated<tipb::ColumnInfo>& columns);
absl::StatusOr<FieldType> FieldTypeOf(const tipb::FieldType& type);

// Builds the expressions of one request.
class ExpressionBuilder {
 public:
  explicit ExpressionBuilder(EvalContext* context) : context_(context) {}

  // Unimplemented for an unknown signature, InvalidArgument for anything else that is wrong.
  absl::StatusOr<ExpressionPtr> Build(const tipb::Expr& expr, const Schema& input);
  // The same, converted if need be to how a column of its type is held.
  absl::StatusOr<ExpressionPtr> BuildColumn(const tipb::Expr& expr, const Schema& input);
  absl::StatusOr<std::vector<ExpressionPtr>> BuildColumns(const Repeated<tipb::Expr>& exprs,
                                                          const Schema& input);
  // Adds a CAST to `type` unless the expression is already held that way.
  absl::StatusOr<ExpressionPtr> Convert(ExpressionPtr expression, FieldType type);

  EvalContext* context() const { return context_; }
  // How many function calls it has built.  Each holds a column.
  size_t calls() const { return calls_; }

 private:
  absl::StatusOr<ExpressionPtr> BuildCall(const tipb::Expr& expr, const Schema& input);
  absl::StatusOr<ExpressionPtr> BuildLiteral(const tipb::Expr& expr);
  absl::StatusOr<ExpressionPtr> OrContextError(ExpressionPtr expression) const;

  EvalContext* const context_;
  size_t calls_ = 0;
};

}  // namespace tikv::copr
