// DateTime and SqlDuration: MySQL's DATE, DATETIME and TIMESTAMP, and its TIME.
#pragma once

#include <absl/time/time.h>

#include <compare>
#include <cstdint>
#include <string>

#include "server/coprocessor/types/field_type.h"

namespace tikv::copr {

// A date and a time of day in the session's time zone, with its type and fractional second digits.
// Fields may be zero or name a day that does not exist.  Trivially copyable; the default is the
// zero DATETIME.
class DateTime {
 public:
  // From the form in rows, index keys and plans.  Any input gives fields that are safe to use.
  // REQUIRES: 0 <= fsp <= 6.
  static DateTime FromPacked(uint64_t packed, SqlType type, int fsp);
  uint64_t Packed() const;
  // The eight bytes that stand for it in a TypeChunk reply.
  uint64_t chunk_bits() const { return bits_; }
  // Orders as the values do, whatever their types and precisions.
  uint64_t order() const { return bits_ >> 4; }
  bool is_zero() const { return order() == 0; }
  SqlType type() const;

  // The same instant as a clock in another zone shows it.  TIMESTAMPs are stored in UTC.  The zero
  // value stays zero.
  DateTime ConvertZone(absl::TimeZone from, absl::TimeZone to) const;
  std::string ToString() const;

 private:
  // From the top: year (14 bits), month (4), day (5), hour (5), minute (6), second (6),
  // microsecond (20), then type and precision (4).
  uint64_t bits_ = 0;
};

// A TIME value.  Its fractional second digits are those of its FieldType.
struct SqlDuration {
  // REQUIRES: 0 <= fsp <= 6.
  std::string ToString(int fsp) const;
  auto operator<=>(const SqlDuration&) const = default;

  int64_t nanos = 0;
};

}  // namespace tikv::copr
