// RowV2: a row in TiDB's row format 2.
//
//   128, flags (1 = large), count of values (LE16), count of NULLs (LE16),
//   sorted column ids of the values, sorted column ids of the NULLs  (1 byte each; large: LE32)
//   end offset of each value                                         (LE16; large: LE32)
//   the values, then perhaps a checksum
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

namespace tikv::copr {

// A view of the row's bytes.
class RowV2 {
 public:
  static constexpr char kVersion = '\x80';

  // What a row has for a column.
  enum class Cell : uint8_t { kValue, kNull, kMissing, kDamaged };

  // nullopt if the header is malformed.
  static std::optional<RowV2> Parse(std::string_view bytes) {
    if (bytes.size() < kHeaderBytes || bytes[0] != kVersion) return std::nullopt;
    RowV2 row;
    row.large_ = (bytes[1] & 1) != 0;
    row.values_ = Read<uint16_t>(bytes.data() + 2, 0);
    row.columns_ = row.values_ + Read<uint16_t>(bytes.data() + 4, 0);
    const size_t offsets = kHeaderBytes + row.columns_ * (row.large_ ? 4 : 1);
    const size_t data = offsets + row.values_ * (row.large_ ? 4 : 2);
    if (data > bytes.size()) return std::nullopt;
    row.ids_ = bytes.data() + kHeaderBytes;
    row.offsets_ = bytes.data() + offsets;
    row.data_ = bytes.substr(data);
    return row;
  }

  // `hint` is the column's position in the previous row, which is usually right, and is updated.
  Cell Find(int64_t id, size_t* hint, std::string_view* value) const {
    if (*hint >= values_ || IdAt(*hint) != id) {
      const std::optional<size_t> position = Search(id, 0, values_);
      if (!position) return Search(id, values_, columns_) ? Cell::kNull : Cell::kMissing;
      *hint = *position;
    }
    const size_t begin = *hint == 0 ? 0 : EndAt(*hint - 1);
    const size_t end = EndAt(*hint);
    if (begin > end || end > data_.size()) return Cell::kDamaged;
    *value = {data_.data() + begin, end - begin};
    return Cell::kValue;
  }

 private:
  static constexpr size_t kHeaderBytes = 6;

  template <class T>
  static size_t Read(const char* array, size_t i) {
    T value = 0;
    std::memcpy(&value, array + i * sizeof(T), sizeof(T));
    return value;
  }
  int64_t IdAt(size_t i) const {
    return static_cast<int64_t>(large_ ? Read<uint32_t>(ids_, i) : Read<uint8_t>(ids_, i));
  }
  size_t EndAt(size_t i) const {
    return large_ ? Read<uint32_t>(offsets_, i) : Read<uint16_t>(offsets_, i);
  }
  std::optional<size_t> Search(int64_t id, size_t low, size_t high) const {
    while (low < high) {
      const size_t middle = (low + high) / 2;
      if (IdAt(middle) == id) return middle;
      IdAt(middle) < id ? low = middle + 1 : high = middle;
    }
    return std::nullopt;
  }

  bool large_ = false;
  size_t values_ = 0;
  size_t columns_ = 0;
  const char* ids_ = nullptr;
  const char* offsets_ = nullptr;
  std::string_view data_;
};

}  // namespace tikv::copr
