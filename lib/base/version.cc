#include "lib/base/version.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv {

absl::StatusOr<Version> Version::Parse(std::string_view text) {
  std::string_view rest = text;
  if (!rest.empty() && (rest[0] == 'v' || rest[0] == 'V')) rest.remove_prefix(1);
  Version v;
  rest = rest.substr(0, rest.find('+'));
  if (auto dash = rest.find('-'); dash != rest.npos) {
    v.suffix = rest.substr(dash + 1);
    rest = rest.substr(0, dash);
  }
  uint64_t* const parts[] = {&v.major, &v.minor, &v.patch};
  for (int i = 0; i < 3; ++i) {
    auto dot = i < 2 ? rest.find('.') : rest.size();
    if (dot == rest.npos) return InvalidArgument("{} is not in dotted-tri format", text);
    auto n = ParseDecimal(rest.substr(0, dot));
    if (!n) return InvalidArgument("strconv.ParseInt: parsing \"{}\": invalid syntax", text);
    *parts[i] = *n;
    rest.remove_prefix(std::min(rest.size(), dot + 1));
  }
  return v;
}

bool operator<(const Version& a, const Version& b) {
  return std::tie(a.major, a.minor, a.patch) < std::tie(b.major, b.minor, b.patch);
}

bool Version::CompatibleWith(const Version& cluster) const {
  return cluster < *this || (major == cluster.major && minor == cluster.minor);
}

std::string Version::Text() const {
  std::string out = fmt::format("{}.{}.{}", major, minor, patch);
  return suffix.empty() ? out : out + "-" + suffix;
}

}  // namespace tikv
