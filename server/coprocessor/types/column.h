// Column and Batch: the values that the engine works on, a few hundred rows at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "server/coprocessor/types/value.h"

namespace tikv::copr {

inline constexpr size_t kMaxBatchRows = 1024;

// Positions in a batch, ascending.
using Rows = std::span<const uint16_t>;

// Nullable values of one type, by position.  Strings, JSON and vectors are views of memory that
// someone else owns.  Only positions that were set may be read, and T must match type().
class Column {
 public:
  explicit Column(EvalType type) : type_(type) {}
  // A column whose one value, set at position 0, is read at every position.
  static Column Constant(EvalType type);

  EvalType type() const { return type_; }
  // Makes room for positions below `rows`.  Values that were set may be lost.
  void Reserve(size_t rows) {
    if (rows > capacity_) Grow(rows);
  }

  bool null(size_t row) const { return nulls_[row & mask_]; }
  // REQUIRES: !null(row).
  template <class T>
  const T& get(size_t row) const {
    return reinterpret_cast<const T*>(values_.get())[row & mask_];
  }

  void SetNull(size_t row) { nulls_[row] = true; }
  template <class T>
  void Set(size_t row, const T& value) {
    nulls_[row] = false;
    std::construct_at(reinterpret_cast<T*>(values_.get()) + row, value);
  }
  template <class T>
  void Set(size_t row, const std::optional<T>& value) {
    value ? Set(row, *value) : SetNull(row);
  }
  // Sets a default value, for the caller to fill in.
  template <class T>
  T* Emplace(size_t row) {
    nulls_[row] = false;
    return std::construct_at(reinterpret_cast<T*>(values_.get()) + row);
  }
  // Copies the values at `rows`.  REQUIRES: from.type() == type().
  void Copy(const Column& from, Rows rows);

 private:
  void Grow(size_t rows);

  EvalType type_;
  size_t mask_ = ~size_t{0};
  size_t capacity_ = 0;
  std::unique_ptr<bool[]> nulls_;
  std::unique_ptr<std::byte[]> values_;
};

// The input of expressions and executors.  Filters remove positions from `selected`; they never
// move values.
class Batch {
 public:
  virtual ~Batch() = default;
  // The column is valid at the positions that are selected now.  A scan decodes it on first use.
  virtual const Column& column(size_t index) = 0;

  size_t size = 0;  // Positions are below this.  At most kMaxBatchRows.
  std::vector<uint16_t> selected;
};

}  // namespace tikv::copr
