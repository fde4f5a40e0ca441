#include "lib/objstore/aws_protocol.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <absl/time/time.h>

#include <pugixml.hpp>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "lib/objstore/location.h"

namespace tikv::objstore {
namespace {

using encryption::HmacSha256, encryption::Sha256;

std::string LowerHex(std::string_view bytes) { return absl::AsciiStrToLower(Hex(bytes)); }

std::string CollapseSpaces(const std::string& text) {
  return absl::StrJoin(absl::StrSplit(text, ' ', absl::SkipEmpty()), " ");
}

std::optional<std::string> FindElement(const std::string& document, std::string_view element) {
  pugi::xml_document xml;
  if (!xml.load_buffer(document.data(), document.size())) return std::nullopt;
  const pugi::xml_node found =
      xml.find_node([element](pugi::xml_node node) { return node.name() == element; });
  if (found.empty()) return std::nullopt;
  return found.child_value();
}

// "SCHEME://HOST[:PORT]" of a redirect's target; "" if it has no valid one.
std::string RedirectOrigin(const http::Response& response) {
  std::string url(http::FindHeader(response.headers, "location").value_or(""));
  url = url.substr(0, url.find_first_of("/?", url.find("//") + 2));
  return NormalizeEndpoint(url).value_or("");
}

// From "https://[BUCKET.]s3.REGION.DOMAIN", or its older form with "s3-REGION".
std::string RegionInOrigin(std::string_view origin, std::string_view domain) {
  if (!origin.ends_with(fmt::format(".{}", domain))) return "";
  origin.remove_suffix(domain.size() + 1);
  origin.remove_prefix(origin.find_last_of("./") + 1);
  if (origin.starts_with("s3-")) origin.remove_prefix(3);
  return std::ranges::count(origin, '-') >= 2 ? std::string(origin) : "";
}

absl::StatusCode Classify(int status, std::string_view code) {
  using enum absl::StatusCode;
  static constexpr std::pair<std::string_view, absl::StatusCode> kCodes[] = {
      {"BadDigest", kUnavailable},
      {"ConditionalRequestConflict", kUnavailable},
      {"ExpiredToken", kUnauthenticated},
      {"IDPCommunicationError", kUnavailable},
      {"IncompleteBody", kUnavailable},
      {"InvalidObjectState", kFailedPrecondition},
      {"NoSuchBucket", kInvalidArgument},
      {"NoSuchUpload", kAborted},
      {"OperationAborted", kUnavailable},
      {"PriorRequestNotComplete", kUnavailable},
      {"RequestLimitExceeded", kUnavailable},
      {"RequestTimeout", kUnavailable},
      {"SlowDown", kUnavailable},
      {"TokenRefreshRequired", kUnauthenticated},
      {"XAmzContentSHA256Mismatch", kUnavailable}};
  for (const auto& [name, kind] : kCodes) {
    if (name == code) return kind;
  }
  if (code.find("Throttl") != std::string_view::npos) return kUnavailable;
  if (status == 401 || status == 403) return kPermissionDenied;
  if (status == 404) return kNotFound;
  if (status == 412) return kAborted;
  if (status == 416) return kOutOfRange;
  if (status == 507) return kResourceExhausted;
  const bool may_pass =
      status / 100 == 2 || status == 408 || status == 429 || (status >= 500 && status != 501);
  return may_pass ? kUnavailable : kInvalidArgument;
}

std::string Advice(const http::Response& response, std::string_view code) {
  if (code == "InvalidObjectState")
    return "; the object is archived, so restore it in the bucket first";
  if (code == "RequestTimeTooSkewed") return "; check this machine's clock";
  if (code == "AuthorizationHeaderMalformed") return "; check the region";
  if (response.status / 100 != 3) return "";
  const std::string origin = RedirectOrigin(response);
  if (origin.empty()) return "; check the region and the endpoint";
  return fmt::format(
      "; it redirects to {}, but requests go only to the endpoint and bucket in the URL", origin);
}

}  // namespace

std::string_view DomainOf(std::string_view region) {
  static constexpr std::pair<std::string_view, std::string_view> kPartitions[] = {
      {"cn-", "amazonaws.com.cn"}, {"eusc-", "amazonaws.eu"},     {"eu-isoe-", "cloud.adc-e.uk"},
      {"us-iso-", "c2s.ic.gov"},   {"us-isob-", "sc2s.sgov.gov"}, {"us-isof-", "csp.hci.ic.gov"}};
  for (const auto& [prefix, domain] : kPartitions) {
    if (region.starts_with(prefix)) return domain;
  }
  return "amazonaws.com";
}

std::string DefaultEndpoint(std::string_view service, std::string_view region) {
  return fmt::format("https://{}.{}.{}", service, region, DomainOf(region));
}

HttpRequest Sign(AwsRequest request, const AwsService& service, const Credentials& credentials,
                 WallTime now) {
  const size_t host = service.endpoint.find("//") + 2;
  const std::string origin = service.endpoint.substr(0, service.endpoint.find('/', host));
  const std::string time =
      absl::FormatTime("%Y%m%dT%H%M%SZ", absl::FromUnixNanos(now.nanos), absl::UTCTimeZone());
  const std::string body_hash = LowerHex(Sha256::Of(request.body));
  request.headers["host"] = origin.substr(host);
  request.headers["x-amz-date"] = time;
  request.headers["x-amz-content-sha256"] = body_hash;
  request.headers["x-amz-security-token"] = credentials.session_token;
  std::erase_if(request.headers, [](const auto& header) { return header.second.empty(); });

  std::string lines, names;
  for (const auto& [name, value] : request.headers) {
    lines += fmt::format("{}:{}\n", name, CollapseSpaces(value));
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string path = service.endpoint.substr(origin.size()) +
                           absl::StrReplaceAll(http::PercentEncode(request.path), {{"%2F", "/"}});
  const std::string query = EncodeQuery(request.query);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, query, lines, names, body_hash);
  const std::vector<std::string> parts = {time.substr(0, 8), service.region, service.name,
                                          "aws4_request"};
  const std::string scope = absl::StrJoin(parts, "/");
  std::string key = "AWS4" + credentials.secret_key;
  for (const std::string& part : parts) key = HmacSha256(key, part);
  const std::string signature = HmacSha256(
      key,
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, LowerHex(Sha256::Of(canonical))));
  request.headers["authorization"] =
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                  credentials.access_key, scope, names, LowerHex(signature));
  return {request.method, origin + path + (query.empty() ? "" : "?") + query,
          std::move(request.headers), request.body};
}

