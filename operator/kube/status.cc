#include "operator/kube/status.h"

#include <absl/strings/cord.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <fmt/core.h>

namespace tikv_operator::kube {
namespace {

constexpr char kRetryAfter[] = "kubernetes/retry-after-seconds";

absl::StatusCode CodeOf(int code, const std::string& reason) {
  switch (code) {
    case 400:
    case 422:
      return absl::StatusCode::kInvalidArgument;
    case 401:
      return absl::StatusCode::kUnauthenticated;
    case 403:
      return absl::StatusCode::kPermissionDenied;
    case 404:
      return absl::StatusCode::kNotFound;
    case 409:
      return reason == "AlreadyExists" ? absl::StatusCode::kAlreadyExists
                                       : absl::StatusCode::kAborted;
    case 410:
      return absl::StatusCode::kOutOfRange;
    case 429:
      return absl::StatusCode::kResourceExhausted;
    default:
      return absl::StatusCode::kUnavailable;
  }
}

void SetRetryAfter(int64_t seconds, absl::Status* status) {
  if (seconds > 0) status->SetPayload(kRetryAfter, absl::Cord(absl::AlphaNum(seconds).Piece()));
}

}  // namespace

absl::Status ToStatus(int code, const Json& body) {
  std::string text = TextAt(body, {"message"});
  if (text.empty()) text = fmt::format("the API server answered {}", code);
  absl::Status status(CodeOf(code, TextAt(body, {"reason"})), text);
  SetRetryAfter(IntegerAt(body, {"details", "retryAfterSeconds"}).value_or(0), &status);
  return status;
}

absl::Status ToStatus(const tikv::http::Response& response) {
  if (response.status >= 200 && response.status < 300) return absl::OkStatus();
  absl::Status status = ToStatus(response.status, Json::parse(response.body, nullptr, false));
  int64_t seconds = 0;
  const auto header = tikv::http::FindHeader(response.headers, "Retry-After");
  if (header.has_value() && absl::SimpleAtoi(std::string(*header), &seconds)) {
    SetRetryAfter(seconds, &status);
  }
  return status;
}

std::optional<tikv::Duration> RetryAfter(const absl::Status& status) {
  const auto payload = status.GetPayload(kRetryAfter);
  int64_t seconds = 0;
  if (!payload.has_value() || !absl::SimpleAtoi(std::string(*payload), &seconds)) return {};
  return std::chrono::seconds(seconds);
}

}  // namespace tikv_operator::kube
