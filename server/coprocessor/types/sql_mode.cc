#include "server/coprocessor/types/sql_mode.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>

#include "lib/base/status.h"
#include "server/coprocessor/types/eval_context.h"

namespace tikv::copr {
namespace {

struct NamedSqlMode {
  std::string_view name;
  uint64_t bits;
};

constexpr NamedSqlMode kSqlModes[] = {
    {"ALLOW_INVALID_DATES", Session::kAllowInvalidDates},
    {"ERROR_FOR_DIVISION_BY_ZERO", Session::kErrorForDivisionByZero},
    {"NO_UNSIGNED_SUBTRACTION", Session::kNoUnsignedSubtraction},
    {"NO_ZERO_DATE", Session::kNoZeroDate},
    {"NO_ZERO_IN_DATE", Session::kNoZeroInDate},
    {"STRICT_ALL_TABLES", Session::kStrictAllTables},
    {"STRICT_TRANS_TABLES", Session::kStrictTransTables},
    {"TRADITIONAL", Session::kDefaultSqlMode | Session::kStrictAllTables},
};

// These change nothing that a store computes.
constexpr std::string_view kOtherSqlModes =
    ",ANSI,ANSI_QUOTES,DB2,HIGH_NOT_PRECEDENCE,IGNORE_SPACE,INVALID_DATES,MAXDB,MSSQL,MYSQL323,"
    "MYSQL40,NOT_USED,NO_AUTO_CREATE_USER,NO_AUTO_VALUE_ON_ZERO,NO_BACKSLASH_ESCAPES,"
    "NO_DIR_IN_CREATE,NO_ENGINE_SUBSTITUTION,NO_FIELD_OPTIONS,NO_KEY_OPTIONS,NO_TABLE_OPTIONS,"
    "ONLY_FULL_GROUP_BY,ORACLE,PAD_CHAR_TO_FULL_LENGTH,PIPES_AS_CONCAT,POSTGRESQL,REAL_AS_FLOAT,";

}  // namespace

absl::StatusOr<uint64_t> ParseSqlMode(std::string_view text) {
  uint64_t bits = 0;
  for (const auto part : absl::StrSplit(std::string(text), ',', absl::SkipWhitespace())) {
    const std::string name = absl::AsciiStrToUpper(absl::StripAsciiWhitespace(part));
    const auto* mode = std::ranges::find(kSqlModes, name, &NamedSqlMode::name);
    if (mode != std::end(kSqlModes)) {
      bits |= mode->bits;
    } else if (kOtherSqlModes.find(fmt::format(",{},", name)) == std::string_view::npos) {
      return InvalidArgument("unknown SQL mode {}", name);
    }
  }
  return bits;
}

}  // namespace tikv::copr
