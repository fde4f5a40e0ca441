// What the operator knows of the servers' releases.
#pragma once

#include <iterator>
#include <optional>

#include "lib/base/cluster_format.h"
#include "lib/base/version.h"

namespace tikv_operator::spec {

// The newest cluster format that a release understands; nullopt if it is not one of ours.
inline std::optional<int> FormatOfRelease(const tikv::Version& version) {
  constexpr int kFormats[] = {tikv::kLegacyFormat, 8, 9};  // Of 0.1, 0.2, ...
  static_assert(kFormats[std::size(kFormats) - 1] == tikv::kCurrentFormat, "add this release");
  if (version.major != 0 || version.minor < 1 || version.minor > std::size(kFormats)) {
    return std::nullopt;
  }
  return kFormats[version.minor - 1];
}

}  // namespace tikv_operator::spec
