#include "lib/objstore/aws.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/time/time.h>
#include <fmt/format.h>

#include <pugixml.hpp>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "lib/env/random.h"

namespace tikv::objstore {
namespace {

using encryption::HmacSha256, encryption::Sha256;

constexpr std::chrono::seconds kRoleLifetime{3600};
constexpr std::chrono::seconds kRequestTimeout{60};

std::string LowerHex(std::string_view bytes) { return absl::AsciiStrToLower(Hex(bytes)); }

std::string EncodeQuery(const std::map<std::string, std::string>& query) {
  std::string out;
  for (const auto& [name, value] : query) {
    out += fmt::format("{}{}={}", out.empty() ? "" : "&", name, http::PercentEncode(value));
  }
  return out;
}

// Only the error's code is passed on, because its other parts may quote the credentials.
absl::Status StatusOfResponse(const http::ClientRequest& request, const http::Response& response) {
  const int status = response.status;
  // The completion of an upload can fail after its status line was sent.
  if (status / 100 == 2 && request.method != "POST") return absl::OkStatus();
  std::string code = XmlText(response.body, "Code").substr(0, 64);
  if (status / 100 == 2 && code.empty()) return absl::OkStatus();
  std::erase_if(code, [](unsigned char c) { return !absl::ascii_isalnum(c); });
  std::string text = fmt::format("the server answered {} {}", status, code);
  if (status == 301 || code == "AuthorizationHeaderMalformed") text += "; check the region";
  if (status == 404 && code != "NoSuchBucket" && code != "NoSuchUpload")
    return absl::NotFoundError(text);
  if (status == 401 || status == 403) return absl::PermissionDeniedError(text);
  if (status == 416) return absl::OutOfRangeError(text);
  if (status == 507) return absl::ResourceExhaustedError(text);
  const bool may_pass = status / 100 == 2 || status >= 500 || status == 429 ||
                        code == "RequestTimeout" || code == "NoSuchUpload";
  return may_pass ? absl::UnavailableError(text) : absl::FailedPreconditionError(text);
}

}  // namespace

absl::StatusOr<http::ClientRequest> Sign(S3Request request, const std::string& origin,
                                         const std::string& region, const Credentials& credentials,
                                         WallTime now) {
  const std::string time =
      absl::FormatTime("%Y%m%dT%H%M%SZ", absl::FromUnixNanos(now.nanos), absl::UTCTimeZone());
  const std::string body_hash = LowerHex(Sha256::Of(request.body));
  request.headers["host"] = origin.substr(origin.find("//") + 2);
  request.headers["x-amz-date"] = time;
  request.headers["x-amz-content-sha256"] = body_hash;
  request.headers["x-amz-security-token"] = credentials.session_token;
  std::erase_if(request.headers, [](const auto& header) { return header.second.empty(); });

  std::string lines, names;
  for (const auto& [name, value] : request.headers) {
    lines += fmt::format("{}:{}\n", name, value);
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string path = absl::StrReplaceAll(http::PercentEncode(request.path), {{"%2F", "/"}});
  const std::string query = EncodeQuery(request.query);
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, query, lines, names, body_hash);
  const std::vector<std::string> scope = {time.substr(0, 8), region, "s3", "aws4_request"};
  std::string key = "AWS4" + credentials.secret_key;
  for (const std::string& part : scope) key = HmacSha256(key, part);
  const std::string signature =
      HmacSha256(key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, fmt::join(scope, "/"),
                                  LowerHex(Sha256::Of(canonical))));
  request.headers["authorization"] =
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                  credentials.access_key, fmt::join(scope, "/"), names, LowerHex(signature));

  for (const auto& [name, value] : request.headers) {
    if (value.size() > (16 << 10) || std::ranges::any_of(value, absl::ascii_iscntrl)) {
      return InvalidArgument(
          "the value for {} is too long, or has a control character such as a newline", name);
    }
  }
  return http::ClientRequest{request.method,
                             origin + path + (query.empty() ? "" : "?") + query,
                             {request.headers.begin(), request.headers.end()},
                             std::string(request.body),
                             kRequestTimeout};
}

std::string XmlText(const std::string& document, const char* element) {
  pugi::xml_document xml;
  xml.load_buffer(document.data(), document.size());
  return xml
      .find_node(
          [element](pugi::xml_node node) { return std::string_view(node.name()) == element; })
      .child_value();
}

