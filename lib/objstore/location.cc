#include "lib/objstore/location.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <map>

#include "lib/base/status.h"
#include "lib/http/message.h"
#include "lib/objstore/object_store.h"

namespace tikv::objstore {
namespace {

std::string TrimSlashes(std::string_view path) {
  while (path.starts_with('/')) path.remove_prefix(1);
  while (path.ends_with('/')) path.remove_suffix(1);
  return std::string(path);
}

bool ConsistsOf(std::string_view text, std::string_view besides_alphanumerics) {
  return text.size() <= 255 && std::ranges::all_of(text, [&](char c) {
           return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
                  besides_alphanumerics.find(c) != std::string_view::npos;
         });
}

// Paths show in messages and logs.
absl::Status CheckPath(const std::string& path) {
  std::string text = absl::AsciiStrToLower(path);
  std::ranges::replace(text, '_', '-');
  if (absl::StrContains(text, "access-key=") || absl::StrContains(text, "session-token="))
    return InvalidArgument(
        R"(the URL has credentials in its path; the options of an S3 URL follow a "?")");
  return CheckName(path);
}

// The bucket and the region become parts of a host name, and so must not be able to end it.
absl::Status NormalizeS3(backup::S3* s3) {
  if (s3->bucket().size() < 3 || !ConsistsOf(s3->bucket(), ".-_"))
    return InvalidArgument("the S3 bucket's name is missing or invalid");
  RETURN_IF_ERROR(CheckRegion(s3->region()));
  ASSIGN_OR_RETURN(*s3->mutable_endpoint(), NormalizeEndpoint(s3->endpoint()));
  if (!s3->role_arn().empty() || !s3->external_id().empty() || !s3->profile().empty()) {
    return Unimplemented(
        "a request cannot choose role-arn, external-id or profile; set AWS_PROFILE for the stores "
        "instead");
  }
  if (s3->access_key().empty() != s3->secret_access_key().empty())
    return InvalidArgument("access-key and secret-access-key must be given together");
  s3->set_prefix(TrimSlashes(s3->prefix()));
  return s3->prefix().empty() ? absl::OkStatus() : CheckPath(s3->prefix());
}

absl::Status SetS3Option(std::string name, const std::string& value, backup::S3* s3) {
  std::ranges::replace(name, '_', '-');
  if (name == "force-path-style") {
    s3->set_force_path_style(value == "true");
    return value == "true" || value == "false"
               ? absl::OkStatus()
               : InvalidArgument("force-path-style must be true or false");
  }
  const std::map<std::string_view, std::string*> options = {
      {"endpoint", s3->mutable_endpoint()},
      {"region", s3->mutable_region()},
      {"access-key", s3->mutable_access_key()},
      {"secret-access-key", s3->mutable_secret_access_key()},
      {"session-token", s3->mutable_session_token()},
      {"storage-class", s3->mutable_storage_class()},
      {"sse", s3->mutable_sse()},
      {"sse-kms-key-id", s3->mutable_sse_kms_key_id()},
      {"acl", s3->mutable_acl()}};
  const auto option = options.find(name);
  if (option == options.end()) {
    // Not quoted: it may be the second half of a secret with an ampersand.
    std::string known;
    for (const auto& [key, field] : options) known.append(key).append(", ");
    return InvalidArgument("the URL has an unknown option; the options are {}force-path-style",
                           known);
  }
  *option->second = value;
  return absl::OkStatus();
}

absl::Status ParseS3(std::string_view rest, backup::S3* s3) {
  const std::string_view path = rest.substr(0, rest.find('?'));
  s3->set_bucket(std::string(path.substr(0, path.find('/'))));
  s3->set_prefix(http::PercentDecode(path.substr(s3->bucket().size()), false));
  s3->set_force_path_style(true);
  const std::string query(rest.substr(std::min(path.size() + 1, rest.size())));
  for (const auto option : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair =
        absl::StrSplit(option, absl::MaxSplits('=', 1));
    RETURN_IF_ERROR(SetS3Option(pair.first, http::PercentDecode(pair.second, false), s3));
  }
  return absl::OkStatus();
}

bool IsWithin(const std::string& outer, const std::string& inner) {
  return outer.empty() || inner == outer || inner.starts_with(outer + "/");
}

}  // namespace

absl::StatusOr<Location> ParseLocation(std::string_view url) {
  Location location;
  const size_t colon = url.find("://");
  const std::string_view scheme = colon == std::string_view::npos ? "local" : url.substr(0, colon);
  if (colon != std::string_view::npos) url.remove_prefix(colon + 3);
  if (scheme == "local" || scheme == "file") location.mutable_local()->set_path(std::string(url));
  if (scheme == "s3") RETURN_IF_ERROR(ParseS3(url, location.mutable_s3()));
  return Normalize(std::move(location));
}

absl::StatusOr<Location> Normalize(Location location) {
  if (location.has_s3()) {
    RETURN_IF_ERROR(NormalizeS3(location.mutable_s3()));
    return location;
  }
  if (!location.has_local())
    return Unimplemented("only folders (local://) and S3 buckets (s3://) are supported");
  const std::string path = TrimSlashes(location.local().path());
  if (!location.local().path().starts_with('/') || path.empty())
    return InvalidArgument("a folder must be given by its absolute path, and cannot be /");
  RETURN_IF_ERROR(CheckPath(path));
  location.mutable_local()->set_path("/" + path);
  return location;
}

absl::StatusOr<std::string> NormalizeEndpoint(std::string_view url) {
  std::string endpoint = TrimSlashes(url);
  if (endpoint.empty()) return endpoint;
  if (endpoint.starts_with("http://") || endpoint.starts_with("https://")) {
    const std::string rest = endpoint.substr(endpoint.find("//") + 2);
    const std::string host = rest.substr(0, rest.find('/'));
    if (CheckName(rest).ok() && ConsistsOf(host, ".-_:[]") &&
        ConsistsOf(rest.substr(host.size()), "/.-_~"))
      return endpoint;
  }
  return InvalidArgument(
      "the endpoint must be http://HOST[:PORT][/PATH] or https://HOST[:PORT][/PATH]");
}

absl::Status CheckRegion(std::string_view region) {
  return ConsistsOf(region, "-_") ? absl::OkStatus() : InvalidArgument("the S3 region is invalid");
}

std::string Describe(const Location& location) {
  if (location.has_local()) return "local://" + location.local().path();
  const backup::S3& s3 = location.s3();
  return fmt::format("s3://{}{}{}{}{}", s3.bucket(), s3.prefix().empty() ? "" : "/", s3.prefix(),
                     s3.endpoint().empty() ? "" : "?endpoint=", s3.endpoint());
}

Location Below(Location location, std::string_view folder) {
  std::string* path = location.has_local() ? location.mutable_local()->mutable_path()
                                           : location.mutable_s3()->mutable_prefix();
  if (!path->empty() && !folder.empty()) path->push_back('/');
  path->append(folder);
  return location;
}

bool Contains(const Location& outer, const Location& inner) {
  if (outer.backend_case() != inner.backend_case()) return false;
  if (outer.has_local()) return IsWithin(outer.local().path(), inner.local().path());
  return outer.s3().endpoint() == inner.s3().endpoint() &&
         outer.s3().bucket() == inner.s3().bucket() &&
         IsWithin(outer.s3().prefix(), inner.s3().prefix());
}

}  // namespace tikv::objstore
