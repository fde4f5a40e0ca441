#include "server/coprocessor/exec/group_keys.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::copr {
namespace {

// Appends a value such that the end of its bytes is known.
struct KeyWriter {
  template <class Number>
  void WriteBits(Number value) const {
    key->append(reinterpret_cast<const char*>(&value), sizeof(value));
  }
  void WriteSized(std::string_view bytes) const {
    PutVarint(key, bytes.size());
    key->append(bytes);
  }

  void Write(int64_t value) const { WriteBits(value); }
  void Write(double value) const { WriteBits(value == 0 ? 0.0 : value); }
  void Write(DateTime value) const { WriteBits(value.order()); }
  void Write(SqlDuration value) const { WriteBits(value.nanos); }
  void Write(std::string_view value) const { WriteSized(type.collation->SortKey(value, buffer)); }
  void Write(FloatVector value) const { WriteSized(value.bytes()); }
  void Write(const auto& value) const {
    buffer->clear();
    value.AppendHashKey(buffer);
    WriteSized(*buffer);
  }

  const FieldType& type;
  std::string* key;
  std::string* buffer;
};

}  // namespace

absl::StatusOr<GroupKeys> GroupKeys::Build(const Repeated<tipb::ByItem>& items, const Schema& input,
                                           ExpressionBuilder* builder) {
  RETURN_IF_ERROR(CheckListSize(items.size()));
  std::vector<ExpressionPtr> expressions;
  for (const tipb::ByItem& item : items) {
    ASSIGN_OR_RETURN(expressions.emplace_back(), builder->BuildColumn(item.expr(), input));
  }
  return GroupKeys(builder->context(), std::move(expressions));
}

void GroupKeys::Eval(Batch& batch) {
  values_.clear();
  for (const ExpressionPtr& expression : expressions_) {
    values_.push_back(&expression->Eval(batch, batch.selected));
  }
}

std::string_view GroupKeys::KeyAt(size_t row) {
  key_.clear();
  for (size_t i = 0; i < values_.size() && !context_->failed(); ++i) {
    const Column& column = *values_[i];
    key_.push_back(static_cast<char>(column.null(row)));
    if (column.null(row)) continue;
    const KeyWriter writer{type(i), &key_, &buffer_};
    VisitType(column.type(), [&]<class T>(T) { writer.Write(column.get<T>(row)); });
    if (constexpr size_t kLongKey = 4096; key_.size() > kLongKey) {
      context_->Fits(2 * key_.size());  // StartsGroup keeps a copy.
      context_->CheckDeadline();
    }
  }
  return key_;
}

bool GroupKeys::StartsGroup(size_t row) {
  if (last_key_ == KeyAt(row)) return false;
  last_key_ = key_;
  return true;
}

}  // namespace tikv::copr
