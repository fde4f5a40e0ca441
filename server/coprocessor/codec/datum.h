// Datums: values with a leading type flag, as in keys, rows of format 1 and TypeDefault replies.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "server/coprocessor/types/column.h"
#include "server/coprocessor/types/eval_context.h"

namespace tikv::copr {

// The first byte of a datum.
enum class DatumFlag : uint8_t {
  kNull = 0,
  kBytes = 1,  // Memcomparable.
  kCompactBytes = 2,
  kInt = 3,
  kUint = 4,
  kFloat = 5,
  kDecimal = 6,
  kDuration = 7,
  kVarint = 8,
  kUvarint = 9,
  kJson = 10,
  kVector = 20,
};

inline constexpr std::string_view kNullDatum{"\0", 1};

// These read memcomparable numbers.  REQUIRES: at least 8 bytes.
inline uint64_t ReadComparableUint(std::string_view bytes) {
  uint64_t value = 0;
  std::memcpy(&value, bytes.data(), 8);
  return std::byteswap(value);
}
inline int64_t ReadComparableInt(std::string_view bytes) {
  return static_cast<int64_t>(ReadComparableUint(bytes) ^ uint64_t{1} << 63);
}
double ReadComparableDouble(std::string_view bytes);

// Removes one datum from the front of `in` and returns it.  nullopt if it is malformed.
std::optional<std::string_view> CutDatum(std::string_view* in);
// The number in an integer datum; nullopt for other kinds.
std::optional<int64_t> DatumToInt(std::string_view datum);

// Turns stored values of one type into the values of a column.  Each function returns false if the
// bytes are not such a value.  Strings may point into the input or into the context's memory.
class ValueDecoder {
 public:
  // Both must outlive the decoder.
  ValueDecoder(const FieldType* type, EvalContext* context)
      : type_(type), storage_(type->storage_type()), context_(context) {}

  // REQUIRES: `datum` comes from CutDatum.
  bool FromDatum(std::string_view datum, Column* out, size_t row) const;
  // A cell of a row of format 2.
  bool FromCell(std::string_view cell, Column* out, size_t row) const;

 private:
  bool SetNumber(int64_t number, Column* out, size_t row) const;
  bool SetBody(std::string_view body, Column* out, size_t row) const;

  const FieldType* type_;
  EvalType storage_;
  EvalContext* context_;
};

// Appends a value in the compact form that rows of format 1 use.  TIMESTAMPs go from `zone` to UTC.
void AppendDatum(const Column& column, size_t row, const FieldType& type, absl::TimeZone zone,
                 std::string* out);

}  // namespace tikv::copr
