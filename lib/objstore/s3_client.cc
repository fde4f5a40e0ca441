#include "lib/objstore/s3_client.h"

#include "lib/base/status.h"
#include "lib/env/random.h"

namespace tikv::objstore {
namespace {

// A temporary redirect that leads nowhere else: only another attempt can follow it.
bool RedirectsToItself(const http::Response& response, std::string_view url) {
  if (response.status != 302 && response.status != 307) return false;
  std::string_view target = http::FindHeader(response.headers, "location").value_or("");
  target = target.substr(0, target.find('?'));
  url = url.substr(0, url.find('?'));
  return target.empty() || target == url || target == url.substr(url.find('/', url.find("//") + 2));
}

}  // namespace

AwsService BucketService(const backup::S3& settings, const std::string& region) {
  const bool is_aws = settings.endpoint().empty();
  std::string endpoint = is_aws ? DefaultEndpoint("s3", region) : settings.endpoint();
  // AWS's certificates cover only one more label.
  if (settings.force_path_style() || (is_aws && settings.bucket().find('.') != std::string::npos)) {
    endpoint += "/" + settings.bucket();
  } else {
    endpoint.insert(endpoint.find("//") + 2, settings.bucket() + ".");
  }
  return {"s3", region, endpoint};
}

S3Client::S3Client(S3Context context, backup::S3 settings, CancelCheck cancelled,
                   Duration retry_for)
    : context_(std::move(context)),
      settings_(std::move(settings)),
      cancelled_(std::move(cancelled)),
      retry_for_(retry_for),
      region_(settings_.region()) {}

absl::StatusOr<http::Response> S3Client::Call(const AwsRequest& request) {
  absl::StatusOr<http::Response> response = Retry(request);
  if (response.ok()) return response;
  const absl::Status error =
      Annotate(response.status(),
               fmt::format("{} s3://{}/{}", request.method, settings_.bucket(), request.path));
  if (absl::IsUnauthenticated(error))
    return PermissionDenied("{}; the credentials have expired and cannot be renewed from here",
                            Message(error));
  if (absl::IsAborted(error) && request.headers.contains("if-none-match"))
    return absl::AlreadyExistsError(error.message());
  return absl::IsAborted(error) ? absl::UnavailableError(error.message()) : error;
}

void S3Client::CleanUp(const AwsRequest& request) {
  const MonotonicTime deadline = context_.clock->Now() + std::chrono::seconds(2);
  Attempt(request, [&] { return context_.clock->Now() > deadline; }).IgnoreError();
}

absl::StatusOr<http::Response> S3Client::Retry(const AwsRequest& request) {
  constexpr int kMaxPauseMs = 20'000;
  absl::StatusOr<http::Response> response = Attempt(request, cancelled_);
  const MonotonicTime deadline = context_.clock->Now() + retry_for_;
  Random jitter(static_cast<uint64_t>(deadline.nanos));
  for (int ms = 100; absl::IsUnavailable(response.status()); ms = std::min(2 * ms, kMaxPauseMs)) {
    const Duration left = deadline - context_.clock->Now();
    if (left <= Duration::zero()) break;
    const Duration pause = std::chrono::milliseconds(jitter.Between(0, ms));
    RETURN_IF_ERROR(SleepUnless(cancelled_, std::min(pause, left)));
    response = Attempt(request, cancelled_);
  }
  return response;
}

absl::StatusOr<http::Response> S3Client::Attempt(const AwsRequest& request,
                                                 const CancelCheck& cancelled) {
  RETURN_IF_ERROR(context_.configuration);
  if (!settings_.access_key().empty()) {
    return Send(request,
                {settings_.access_key(), settings_.secret_access_key(), settings_.session_token()},
                cancelled);
  }
  ASSIGN_OR_RETURN(const Credentials used, context_.credentials->Get(cancelled));
  absl::StatusOr<http::Response> response = Send(request, used, cancelled);
  if (!absl::IsUnauthenticated(response.status())) return response;
  context_.credentials->Discard(used);
  ASSIGN_OR_RETURN(const Credentials fresh, context_.credentials->Get(cancelled));
  if (fresh == used && !fresh.expiry) return response;  // Fixed keys, which nothing renews.
  return absl::UnavailableError(response.status().message());
}

absl::StatusOr<http::Response> S3Client::Send(AwsRequest request, const Credentials& credentials,
                                              const CancelCheck& cancelled) {
  constexpr int kMaxRedirects = 2;
  request.path.insert(0, 1, '/');
  for (int redirects = 0;; ++redirects) {
    const std::string region = Region();
    HttpRequest sent =
        Sign(request, BucketService(settings_, region), credentials, context_.clock->Wall());
    // The completion of an upload can take minutes.
    if (request.method == "POST" && request.query.contains("uploadId"))
      sent.max_silence = std::chrono::minutes(15);
    ASSIGN_OR_RETURN(http::Response response, context_.transport->Send(sent, cancelled));
    const absl::Status status = StatusOf(response, request.result);
    if (status.ok()) return response;
    const std::string other = RedirectedRegion(response, region);
    if (other.empty() || redirects == kMaxRedirects)
      return RedirectsToItself(response, sent.url) ? absl::UnavailableError(status.message())
                                                   : status;
    const MutexLock lock(&mutex_);
    region_ = other;
  }
}

std::string S3Client::Region() {
  const MutexLock lock(&mutex_);
  return region_;
}

}  // namespace tikv::objstore
