#include "lib/base/cluster_format.h"

#include <algorithm>
#include <charconv>

#include "lib/base/status.h"

namespace tikv {
namespace {

constexpr std::string_view kStorePrefix = "format-";
constexpr std::string_view kMemberPrefix = "pd-format-";
constexpr std::string_view kAuthenticatesMark = ",member-cn";
constexpr std::string_view kUserAgentPrefix = "tikv-cpp/format-";
constexpr std::string_view kHoldSuffix = ",hold";
constexpr std::string_view kTooOld = "is too old for this cluster";

std::optional<int> FormatAfter(std::string_view prefix, std::string_view text) {
  if (!text.starts_with(prefix)) return std::nullopt;
  int format = 0;
  std::from_chars(text.data() + prefix.size(), text.data() + text.size(), format);
  return format > 0 ? std::optional(format) : std::nullopt;
}

}  // namespace

std::string StoreAnnouncement() { return fmt::format("{}{}", kStorePrefix, kCurrentFormat); }

int FormatOfStore(std::string_view git_hash) {
  return FormatAfter(kStorePrefix, git_hash).value_or(1);
}

std::string MemberAnnouncement(bool holds, bool authenticates) {
  return fmt::format("{}{}{}{}", kMemberPrefix, kCurrentFormat,
                     authenticates ? kAuthenticatesMark : "", holds ? kHoldSuffix : "");
}

int FormatOfMember(std::string_view git_hash) {
  return std::max(FormatAfter(kMemberPrefix, git_hash).value_or(0), kLegacyFormat);
}

bool MemberHoldsFormat(std::string_view git_hash) { return git_hash.ends_with(kHoldSuffix); }

bool MemberAuthenticates(std::string_view git_hash) {
  return git_hash.find(kAuthenticatesMark) != std::string_view::npos;
}

std::string FormatUserAgent() { return fmt::format("{}{}", kUserAgentPrefix, kCurrentFormat); }

std::optional<int> FormatOfCaller(std::string_view user_agent) {
  if (user_agent.starts_with("grpc-c++/1.51.1 ")) return kLegacyFormat;
  return FormatAfter(kUserAgentPrefix, user_agent);
}

absl::Status CheckServerFormat(std::string_view server, int format, int cluster_format) {
  if (format >= cluster_format) return absl::OkStatus();
  return FailedPrecondition(
      "{} {}: the cluster format is {}, and it understands at most format {}. Start a newer "
      "release on the same data directory",
      server, kTooOld, cluster_format, format);
}

bool IsServerTooOld(const absl::Status& status) {
  return Message(status).find(kTooOld) != std::string_view::npos;
}

absl::Status CheckFeatureFormat(std::string_view feature, int needed, int usable) {
  if (usable >= needed) return absl::OkStatus();
  if (usable == 0) return Unavailable("the cluster format is not known yet: waiting for PD");
  return FailedPrecondition(
      "{} needs format version {}, but the cluster uses {}: `tikv-ctl format show` says why",
      feature, needed, usable);
}

}  // namespace tikv
