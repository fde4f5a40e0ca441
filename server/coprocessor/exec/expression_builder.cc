#include <array>

#include "lib/base/status.h"
#include "server/coprocessor/exec/plan.h"
#include "server/coprocessor/expr/signature.h"

namespace tikv::copr {
namespace {

// In the order of EvalType: its name in signatures, and a type that is held that way.
constexpr std::array<std::pair<std::string_view, SqlType>, 8> kEvalTypes = {{
    {"Int", SqlType::kBigInt},
    {"Real", SqlType::kDouble},
    {"Decimal", SqlType::kDecimal},
    {"String", SqlType::kVarString},
    {"Time", SqlType::kDateTime},
    {"Duration", SqlType::kDuration},
    {"Json", SqlType::kJson},
    {"VectorFloat32", SqlType::kVector},
}};

const std::pair<std::string_view, SqlType>& InfoOf(EvalType type) {
  return kEvalTypes[static_cast<size_t>(type)];
}

// Protobuf keeps an enum value that it does not know among the unknown fields.
uint64_t UnknownEnumValue(const tipb::Expr& expr, int field_number) {
  const google::protobuf::UnknownFieldSet& fields = expr.unknown_fields();
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == field_number && field.type() == field.TYPE_VARINT) return field.varint();
  }
  return 0;
}

template <class T>
std::optional<Column> ConstantOf(const std::optional<T>& value) {
  if (!value) return std::nullopt;
  Column column = Column::Constant(EvalTypeOf<T>());
  column.Set(0, *value);
  return column;
}

template <class T>
std::optional<Column> ConstantOf(T value) {
  return ConstantOf(std::optional<T>(value));
}

std::optional<Column> DecodeEightByteLiteral(tipb::ExprType kind, std::string_view bytes,
                                             const FieldType& type, absl::TimeZone zone) {
  switch (kind) {
    case tipb::Int64:
      return ConstantOf(ReadComparableInt(bytes));
    case tipb::Uint64:
    case tipb::MysqlEnum:
    case tipb::MysqlSet:
      return ConstantOf(static_cast<int64_t>(ReadComparableUint(bytes)));
    case tipb::Float32:
    case tipb::Float64:
      return ConstantOf(ReadComparableDouble(bytes));
    case tipb::MysqlDuration:
      return ConstantOf(SqlDuration{ReadComparableInt(bytes)});
    case tipb::MysqlTime: {
      const bool is_time = type.storage_type() == EvalType::kDateTime;
      const DateTime time = DateTime::FromPacked(
          ReadComparableUint(bytes), is_time ? type.type : SqlType::kDateTime, type.fsp());
      const bool in_utc = type.type == SqlType::kTimestamp;
      return ConstantOf(in_utc ? time.ConvertZone(absl::UTCTimeZone(), zone) : time);
    }
    default:
      return std::nullopt;
  }
}

std::optional<Column> DecodeLiteral(tipb::ExprType kind, std::string_view bytes,
                                    const FieldType& type, absl::TimeZone zone) {
  switch (kind) {
    case tipb::Null:
      return Column::Constant(type.storage_type());
    case tipb::MysqlBit:
      if (type.type != SqlType::kBit) return ConstantOf(bytes);
      return ConstantOf(static_cast<int64_t>(type.HybridValue(bytes)));
    case tipb::String:
    case tipb::Bytes:
      return ConstantOf(bytes);
    case tipb::MysqlDecimal: {
      const std::optional<Decimal> value = Decimal::Decode(&bytes);
      return value ? ConstantOf(value->WithDeclaredScale(type.scale)) : std::nullopt;
    }
    case tipb::MysqlJson:
      return ConstantOf(Json::Decode(&bytes));
    case tipb::TiDBVectorFloat32:
      return ConstantOf(FloatVector::Decode(&bytes));
    default:
      return bytes.size() == 8 ? DecodeEightByteLiteral(kind, bytes, type, zone) : std::nullopt;
  }
}

absl::StatusOr<ExpressionPtr> BuildColumnRef(const tipb::Expr& expr, const Schema& input) {
  const uint64_t index = expr.val().size() == 8 ? ReadComparableInt(expr.val()) : UINT64_MAX;
  if (index >= input.size()) {
    return InvalidArgument("a reference to column {} of {}", index, input.size());
  }
  // The reference may give the column another collation or other flags.
  if (expr.has_field_type()) {
    ASSIGN_OR_RETURN(FieldType type, FieldTypeOf(expr.field_type()));
    if (type.storage_type() == input[index].storage_type()) {
      return MakeColumnRef(index, std::move(type));
    }
  }
  FieldType type = input[index];
  if (!type.members.empty())
    return InvalidArgument("column {} is referred to by another type", index);
  return MakeColumnRef(index, std::move(type));
}

}  // namespace

