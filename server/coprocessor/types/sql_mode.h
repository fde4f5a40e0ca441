// The text form of sql_mode.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>

namespace tikv::copr {

// Takes what `SELECT @@sql_mode` prints, in any letter case, and returns the bits that Session
// names.  InvalidArgument for a mode that TiDB does not have.
absl::StatusOr<uint64_t> ParseSqlMode(std::string_view text);

}  // namespace tikv::copr