AwsClient::AwsClient(FileSystem* fs, Clock* clock, Environment environment)
    : fs_(fs),
      clock_(clock),
      environment_(std::move(environment)),
      http_({.ca_path = environment_("AWS_CA_BUNDLE"), .max_body_bytes = 16 << 20}) {}

std::string AwsClient::DefaultRegion() const {
  for (const char* name : {"AWS_REGION", "AWS_DEFAULT_REGION"}) {
    if (std::string region = environment_(name); !region.empty()) return region;
  }
  return "us-east-1";
}

Credentials AwsClient::StaticCredentials() const {
  Credentials found{environment_("AWS_ACCESS_KEY_ID"), environment_("AWS_SECRET_ACCESS_KEY"),
                    environment_("AWS_SESSION_TOKEN")};
  return found.access_key.empty() || found.secret_key.empty() ? Credentials() : found;
}

absl::StatusOr<Credentials> AwsClient::FindCredentials(const CancelCheck& cancelled) {
  if (Credentials found = StaticCredentials(); !found.access_key.empty()) return found;
  const std::string token_file = environment_("AWS_WEB_IDENTITY_TOKEN_FILE");
  if (token_file.empty()) {
    return PermissionDenied(
        "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_ROLE_ARN and "
        "AWS_WEB_IDENTITY_TOKEN_FILE");
  }
  const MutexLock lock(&mutex_);
  if (clock_->Now() < renew_at_) return assumed_;
  absl::StatusOr<Credentials> fresh = AssumeRole(token_file, cancelled);
  if (!fresh.ok()) {
    // NotFound would pass for a missing object.
    const std::string text =
        fmt::format("cannot get credentials for the web identity: {}", Message(fresh.status()));
    return absl::IsUnavailable(fresh.status()) ? absl::UnavailableError(text)
                                               : absl::PermissionDeniedError(text);
  }
  renew_at_ = clock_->Now() + kRoleLifetime / 2;
  assumed_ = *fresh;
  return fresh;
}

// Kubernetes replaces the token before it expires, so it is read each time.
absl::StatusOr<Credentials> AwsClient::AssumeRole(const std::string& token_file,
                                                  const CancelCheck& cancelled) {
  ASSIGN_OR_RETURN(std::string token, ReadFile(fs_, token_file, 64 << 10));
  absl::StripAsciiWhitespace(&token);
  std::string url = environment_("AWS_ENDPOINT_URL_STS");
  if (url.empty()) url = fmt::format("https://sts.{}.amazonaws.com", DefaultRegion());
  const std::string form = EncodeQuery({{"Action", "AssumeRoleWithWebIdentity"},
                                        {"Version", "2011-06-15"},
                                        {"DurationSeconds", std::to_string(kRoleLifetime.count())},
                                        {"RoleArn", environment_("AWS_ROLE_ARN")},
                                        {"RoleSessionName", "tikv"},
                                        {"WebIdentityToken", token}});
  ASSIGN_OR_RETURN(
      const http::Response response,
      Call({"POST", url, {{"content-type", "application/x-www-form-urlencoded"}}, form},
           cancelled));
  Credentials credentials{XmlText(response.body, "AccessKeyId"),
                          XmlText(response.body, "SecretAccessKey"),
                          XmlText(response.body, "SessionToken")};
  if (credentials.secret_key.empty()) return Unavailable("the answer has no credentials");
  return credentials;
}

absl::StatusOr<http::Response> AwsClient::Call(const http::ClientRequest& request,
                                               const CancelCheck& cancelled) {
  constexpr int kAttempts = 5;
  Random jitter(static_cast<uint64_t>(clock_->Now().nanos));
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<http::Response> response = CallOnce(request, cancelled);
    if (!absl::IsUnavailable(response.status()) || attempt == kAttempts) return response;
    RETURN_IF_ERROR(
        SleepUnless(cancelled, std::chrono::milliseconds(jitter.Between(80, 180) << attempt)));
  }
}

absl::StatusOr<http::Response> AwsClient::CallOnce(const http::ClientRequest& request,
                                                   const CancelCheck& cancelled) {
  absl::StatusOr<http::Response> response = AwaitUnless<http::Response>(
      cancelled, [&](auto done) { http_.FetchAsync(request, std::move(done)); });
  if (absl::IsDeadlineExceeded(response.status()))
    return absl::UnavailableError(response.status().message());
  if (response.ok()) RETURN_IF_ERROR(StatusOfResponse(request, *response));
  return response;
}

}  // namespace tikv::objstore
