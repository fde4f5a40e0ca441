// What calls to S3 need besides their content: credentials, signatures and retries.
#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <map>
#include <string>

#include "lib/base/mutex.h"
#include "lib/env/file_system.h"
#include "lib/env/posix/sleep.h"
#include "lib/http/client.h"

namespace tikv::objstore {

// Secrets: never to be logged.
struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;
};

// A request before it is signed.  Nothing is percent-encoded.
struct S3Request {
  std::string method;
  std::string path;
  std::map<std::string, std::string> query;
  std::map<std::string, std::string> headers;  // With lower-case names.
  std::string_view body;
};

// Signature version 4.  `origin` is "SCHEME://HOST[:PORT]".  InvalidArgument for a header value
// with a control character.
absl::StatusOr<http::ClientRequest> Sign(S3Request request, const std::string& origin,
                                         const std::string& region, const Credentials& credentials,
                                         WallTime now);

// The text of the first element with this name; "" if there is none.
std::string XmlText(const std::string& document, const char* element);

// Returns an environment variable, or "".
using Environment = std::function<std::string(const char*)>;

// One for a process.  Thread-safe.
class AwsClient {
 public:
  // `fs` and `clock` must outlive it.
  AwsClient(FileSystem* fs, Clock* clock, Environment environment);

  Clock* clock() const { return clock_; }
  std::string DefaultRegion() const;
  // The environment's access keys; empty if it has none.
  Credentials StaticCredentials() const;
  // Those, or else temporary ones for the web identity.  PermissionDenied without either.
  absl::StatusOr<Credentials> FindCredentials(const CancelCheck& cancelled);
  // Returns a successful response.  What may pass is tried five times, over about four seconds.
  absl::StatusOr<http::Response> Call(const http::ClientRequest& request,
                                      const CancelCheck& cancelled);

 private:
  absl::StatusOr<http::Response> CallOnce(const http::ClientRequest& request,
                                          const CancelCheck& cancelled);
  absl::StatusOr<Credentials> AssumeRole(const std::string& token_file,
                                         const CancelCheck& cancelled);

  FileSystem* const fs_;
  Clock* const clock_;
  const Environment environment_;
  http::Client http_;

  Mutex mutex_;
  Credentials assumed_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime renew_at_ ABSL_GUARDED_BY(mutex_){INT64_MIN};
};

}  // namespace tikv::objstore