std::string EncodeQuery(const std::map<std::string, std::string>& query) {
  std::string out;
  for (const auto& [name, value] : query) {
    out += fmt::format("{}{}={}", out.empty() ? "" : "&", name, http::PercentEncode(value));
  }
  return out;
}

std::string XmlText(const std::string& document, const char* element) {
  return FindElement(document, element).value_or("");
}

// Only the error's code is passed on, because its other parts may quote the credentials.
absl::Status StatusOf(const http::Response& response, const char* result) {
  const bool success = response.status / 100 == 2;
  if (success && (result == nullptr || FindElement(response.body, result))) return absl::OkStatus();
  std::string code = XmlText(response.body, "Code").substr(0, 64);
  std::erase_if(code, [](unsigned char c) { return !absl::ascii_isalnum(c); });
  if (success && code.empty()) return Unavailable("the server's answer has no {}", result);
  return {Classify(response.status, code),
          fmt::format("the server answered {}{}{}{}", response.status, code.empty() ? "" : " ",
                      code, Advice(response, code))};
}

std::string RedirectedRegion(const http::Response& response, const std::string& current) {
  if (response.status / 100 != 3 && response.status != 400) return "";
  std::string region(http::FindHeader(response.headers, "x-amz-bucket-region").value_or(""));
  if (region.empty()) region = XmlText(response.body, "Region");
  if (region.empty()) region = RegionInOrigin(RedirectOrigin(response), DomainOf(current));
  return region != current && CheckRegion(region).ok() && DomainOf(region) == DomainOf(current)
             ? region
             : "";
}

}  // namespace tikv::objstore
