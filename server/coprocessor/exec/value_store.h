// ValueStore: values that an executor keeps from one batch to the next.
#pragma once

#include <memory>

#include "server/coprocessor/types/column.h"
#include "server/coprocessor/types/eval_context.h"

namespace tikv::copr {

// Numbered slots of one type, which own their bytes.  Their memory is charged to the request.
// Comparisons return negative, zero or positive, and NULL sorts first.
class ValueStore {
 public:
  // Columns passed to it must be of type.storage_type().  `context` must outlive it.
  static std::unique_ptr<ValueStore> Make(const FieldType& type, EvalContext* context);
  virtual ~ValueStore() = default;

  // Adds NULL slots until there are so many.
  virtual void Grow(size_t slots) = 0;
  // Removes all slots.
  virtual void Clear() = 0;

  virtual bool null(size_t slot) const = 0;
  virtual void Set(size_t slot, const Column& from, size_t row) = 0;
  virtual int Compare(const Column& column, size_t row, size_t slot) const = 0;
  virtual int Compare(size_t slot, size_t other_slot) const = 0;
  // The values in these slots, from position 0 on.  Valid until the store changes.
  virtual const Column& Load(std::span<const uint32_t> slots) = 0;
};

}  // namespace tikv::copr
