// `tikv-ctl format`: shows the cluster format, holds it back and releases it.
#pragma once

#include <string>
#include <string_view>

#include "client/admin/pd_api.h"

namespace tikv::client {

// `verb` is show, hold or release.  Returns what to print.  A hold prints the format too, because
// it may have come after the raise.
absl::StatusOr<std::string> RunFormat(const PdApi& pd, std::string_view verb, bool json);

}  // namespace tikv::client