absl::StatusOr<ExpressionPtr> ExpressionBuilder::Build(const tipb::Expr& expr,
                                                       const Schema& input) {
  constexpr size_t kBytesPerExpression = 256;
  if (!context_->Charge(kBytesPerExpression + expr.val().size())) return OrContextError(nullptr);
  if (const uint64_t kind = UnknownEnumValue(expr, tipb::Expr::kTpFieldNumber); kind != 0) {
    return Unimplemented("expression type {} is not supported", kind);
  }
  if (expr.tp() == tipb::ScalarFunc) return BuildCall(expr, input);
  return expr.tp() == tipb::ColumnRef ? BuildColumnRef(expr, input) : BuildLiteral(expr);
}

absl::StatusOr<ExpressionPtr> ExpressionBuilder::BuildColumn(const tipb::Expr& expr,
                                                             const Schema& input) {
  ASSIGN_OR_RETURN(ExpressionPtr expression, Build(expr, input));
  if (expression->eval_type() == expression->type().storage_type()) return expression;
  FieldType type = expression->type();
  return Convert(std::move(expression), std::move(type));
}

absl::StatusOr<std::vector<ExpressionPtr>> ExpressionBuilder::BuildColumns(
    const Repeated<tipb::Expr>& exprs, const Schema& input) {
  RETURN_IF_ERROR(CheckListSize(exprs.size()));
  std::vector<ExpressionPtr> columns;
  for (const tipb::Expr& expr : exprs) {
    ASSIGN_OR_RETURN(columns.emplace_back(), BuildColumn(expr, input));
  }
  return columns;
}

absl::StatusOr<ExpressionPtr> ExpressionBuilder::Convert(ExpressionPtr expression, FieldType type) {
  const EvalType from = expression->eval_type();
  const EvalType to = type.storage_type();
  if (from == to) return expression;
  const Column* literal = expression->constant();
  if (literal != nullptr && literal->null(0))
    return MakeConstant(Column::Constant(to), std::move(type));
  ++calls_;
  if (from == EvalType::kString && type.is_hybrid()) {
    return MakeHybridNumber(std::move(expression), std::move(type));
  }
  const std::string name = fmt::format("Cast{}As{}", InfoOf(from).first, InfoOf(to).first);
  const Signature* cast = FindSignature(name);
  if (cast == nullptr) return InvalidArgument("the plan needs {}, which does not exist", name);
  std::vector<ExpressionPtr> args;
  args.push_back(std::move(expression));
  return OrContextError(MakeCall(context_, *cast, std::move(type), std::move(args)));
}

absl::StatusOr<ExpressionPtr> ExpressionBuilder::BuildCall(const tipb::Expr& expr,
                                                           const Schema& input) {
  const Signature* signature = FindSignature(tipb::ScalarFuncSig_Name(expr.sig()));
  if (signature == nullptr) {
    const uint64_t number = UnknownEnumValue(expr, tipb::Expr::kSigFieldNumber);
    return Unimplemented(
        "function signature {} is not supported; add the function to mysql.expr_pushdown_blacklist",
        number);
  }
  const Parameters& parameters = signature->parameters;
  const size_t count = expr.children_size();
  std::vector<ExpressionPtr> args;
  args.reserve(count);
  for (const tipb::Expr& child : expr.children()) {
    ASSIGN_OR_RETURN(ExpressionPtr arg, Build(child, input));
    // A prepared statement's parameter can be of another kind than its declared type.
    const bool is_value = arg->constant() != nullptr && !arg->constant()->null(0);
    if (is_value && !parameters.any_type && parameters.Accepts(count)) {
      const EvalType wanted = parameters.TypeAt(args.size(), count);
      const FieldType& has = arg->type();
      if (arg->eval_type() != wanted && !(has.is_hybrid() && wanted == EvalType::kString)) {
        FieldType type{.type = InfoOf(wanted).second,
                       .flags = has.flags,
                       .charset = has.charset,
                       .collation = has.collation};
        ASSIGN_OR_RETURN(arg, Convert(std::move(arg), std::move(type)));
      }
    }
    args.push_back(std::move(arg));
  }
  ASSIGN_OR_RETURN(FieldType type, FieldTypeOf(expr.field_type()));
  tipb::InUnionMetadata metadata;
  const bool in_union = signature->name.starts_with("Cast") &&
                        metadata.ParsePartialFromString(expr.val()) && metadata.in_union();
  ++calls_;
  return OrContextError(MakeCall(context_, *signature, std::move(type), std::move(args), in_union));
}

absl::StatusOr<ExpressionPtr> ExpressionBuilder::BuildLiteral(const tipb::Expr& expr) {
  ASSIGN_OR_RETURN(FieldType type, FieldTypeOf(expr.field_type()));
  const std::optional<Column> value =
      DecodeLiteral(expr.tp(), expr.val(), type, context_->session().zone);
  if (!value) return InvalidArgument("malformed or misplaced {}", tipb::ExprType_Name(expr.tp()));
  if (!expr.has_field_type()) type.type = InfoOf(value->type()).second;
  if (expr.tp() == tipb::Uint64) type.flags |= FieldType::kUnsigned;
  return MakeConstant(*value, std::move(type));
}

absl::StatusOr<ExpressionPtr> ExpressionBuilder::OrContextError(ExpressionPtr expression) const {
  if (expression == nullptr) return InvalidArgument("{}", context_->error().message);
  return expression;
}

}  // namespace tikv::copr
