// FieldType: the SQL type of a column or an expression, as TiDB declares it in a plan.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/coprocessor/types/collation.h"

namespace tikv::copr {

// MySQL's type codes.
enum class SqlType : uint8_t {
  kUnspecified = 0,
  kTinyInt = 1,
  kSmallInt = 2,
  kInt = 3,
  kFloat = 4,
  kDouble = 5,
  kNull = 6,
  kTimestamp = 7,
  kBigInt = 8,
  kMediumInt = 9,
  kDate = 10,
  kDuration = 11,  // TIME
  kDateTime = 12,
  kYear = 13,
  kNewDate = 14,
  kVarchar = 15,
  kBit = 16,
  kVector = 225,
  kJson = 245,
  kDecimal = 246,
  kEnum = 247,
  kSet = 248,
  kTinyBlob = 249,
  kMediumBlob = 250,
  kLongBlob = 251,
  kBlob = 252,
  kVarString = 253,
  kChar = 254,
  kGeometry = 255,
};

// How values are held in memory.  value.h maps each to its C++ type.
enum class EvalType : uint8_t {
  kInt,
  kReal,
  kDecimal,
  kString,
  kDateTime,
  kDuration,
  kJson,
  kVector,
};

// `length` and `scale` come from the client: any int is possible, so clamp them before use.
struct FieldType {
  static constexpr int kUnspecified = -1;

  // The bits of `flags`.
  static constexpr uint32_t kNotNull = 1 << 0;
  static constexpr uint32_t kUnsigned = 1 << 5;
  static constexpr uint32_t kBinary = 1 << 7;
  static constexpr uint32_t kParseToJson = 1 << 18;
  static constexpr uint32_t kIsBoolean = 1 << 19;

  bool has(uint32_t flag) const { return (flags & flag) != 0; }
  bool is_unsigned() const { return has(kUnsigned); }
  // ENUM, SET and BIT, which read as numbers or as strings.
  bool is_hybrid() const {
    return type == SqlType::kEnum || type == SqlType::kSet || type == SqlType::kBit;
  }
  // BINARY, VARBINARY and the BLOBs.
  bool is_binary_string() const;
  // Fractional second digits, from 0 to 6.
  int fsp() const { return scale < 0 ? 0 : scale > 6 ? 6 : scale; }
  // How a column of this type is held.  Hybrid types are held as their numbers.
  EvalType storage_type() const;
  // The text of an ENUM or SET value, or the bytes of a BIT value.  REQUIRES: is_hybrid().
  std::string HybridText(uint64_t value) const;
  // The reverse.  What names no member counts as 0.
  uint64_t HybridValue(std::string_view text) const;

  SqlType type = SqlType::kBigInt;
  uint32_t flags = 0;
  int length = kUnspecified;  // TiDB's flen: characters, digits, bits or vector dimensions.
  int scale = kUnspecified;   // TiDB's decimal: digits after the point.
  Charset charset = Charset::kBinary;
  // Never null.  On a function call, this is the collation that the function compares with.
  const Collation* collation = &Collation::Binary();
  std::vector<std::string> members;  // Of an ENUM or SET.
};

}  // namespace tikv::copr
