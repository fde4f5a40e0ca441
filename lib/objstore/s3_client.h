// S3Client: gets a request through to a bucket.
#pragma once

#include "lib/objstore/credential_cache.h"
#include "lib/objstore/location.h"

namespace tikv::objstore {

// What the clients of a process share.  It must all outlive them.
struct S3Context {
  Clock* clock = nullptr;
  Transport* transport = nullptr;
  CredentialCache* credentials = nullptr;  // For locations that have none.
  absl::Status configuration;              // If this is an error, so is every call.
};

// The service at which the bucket's keys are paths.
AwsService BucketService(const backup::S3& settings, const std::string& region);

// Signs, retries, replaces expired credentials, and follows a bucket to its region.  It makes every
// URL from the settings and never takes one from a redirect, so no server can lead data or
// credentials to another endpoint or bucket.  Thread-safe.
class S3Client {
 public:
  // REQUIRES: the settings are normalized, and have a region.
  S3Client(S3Context context, backup::S3 settings, CancelCheck cancelled, Duration retry_for);

  const backup::S3& settings() const { return settings_; }
  // Returns a successful response, OutOfRange, or an error of ObjectStore.  The request's path is
  // the object's key.  What may pass is repeated for `retry_for` from its first failure.
  absl::StatusOr<http::Response> Call(const AwsRequest& request);
  // One brief attempt, even after a cancellation.
  void CleanUp(const AwsRequest& request);

 private:
  absl::StatusOr<http::Response> Retry(const AwsRequest& request);
  absl::StatusOr<http::Response> Attempt(const AwsRequest& request, const CancelCheck& cancelled);
  absl::StatusOr<http::Response> Send(AwsRequest request, const Credentials& credentials,
                                      const CancelCheck& cancelled);
  std::string Region();

  const S3Context context_;
  const backup::S3 settings_;
  const CancelCheck cancelled_;
  const Duration retry_for_;

  Mutex mutex_;
  std::string region_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::objstore
