// SqlError: an error or a warning as a SQL client sees it.
#pragma once

#include <string>

namespace tikv::copr {

// MySQL's and TiDB's error numbers, in order.
enum class ErrorCode : int {
  kOutOfResources = 1041,
  kUnknown = 1105,
  kRegexp = 1139,
  kZlibCorrupt = 1259,
  kDataTruncated = 1265,
  kTruncatedWrongValue = 1292,
  kInvalidCharacterString = 1300,
  kAllowedPacketOverflowed = 1301,
  kDivisionByZero = 1365,
  kDataTooLong = 1406,
  kWrongValueForType = 1411,
  kScaleExceedsPrecision = 1427,
  kDateTimeFunctionOverflow = 1441,
  kDeprecatedSyntax = 1681,
  kDataOutOfRange = 1690,
  kInvalidLogarithm = 3020,
  kQueryTimeout = 3024,
  kInvalidJsonText = 3140,
  kInvalidJsonPath = 3143,
  kJsonPathSelectsMany = 3149,
  kJsonVacuousPath = 3153,
  kJsonTooDeep = 3157,
  kJsonNullKey = 3158,
  kCannotConvertString = 3854,
  kBadNumber = 8029,
  kCastAsSignedOverflow = 8030,
  kCastNegativeAsUnsigned = 8031,
  kIncorrectDateTimeValue = 8034,
  kJsonKeyTooLong = 8129,
  kTimestampInDstTransition = 8179,
};

// TiDB passes both fields on to its client.
struct SqlError {
  ErrorCode code = ErrorCode::kUnknown;
  std::string message;
};

}  // namespace tikv::copr
