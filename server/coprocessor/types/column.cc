#include "server/coprocessor/types/column.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::copr {

Column Column::Constant(EvalType type) {
  Column column(type);
  column.Grow(1);
  column.mask_ = 0;
  column.SetNull(0);
  return column;
}

void Column::Copy(const Column& from, Rows rows) {
  CHECK(from.type_ == type_);
  VisitType(type_, [&]<class T>(T) {
    for (const uint16_t row : rows) from.null(row) ? SetNull(row) : Set(row, from.get<T>(row));
  });
}

void Column::Grow(size_t rows) {
  CHECK_LE(rows, kMaxBatchRows);
  const size_t width = VisitType(type_, []<class T>(T) {
    static_assert(std::is_trivially_copyable_v<T>);
    return sizeof(T);
  });
  nulls_ = std::make_unique_for_overwrite<bool[]>(rows);
  // An evaluation that fails half-way leaves positions unset, and they must be safe to read.
  std::fill_n(nulls_.get(), rows, true);
  values_ = std::make_unique_for_overwrite<std::byte[]>(rows * width);
  capacity_ = rows;
}

}  // namespace tikv::copr
